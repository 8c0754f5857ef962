"""Choosing an encoder, and the checks around every encoder, also a third party's."""

import sys
from dataclasses import replace
from datetime import timedelta

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.modalities import encode as encoding_module
from ledgerfed.data.modalities import registry
from ledgerfed.data.modalities.cases.outcomes import read_cases
from ledgerfed.data.modalities.encode import encode, settle
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError

PLUGIN = """
import numpy as np
from ledgerfed.data.modalities.encoder import Encoded, Feature

class Scaled:
    name = "scaled"

    def settle(self, table, chosen):
        return {"factor": 2.0, "fault": "", **chosen}

    def weights(self, settings):
        return "abc"

    def encode(self, table, cases, settings, work):
        if settings["fault"] == "raises":
            raise KeyError("oops")
        values = np.full((len(cases), 2 if settings["fault"] == "shape" else 1), float(settings["factor"]))
        return Encoded((Feature("x"),), values, np.isin(cases.units, table.units))
"""
ROWS = pd.DataFrame({"unique_id": ["1", "9"], "ds": pd.Timestamp("2026-01-01"), "x": 1.5})
TABLE = read_modality("m", ROWS)


def cases(ids=("1", "2"), ds="2026-01-02"):
    return read_cases(pd.DataFrame({"unique_id": list(ids), "ds": ds}))[0]


@pytest.fixture
def installed(tmp_path, monkeypatch):
    (tmp_path / "scaled_plugin.py").write_text(PLUGIN)
    info = tmp_path / "scaled_plugin-1.0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text("Metadata-Version: 2.1\nName: scaled-plugin\nVersion: 1.0\n")
    (info / "entry_points.txt").write_text(
        "[ledgerfed.encoders]\nscaled = scaled_plugin:Scaled\n"
        "gone = scaled_plugin:Gone\nother = builtins:dict\n"
    )
    monkeypatch.syspath_prepend(tmp_path)
    registry._registered.cache_clear()
    yield
    registry._registered.cache_clear()
    sys.modules.pop("scaled_plugin", None)


def test_a_third_partys_encoder_is_found_pinned_and_used(installed):
    assert {"scaled", "window", "static", "autoregression", "bands", "image"} <= set(registry.encoder_names())
    encoding = settle("m", TABLE, {"encoder": "scaled", "factor": 0.25, "span": timedelta(hours=36)})
    assert (encoding.settings, encoding.weights) == (
        {"factor": "0.25", "fault": "", "span": "36 hours"},
        "abc",
    )
    np.testing.assert_array_equal(encode(encoding, TABLE, cases()).values, [[0.25], [np.nan]])
    with pytest.raises(ConfigurationError, match="weights abc here, but the federation pinned def"):
        encode(replace(encoding, weights="def"), TABLE, cases())


@pytest.mark.parametrize(
    ("chosen", "said"),
    [
        ({"fault": "raises"}, "'scaled' failed on the table 'm': KeyError: 'oops'"),
        ({"fault": "shape"}, r"shape \(2, 2\).*2 cases and 1 feature"),
        ({"factor": "inf"}, "an infinite 'x' for '1'"),
        ({"encoder": "gone"}, "does not load"),
        ({"encoder": "other"}, "is not an encoder"),
    ],
)
def test_a_broken_encoder_gets_one_line(installed, chosen, said):
    with pytest.raises(ConfigurationError, match=said):
        encode(settle("m", TABLE, {"encoder": "scaled", **chosen}), TABLE, cases())


def test_an_unknown_encoder_lists_the_known_ones():
    with pytest.raises(NotFoundError, match="no encoder 'windows', only autoregression, bands"):
        settle("m", TABLE, {"encoder": "windows"})


@pytest.mark.parametrize(
    ("cell", "kind"), [("a.WAV", "bands"), (100, "bands"), ("x/a.dcm", "image"), (101, "window")]
)
def test_the_encoder_follows_from_the_table(tmp_path, cell, kind):
    (tmp_path / "100.hea").touch()
    ROWS.assign(file=cell).to_csv(tmp_path / "t.csv", index=False)
    assert encoding_module._inferred(read_modality("m", tmp_path / "t.csv")) == kind


def test_rows_of_units_without_a_case_are_counted():
    found = encode(settle("m", TABLE), TABLE, cases())
    assert found.notes == ("the table 'm': left out 1 row whose ids have no case, such as '9'",)


def test_cases_before_all_rows_are_noted():
    assert "begins at 2026-01-01" in encode(settle("m", TABLE), TABLE, cases(ds="2025-01-01")).notes[-1]


@pytest.mark.parametrize("kind", ["window", "static", "autoregression"])
def test_no_rows_and_no_cases_are_no_error(kind):
    encoding, nothing = settle("m", TABLE, {"encoder": kind}), np.zeros(2, dtype=bool)
    assert encode(encoding, TABLE[nothing], cases()).present.tolist() == [False, False]
    assert len(encode(encoding, TABLE, cases()[nothing]).values) == 0


@pytest.mark.parametrize(
    ("other", "said"),
    [
        ({"ids": ["001"]}, "such as '1', the cases such as '001'"),
        ({"ds": 5}, "are dates, those of the cases are numbers"),
        ({"ds": "2026-01-02 10:00+01:00"}, "the cases have a time zone, those of the table 'm' have none"),
    ],
)
def test_ids_and_clocks_must_agree(other, said):
    with pytest.raises(InvalidValueError, match=said):
        encode(settle("m", TABLE), TABLE, cases(**other)[np.array([0])])
