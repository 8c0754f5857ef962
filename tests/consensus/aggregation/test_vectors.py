"""The sharded engine against Python's own integers."""

from __future__ import annotations

import tracemalloc
from fractions import Fraction

import numpy as np
import pytest
from support.consensus.shards import Shelf, difference

from ledgerfed.consensus.aggregation.differences import DIFFERENCE_BITS
from ledgerfed.consensus.aggregation.rules.weighing import WEIGHING
from ledgerfed.consensus.aggregation.shards import MODEL_BITS
from ledgerfed.consensus.aggregation.stack import FACTOR_ONE
from ledgerfed.consensus.aggregation.vectors import combined, gram, rule_weights, squared_norm
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.network.basis import Tensor
from ledgerfed.protocol.rule import Rule

ROBUST = [rule for rule in WEIGHING if rule is not Rule.MEAN]
LARGEST = 1 << DIFFERENCE_BITS


def mixed_rows(seed: int, size: int) -> np.ndarray:
    """Return updates that are dense, sparse and zero; with an odd seed, some are huge."""
    rng, huge = np.random.default_rng(seed), seed % 2
    kinds = [(8, 3, 1), (8, 13, 0.03), (16, 5, 1), (16, 25 * huge, 0.4), (8, 33 * huge, 1), (8, 0, 0)]
    return np.array([difference(rng, size, *kind) for kind in kinds])


def exact_gram(rows: np.ndarray) -> list[list[int]]:
    return (rows.astype(object) @ rows.astype(object).T).tolist()


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(("size", "shard_size"), [(7, 8), (1100, 512), (4500, 1 << 18)])
def test_products_and_sums_are_exact_in_any_order(seed, size, shard_size):
    rows, rng = mixed_rows(seed, size), np.random.default_rng(seed)
    base, factors = rng.integers(-(1 << 30), 1 << 30, size), rng.integers(0, FACTOR_ONE + 1, len(rows))
    totals = factors.astype(object) @ rows.astype(object)
    expected = (base + [round(Fraction(total, FACTOR_ONE)) for total in totals]).tolist()
    shelf = Shelf(size, shard_size, base)
    squares = [squared_norm(shelf.basis, update, shelf.read) for update in shelf.updates(rows)]
    assert squares == [sum(value * value for value in row) for row in rows.tolist()]
    for order in (np.arange(len(rows)), rng.permutation(len(rows))):
        assert gram(shelf.basis, shelf.updates(rows[order]), shelf.read) == exact_gram(rows[order])
        assert shelf.combined(rows[order], factors[order].tolist()) == expected


@pytest.mark.parametrize("largest_shift", [0, 13, 14])
def test_products_of_eight_bit_updates_are_exact(largest_shift):
    rng = np.random.default_rng(0)
    rows = np.array([difference(rng, 9000, 8, largest_shift, share) for share in (1, 1, 0.1)])
    rows = np.vstack([rows, np.where(np.arange(9000) % 256, -128, 127) << largest_shift])
    shelf = Shelf(9000)
    assert gram(shelf.basis, shelf.updates(rows), shelf.read) == exact_gram(rows)


@pytest.mark.parametrize("value", [LARGEST, -LARGEST, 1 << 20, 32767 << 25])
def test_the_largest_values_fill_the_largest_shard_without_wrapping(value):
    shelf = Shelf(1 << 20, 1 << 20)
    (update,) = shelf.updates([np.full(1 << 20, value)])
    assert squared_norm(shelf.basis, update, shelf.read) == value**2 << 20
    assert gram(shelf.basis, [update], shelf.read) == [[value**2 << 20]]


@pytest.mark.parametrize("seed", range(2))
@pytest.mark.parametrize("trim", range(3))
def test_the_trimmed_mean_is_exact_in_any_order(seed, trim):
    rows, factors = mixed_rows(seed, 600), [FACTOR_ONE, 1 << 23, 12345, FACTOR_ONE, FACTOR_ONE - 1, 0]
    scaled = (
        [round(Fraction(v * f, FACTOR_ONE)) for v, f in zip(column, factors, strict=True)]
        for column in rows.T.tolist()
    )
    expected = [round(Fraction(sum(sorted(column)[trim : 6 - trim]), 6 - 2 * trim)) for column in scaled]
    shelf = Shelf(600, 512)
    assert shelf.combined(rows, factors, trim) == expected
    assert shelf.combined(rows[::-1], factors[::-1], trim) == expected


