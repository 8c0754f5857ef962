"""The codecs of a network's shards: each value has one spelling, and nothing else is read."""

from __future__ import annotations

import struct
import tracemalloc
from contextlib import suppress
from itertools import combinations

import numpy as np
import pytest
from support.consensus.shards import difference

from ledgerfed.consensus.aggregation.differences import DIFFERENCE_BITS, decode_difference, encode_difference
from ledgerfed.consensus.aggregation.positions import decode_positions, encode_positions, position_bytes
from ledgerfed.consensus.aggregation.shards import MODEL_BITS, decode_shard, encode_shard, max_shard_bytes
from ledgerfed.errors import InvalidValueError

SIZES = (1, 2, 9, 256, 257, 700)


def array(*values: int) -> np.ndarray:
    return np.array(values, np.int64)


def test_the_bytes_of_known_shards():
    assert encode_shard(array(1, -2, 128)).hex(" ") == "02 01 00 fe ff 80 00"
    assert encode_difference(array(4, -8, 0)).hex(" ") == "02 00 00 00 01 01 fe 00 02"
    assert encode_difference(array(0, 3, 0, 0, 0, 0, -257, 0)).hex(" ") == "02 00 00 00 02 4d 03 00 ff fe 00"
    assert encode_difference(array(0, 0, 0)).hex(" ") == "00 00 00 00 01"


@pytest.mark.parametrize("width", range(1, 6))
def test_a_model_takes_the_narrowest_width(width):
    edge = 1 << 8 * width - 1
    for values, needed in (((-edge, edge - 1), width), ((edge, 0), width + 1), ((0, -edge - 1), width + 1)):
        data = encode_shard(array(*values))
        assert (data[0], tuple(decode_shard(data, 2))) == (needed, values)


@pytest.mark.parametrize("sign", [1, -1])
def test_values_end_at_their_limits(sign):
    model, change = sign << MODEL_BITS, sign << DIFFERENCE_BITS
    assert decode_shard(encode_shard(array(model)), 1) == model
    assert decode_difference(encode_difference(array(change)), 1) == change
    for beyond in (
        lambda: encode_shard(array(model + sign)),
        lambda: decode_shard(b"\6" + (model + sign).to_bytes(6, "little", signed=True), 1),
        lambda: encode_difference(array(2 * change)),
        lambda: decode_difference(struct.pack("<IBbB", 1, 1, 3 * sign, DIFFERENCE_BITS - 1), 1),
        lambda: decode_difference(struct.pack("<IBbB", 1, 1, sign, 255), 1),
    ):
        with pytest.raises(InvalidValueError, match="up to 2\\^"):
            beyond()


def test_a_difference_is_never_rounded_by_its_encoder():
    with pytest.raises(InvalidValueError, match="round them"):
        encode_difference(array(1, 1 << 15))


@pytest.mark.parametrize("size", SIZES)
@pytest.mark.parametrize("bits", [8, 16])
def test_a_difference_is_read_as_it_was_written(size, bits):
    rng = np.random.default_rng(size)
    for share in (0, 0.01, 0.2, 0.5, 0.55, 1):
        values = difference(rng, size, bits, DIFFERENCE_BITS + 1 - bits, share)
        data = encode_difference(values)
        assert len(data) <= max_shard_bytes(size)
        assert np.array_equal(decode_difference(data, size), values)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("size", SIZES)
def test_a_damaged_shard_is_refused_or_is_the_spelling_of_other_values(size):
    rng, read = np.random.default_rng(size), 0
    codecs = (encode_difference, decode_difference), (encode_shard, decode_shard)
    for trial in range(600):
        encode, decode = codecs[trial % 4 == 0]
        values = difference(rng, size, rng.choice([2, 8, 9]), 4, rng.choice([0, 0.01, 0.5, 1]))
        data = bytearray(encode(values))
        at = rng.choice([rng.integers(len(data)), rng.integers(min(8, len(data))), len(data) - 1])
        damage = (bytes([data[at] ^ 1 << rng.integers(8)]), b"\0", b"", bytes([data[at], 0]))
        data[at : at + 1] = damage[rng.integers(4)]
        try:
            found = decode(bytes(data), size)
        except InvalidValueError:
            continue
        assert encode(found) == data
        read += 1
    assert 0 < read < 500


@pytest.mark.parametrize(
    "spelling",
    [
        "",
        "02 00 00 00 01 02 fc 00 01",  # even mantissas
        "02 00 00 00 02 01 00 fe ff 00 00 02",  # wider than needed
        "03 00 00 00 01 01 fe 00 02",  # a zero is counted
        "01 00 00 00 01 01 00 00 02",  # dense, though most are zero
        "01 00 00 00 01 01 00 00",  # a position with a zero
        "01 00 00 00 01 06 01 00",  # a position beyond the end
        "00 00 00 00 01 00",  # a shift for no block
        "00 00 00 00 02",
        "ff ff ff ff 01 01 01 01 00",
    ],
)
def test_other_spellings_of_a_difference_are_refused(spelling):
    with pytest.raises(InvalidValueError):
        decode_difference(bytes.fromhex(spelling), 3)


@pytest.mark.parametrize("spelling", ["", "00", "02 01 00", "01 01 01", "07 00 00 00 00 00 00 01"])
def test_other_spellings_of_a_model_are_refused(spelling):
    with pytest.raises(InvalidValueError):
        decode_shard(bytes.fromhex(spelling), 1)


@pytest.mark.parametrize(("count", "size"), [(0, 5), (1, 5), (2, 5), (2, 9), (3, 7)])
def test_of_all_codes_exactly_one_is_read_for_each_set_of_positions(count, size):
    length, found = position_bytes(count, size), []
    for number in range(min(1 << 8 * length, 1 << 11)):
        data = number.to_bytes(length, "little")
        with suppress(InvalidValueError):
            found.append(tuple(decode_positions(data, count, size)))
            assert encode_positions(array(*found[-1]), size) == data
    assert sorted(found) == list(combinations(range(size), count))


def test_a_claimed_count_allocates_nothing():
    tracemalloc.start()
    with pytest.raises(InvalidValueError):
        decode_difference(struct.pack("<IB", 1 << 19, 2), 1 << 20)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < 100_000
