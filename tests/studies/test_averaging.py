"""What this federation is compared with under attack: means of local descents, and weighted medians."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
from small_case import BASIS, case_of, panel, trained

from ledgerfed.exchange.basis import MICRO
from studies.attack_study import averaging

PANELS = tuple(panel(seed) for seed in range(4))


def test_a_round_of_federated_averaging_is_the_mean_of_local_descents_weighted_by_rows() -> None:
    target = PANELS[1].target.copy()
    target[40:70] = np.nan
    pair = trained(case_of((PANELS[0], replace(PANELS[1], target=target))))
    sizes = [len(node.rows[1]) for node in pair]
    assert sizes[0] != sizes[1]
    steepest = max(np.linalg.eigvalsh(X.T @ X / len(y)).max() for X, y in (n.rows for n in pair))
    locals_ = []
    for node in pair:
        X, y = node.rows
        theta = np.zeros(X.shape[1])
        for _ in range(10):
            theta = theta - X.T @ (X @ theta - y) / len(y) / steepest
        locals_.append(theta)
    expected = np.average(locals_, axis=0, weights=sizes)
    np.testing.assert_allclose(averaging.averages([node.rows for node in pair], 1, 10), [expected], rtol=1e-9)


def test_the_weighted_median_is_where_half_the_weight_is_reached() -> None:
    thetas, quality = np.array([[1.0, 9.0], [2.0, 8.0], [3.0, 7.0]]), np.array([1.0, 1.0, 3.0])
    assert averaging.weighted_medians(thetas, quality).tolist() == [3.0, 7.0]
    assert averaging.weighted_medians(thetas, np.ones(3)).tolist() == [2.0, 8.0]


def test_own_units_do_not_depend_on_units_that_the_basis_pins() -> None:
    for plain, pinned in zip(
        *(
            trained(replace(case_of(PANELS[:3]), basis=basis))
            for basis in (BASIS, replace(BASIS, scale=3 * MICRO, centre=7 * MICRO))
        ),
        strict=True,
    ):
        own, public = (
            units.forecast(node.participant.answers[0], units.theta)
            for node, units in ((node, averaging.own_units(node)) for node in (plain, pinned))
        )
        assert np.corrcoef(own, public)[0, 1] > 1 - 1e-6
