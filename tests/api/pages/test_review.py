"""What a custodian signs is what was checked: plan, mapping and rows. The tables are generated."""

import hashlib
import json

import pandas as pd
import pytest
from support.federations.custodian_office import ARM, IN_WEEKS, PLAN, ROWS, cases, open_office, stays
from support.federations.served_studies import HERE

import ledgerfed as lf
from ledgerfed.cli.page_answers import answer_on_page
from ledgerfed.data.tables.formats import sql
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.store.site_record import entries
from ledgerfed.tasks.statistics import site_file


@pytest.fixture
def office(tmp_path):
    with open_office(tmp_path) as opened:
        yield opened


@pytest.mark.parametrize("control", ["min_cell = 0", "min_cell = 4", "min_cell = 0\nround_to = 1"])
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_weakened_redaction_is_said_first(office, control):
    office.be_asked(plan=f"{control}\n{PLAN}")
    first, *others = office.check()["brief"]
    assert first["answer"].startswith("redaction is weakened")
    assert (control.splitlines()[-1].replace("=", "is") in first["answer"], len(others)) == (True, 4)
    assert "redacted and rounded" not in office.page()


def test_a_draft_that_is_changed_and_put_back_must_be_read_again(office):
    read = office.draft()
    assert office.draft() == read
    office.draft(plan=f"min_cell = 10\n{PLAN}")
    assert office.check_draft(digest=read)["status"] == 409
    of_the_other = office.check_draft()["checked"]
    put_back = office.draft()
    assert office.propose(read).status_code == 409
    assert office.propose(put_back, checked=of_the_other).status_code == 409
    assert office.actions() == []


def test_a_draft_of_release_0_2_0_keeps_its_digest(office):
    office.draft()
    stored = json.loads((path := office.home / "drafts" / "study.json").read_text())
    del stored["revision"]
    path.write_text(json.dumps(stored))
    digest = hashlib.sha256(json.dumps(stored | {"time": 0}, sort_keys=True).encode()).hexdigest()
    assert office.propose(digest).status_code == 200


def test_half_a_character_is_not_saved_in_a_draft(office):
    body = {"name": "a", "purpose": "Why", "data": "file", "task": "risk", "settings": {"target": "\ud800"}}
    answer = office.client.post(
        "/v1/drafts", content=json.dumps(body), headers={"Content-Type": "application/json"}
    )
    assert (answer.status_code, office.client.get("/v1/drafts").json()["items"]) == (422, [])


KINDS = [
    ("statistics", "file"),
    ("statistics", "database"),
    ("risk", "file"),
    ("risk", "tables"),
    ("forecast", "file"),
    ("forecast", "database"),
]


@pytest.mark.parametrize(("task", "data"), KINDS)
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_rows_that_change_after_the_check_are_not_approved(office, task, data):
    office.be_asked(task=task)
    office.write(ROWS[task]())
    office.confirm(data)
    assert "Check the data" in office.page(f"/studies/study?data={data}")
    check = office.check(data=data)
    assert check["fits"], check
    office.write(ROWS[task](first=11))
    assert (office.approve(data=data, checked=check["checked"]).status_code, office.actions()) == (409, [])
    office.write(ROWS[task]())
    repeats = [office.approve(data=data, checked=check["checked"]).json()["repeated"] for _ in range(2)]
    assert (repeats, entries(office.home)[-1]["checked"]) == ([False, True], check["checked"])


@pytest.mark.parametrize(("task", "data"), KINDS)
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_a_proposer_reads_what_partners_read_and_signs_only_that(office, task, data):
    office.write(ROWS[task]())
    digest = office.draft(task, data=data)
    check = office.check_draft()
    assert (len(check["brief"]), check["weakened"]) == (5, []), check
    for changed in (ROWS[task](first=11), pd.DataFrame({"other": [1, 2]})):
        office.write(changed)
        assert office.propose(digest, checked=check["checked"]).status_code == 409
    office.write(ROWS[task]())
    assert office.propose(digest, checked=check["checked"]).status_code == 200
    later = office.check(data=data)
    assert (check["brief"], check["columns"]) == (later["brief"], later["columns"])
    assert check["columns"] or task == "forecast"


