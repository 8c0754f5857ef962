"""Chooses the grid of a federation's weights at its founding, and names what is too small for it.

One grid serves all tensors: gates compare the lengths of whole updates, in which a tensor with a finer grid
of its own would outweigh the others. A finer grid has a smaller range, so it is chosen only where needed.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import Final

import numpy as np

from ledgerfed.consensus.aggregation.differences import DIFFERENCE_BITS
from ledgerfed.protocol.network.basis import SCALE, NetworkBasis, Tensor
from ledgerfed.tasks.network.clients.client_calls import Array

FINEST_SCALE: Final = 30
FEW_STEPS: Final = 8
"""Values below so many steps of the grid lose much of themselves."""
ENOUGH_STEPS: Final = 256
_ROOM_BITS: Final = 2
_NAMES_SHOWN: Final = 3


def scale_for(tensors: Sequence[Tensor], arrays: Sequence[Array], resolution: float | None) -> int:
    """Return the scale for a model with these finite first values, and changes as small as `resolution`.

    Vectors count only together with the rest: a trained bias that has no effect holds rounding noise.
    """
    peaks = [(tensor, _peak(array)) for tensor, array in zip(tensors, arrays, strict=True)]
    weights = [(tensor, peak) for tensor, peak in peaks if _is_weight(tensor) and peak]
    judged = [peak for tensor, peak in weights if len(tensor.shape) > 1]
    judged.append(max((peak for _, peak in weights), default=math.inf))
    steps = [peak / ENOUGH_STEPS for peak in judged if peak < FEW_STEPS * 2.0**-SCALE]
    wanted = math.ceil(-math.log2(min([*steps, resolution or 1.0, 1.0])))
    room = DIFFERENCE_BITS - _ROOM_BITS - math.frexp(max(peak for _, peak in peaks))[1]
    return max(SCALE, min(wanted, room, FINEST_SCALE))


def small_weights(basis: NetworkBasis, arrays: Sequence[Array]) -> Iterator[str]:
    """Yield a line if there are tensors that are not zero, and of which the grid keeps little or nothing."""
    least = FEW_STEPS * 2.0**-basis.scale
    peaks = {t.name: _peak(array) for t, array in zip(basis.tensors, arrays, strict=True) if _is_weight(t)}
    small = {name: peak for name, peak in peaks.items() if 0 < peak < least and not name.endswith("bias")}
    if small:
        yield f"the values of {listed([*small])} are at most {max(small.values()):.2g}, {_on_grid(basis)}"


def small_changes(basis: NetworkBasis, difference: Array) -> Iterator[str]:
    """Yield a line if a training has changed the weights, but only by a few steps of the grid."""
    peak = max((_peak(difference[at.start : at.stop]) for at in basis.positions(_is_weight)), default=0.0)
    if 0 < peak < FEW_STEPS * 2.0**-basis.scale:
        yield f"fit's changes of the weights are below {FEW_STEPS * 2.0**-basis.scale:.2g}, {_on_grid(basis)}"


def coarse_variances(names: Sequence[str]) -> Iterator[str]:
    """Yield a line for each tensor in which an update has missed a small variance beside a large change."""
    for name in names:
        yield (
            f"the running variances in {name!r} differ so much in size that an update misses small ones by "
            "more than an eighth; standardise that layer's inputs"
        )


def listed(names: Sequence[str]) -> str:
    """Return the first few names of tensors, and how many more there are."""
    more = f" and {len(names) - _NAMES_SHOWN} more" if len(names) > _NAMES_SHOWN else ""
    return ", ".join(map(repr, names[:_NAMES_SHOWN])) + more


def _on_grid(basis: NetworkBasis) -> str:
    remedy = "standardise the inputs or raise the learning rate"
    if basis.scale < FINEST_SCALE:
        remedy += ", or found the federation with a client that sets `weight_resolution = 1e-9`"
    return f"and are rounded to multiples of {2.0**-basis.scale:.2g} (2^-{basis.scale}); {remedy}"


def _is_weight(tensor: Tensor) -> bool:
    return tensor.is_trained and not tensor.is_statistic


def _peak(array: Array) -> float:
    return max(float(np.max(array, initial=0)), -float(np.min(array, initial=0)))
