"""Scales pixel values from 0 to 1 where no window says how.

Rules:
- whole numbers from 0 to 65535 are scaled by the bits in use, as cameras keep 10 to 14 bits in files of 16;
- all others are stretched from the darkest to the brightest;
- hot and dead pixels do not count for the scale, and those beyond it are clipped and counted. Such a pixel
  differs from the median of its 3 by 3 neighbourhood by more than three quarters of the range of all these
  medians, and by more than three times as much as 99 % of the pixels do. So at most 1 % are clipped, and
  neither noise nor a small bright object is.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.safetensors import Singles

Values = npt.NDArray[Any]
_DEPTHS: Final = (8, 10, 12, 14, 16)
_MOST_DEFECTS: Final = 0.01
_OF_RANGE, _OF_NOISE = 0.75, 3


@dataclass(frozen=True, slots=True)
class Levels:
    """Grey or RGB `pixels` from 0 to 1, and the number of hot or dead ones that were `clipped`.

    `padded` is the number that the file declares to lie outside the image.
    """

    pixels: Singles
    clipped: int = 0
    padded: int = 0

    def inverted(self) -> Levels:
        """Return the negative."""
        return Levels(1 - self.pixels, self.clipped, self.padded)


def stretched(values: Values, black: float, white: float) -> Levels:
    """Return the values on a line from `black` to `white`, clipped at both."""
    return Levels(np.asarray(np.clip((values.astype(np.float32) - black) / (white - black or 1), 0, 1)))


def scaled(values: Values) -> Levels:
    """Return the values on the scale that all of them need."""
    return stretched(values, *_scale(values))


def scaled_without_defects(values: Values, padding: npt.NDArray[np.bool_] | None = None) -> Levels:
    """Return the values on the scale that they need without hot and dead pixels, and without `padding`."""
    if not np.isfinite(values).all():
        return scaled(values)
    image, padded = values, 0
    if padding is not None and not padding.all():
        image, padded = np.where(padding, values[~padding].min(), values), int(padding.sum())
    black, white = _sound_scale(image)
    clipped = np.count_nonzero((image < np.float64(black)) | (image > np.float64(white)))
    return Levels(stretched(values, black, white).pixels, int(clipped), padded)


def _scale(values: Values) -> tuple[float, float]:
    """Return the values of black and white."""
    least, most = float(values.min()), float(values.max())
    if values.dtype.kind in "iu" and least >= 0 and most < 1 << _DEPTHS[-1]:
        return 0, next((1 << bits) - 1 for bits in _DEPTHS if most < 1 << bits)
    return least, most


def _sound_scale(image: Values) -> tuple[float, float]:
    """Return black and white by the pixels that are neither hot nor dead."""
    from scipy.ndimage import median_filter

    whole, few = _scale(image), int(_MOST_DEFECTS * image.size) + 1
    if image.size <= 2 * few or _scale(np.partition(image, (few, -few - 1), axis=None)[few:-few]) == whole:
        return whole  # no defects could change it, which spares most images the slow filter
    medians = median_filter(image.astype(np.float64), (3, 3, 1)[: image.ndim], mode="mirror")
    jumps = np.abs(image - medians)
    noise = np.quantile(jumps, 1 - _MOST_DEFECTS, method="lower")
    sound = image[jumps <= max(_OF_RANGE * np.ptp(medians), _OF_NOISE * noise)]
    black, white = _scale(sound)
    are_dots_on_black = sound.max() == black
    return whole if are_dots_on_black else (black, white)
