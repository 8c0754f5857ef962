"""A hospital's custodian checks, maps and signs a linked study on its node's page. The data are generated."""

import pandas as pd
import pytest
from support.federations.consortium import QUIET
from support.federations.custodian_office import open_office
from support.federations.linked_on_paper import GROUPED, in_groups, propose, write_tables
from support.federations.served_studies import HERE
from support.harness.crawling import Page

from ledgerfed.node.runtime.storage.directory import remembered
from ledgerfed.tasks.linked.own_files import hospital_table
from ledgerfed.tasks.linked.settings import LinkedSettings


def be_asked(sites):
    """Let the service propose, and return the hospital's rows under its own headings and codes."""
    tables = write_tables(sites.root / "tables")
    propose(sites, "alarm", tables, id_kind="NHS number")
    rows = pd.read_csv(tables[HERE], dtype={"unique_id": str})
    status = rows["y"].map({0: "home", 1: "died"})
    return pd.DataFrame({"NHS": rows["unique_id"].map(in_groups), "HOUR": rows["ds"], "STATUS": status})


def require_read_as_mapped(sites, rows):
    folder = sites.record(HERE, "alarm").folder
    terms = LinkedSettings(name="alarm", members=2, times="numbers").terms()
    patients = hospital_table(remembered(folder).site(folder, QUIET), terms)
    assert (patients.ids[0], [*patients.outcomes]) == (GROUPED, [*rows["STATUS"].eq("died")])


@pytest.mark.slow
@pytest.mark.parametrize("data", ["file", "tables"])
def test_a_custodian_maps_id_time_and_outcome_and_signs_what_was_checked(tmp_path, data):
    with open_office(tmp_path) as office:
        office.write(rows := be_asked(office.sites))
        office.confirm(data, NHS={"kind": "id", "codes": {}, "listed": False})
        assert "the study needs 'NHS'" in office.check("alarm", data=data)["problem"]  # ids leave, blinded
        office.confirm(data, NHS={"kind": "id", "codes": {}, "listed": True})
        page = Page(office.page(f"/studies/alarm?data={data}")).text
        assert "This site's role a hospital" in " ".join(page.split())
        assert [words for words in ("updates", "difference", "secure aggregation") if words in page] == []
        assert not office.check("alarm", data=data)["fits"]

        outcome = {"table": "outcomes", "name": "y", "column": "STATUS", "codes": {"home": "0", "died": "1"}}
        chosen = {"data": data, "mapping": [outcome], "columns": {"series": "NHS", "time": "HOUR"}}
        check = office.check("alarm", **chosen)
        assert check["fits"], check
        office.write(rows[1:])
        assert office.approve("alarm", checked=check["checked"], **chosen).status_code == 409
        office.write(rows)
        assert office.approve("alarm", checked=check["checked"], **chosen).status_code == 200
        require_read_as_mapped(office.sites, rows)
