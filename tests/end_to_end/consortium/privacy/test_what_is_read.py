"""A node reads only the columns that it has shown, and only the rows that it had when it showed them."""

from dataclasses import replace

import pandas as pd
import pytest
from support.federations.consortium import QUIET
from support.federations.site_studies import patients, rows_answered, send_first_answer, started, table_one

from ledgerfed.data.modalities import encode as encoding
from ledgerfed.data.modalities.encode import encode
from ledgerfed.data.modalities.encoder import Cases, Clock, ModalityTable
from ledgerfed.data.tables.public_holidays import PUBLIC_HOLIDAY
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.data_use import KnownBy, Patients, modality_reads
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import remembered, require_founded
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.studies.running import limits
from ledgerfed.node.runtime.studies.running.limits import SiteLimits
from ledgerfed.node.runtime.task import Task
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.task import TaskId
from ledgerfed.tasks.forecast.data_use import reads
from ledgerfed.tasks.forecast.model.training.reading import read_rows
from ledgerfed.tasks.site_withdrawal import withdraw_everywhere
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.snapshot import APPROVED, SNAPSHOT

PAIR = {"least": 2}
UNITS = pd.Series(["a", "b"], dtype=object).to_numpy()
NEVER = pd.Series([-float("inf")] * 2).to_numpy()
TABLE = ModalityTable("own", pd.DataFrame({"bmi": [20, 30], "hiv": ["yes", "no"]}), UNITS, NEVER, Clock.NONE)
CASES = Cases(UNITS, -NEVER, Clock.NONE)
LEVELS = {"hiv": ["no", "yes"]}


@pytest.mark.threat("Y5")
@pytest.mark.parametrize(
    ("encoder", "settings"),
    [
        ("static", {"variables": "hiv", "levels": LEVELS}),
        ("events", {"attributes": ["bmi"], "levels": LEVELS}),
        ("events", {"column": "hiv", "codes": "yes"}),
    ],
    ids=["a text for a list", "only among the levels", "as the column of codes"],
)
def test_a_column_that_an_encoder_reads_is_shown_however_the_settings_name_it(encoder, settings):
    found = Encoding("admission", encoder, settings)
    assert encode(found, TABLE, CASES).values[:, -1].tolist() == [1, 0]
    assert "hiv" in modality_reads([found])[0].columns


@pytest.mark.threat("Y5")
def test_no_feature_comes_of_a_column_that_was_not_shown(monkeypatch):
    monkeypatch.setattr(encoding, "named_in", lambda _: ("bmi",))
    with pytest.raises(ConfigurationError, match="would use 'hiv', which its settings do not name"):
        encode(Encoding("admission", "static", {"variables": ["bmi", "hiv"], "levels": LEVELS}), TABLE, CASES)


@pytest.fixture
def series(sites):
    """Returns a table of two patients' series, and the settings of a proposal to forecast them."""
    days = pd.date_range("2024-01-01", periods=120)
    rows = [pd.DataFrame({"ds": days, "unique_id": name, "y": range(120)}) for name in ("P001", "P002")]
    pd.concat(rows).to_csv(path := sites.root / "series.csv", index=False)
    return path, settings_of(sites.propose("north", "pulse", path, target="y").proposal)


@pytest.mark.ci
@pytest.mark.threat("Y5")
def test_a_forecast_shows_a_column_that_poses_as_part_of_the_calendar(series):
    basis = replace(series[1].basis(), channels=(replace(PUBLIC_HOLIDAY, channels=("hiv",)), PUBLIC_HOLIDAY))
    assert reads(basis)[0].columns == ("y", "hiv")


@pytest.mark.ci
@pytest.mark.threat("Y3")
def test_a_withdrawn_series_is_left_out_of_any_later_export(sites, series):
    path, settings = series
    [answer] = withdraw_everywhere(sites.home("north"), ["p1"]).studies
    rows = read_rows(
        Source(str(path)), settings.basis(), {}, work_in(sites.record("north", "pulse").folder, None)
    )
    assert ([panel.name for panel in rows.panels], answer.reach) == (["P002"], "reached")
    assert "left out 1 of 2 series, which this site has withdrawn" in rows.notes


@pytest.mark.threat("Y3")
def test_a_study_has_the_rows_of_the_approval_less_those_withdrawn_before_its_first_sum(sites):
    table = patients(sites.root / "patients.csv", range(120))
    table_one(sites, "table", table, offer=PAIR)
    folder = started(sites, "table", table).folder
    patients(table, range(5, 128))
    [answer] = withdraw_everywhere(sites.home("north"), ["p7"]).studies
    heard = []
    assert (answer.reach, rows_answered(folder, CallbackReporter(heard.append))) == ("reached", 119)
    assert [event.detail.split(".")[0] for event in heard] == [
        "left out 1 row of withdrawn patients",
        "your table has changed since its rows were copied",
    ]
    [answer] = withdraw_everywhere(sites.home("north"), ["P008"]).studies
    assert (answer.reach, send_first_answer(folder), rows_answered(folder)) == ("reached", True, 118)
    assert ((folder / APPROVED).exists(), Rows.load(folder / SNAPSHOT)[0].ids) == (False, ())
    answers = withdraw_everywhere(sites.home("north"), ["P009", "p7", "P008"]).studies
    assert [answer.reach for answer in answers] == ["not-reached", "reached", "reached"]
    assert rows_answered(folder) == 118


@pytest.mark.threat("Y3")
def test_a_plug_in_gets_no_data_while_a_later_export_has_a_withdrawn_id(sites, monkeypatch):
    table = patients(sites.root / "patients.csv", range(120))
    table_one(sites, "table", table, offer=PAIR)
    record, names = started(sites, "table", table), {"P001"}
    withdraw_everywhere(sites.home("north"), ["P007"])

    class PlugIn:
        has_fixed_rows = Task.has_fixed_rows

        def patients(self, site, config):
            return Patients(known_by=KnownBy.IDS, how="ids", names=frozenset(names))

    monkeypatch.setattr(limits, "task_for", lambda _: PlugIn())
    config = replace(require_founded(record.folder).config, task=TaskId("toy", "1"))
    held = SiteLimits(remembered(record.folder).site(record.folder, QUIET), config, sites.address("north"))
    assert held(config, record.founders, True) is None
    names.add("P007")
    patients(table, range(121))
    monkeypatch.setattr(limits, "SETTLED_SECONDS", 1e9)
    assert "has yet to be searched" in held(config, record.founders, True)
    monkeypatch.setattr(limits, "SETTLED_SECONDS", 0)
    assert "1 of these patients has withdrawn" in held(config, record.founders, True)
