"""Searches bytes for a vector of integers, in every encoding that ledgerfed gives to numbers."""

from __future__ import annotations

import base64
import io
import struct
import zipfile
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import numpy as np

from ledgerfed.consensus.secagg.scalars import encode

RUN, FEWEST_BITS = 6, 48
"""So many consecutive numbers give a vector away; with so many bits, they occur nowhere by chance."""


def spellings(data: bytes) -> set[bytes]:
    """Return bytes as they are, in hex, and in base64 at each of the three offsets."""
    shifted = (base64.b64encode(data[skip:][: (len(data) - skip) // 3 * 3]) for skip in range(3))
    return {data, data.hex().encode(), *shifted}


def runs_of(values: Sequence[int]) -> list[Sequence[int]]:
    """Return the most telling run of each half of a vector; not zeros, as a missing modality gives them."""

    def bits(run: Sequence[int]) -> int:
        return sum(x.bit_length() for x in {*map(abs, run)})

    halves = values[: len(values) // 2], values[len(values) // 2 :]
    best = (max((half[at : at + RUN] for at in range(len(half) - RUN + 1)), key=bits) for half in halves)
    if len(values) < 2 * RUN:  # a short vector is searched for as a whole
        best = (values,)
    runs = [run for run in best if bits(run) >= FEWEST_BITS]
    assert runs, f"nothing to search for in {values}"
    return runs


def encodings(run: Sequence[int]) -> dict[str, bytes]:
    """Return a run as JSON, as a model's or an entry's integers, as floats, and as scalars of the group."""
    packed = {form: struct.pack(f"{form[0]}{len(run)}{form[1]}", *run) for form in ("<q", ">q", "<i", "<d")}
    texts = {"json": ",".join(map(str, run)), "json texts": '","'.join(map(str, run))}
    return {**packed, "scalars": encode(run), **{name: text.encode() for name, text in texts.items()}}


def needles(values: Sequence[int]) -> set[bytes]:
    """Return byte strings of which any copy of the vector holds one."""
    return {one for run in runs_of(values) for data in encodings(run).values() for one in spellings(data)}


def contents(data: bytes) -> Iterator[bytes]:
    """Yield the bytes, the same without the spaces of indented JSON, and what they hold if they are a zip."""
    yield data
    if data[:1] in (b"{", b"[") and b" " in data:
        yield b"".join(data.split())
    if data.startswith(b"PK\x03\x04"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            for name in archive.namelist():
                yield from contents(archive.read(name))


def files_in(place: Path) -> dict[str, bytes]:
    """Return a file, or all files below a directory, by path."""
    return {str(path): path.read_bytes() for path in (place, *place.rglob("*")) if path.is_file()}


def found(wanted: Mapping[str, Iterable[bytes]], places: Mapping[str, bytes]) -> set[tuple[str, str]]:
    """Return the names of what is wanted and of the place, wherever one of its needles lies."""
    by_key: dict[int, list[tuple[str, bytes]]] = {}
    for name, all_of in wanted.items():
        for needle in all_of:
            pieces = (needle[at : at + 8] for at in range(len(needle) - 7))
            rarest = max(pieces, key=lambda piece: len({*piece}))
            by_key.setdefault(int.from_bytes(rarest, "little"), []).append((name, needle))
    keys, sieve = np.array(sorted(by_key), np.uint64), np.zeros(1 << 24, bool)
    mix, shift = np.uint64(0x9E3779B97F4A7C15), np.uint64(40)
    sieve[keys * mix >> shift] = True

    def names_in(data: bytes) -> set[str]:
        """Look for whole needles only where the data has their eight rarest bytes: one pass for all."""
        if len(data) < 8:
            return set()
        words = np.ndarray(len(data) - 7, "<u8", data, strides=(1,))
        near = np.intersect1d(words[sieve[words * mix >> shift]], keys).tolist()
        return {name for key in near for name, needle in by_key[key] if needle in data}

    known = {data: set().union(*map(names_in, contents(data))) for data in {*places.values()}}
    return {(name, place) for place, data in places.items() for name in known[data]}
