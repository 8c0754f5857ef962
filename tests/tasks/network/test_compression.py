"""From a member's floats to shards and back: rounding, top-k and error feedback."""

from __future__ import annotations

import numpy as np
import pytest
from support.consensus.shards import NOTHING, Shelf

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network.basis import SCALE, Tensor, Training
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.vectors import Compressor, model_shards, read_difference, read_model


def normal(size: int, seed: int = 0) -> np.ndarray:
    return np.random.default_rng(seed).standard_normal(size, np.float32)


def sent(shelf: Shelf, compressor: Compressor, difference) -> np.ndarray:
    update = shelf.update_of(compressor.shards(np.asarray(difference, np.float32)))
    return read_difference(shelf.basis, update, shelf.read)


def test_a_model_is_read_to_half_a_step_and_counters_exactly():
    shelf, vector = Shelf(100, 32), normal(100)
    vector[7] = 16_777_215
    model = vector_model(NOTHING, 0, 100, shelf.put(model_shards(vector, 32, SCALE)))
    found = read_model(shelf.basis, model, shelf.read)
    assert found.dtype == np.float32
    assert np.abs(found - vector).max() <= 2.0 ** -(SCALE + 1)


@pytest.mark.parametrize("bits", [8, 16])
def test_each_block_is_rounded_by_its_own_magnitude(bits):
    shelf, difference = Shelf(1000, 512), normal(1000)
    difference[:256] *= 10_000
    error = np.abs(sent(shelf, Compressor(shelf.basis, Training(bits=bits)), difference) - difference)
    for part in (slice(256), slice(256, None)):
        assert 0 < error[part].max() <= np.abs(difference[part]).max() / (2 ** (bits - 1) - 1)


@pytest.mark.parametrize("value", [127.49, 127.5, 255, -127.5, 2.0**40, -(2.0**40)])
def test_eight_bits_stay_one_byte_at_the_edges(value):
    shelf, difference = Shelf(2), np.float32([value, -value / 3]) / 2**SCALE
    (shard,) = Compressor(shelf.basis, Training()).shards(difference)
    assert len(shard) == 8
    found = read_difference(shelf.basis, shelf.update_of([shard]), shelf.read)
    assert found[0] == pytest.approx(difference[0], rel=0.005)


def test_top_k_is_taken_over_all_shards_and_exactly_among_equal_values():
    shelf, quarter = Shelf(16, 8), Training(ONE // 4)
    difference = [1] * 8 + [0, -5, 4, 3, 0, 0, 0, 0]
    assert (
        sent(shelf, Compressor(shelf.basis, quarter), difference).tolist() == [1] + [0] * 7 + difference[8:]
    )


@pytest.mark.parametrize("top_k", [ONE, ONE // 10, 1])
def test_what_was_sent_and_the_residual_add_up_to_the_differences(top_k):
    shelf, differences = Shelf(600, 256), [normal(600, seed) for seed in range(20)]
    compressor = Compressor(shelf.basis, Training(top_k))
    total = sum(sent(shelf, compressor, difference) for difference in differences)
    assert compressor.residual.any()
    np.testing.assert_allclose(total + compressor.residual, sum(differences), atol=1e-4)


def test_a_small_steady_difference_is_sent_in_the_end():
    shelf = Shelf(2)
    compressor = Compressor(shelf.basis, Training(ONE // 2))
    assert sum(sent(shelf, compressor, [1, 0.25]) for _ in range(5))[1] == 1.25


@pytest.mark.parametrize(("share", "times"), [(1, 3.9), (0.04, 50), (0.02, 90)])
def test_fewer_bytes_than_float32(share, times):
    shards = Compressor(Shelf(50_000).basis, Training(int(share * ONE))).shards(normal(50_000))
    assert 4 * 50_000 / sum(map(len, shards)) >= times


def test_counters_are_neither_sent_nor_owed_nor_among_the_top_k():
    shelf = Shelf([Tensor("w", (4,)), Tensor("count", (4,), "int64")])
    compressor = Compressor(shelf.basis, Training(ONE // 2))
    assert sent(shelf, compressor, [1, 2, 3, 4, 9, 9, 9, 1e30]).tolist() == [0, 0, 3, 4, 0, 0, 0, 0]
    assert compressor.residual.tolist() == [1, 2, 0, 0, 0, 0, 0, 0]


@pytest.mark.parametrize("value", [np.nan, np.inf, -np.inf, 3e38, -2e7])
def test_a_value_that_is_no_number_or_too_large_is_one_line_and_loses_nothing(value):
    compressor, bad = Compressor(Shelf(4).basis, Training(ONE // 2)), np.float32([0, 0, value, 0])
    compressor.shards(normal(4))
    before = compressor.residual.copy()
    with pytest.raises(InvalidValueError, match=r"^value 2 of the update is .*lower the learning rate.*$"):
        compressor.shards(bad)
    with pytest.raises(InvalidValueError, match=r"^value 2 of the model is .* within ±16,777,216; .*$"):
        model_shards(bad, 8, SCALE)
    assert np.array_equal(compressor.residual, before)


def test_a_difference_of_another_size_is_refused():
    with pytest.raises(InvalidValueError, match="has 4 values"):
        Compressor(Shelf(4).basis, Training()).shards(normal(1))


def test_neither_the_difference_nor_an_earlier_residual_is_written_to():
    compressor, difference = Compressor(Shelf(9).basis, Training()), normal(9)
    difference.flags.writeable = compressor.residual.flags.writeable = False
    compressor.shards(difference)
    assert compressor.residual.any()
