from __future__ import annotations

import numpy as np

from ledgerfed.data.series.drift import errors_grew


def errors(seed: int = 0, quiet: int = 300, loud: int = 100, factor: float = 3.0) -> np.ndarray:
    rng = np.random.default_rng(seed)
    return np.concatenate([rng.standard_normal(quiet), factor * rng.standard_normal(loud)])


def test_errors_that_grew_are_noticed_within_days() -> None:
    for seed in range(10):
        assert errors_grew(errors(seed, loud=20))
        assert not errors_grew(errors(seed)[:300])


def test_errors_that_stay_or_fall_are_no_drift() -> None:
    for seed in range(10):
        assert not errors_grew(errors(seed, factor=1.0))
        assert not errors_grew(errors(seed, loud=300, factor=0.3))


def test_one_outlier_is_no_drift() -> None:
    calm = errors(factor=1.0)
    calm[200] = 1e6
    assert not errors_grew(calm)


def test_nothing_is_judged_while_the_level_is_learnt() -> None:
    assert not errors_grew(np.concatenate([np.full(1, 1e-3), np.full(29, 100.0)]))


def test_missing_errors_are_skipped() -> None:
    gaps = np.full(800, np.nan)
    gaps[1::2] = errors()
    assert errors_grew(gaps)
    assert not errors_grew(np.full(50, np.nan))


def test_the_unit_of_the_errors_does_not_matter() -> None:
    for seed in range(5):
        assert errors_grew(16.0 * errors(seed)) == errors_grew(errors(seed))
