"""Real nodes decline by a policy, stop and resume a study by it, and withdraw a patient from a site."""

import json

import pytest
from support.federations import consortium
from support.federations.site_studies import patients, set_policy
from support.harness.waiting import until

from ledgerfed.node.runtime.storage.patient_record import read_patients, record_path

pytestmark = [pytest.mark.integration, pytest.mark.slow]


@pytest.mark.threat("Y1", "Y3")
def test_a_policy_declines_and_holds_a_study_and_a_withdrawal_reaches_it(tmp_path):
    own, other = patients(tmp_path / "a.csv", range(200)), patients(tmp_path / "b.csv", range(500, 700))
    with consortium.running(tmp_path, ("north", "south", "east")) as sites:
        north = sites.nodes["north"]

        def commits():
            return sum(line["event"] == "commit" and line.get("study") == "risk" for line in north.said)

        set_policy(sites, 'privacy = "secure-sum"', site="east")
        sites.propose("north", "risk", own, {"least": 2}, task="risk", target="dead", publish_units=True)
        declined = north.expect(lambda line: line.get("stance") == "decline")
        assert "it has open updates, and this site asks for secure aggregation" in declined["detail"]
        sites.hear("south", "proposed", "risk")
        sites.done("south", "study", "approve", "risk", other, "--yes")
        sites.hear("north", "converged", "risk")

        set_policy(sites, 'tasks = ["statistics"]')
        assert "(tasks)" in sites.hear("north", "terms", "risk")["detail"]
        before, record = commits(), record_path(sites.home("north"), sites.record("north", "risk").proposal)
        patients(own, range(400))
        patients(other, range(500, 900))
        last = max(line["round"] for line in north.said if line["event"] == "certified")
        sites.nodes["south"].expect(lambda line: line["event"] == "commit" and line["round"] > last)
        until(lambda: read_patients(record).among(["P399"]), north.last_words)
        until(lambda: "(tasks)" in sites.done("north", "status", "--study", "risk"), north.last_words)
        assert commits() == before

        set_policy(sites, 'tasks = ["risk"]')
        north.expect(lambda line: line["event"] == "converged" and line["round"] > last)
        document = json.loads(
            sites.done("north", "withdraw", "P007", "--json", "--wait", "200").splitlines()[-1]
        )
        assert [(one["study"], one["state"]) for one in document["withdrawals"]] == [("risk", "out")]
        assert document["is_complete"]
        assert "risk: withdrawal" in sites.done("north", "withdraw")
        assert not [line for node in sites.nodes.values() for line in node.said if line["event"] == "trouble"]
