"""Reads PNG, JPEG, TIFF and DICOM files as a viewer would show them."""

from __future__ import annotations

import warnings
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.modalities.file_table import optional, unreadable
from ledgerfed.models.safetensors import Singles

DICOM: Final = (".dcm", ".dicom")
SUFFIXES: Final = (".png", ".jpg", ".jpeg", ".tif", ".tiff", ".bmp", ".webp", *DICOM)
_FORMATS: Final = ("PNG", "JPEG", "TIFF", "BMP", "WEBP")
_DEPTHS: Final = (8, 10, 12, 14, 16)


def read_image(path: Path, size: int) -> tuple[Singles, int]:
    """Return a whole image as RGB [size, size, 3] from 0 to 1, and the number of frames in its file.

    Of several frames it is the middle one of DICOM, else the first.

    Raises:
        InvalidValueError: the message goes on after the file's name.
    """
    from PIL import Image, UnidentifiedImageError

    try:
        with warnings.catch_warnings(action="ignore"):  # of tags that have no bearing on the pixels
            pixels, frames = _dicom(path) if _is_dicom(path) else _picture(path)
    except LedgerFedError:
        raise
    except UnidentifiedImageError as error:
        raise InvalidValueError(
            f"is no image of {', '.join(_FORMATS)} or DICOM; convert the file, or remove its row"
        ) from error
    except Exception as error:  # decoders raise errors of all kinds on damaged files
        raise unreadable("an image", error) from error
    if not np.isfinite(pixels).all():
        raise InvalidValueError("has pixels that are no numbers; fill them in, or remove its row")
    planes = [
        Image.fromarray(np.ascontiguousarray(plane, np.float32)).resize(
            (size, size), Image.Resampling.BICUBIC
        )
        for plane in np.atleast_3d(pixels).transpose(2, 0, 1)
    ]
    return np.broadcast_to(np.clip(np.dstack([*map(np.asarray, planes)]), 0, 1), (size, size, 3)), frames


def _is_dicom(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(132)[128:] == b"DICM" or path.suffix.lower() in DICOM


def _picture(path: Path) -> tuple[Singles, int]:
    from PIL import Image, ImageOps

    with Image.open(path, formats=_FORMATS) as stored:
        frames = getattr(stored, "n_frames", 1)
        image = ImageOps.exif_transpose(stored)
    if image.mode.startswith(("I", "F")):
        return _from_zero_to_one(np.asarray(image)), frames
    if image.has_transparency_data:
        image = Image.alpha_composite(Image.new("RGBA", image.size, "black"), image.convert("RGBA"))
    return _from_zero_to_one(np.asarray(image.convert("L" if image.mode == "L" else "RGB"))), frames


def _from_zero_to_one(values: Any) -> Singles:
    """Scale by the bits that are in use, since cameras keep 10 to 14 bits in files of 16; else by range."""
    if values.dtype.kind in "iu" and values.min() >= 0 and values.max() < 1 << _DEPTHS[-1]:
        bits = next(bits for bits in _DEPTHS if values.max() < 1 << bits)
        return np.asarray(values.astype(np.float32) / ((1 << bits) - 1))
    return _stretched(values, float(values.min()), float(values.max()))


def _stretched(values: Any, black: float, white: float) -> Singles:
    return np.asarray(np.clip((values.astype(np.float32) - black) / (white - black or 1), 0, 1))


def _dicom(path: Path) -> tuple[Singles, int]:
    pydicom = optional("pydicom", f"the DICOM file {path}")
    data = pydicom.dcmread(path, force=True)
    if "PixelData" not in data and "FloatPixelData" not in data:
        raise unreadable("an image", "it has no pixel data")
    frames = int(data.get("NumberOfFrames") or 1)
    syntax = data.file_meta.setdefault("TransferSyntaxUID", pydicom.uid.ImplicitVRLittleEndian).value
    if not pydicom.pixels.get_decoder(syntax).is_available:
        raise InvalidValueError(f"is compressed as {syntax.name}; to read it: pip install python-gdcm")
    stored = pydicom.pixels.pixel_array(data, index=frames // 2)
    if data.PhotometricInterpretation == "PALETTE COLOR":
        stored = pydicom.pixels.apply_color_lut(stored, data)[..., :3]
    if stored.ndim == 3:
        return _from_zero_to_one(stored), frames
    grey = _windowed(pydicom.pixels.apply_modality_lut(stored, data), data, pydicom.pixels)
    return (1 - grey if data.PhotometricInterpretation == "MONOCHROME1" else grey), frames


def _windowed(values: Any, data: Any, pixels: Any) -> Singles:
    """Apply the file's first VOI transformation (DICOM PS3.3, C.11.2); a window counts as linear."""
    if data.get("WindowCenter") is not None and data.get("WindowWidth"):
        centre, width = (float(np.ravel(data.get(tag))[0]) for tag in ("WindowCenter", "WindowWidth"))
        return _stretched(values, centre - width / 2, centre + width / 2 - (width > 1))
    if data.get("VOILUTSequence"):
        bits = data.VOILUTSequence[0].LUTDescriptor[2]
        return _stretched(pixels.apply_voi(np.rint(values).astype(np.int64), data), 0, (1 << bits) - 1)
    return _from_zero_to_one(values)
