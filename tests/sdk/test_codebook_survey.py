"""A codebook counts a column's values, and goes through its ids once. All tables are generated."""

from unittest.mock import Mock

import pandas as pd

from ledgerfed.data.tables.values import labels, numbers
from ledgerfed.sdk.codebook.survey import MOST_CODES
from ledgerfed.sdk.datasets import SiteData

IDS = [f"P{number:04}" for number in range(MOST_CODES + 50, 0, -1)]


def suggest(home, **columns):
    pd.DataFrame({"patient_id": IDS, **columns}).to_csv(home / "table.csv", index=False)
    (home / "site.toml").write_text('url = "https://node.example"\ndata.table.path = "table.csv"\n')
    return SiteData.all(home)["table"].suggest_codebook()


def test_a_survey_counts_values_and_keeps_the_first_words(tmp_path):
    ids, dose = suggest(tmp_path, dose=["5", "", "high", "5", "7"] * 50).surveys
    assert (ids.different, ids.empty, ids.counts, ids.words) == (250, 0, {}, tuple(IDS[:MOST_CODES]))
    assert (dose.different, dose.empty, dose.words) == (3, 50, ("high",))
    assert dose.counts == {"5": 100, "high": 50, "7": 50}


def test_an_id_is_labelled_once_and_meets_no_pattern_of_numbers(tmp_path, monkeypatch):
    label, pattern = Mock(wraps=labels.label), Mock(wraps=numbers._PATTERNS["."])
    monkeypatch.setattr(labels, "label", label)
    monkeypatch.setitem(numbers._PATTERNS, ".", pattern)
    suggest(tmp_path, sex=["f", "m"] * 125)
    assert [call.args for call in label.call_args_list].count((IDS[100],)) == 1
    assert (IDS[100],) not in [call.args for call in pattern.fullmatch.call_args_list]
