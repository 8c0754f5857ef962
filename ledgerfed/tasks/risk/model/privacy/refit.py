"""Says which certified model is the first without a case that earlier updates had.

A round's model is one Newton step from the model before it, and its ridge is voted from the updates before
it. So a model counts as a refit if it has converged, and neither its own round nor the certified round before
had an update with the case.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from ledgerfed.protocol.manifest import Manifest


def has_update_of(manifest: Manifest, index: int | None) -> bool:
    """Return whether a member's update was admitted in a round."""
    return any(verdict.admitted for verdict in manifest.verdicts if verdict.index == index)


def last_round_with_case(
    manifests: Sequence[Manifest], index: int | None, had_it: Callable[[int], bool]
) -> Manifest | None:
    """Return the last of the rounds that admitted a member's update which `had_it`, by the round's number."""
    for manifest in reversed(manifests):
        if has_update_of(manifest, index) and had_it(manifest.round):
            return manifest
    return None


def first_refit(manifests: Sequence[Manifest], after: Manifest) -> Manifest | None:
    """Return the first refit `after` the last round with the case; None if there is none yet."""
    later = [manifest for manifest in manifests if manifest.round > after.round]
    # The first of these still starts from the model with the case, and has its ridge from those updates.
    for manifest in later[1:]:
        if manifest.fit is not None and manifest.fit.converged:
            return manifest
    return None