@pytest.mark.ci
def test_the_hash_covers_every_table_of_a_folder(office):
    (folder := office.sites.root / "folder").mkdir()
    cases()[["y"]].to_csv(folder / "outcomes.csv", index_label="unique_id")
    cases()[["age"]].to_csv(folder / "patients.csv", index_label="unique_id")
    office.propose(office.draft("risk", data="folder"))
    checked = office.check(data="folder")["checked"]
    cases(first=11)[["age"]].to_csv(folder / "patients.csv", index_label="unique_id")
    assert office.approve(data="folder", checked=checked).status_code == 409
    assert office.approve(data="folder", checked=office.check(data="folder")["checked"]).status_code == 200


def test_a_proposer_sees_the_counts_of_rows_that_do_not_fit(office):
    office.write(stays(first=9500))
    office.draft()
    check = office.check_draft()
    assert (check["fits"], check["checked"], check["columns"][0]["outside"]) == (False, "", 1)


def test_another_mapping_or_other_settings_of_it_are_not_signed(office):
    office.be_asked()
    checked = office.check()["checked"]
    assert office.approve(checked=checked, mapping=[IN_WEEKS]).status_code == 409
    assert office.approve(checked=checked, least=9).status_code == 422
    office.declare("stay = {factor = 2}")
    assert office.approve(checked=checked).status_code == 409


def test_a_check_and_a_signature_each_ask_the_database_once(office, monkeypatch):
    office.be_asked()
    ask, asked = sql._ask_database, []

    def ask_between_changes(*query):
        if not asked:
            office.write(stays())
        asked.append(answer := ask(*query))
        office.write(stays(first=77))
        return answer

    monkeypatch.setattr(sql, "_ask_database", ask_between_changes)
    checked = office.check(data="database")["checked"]
    assert len(asked) == 1
    asked.clear()
    assert office.approve(data="database", checked=checked).status_code == 200
    assert (len(asked), office.used()) == (1, [10, 11])


def test_a_file_that_is_swapped_and_put_back_while_it_is_read_is_not_signed(office, monkeypatch):
    office.be_asked()
    office.approve()
    checked, read = office.check()["checked"], site_file.read_table

    def read_another(*place, **options):
        office.write(stays(first=77))
        table = read(*place, **options)
        office.write(stays())
        return table

    monkeypatch.setattr(site_file, "read_table", read_another)
    assert (office.approve(checked=checked).status_code, office.used()) == (409, [10, 11])


def test_a_table_that_is_named_by_its_path_is_approved_as_it_was_checked(office):
    office.be_asked()
    office.client.app.state.setup = None
    (office.home / "site.toml").unlink()

    def answer(does, **more):
        return office.client.post("/studies/study", json={"does": does, "table": str(office.table), **more})

    checked = answer("check").json()["checked"]
    office.write(stays(first=77))
    assert answer("approve", checked=checked).status_code == 409
    assert answer("approve", checked=answer("check").json()["checked"]).status_code == 200


def test_a_corrected_row_is_approved_anew_until_the_study_starts(office):
    office.be_asked()
    office.approve()
    office.write(stays(first=77))
    office.confirm()
    assert 'href="?data=file#review">Approve anew' in office.page("/studies/study")
    assert "Approve anew and sign" in office.page()
    assert [office.approve().json()["repeated"] for _ in range(2)] == [False, True]
    assert (office.used(), office.actions()) == ([77, 11], ["approve", "approve anew"])

    for partner in ("east", "west"):
        office.sites.approve(partner, "study", office.table)
    office.sites.share()
    office.sites.start_on_paper("south", "study")
    office.write(stays(first=88))
    assert office.approve(checked=office.check()["checked"]).status_code == 409
    assert "keeps them" in office.approve().text
    assert (office.used(), len(office.actions())) == ([77, 11], 2)


def test_accepting_an_exposure_takes_no_new_rows(office):
    office.be_asked()
    office.approve()
    office.write(stays(first=77))
    assert office.approve(data="", expose=["west"]).status_code == 200
    assert (office.used(), lf.consortium(office.home).studies["study"].status.own.exposes) == (
        [10, 11],
        ("west",),
    )


@pytest.mark.parametrize(
    ("declared", "given", "used"),
    [
        ("weeks = {missing = [999], factor = 7}", {}, [None, 7]),
        ("WEEKS = {missing = 999, factor = 7}", {"factor": 2}, [None, 2]),
        ("weeks = {missing = [999], factor = 7}", {"own_unit": True}, [None, 1]),
        ("weeks = {missing = [999]}", {"missing": [1]}, [None, None]),
        ('weeks = {values = {999 = ""}}', {"codes": {"1": "5"}}, [None, 5]),
        ("weeks = {keep = [3, 4]}", {}, [3, 4]),
    ],
)
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_a_mapping_adds_to_the_settings_of_it(office, declared, given, used):
    office.be_asked()
    office.declare(declared)
    assert office.approve(mapping=[IN_WEEKS | given]).status_code == 200
    assert office.used() == used