def test_halves_round_to_even():
    assert Shelf(4).combined([[1, 3, -1, -3]], [FACTOR_ONE // 2]) == [0, 2, 0, -2]
    assert Shelf(4).combined([[1, 3, -1, -3], [0] * 4], [FACTOR_ONE] * 2, trim=0) == [0, 2, 0, -2]


def test_without_a_factor_the_model_stays():
    shelf = Shelf(10, 8, np.arange(10))
    assert shelf.combined([[5] * 10], [0]) == shelf.combined([], []) == list(range(10))


def test_a_model_saturates_at_what_its_shards_and_tensors_hold():
    tensors = [Tensor("a", (6,)), Tensor("half", (4,), "float16"), Tensor("b", (8,))]
    most, half = 1 << MODEL_BITS, 65504 << 20
    shelf = Shelf(tensors, 8, [most] * 6 + [0] * 4 + [-most] * 8)
    moved = shelf.combined([[LARGEST] * 8 + [-LARGEST] * 10], [FACTOR_ONE])
    assert moved == [most] * 6 + [half, half, -half, -half] + [-most] * 8


@pytest.mark.parametrize(
    ("n", "factors", "trim", "words"),
    [
        (2, [1], None, "as many factors"),
        (1, [-1], None, "from 0 to"),
        (1, [FACTOR_ONE + 1], 0, "from 0 to"),
        (2, [1, 1], 1, "cannot be trimmed"),
        (257, [FACTOR_ONE] * 257, None, "add up to at most"),
    ],
)
def test_factors_out_of_range_are_refused(n, factors, trim, words):
    with pytest.raises(InvalidValueError, match=words):
        Shelf(2).combined([[1, 1]] * n, factors, trim)


@pytest.mark.parametrize("at", [6, 8, 9])
def test_an_update_that_changes_a_counter_is_refused(at):
    shelf = Shelf([Tensor("a", (6,)), Tensor("counter", (4,), "int64"), Tensor("b", (2,))], 8)
    fair, changing = shelf.updates([[1] * 6 + [0] * 4 + [1] * 2, np.arange(12) == at])
    assert squared_norm(shelf.basis, fair, shelf.read) == 8
    with pytest.raises(InvalidValueError, match="not floating-point"):
        squared_norm(shelf.basis, changing, shelf.read)


@pytest.mark.parametrize("other", [Shelf(11, 8), Shelf(12, 16)])
def test_an_update_of_another_network_is_refused(other):
    (update,) = other.updates([[1] * other.size])
    with pytest.raises(InvalidValueError, match="network has 12 in 2"):
        squared_norm(Shelf(12, 8).basis, update, other.read)


@pytest.mark.parametrize("rule", ROBUST)
def test_a_huge_update_gets_no_weight_and_costs_the_others_no_precision(rule):
    honest = np.random.default_rng(1).integers(-9, 10, (7, 40))
    rows = np.vstack([honest, np.full(40, LARGEST)])
    alone = rule_weights(rule, exact_gram(honest), 1, range(7))
    assert rule_weights(rule, exact_gram(rows), 2, range(8)) == (*alone, 0)


@pytest.mark.parametrize("mixing", [False, True])
@pytest.mark.parametrize("rule", ROBUST)
def test_weights_follow_their_updates_in_any_order_and_at_any_scale(rule, mixing):
    rng = np.random.default_rng(2)
    rows, ranks, order = rng.integers(-99, 100, (9, 12)), rng.permutation(9), rng.permutation(9)
    rows[1] = rows[0]
    weights = np.array(rule_weights(rule, exact_gram(rows), 2, ranks.tolist(), mixing))
    moved = rule_weights(rule, exact_gram(rows[order] << 30), 2, ranks[order].tolist(), mixing)
    assert list(moved) == weights[order].tolist()


@pytest.mark.parametrize("mixing", [False, True])
@pytest.mark.parametrize("rule", ROBUST)
@pytest.mark.parametrize("zeros", [2, 3, 4])
def test_updates_of_zeros_leave_some_weight(rule, mixing, zeros):
    rows = np.array([[0, 0]] * zeros + [[5, 1]] * (4 - zeros))
    assert sum(rule_weights(rule, exact_gram(rows), 0, range(4), mixing)[:zeros]) > 0


def test_memory_does_not_grow_with_the_number_of_shards():
    def peak(shards: int) -> int:
        shelf = Shelf(shards << 12, 1 << 12)
        updates = shelf.updates([difference(np.random.default_rng(0), shelf.size, 8, 0)]) * 20
        tracemalloc.start()
        gram(shelf.basis, updates, shelf.read)
        combined(shelf.basis, shelf.base, updates, [1] * 20, shelf.read)
        found = tracemalloc.get_traced_memory()[1]
        tracemalloc.stop()
        return found

    assert peak(20) < 1.3 * peak(2)
