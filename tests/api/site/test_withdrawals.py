"""A custodian withdraws a patient over REST, as the form does. The tables are generated."""

import logging
from dataclasses import replace

import pytest
from ledgerfed_api import readers
from ledgerfed_api.readers import Role
from support.federations.custodian_office import cases, open_office, stays
from support.harness.node_processes import called

from ledgerfed.node.runtime.storage.withdrawal_record import read_record
from ledgerfed.store.site_record import FILE, check_record, entries
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.snapshot import APPROVED

pytestmark = pytest.mark.slow
PATIENT = "MRN-70007"


def with_ids(rows):
    return rows.assign(patient_id=[f"MRN-{70000 + row}" for row in range(len(rows))])


@pytest.fixture
def office(tmp_path):
    with open_office(tmp_path) as opened:
        opened.write(with_ids(stays()))
        opened.be_asked()
        assert opened.approve().status_code == 200
        yield opened


def withdraw(office, patient=PATIENT, **more):
    return office.client.post("/v1/withdrawals", json={"id": patient}, **more)


def test_the_answer_is_the_commands_and_no_record_or_log_has_the_id(office, caplog):
    caplog.set_level(logging.DEBUG)
    office.write(with_ids(cases()))
    office.be_asked("risks", task="risk")
    assert office.approve("risks").status_code == 200
    answer = withdraw(office).json()
    noted = entries(office.home)[-1]
    reference = read_record(office.home).entry(PATIENT).mark[:8]
    assert (noted["person"], noted["action"]) == ("office", "withdraw a patient")
    assert noted["what"] == f"withdrawal {reference}"

    of_command = called("withdraw", PATIENT, "--dir", str(office.home), "--json").document
    reaches = [{study["study"]: study["reach"] for study in said["studies"]} for said in (answer, of_command)]
    assert reaches == [{"study": "reached", "risks": "reached"}] * 2
    assert len(read_record(office.home).entries) == 1
    assert PATIENT not in (office.home / FILE).read_text() + caplog.text + office.page("/record")
    assert not check_record(office.home).breaks


def test_an_id_that_only_a_data_set_has_is_withdrawn_once_and_later_studies_lack_it(tmp_path):
    with open_office(tmp_path) as office:
        office.write(with_ids(stays()))
        state = {"json": {"id": PATIENT, "only_state": True}}
        assert not office.client.post("/v1/withdrawals", **state).json()["is_withdrawn"]
        assert read_record(office.home).entries == ()

        assert withdraw(office).json() == {"is_withdrawn": True, "studies": [], "is_complete": True}
        assert office.client.post("/v1/withdrawals", **state).json()["is_withdrawn"]
        assert (
            f"{PATIENT} is withdrawn at this site"
            in called("withdraw", PATIENT, "--dir", str(office.home)).out
        )
        assert [entry["action"] for entry in entries(office.home)].count("withdraw a patient") == 1
        assert called("withdraw", "MRN-70008", "--dir", str(office.home)).code == 0

        office.be_asked()
        assert office.approve().status_code == 200
        rows, _ = Rows.load(office.home / "studies" / "study" / APPROVED)
        assert {*stays().stay} - {*rows.values["stay"]} == {17, 18}


@pytest.mark.parametrize("typed", ["MRN-7007", " ", "x" * 201])
def test_a_mistyped_id_withdraws_nobody_and_is_marked(office, typed):
    answer = withdraw(office, typed)
    assert (answer.status_code, answer.json()["errors"][0]["pointer"]) == (422, "body/id")
    assert str(office.home) not in answer.text
    assert ("nobody was withdrawn; check the id" in answer.text) == (typed == "MRN-7007")
    assert read_record(office.home).entries == ()


def test_only_a_custodian_withdraws_and_only_from_the_sites_own_page(office):
    for role in (Role.READER, Role.RESEARCHER):
        key = readers.admit(office.home, role.value, replace(readers.EVERYTHING, is_exact=False), role)
        bearer = {"Authorization": f"Bearer {key}"}
        assert withdraw(office, headers=bearer).status_code == 403
        assert office.client.get("/withdraw", headers=bearer).status_code == 403
    key = office.client.headers.pop("Authorization").removeprefix("Bearer ")
    elsewhere = {"Origin": "https://elsewhere.example", "Sec-Fetch-Site": "cross-site"}
    assert withdraw(office, auth=("office", key), headers=elsewhere).status_code == 404
    assert read_record(office.home).entries == ()
