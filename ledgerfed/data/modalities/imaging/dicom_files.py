"""Reads a frame of a DICOM file through its modality and VOI transformations (DICOM PS3.3, C.11).

An enhanced file keeps both in functional groups (C.7.6.16). Those of the frame come first, then the shared
ones, then the file's own attributes.
"""

from __future__ import annotations

from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.file_table import optional, unreadable
from ledgerfed.data.modalities.imaging.grey_levels import (
    Levels,
    Values,
    scaled,
    scaled_without_defects,
    stretched,
)
from ledgerfed.errors import InvalidValueError

_BYTE: Final = 8


def read_dicom(path: Path) -> tuple[Levels, int]:
    """Return the middle frame as a viewer would show it, and the number of frames.

    Raises:
        InvalidValueError: there are no pixels, or no decoder; the message goes on after the file's name.
    """
    pydicom = optional("pydicom", f"the DICOM file {path}")
    data = pydicom.dcmread(path, force=True)
    if "PixelData" not in data and "FloatPixelData" not in data:
        raise unreadable("an image", "it has no pixel data")
    frames = int(data.get("NumberOfFrames") or 1)
    stored = _decoded(data, frames // 2, pydicom)
    bits = int(data.get("BitsStored") or data.BitsAllocated)
    if data.PhotometricInterpretation == "PALETTE COLOR":
        return scaled(pydicom.pixels.apply_color_lut(stored, data)[..., :3]), frames
    if stored.ndim == 3:
        return (scaled_without_defects(stored) if bits > _BYTE else scaled(stored)), frames
    grey = _grey(stored, bits, data, frames // 2)
    return (grey.inverted() if data.PhotometricInterpretation == "MONOCHROME1" else grey), frames


def _decoded(data: Any, frame: int, pydicom: Any) -> Values:
    syntax = data.file_meta.setdefault("TransferSyntaxUID", pydicom.uid.ImplicitVRLittleEndian).value
    if not pydicom.pixels.get_decoder(syntax).is_available:
        # pydicom opens High-Throughput JPEG 2000 only through pylibjpeg, not through GDCM or Pillow.
        is_jpeg_2000 = syntax in pydicom.uid.JPEG2000TransferSyntaxes
        packages = "pylibjpeg pylibjpeg-openjpeg" if is_jpeg_2000 else "python-gdcm"
        raise InvalidValueError(f"is compressed as {syntax.name}; to read it: pip install {packages}")
    try:
        return np.asarray(pydicom.pixels.pixel_array(data, index=frame))
    except RuntimeError as error:
        if syntax != pydicom.uid.JPEGExtended12Bit or data.BitsStored <= _BYTE:
            raise
        raise InvalidValueError(
            "is compressed as 12-bit JPEG, which no installed decoder opens; convert it to uncompressed DICOM"
        ) from error


def _grey(stored: Values, bits: int, data: Any, frame: int) -> Levels:
    """Apply the rescale and the first VOI transformation; a window counts as linear."""
    groups = _functional_groups(data, frame)
    rescale = _first(groups, "PixelValueTransformationSequence", data)
    voi = _first(groups, "FrameVOILUTSequence", data)
    values = _rescaled(stored, rescale, data)
    if voi.get("WindowCenter") is not None and voi.get("WindowWidth"):
        centre, width = (float(np.ravel(voi.get(tag))[0]) for tag in ("WindowCenter", "WindowWidth"))
        return stretched(values, centre - width / 2, centre + width / 2 - (width > 1))
    if voi.get("VOILUTSequence"):
        table = voi.VOILUTSequence[0]
        return stretched(_looked_up(values, table, data), 0, (1 << table.LUTDescriptor[2]) - 1)
    if bits < _BYTE:
        lowest = -(1 << bits - 1) if data.PixelRepresentation else 0
        possible = _rescaled(lowest + np.arange(1 << bits), rescale, data)
        return stretched(values, float(possible.min()), float(possible.max()))
    return scaled(values) if bits == _BYTE else scaled_without_defects(values, _padding(stored, data))


def _functional_groups(data: Any, frame: int) -> list[Any]:
    """Return the frame's own groups and then the shared ones, as far as the file has them."""
    own = list(data.get("PerFrameFunctionalGroupsSequence") or ())[frame : frame + 1]
    return [*own, *(data.get("SharedFunctionalGroupsSequence") or ())]


def _first(groups: list[Any], sequence: str, otherwise: Any) -> Any:
    return next((item for group in groups for item in group.get(sequence) or () if len(item)), otherwise)


def _rescaled(stored: Values, rescale: Any, data: Any) -> Values:
    if rescale.get("ModalityLUTSequence"):
        return _looked_up(stored, rescale.ModalityLUTSequence[0], data)
    if "RescaleSlope" in rescale and "RescaleIntercept" in rescale:
        return stored.astype(np.float64) * float(rescale.RescaleSlope) + float(rescale.RescaleIntercept)
    return stored


def _looked_up(values: Values, table: Any, data: Any) -> Values:
    """Return the entries of a lookup table; values beyond it get its first or last.

    pydicom 3.0 indexes a VOI table in the type of its entries, which wraps a long table of 8 bits around.
    """
    length, first, entries = table.LUTDescriptor[0] or 1 << 16, table.LUTDescriptor[1], table.LUTData
    if isinstance(entries, bytes):
        word = "<u2" if data.file_meta.TransferSyntaxUID.is_little_endian else ">u2"
        is_packed = table.LUTDescriptor[2] == _BYTE and len(entries) < 2 * length
        entries = np.frombuffer(entries, np.uint8 if is_packed else word, length)
    index = np.clip(np.rint(values).astype(np.int64) - first, 0, length - 1)
    return np.asarray(np.ravel(entries)[index])


def _padding(stored: Values, data: Any) -> npt.NDArray[np.bool_] | None:
    """Return which pixels the file declares to lie outside the image."""
    value, limit = data.get("PixelPaddingValue"), data.get("PixelPaddingRangeLimit")
    if not isinstance(value, int):
        return None
    low, high = sorted((value, limit if isinstance(limit, int) else value))
    return np.asarray((stored >= low) & (stored <= high))
