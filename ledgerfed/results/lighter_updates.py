"""Says whose admitted updates a forecast's weights, or a network's clipping and sizes, have reduced.

The input is the manifests of certified rounds, with the `weight` and the `measures` of each verdict
(`protocol.manifest`). In a weight or a factor, ONE stands for 1.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Final

from ledgerfed.display.notes import Note, routine
from ledgerfed.limits import some_of
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.score import ONE
from ledgerfed.results.network.credit import credit_notes

LIGHT: Final = ONE // 2
"""Half of all honest forecast updates are a little damped, so only weights below this are named."""
IN_SIMULATIONS: Final = "give sizes={NAME: N}"
ON_NODES: Final = "the members can agree to it with `ledgerfed config propose --size NAME=N`"
"""The two remedies: how a network's member gets an agreed size, so that all its examples can count."""


def lighter_updates(
    manifests: Sequence[Manifest], name: Callable[[int], str], remedy: str = IN_SIMULATIONS
) -> tuple[str, ...]:
    """Return the notes on a network or a forecast model; none for other tasks.

    Args:
        manifests: the certified rounds, oldest first.
        name: returns what a sentence calls a member, by its index in the registry.
        remedy: how a network's members agree on a member's size.
    """
    if not manifests:
        return ()
    newest = manifests[-1]
    # A round with a `fit` is a risk model's, which has notes of its own (`defence_notes`). One with `sums`
    # is under secure aggregation, which hides the single updates.
    if newest.fit is not None or newest.sums is not None:
        return ()

    # A network is the sum of all its rounds. Only its verdicts have the factor that clips an update.
    is_network = False
    clipped_rounds: Counter[int] = Counter()
    for manifest in manifests:
        for verdict in manifest.verdicts:
            factor = dict(verdict.measures).get("clipping")
            if verdict.admitted and factor is not None:
                is_network = True
                if factor < ONE:
                    clipped_rounds[verdict.index] += 1
    if is_network:
        notes: list[str] = []
        if clipped_rounds:
            members = some_of([f"{name(index)} ({count})" for index, count in clipped_rounds.most_common()])
            text = f"unusually long updates were clipped, in so many rounds: {members}"
            notes.append(Note(text, kind="clipped updates"))
        # Then whose updates earned no reputation, and whose claims of examples counted for less.
        return (*notes, *credit_notes(manifests, name, remedy))

    # A forecast model is made of the newest round's updates alone.
    light_updates = sorted(
        (verdict.weight, verdict.index)
        for verdict in newest.verdicts
        if verdict.admitted and verdict.weight < LIGHT
    )
    if not light_updates:
        return ()
    members = some_of([f"{name(index)} ({weight / ONE:.0%})" for weight, index in light_updates])
    return (routine(f"updates of large, new or unlike members have under half their weight: {members}"),)
