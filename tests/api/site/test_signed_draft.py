"""What the page of a draft shows once the draft is gone. The tables are generated."""

import pytest
from support.federations.custodian_office import open_office, stays

pytestmark = pytest.mark.slow


def test_the_page_of_a_signed_draft_leads_to_its_study(tmp_path):
    with open_office(tmp_path) as office:
        office.write(stays())
        digest = office.draft()
        assert office.propose(digest).status_code == 200

        answer = office.client.get("/drafts/study", follow_redirects=False)
        assert (answer.status_code, answer.headers["location"]) == (303, "/studies/study")
        assert office.client.get("/drafts/other").status_code == 404
