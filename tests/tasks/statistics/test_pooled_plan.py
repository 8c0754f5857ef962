"""The plan of a simulation follows from its analyses alone, whatever order Python gives a set."""

import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.tasks.statistics.codebook import Use, uses_in

NAMES = [*"abcdefgh"]
ROWS = pd.DataFrame({name: range(40) for name in NAMES}).assign(site=["north", "south"] * 20)


def test_the_sources_of_derived_columns_are_in_their_order():
    columns = {f"high_{name}": f"{name} > 19" for name in NAMES}
    table = lf.simulate_statistics(ROWS, "site", columns=columns).describe(list(columns))
    assert list(table.codebook) == [*NAMES, *columns]


def test_of_several_later_columns_the_first_is_named():
    columns = {"total": " + ".join(f"twice_{name}" for name in NAMES)}
    columns |= {f"twice_{name}": f"2 * {name}" for name in NAMES}
    with pytest.raises(lf.InvalidValueError, match="move 'twice_a' above it"):
        lf.simulate_statistics(ROWS, "site", columns=columns).describe(["total"])


def test_only_a_cox_models_outcome_is_taken_for_a_time():
    assert uses_in({"kind": "glm", "formula": "y ~ a"})["y"] == {Use.NUMBER}
    assert uses_in({"kind": "cox", "formula": "y ~ a", "event": "b"})["y"] == {Use.FROM_ZERO}
