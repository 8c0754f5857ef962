"""How many patients or machines stand behind a certified risk model, as its members declare."""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.risk.newton import EARLY_EVENTS, PATIENTS


@dataclass(frozen=True, slots=True)
class Subjects:
    """The patients or machines of a fit.

    Attributes:
        count: how many there are.
        with_event: how many have a case with the event; for survival times, within the horizon from entry.
        qualifier: what stands before `with_event` where it is not exact: "about " or "at least ".
    """

    count: int
    with_event: int
    qualifier: str = ""


def subjects_of(manifest: Manifest) -> Subjects | None:
    """Return the subjects of a round's fit; None if its members declare only cases."""
    fit = manifest.fit
    if fit is None:
        return None
    if fit.patients is not None and fit.early_events is not None:  # the totals of a descent's last sum
        return Subjects(fit.patients, fit.early_events, "about ")

    declared = [dict(verdict.measures) for verdict in manifest.verdicts if verdict.weight]
    if not declared or any(PATIENTS not in measures for measures in declared):
        return None
    is_whole = all(EARLY_EVENTS in measures for measures in declared)  # a member does not declare a few
    return Subjects(
        count=sum(measures[PATIENTS] for measures in declared),
        with_event=sum(measures.get(EARLY_EVENTS, 0) for measures in declared),
        qualifier="" if is_whole else "at least ",
    )
