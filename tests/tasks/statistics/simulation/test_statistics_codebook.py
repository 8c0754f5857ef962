"""The ranges and levels that a simulation takes from the pooled frame."""

import narwhals as nw
import pandas as pd
import polars as pl
import pytest

from ledgerfed.tasks.statistics.codebook import Use, column_of, entry_of


def entry(series, *uses):
    return entry_of(column_of(nw.from_native(series, series_only=True)), uses)


@pytest.mark.parametrize(
    ("values", "use", "expected"),
    [
        ([23.5, None, 87.1], Use.NUMBER, {"range": [20, 90]}),
        ([-0.013, 0.3], Use.AS_IT_IS, {"range": [-0.1, 0.3]}),
        ([7.5, 7.5], Use.NUMBER, {"range": [7, 8]}),
        ([0.034, 250.0], Use.POSITIVE, {"range": [0.03, 300]}),
        ([-0.5, 250.0], Use.ABOVE_MINUS_ONE, {"range": [-0.5, 300]}),
        ([12, 365], Use.FROM_ZERO, {"range": [0, 400]}),
        ([12, 365, 365], Use.FROM_ZERO, {"range": [0, 365]}),
        ([16, 40, 50, 60, 70, 99], Use.DESCRIBED, {"range": [10, 100]}),
        ([0.1, 1, 2, 3, 4, 470], Use.DESCRIBED, {"range": [0, 500], "skewed": True}),
        ([10, 2, 2, 1], Use.DESCRIBED, {"levels": ["1", "2", "10"]}),
        ([True, False], Use.AS_IT_IS, {"levels": ["False", "True"]}),
        (["b", " ", None, "a", "a "], Use.AS_IT_IS, {"levels": ["a", "b"]}),
        (["Y", "N", "U"], Use.EVENT, {"range": [0, 1]}),
    ],
)
def test_pandas_and_polars_columns_get_the_same_entry(values, use, expected):
    assert entry(pd.Series(values, name="x"), use) == expected
    assert entry(pl.Series("x", values, strict=False), use) == expected


def test_a_categorical_keeps_its_order_and_loses_the_levels_that_no_row_has():
    values, order = ["high", "low"], ["low", "mid", "high"]
    in_pandas = pd.Series(pd.Categorical(values, order), name="x")
    in_polars = pl.Series("x", values, pl.Enum(order))
    assert entry(in_pandas, Use.AS_IT_IS) == entry(in_polars, Use.AS_IT_IS) == {"levels": ["low", "high"]}


def test_a_column_that_is_a_number_and_a_category_has_both():
    found = entry(pd.Series([1, 2, 3], name="x"), Use.NUMBER, Use.CATEGORY)
    assert found == {"range": [1, 3], "levels": ["1", "2", "3"]}
