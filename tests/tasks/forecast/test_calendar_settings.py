"""Calendar frequencies, countries and a member's own options, from a table to the settings and back."""

from __future__ import annotations

import json
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.federations.founding_settings import DECISIONS
from support.forecast.monthly_tables import monthly

import ledgerfed as lf
from ledgerfed.data.regression import Basis
from ledgerfed.data.tables.member import read_member
from ledgerfed.data.tables.public_holidays import PUBLIC_HOLIDAY
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.settings_file import read_founder, write_founder
from ledgerfed.node.runtime.storage.directory import JOINED, remember, remembered, startup_of
from ledgerfed.protocol.canonical import canonical_json, parse_canonical
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.tasks.forecast.settings import Decisions
from ledgerfed.transport import Links

pytestmark = pytest.mark.integration  # `init` looks for free ports
NEW_KEYS = {"rule", "country", "yearly"}


def table(freq, rows=60, name="y"):
    times = np.arange(rows) if freq is None else pd.date_range("1990-01-01", periods=rows, freq=freq)
    return pd.DataFrame({"ds": times, name: np.random.default_rng(0).normal(100, 5, rows).round(1)})


@pytest.fixture
def init(tmp_path, monkeypatch):
    """Runs `init` on a table, and returns the settings as they are read back, with their text."""
    monkeypatch.chdir(tmp_path)

    def init(rows, **options):
        rows.to_csv("north.csv", index=False)
        lf.init("north.csv", **options)
        file = tmp_path / "federation.toml"
        return read_founder(file), file.read_text("utf-8")

    return init


def as_partners_get(decisions):
    return Decisions.from_document(parse_canonical(canonical_json(decisions.document())))


@pytest.mark.parametrize(
    ("freq", "options", "step", "horizon", "news_rows"),
    [
        ("ME", {}, "1 month", 12, 1),
        ("QS", {}, "1 quarter", 4, 1),
        ("YS", {}, "1 year", 4, 1),
        ("2YS", {}, "2 years", 4, 1),
        ("B", {"freq": "B"}, "1 business day", 5, 1),
        (None, {}, "1 step", 4, 1),
        ("min", {}, "1 minute", 1000, 1440),
    ],
)
def test_init_writes_the_rule_of_the_table(init, freq, options, step, horizon, news_rows):
    founder, text = init(table(freq), **options)
    decisions = founder.decisions
    assert f'step = "{step}"' in text
    assert (str(decisions.basis().frequency), decisions.horizon) == (step, horizon)
    assert decisions.news_rows == news_rows
    assert as_partners_get(decisions) == decisions
    assert len(read_member(founder.source, decisions.basis()).panels[0]) == 60


def test_settings_and_records_that_lack_the_later_keys_are_read_alike(init, tmp_path):
    founder, text = init(table("D", 200))
    stored = {key: value for key, value in founder.decisions.document().items() if key not in NEW_KEYS}
    assert type(founder.decisions).from_document(stored) == founder.decisions
    assert not any(f"{key} =" in text for key in NEW_KEYS)
    remember(tmp_path, startup_of(founder.decisions, "http://chain", None, founder.source, Links()))
    startup, record = remembered(tmp_path), json.loads((tmp_path / JOINED).read_text())
    first_keys = "place", "target", "time", "series", "query", "keep_unusual"
    record["source"] = {key: record["source"][key] for key in first_keys}
    del record["client"], record["family"], record["modalities"]
    (tmp_path / JOINED).write_text(json.dumps(record))
    assert remembered(tmp_path) == startup


def test_years_of_rows_share_their_season_and_the_file_says_what_that_discloses(init):
    founder, text = init(monthly(0))
    assert founder.decisions.basis() != replace(founder.decisions, yearly=False).basis()
    assert "yearly = true" in text
    assert "the ratio of a series' spread to its level" in text


def test_the_country_is_the_federations_unless_a_member_names_its_own(init, tmp_path):
    founder, _ = init(table("D", 200), country="DE", timezone="Europe/Berlin")
    decisions = as_partners_get(founder.decisions)
    assert PUBLIC_HOLIDAY in decisions.basis().channels
    assert (founder.source.country, founder.source.timezone) == (None, "Europe/Berlin")
    for own, marked in ((None, 0), ("DE-BY", 1)):
        source = replace(founder.source, country=own)
        remember(tmp_path, startup_of(decisions, "http://chain", None, source, Links()))
        (panel,) = read_member(remembered(tmp_path).source, decisions.basis()).panels
        holidays = panel.modality(PUBLIC_HOLIDAY.modality)
        assert holidays.values[holidays.times == np.datetime64("1991-01-01")] == 1
        assert holidays.values[holidays.times == np.datetime64("1991-01-06")] == marked  # Epiphany


@pytest.mark.parametrize(
    ("before", "after", "complaint"),
    [
        ('every = "1 day"', 'every = "3 steps"', "give both in steps, or both as times"),
        ('step = "1 day"', 'step = "1 month"\ncountry = "DE"', "at most a week apart, and step is 1 month"),
        ("rows =", 'country = "Atlantis"\nrows =', "no public holidays are known for 'Atlantis'"),
        ("rows =", 'yearly = "yes"\nrows =', "yearly is true or false"),
        ("rows =", 'rule = "months"\nrows =', "it follows from step"),
        ("rows =", 'timezone = "UTC"\nrows =', r"move it below \[own\]"),
        ("peers =", 'timezone = "Berlin"\npeers =', "no time zone 'Berlin'"),
        ("peers =", 'agg = "total"\npeers =', "agg is one of"),
        ("peers =", "sheet = 2\npeers =", "sheet is a text in quotes, got 2"),
    ],
)
def test_a_slip_is_named_without_reading_the_table(tmp_path, before, after, complaint):
    path = tmp_path / "federation.toml"
    write_founder(path, Founder(DECISIONS, "north", Source("north.csv", "visits"), "localhost", 9100))
    path.write_text(path.read_text().replace(before, after, 1))
    with pytest.raises(ConfigurationError, match=complaint):
        read_founder(path)


def test_a_partners_options_are_checked_before_the_founder_is_asked(init):
    init(table("D"))
    with pytest.raises(InvalidValueError, match="no time zone 'Berlin'"):
        lf.join(lf.invite("south"), "north.csv", timezone="Berlin", directory="south")


@pytest.mark.parametrize(
    "name",
    [
        "Temperature in the northern cold room, degrees Celsius, probe number 12",
        'the "real" C:\\new\\total {sum}',
        "first line\nsecond \x1b[31mline\x7f",
        "東京駅" * 40,
    ],
    ids=["long", "quotes", "control codes", "wide"],
)
def test_a_column_of_any_name_can_be_the_target(init, name):
    founder, _ = init(table("D", name=name))
    decisions = as_partners_get(founder.decisions)
    config = FederationConfig.from_bytes(decisions.configuration(4, 1.0).to_bytes())
    assert config.name.isprintable()
    assert config.name[:9] == name[:9]
    (panel,) = read_member(Source("north.csv"), Basis.from_bytes(config.basis)).panels
    assert panel.target_name.split() == name.split()
