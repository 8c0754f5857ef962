"""The pretrained Transformer in numpy says what its makers' own program says."""

import json
from pathlib import Path

import numpy as np
import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.forecast.families.chronos import QUANTILES, Chronos, mean_of

SMALL = Path(__file__).parent / "chronos"
CASES = json.loads((SMALL / "forecasts.json").read_text())


@pytest.mark.parametrize("case", CASES, ids=lambda case: f"{len(case['past'])} rows")
def test_quantiles_are_those_of_the_original_program(case) -> None:
    """With gaps, patches that are not full, and columns that are known ahead."""
    past, expected = np.array(case["past"], float), np.array(case["quantiles"])
    known = np.array(case["known"]) if case["known"] else None
    found = Chronos.read(SMALL / "model.safetensors").forecast(past, expected.shape[1], known)
    np.testing.assert_allclose(found, expected, rtol=1e-4, atol=1e-4)


def test_a_column_that_is_known_ahead_changes_the_forecast() -> None:
    model, case = Chronos.read(SMALL / "model.safetensors"), CASES[-1]
    past, known = np.array(case["past"], float), np.array(case["known"])
    other = known.copy()
    other[:, len(past) :] = 1 - other[:, len(past) :]
    steps = known.shape[1] - len(past)
    assert not np.allclose(model.forecast(past, steps, known), model.forecast(past, steps, other))


@pytest.mark.parametrize("data", [b"", b"not a model at all", b"\x02\0\0\0\0\0\0\0[]"])
def test_another_file_is_named(tmp_path, data) -> None:
    (tmp_path / "file").write_bytes(data)
    with pytest.raises(InvalidValueError, match="is no model that ledgerfed can read"):
        Chronos.read(tmp_path / "file")


def test_the_mean_of_skewed_quantiles_is_not_their_median() -> None:
    from scipy.stats import lognorm

    quantiles = lognorm.ppf(np.array(QUANTILES)[:, None], [0.1, 0.8])
    np.testing.assert_allclose(mean_of(quantiles), lognorm.mean([0.1, 0.8]), rtol=0.02)
