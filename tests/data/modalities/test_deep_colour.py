"""Generated colour images of 16 bits."""

import struct
import zlib

import numpy as np
import pytest

from ledgerfed.data.modalities.imaging.image_files import read_image
from ledgerfed.errors import InvalidValueError

SIZE = 16
RAMP = np.add.outer(np.arange(SIZE) * 150, np.arange(SIZE) * 101)
DARK = np.dstack([RAMP, RAMP[::-1], RAMP.T])
"""A camera's 12 bits in a file of 16."""
OPAQUE = np.full_like(RAMP, 65535)


def png(samples):
    def chunk(kind, body):
        return struct.pack(">I", len(body)) + kind + body + struct.pack(">I", zlib.crc32(kind + body))

    head = struct.pack(">IIBBBBB", SIZE, SIZE, 16, {2: 4, 3: 2, 4: 6}[samples.shape[2]], 0, 0, 0)
    rows = b"".join(b"\0" + row.astype(">u2").tobytes() for row in samples)
    return (
        b"\x89PNG\r\n\x1a\n"
        + chunk(b"IHDR", head)
        + chunk(b"IDAT", zlib.compress(rows))
        + chunk(b"IEND", b"")
    )


def tiff(samples, order="<", deflated=False, planes=1):
    body = samples.astype(f"{order}u2").tobytes()
    body = zlib.compress(body) if deflated else body
    tags = {256: SIZE, 257: SIZE, 258: 16, 259: 8 if deflated else 1, 262: 2, 273: 8, 277: 3, 278: SIZE}
    tags |= {279: len(body), 284: planes}
    entries = b"".join(struct.pack(f"{order}HHIH2x", tag, 3, 1, value) for tag, value in tags.items())
    body += b"\0" * (len(body) % 2)
    head = (b"II" if order == "<" else b"MM") + struct.pack(f"{order}HI", 42, 8 + len(body))
    return head + body + struct.pack(f"{order}H", len(tags)) + entries + bytes(4)


@pytest.mark.parametrize(
    ("name", "data", "expected"),
    [
        ("rgb.png", png(DARK), DARK),
        ("rgba.png", png(np.dstack([DARK, OPAQUE * (RAMP > 500)])), DARK * (RAMP > 500)[..., None]),
        ("grey-alpha.png", png(np.dstack([RAMP, OPAQUE])), np.dstack([RAMP] * 3)),
        ("little.tif", tiff(DARK), DARK),
        ("big.tif", tiff(DARK, ">"), DARK),
        ("little-deflated.tif", tiff(DARK, deflated=True), DARK),
        ("big-deflated.tif", tiff(DARK, ">", deflated=True), DARK),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_dark_colour_image_keeps_its_twelve_bits(tmp_path, name, data, expected):
    (tmp_path / name).write_bytes(data)
    np.testing.assert_allclose(read_image(tmp_path / name, SIZE)[0], expected / 4095, atol=1e-6)


def test_separate_planes_of_16_bits_are_refused_and_not_misread(tmp_path):
    (tmp_path / "a.tif").write_bytes(tiff(DARK.transpose(2, 0, 1), planes=2))
    with pytest.raises(InvalidValueError, match="save it as interleaved RGB"):
        read_image(tmp_path / "a.tif", SIZE)
