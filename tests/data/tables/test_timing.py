"""The options on a table's times are understood in every usual spelling, or refused with examples."""

import pandas as pd
import pytest

from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.errors import InvalidValueError

SPELLINGS = {
    "1 month": ["M", "ME", "MS", "BMS", "1 month", "monthly", pd.offsets.MonthEnd(), pd.DateOffset(months=1)],
    "1 quarter": ["Q", "QS", "QE", "Q-NOV", "3MS"],
    "1 year": ["Y", "A", "YS", "AS", "A-JUN"],
    "1 week": ["W", "W-MON", "7D", pd.offsets.Week()],
    "1 business day": ["B"],
    "1 day": ["D", "d", pd.offsets.Day(), pd.Timedelta(days=1)],
    "1 hour": ["H", "h", "60min"],
    "15 minutes": ["15min", "15T", "15 minutes"],
    "2 steps": [2, "2"],
}


@pytest.mark.parametrize("words", SPELLINGS)
def test_old_and_new_aliases_words_and_offsets_name_the_same_frequency(words):
    assert {str(Timing(freq).checked().frequency) for freq in SPELLINGS[words]} == {words}


@pytest.mark.parametrize(
    ("timing", "said"),
    [
        *(
            (Timing(freq), "give one such as 15min")
            for freq in ("often", "SME", "bh", 0, -1, 1.5, True, "0D")
        ),
        (Timing("100ms"), "the smallest step is a second"),
        (Timing(agg="total"), "agg is one of sum, mean"),
        (Timing(timezone="Berlin"), "such as Europe/Berlin"),
        (Timing(country={"a": "DE", "b": "Atlantis"}), "no public holidays are known for 'Atlantis'"),
    ],
)
def test_an_option_without_meaning_is_refused_with_examples(timing, said):
    with pytest.raises(InvalidValueError, match=said):
        timing.checked()
