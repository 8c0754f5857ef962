"""Reads all 16 bits of a colour PNG or TIFF.

Pillow keeps one byte of each sample. So the file is decoded again as if it had the other byte order, which
gives the other byte.
"""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.modalities.imaging.grey_levels import Values
from ledgerfed.errors import InvalidValueError

if TYPE_CHECKING:
    from PIL.ImageFile import ImageFile

_DEEP: Final = re.compile(r"(RGB[AX]?|LA);16[BLN]")
_OTHER_ORDER: Final = {"B": "L", "L": "B", "N": "B" if sys.byteorder == "little" else "L"}
_GREY_WITH_ALPHA: Final = "LA;16B"
_TIFF_BITS, _TIFF_PLANES, _APART = 258, 284, 2
_WHITE: Final = (1 << 16) - 1


def is_deep_colour(stored: ImageFile) -> bool:
    """Return whether a file that is not loaded yet has 16 bits for each of several channels.

    Raises:
        InvalidValueError: it has, in a layout that cannot be read in full.
    """
    tags = getattr(stored, "tag_v2", {})
    is_read = bool(stored.tile) and all(_DEEP.fullmatch(_layout(tile.args)) for tile in stored.tile)
    if is_read and tags.get(_TIFF_PLANES) != _APART:
        return True
    if len(stored.getbands()) > 1 and 16 in np.ravel(tags.get(_TIFF_BITS, ())):
        raise InvalidValueError(
            "has 16 bits in separate planes, in CMYK or with premultiplied alpha; save it as interleaved RGB"
        )
    return False


def deep_colour(path: Path) -> Values:
    """Return the first frame upright, uint16 [height, width, 3]; what is transparent lies on black."""
    samples = 256 * _decoded(path, upper=True).astype(np.uint16) + _decoded(path, upper=False)
    if samples.shape[2] == 3:
        return samples
    return np.asarray(np.rint(samples[..., :3] * (samples[..., 3:] / _WHITE)).astype(np.uint16))


def _decoded(path: Path, *, upper: bool) -> Values:
    """Return one byte of each sample, as RGB or RGBA."""
    from PIL import Image, ImageOps

    with Image.open(path) as stored:
        layout = _layout(stored.tile[0].args)
        if not upper:
            # no other order is known for grey with alpha; as RGBA, its four bytes come as they are
            other = "RGBA" if layout == _GREY_WITH_ALPHA else layout[:-1] + _OTHER_ORDER[layout[-1]]
            stored.tile = [
                tile._replace(args=(other, *tile.args[1:]) if isinstance(tile.args, tuple) else other)
                for tile in stored.tile
            ]
        image = ImageOps.exif_transpose(stored)
    pixels = np.asarray(image)[..., : 4 if image.mode == "RGBA" else 3]
    return pixels[..., [1, 1, 1, 3]] if layout == _GREY_WITH_ALPHA and not upper else pixels


def _layout(arguments: Any) -> str:
    return str(arguments[0] if isinstance(arguments, tuple) and arguments else arguments)
