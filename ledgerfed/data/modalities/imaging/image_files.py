"""Reads PNG, JPEG, TIFF and DICOM files as a viewer would show them."""

from __future__ import annotations

import warnings
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np

from ledgerfed.data.modalities.file_table import unreadable
from ledgerfed.data.modalities.imaging.deep_colour import deep_colour, is_deep_colour
from ledgerfed.data.modalities.imaging.dicom_files import read_dicom
from ledgerfed.data.modalities.imaging.grey_levels import Levels, scaled, scaled_without_defects
from ledgerfed.data.safetensors import Singles
from ledgerfed.errors import InvalidValueError, LedgerFedError

DICOM: Final = (".dcm", ".dicom")
SUFFIXES: Final = (".png", ".jpg", ".jpeg", ".tif", ".tiff", ".bmp", ".webp", *DICOM)
_FORMATS: Final = ("PNG", "JPEG", "TIFF", "BMP", "WEBP")
_TIFF_PHOTOMETRIC: Final = 262


@dataclass(frozen=True, slots=True)
class Shown:
    """RGB `pixels` [size, size, 3] from 0 to 1, the file's `frames`, and the counts of `Levels`."""

    pixels: Singles
    frames: int
    clipped: int
    padded: int = 0


def read_image(path: Path, size: int) -> tuple[Singles, int]:
    """Return the pixels and the number of frames that `shown` gives."""
    image = shown(path, size)
    return image.pixels, image.frames


def shown(path: Path, size: int) -> Shown:
    """Return a whole image, resized to a square: of several frames the middle one of DICOM, else the first.

    Raises:
        InvalidValueError: the message goes on after the file's name.
    """
    from PIL import Image, UnidentifiedImageError

    try:
        with warnings.catch_warnings(action="ignore"):  # of tags that have no bearing on the pixels
            levels, frames = read_dicom(path) if _is_dicom(path) else _picture(path)
    except LedgerFedError:
        raise
    except UnidentifiedImageError as error:
        raise InvalidValueError(
            f"is no image of {', '.join(_FORMATS)} or DICOM; convert the file, or remove its row"
        ) from error
    except Exception as error:  # decoders raise errors of all kinds on damaged files
        raise unreadable("an image", error) from error
    if not np.isfinite(levels.pixels).all():
        raise InvalidValueError("has pixels that are no numbers; fill them in, or remove its row")
    planes = [
        Image.fromarray(np.ascontiguousarray(plane, np.float32)).resize(
            (size, size), Image.Resampling.BICUBIC
        )
        for plane in np.atleast_3d(levels.pixels).transpose(2, 0, 1)
    ]
    pixels = np.broadcast_to(np.clip(np.dstack([*map(np.asarray, planes)]), 0, 1), (size, size, 3))
    return Shown(pixels, frames, levels.clipped, levels.padded)


def _is_dicom(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(132)[128:] == b"DICM" or path.suffix.lower() in DICOM


def _picture(path: Path) -> tuple[Levels, int]:
    from PIL import Image, ImageOps

    with Image.open(path, formats=_FORMATS) as stored:
        frames = getattr(stored, "n_frames", 1)
        is_white_zero = getattr(stored, "tag_v2", {}).get(_TIFF_PHOTOMETRIC) == 0
        if is_deep_colour(stored):
            return scaled_without_defects(deep_colour(path)), frames
        image = ImageOps.exif_transpose(stored)
    if image.mode.startswith(("I", "F")):
        grey = scaled_without_defects(np.asarray(image))
        return (grey.inverted() if is_white_zero else grey), frames  # Pillow inverts only up to 8 bits
    if image.has_transparency_data:
        image = Image.alpha_composite(Image.new("RGBA", image.size, "black"), image.convert("RGBA"))
    return scaled(np.asarray(image.convert("L" if image.mode == "L" else "RGB"))), frames