def test_the_settings_beside_a_link_hold_for_its_target(office):
    office.be_asked()
    office.table.symlink_to(office.table.rename(office.table.with_name("export-2026.csv")))
    office.declare("stay = {missing = [10]}")
    assert (office.approve().status_code, office.used()) == (200, [None, 11])


def test_the_page_shows_the_settings_of_it_and_chooses_their_column(office):
    office.be_asked()
    office.declare('weeks = {name = "stay", missing = [999]}')
    office.confirm()
    page = office.page()
    assert '<option value="weeks" selected>' in page
    assert "Your IT has set: <bdi>999 left out as missing" in page


@pytest.mark.parametrize("is_of_0_2_0", [False, True])
@pytest.mark.slow_after_first
@pytest.mark.ci
def test_a_mapping_is_asked_again_for_another_unit_or_other_levels(office, is_of_0_2_0):
    office.be_asked()
    mapping = [IN_WEEKS | {"factor": 7, "missing": [999]}, ARM | {"codes": {"a": "b", "b": "a"}}]
    office.approve(mapping=mapping)
    if is_of_0_2_0:
        (office.home / "codebooks" / "file.json").unlink()
        (office.home / "mappings" / "file.json").write_text(json.dumps(mapping))
    for name, change in {"hours": ("days", "hours"), "arms": ('"b"', '"b", "c"')}.items():
        office.be_asked(name, PLAN.replace(*change))
        assert "map it anew" in office.check(name)["problem"]
        assert office.approve(name).status_code == 422
    office.be_asked("wider", PLAN.replace("9000", "9900"))
    assert (office.approve("wider").status_code, office.used("wider")) == (200, [None, 7])


def test_a_column_that_was_signed_without_a_mapping_is_asked_for_in_another_unit(office):
    office.be_asked()
    assert office.approve().status_code == 200
    office.be_asked("hours", PLAN.replace("days", "hours"))
    assert "map it anew" in office.check("hours")["problem"]
    assert office.approve("hours").status_code == 422


def test_a_column_that_is_not_chosen_is_not_read_by_its_name(office):
    office.be_asked()
    assert "no column is chosen for 'arm'" in office.check(mapping=[ARM | {"column": ""}])["problem"]
    for column in ("", "gone"):
        assert office.approve(mapping=[ARM | {"column": column}]).is_client_error
    assert office.actions() == []


COMPARING = PLAN + '[[analysis]]\nname = "fit"\nkind = "glm"\nformula = "stay ~ arm"\nheterogeneity = true\n'


def has_signed_its_name(office, name="study"):
    return office.sites.record(HERE, name).newest(own_signer(office.home).address).answer.stake.is_named


def test_a_site_is_named_only_while_its_box_is_ticked(office):
    office.be_asked(plan=COMPARING)
    office.confirm()
    assert 'name="named" data-as="true"> Name this site' in office.page()
    for body in ({}, {"named": True}, {}):
        assert office.approve(**body).status_code == 200
        assert has_signed_its_name(office) == bool(body)
    for does in ("approve-named", "approve"):
        answer_on_page(office.home, "study", does, str(office.table), "")
        assert has_signed_its_name(office) == (does == "approve-named")


def test_a_plan_that_compares_no_sites_takes_no_consent(office):
    office.be_asked()
    office.confirm()
    assert "Name this site" not in office.page()
    assert "this plan names no site" in office.approve(named=True).json()["detail"]


def test_a_successor_inherits_the_files_and_not_the_consent(office):
    assert office.propose(office.draft(plan=COMPARING), named=True).status_code == 200
    assert has_signed_its_name(office)
    site = lf.consortium(office.home)
    site.propose("own", predecessor="study", purpose="Why")
    assert not has_signed_its_name(office, "own")
    office.sites.share()
    for name, options in (("second", {}), ("third", {"named": True})):
        lf.consortium(office.sites.home("south")).propose(
            name, office.table, predecessor="study", purpose="Why"
        )
        office.sites.share()
        site.studies[name].approve(options=options)
        assert has_signed_its_name(office, name) == bool(options)
