"""Printed predictions show the risk, and are otherwise a plain data frame."""

import pickle

import pandas as pd

from ledgerfed.tasks.risk.risk_frame import with_risks_printed

CASE = {"unique_id": "P001", "ds": 0, "risk": 0.25, "risk-lo-95": 0.125, "risk-hi-95": 0.5}
PLAIN = pd.DataFrame([CASE | {"reasons": "age", "model": "0x" + "ab" * 32, "model_kind": "certified"}] * 100)


def test_a_narrow_terminal_shows_the_risk_and_names_the_other_columns() -> None:
    with pd.option_context("display.max_columns", 2):
        header, first, *_, footer = str(with_risks_printed(PLAIN)).splitlines()
    assert (header.split(), first.split()[3]) == ([*CASE], "0.25")
    assert footer == "[100 rows x 8 columns; not shown: reasons, model, model_kind]"


def test_whoever_asks_for_all_columns_gets_them() -> None:
    with pd.option_context("display.max_columns", None):
        assert str(with_risks_printed(PLAIN)) == str(PLAIN)


def test_files_and_derived_frames_are_those_of_a_plain_frame() -> None:
    risks = with_risks_printed(PLAIN)
    assert risks.to_csv() == PLAIN.to_csv()
    assert risks.to_string(max_cols=2) == PLAIN.to_string(max_cols=2)
    assert len(str(risks.head()).splitlines()) == len(str(PLAIN.head()).splitlines())
    assert b"ledgerfed" not in pickle.dumps(risks)
    pd.testing.assert_frame_equal(risks, PLAIN)
    pd.testing.assert_frame_equal(PLAIN, risks)
    assert risks.compare(PLAIN).empty
    assert PLAIN.compare(risks).empty
