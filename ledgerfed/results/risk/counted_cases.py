"""How many of each member's cases count in a risk model, and why the others do not.

A *case* is a patient or a machine at the time of a prediction. An update with the weight 0.5 makes its 200
cases count as 100. `published_cases` reads these numbers from the verdicts in a round's manifest. A
simulation has all rows, and adds what only they show.
"""

from __future__ import annotations

from dataclasses import dataclass
from statistics import median_low
from typing import Final

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest, Reason, Verdict
from ledgerfed.protocol.risk.descent import Descent
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import rules_of

# The reasons that a manifest gives, as results show them.
SIZE_CAP: Final = "size cap"
"""The member has far more cases than the usual one, and not all count."""
UNLIKE: Final = "unlike the others"
"""The validators' scores have lowered its update's weight."""
LARGE_OR_UNLIKE: Final = "large or unlike the others"
"""Likewise for a large member, whose score also says how many of its further cases count."""
TRIMMED: Final = "slightly trimmed"
"""Its score is at least SLIGHT. The filter that cuts an outlying update takes a little from all."""
SLIGHT: Final = ONE - ONE // 20
REPUTATION: Final = "reputation"
"""Its record in earlier rounds has lowered the weight."""
SENT_NOTHING: Final = "sent nothing"
REJECTED: Final = "failed the test"
"""In a fit by gradient descent, its first gradient pointed against the others'."""
NOT_IN_FIT: Final = "not in the fit"
"""It is missing from such a fit for any other reason."""

# The reasons that only a simulation knows.
TOO_FEW_EVENTS: Final = "too few events"
"""It has too few events or non-events to send an update."""
RARE_VALUES: Final = "rare values"
"""It has left out cases with a value that few of its cases have."""
FOR_UNITS: Final = "shared units"
"""Under secure aggregation in one pass, a batch of its cases only gave the columns' centres and scales."""
UNSENT: Final = "in no batch"
"""In such a pass, some of its cases were in no sum."""
FIRST_BATCH: Final = "first batch at half weight"
"""In such a pass, the second sum has halved the weight of the first."""
BOUNDS: Final = "bounds of a sum"
"""In such a pass, a batch was scaled down to the bounds that a hidden update must keep."""


@dataclass(frozen=True, slots=True)
class MemberCases:
    """How many of one member's cases count; a number is None where it is not known.

    Attributes:
        node: the member's registry index.
        cases: how many cases it has.
        events: how many events are among them.
        sent: of how many cases its update was made.
        counted: as how many these count, with their weight.
        reasons: why fewer count than it has.
    """

    node: int
    cases: int | None = None
    events: int | None = None
    sent: int | None = None
    counted: float | None = None
    reasons: tuple[str, ...] = ()


def published_cases(config: FederationConfig, manifest: Manifest) -> tuple[MemberCases, ...]:
    """Return what a round says of each member's cases, by registry index."""
    if manifest.sums is not None:  # secure aggregation, under which only a fit by descent publishes any
        descent = manifest.sums.descent
        if descent is None:
            return tuple(MemberCases(verdict.index) for verdict in manifest.verdicts)
        return tuple(_count_in_descent(descent, verdict.index) for verdict in manifest.verdicts)
    # A verdict's measure "samples" is the number of cases that the update claims. `sample_cap` is a
    # fixed-point factor, in which ONE stands for 1, as it does in scores and weights.
    sizes = [dict(verdict.measures).get("samples", 0) for verdict in manifest.verdicts if verdict.admitted]
    size_cap = config.gates.sample_cap * median_low(sizes or [0]) / ONE
    slight = SLIGHT if rules_of(config).allows_for_chance else ONE
    return tuple(_count_by_verdict(verdict, size_cap, slight) for verdict in manifest.verdicts)


def _count_in_descent(descent: Descent, node: int) -> MemberCases:
    """Return the cases that a member has declared, and their weight before clipping, which is hidden."""
    if node not in descent.members:
        reason = REJECTED if node in descent.rejected else NOT_IN_FIT
        return MemberCases(node, sent=0, counted=0.0, reasons=(reason,))
    cases = descent.cases_of(node)
    counted = descent.counts_as(cases)  # all of them, up to the usual size
    reasons = (SIZE_CAP,) if counted < cases else ()
    return MemberCases(node, cases, sent=cases, counted=float(counted), reasons=reasons)


def _count_by_verdict(verdict: Verdict, size_cap: float, slight: int) -> MemberCases:
    """Return the cases of a member with an open update; with more than `size_cap`, it is large.

    Its score makes it unlike the others only below `slight`.
    """
    if verdict.reason is Reason.ABSENT:
        return MemberCases(verdict.index, sent=0, counted=0.0, reasons=(SENT_NOTHING,))
    measures = dict(verdict.measures)
    sent = measures.get("samples")
    reasons = []
    if verdict.admitted:
        # The weight is the score, times what size and reputation allow.
        score = ONE if verdict.score is None else verdict.score
        is_large = (sent or 0) > size_cap
        if verdict.weight < score:
            reasons.append(SIZE_CAP if is_large else REPUTATION)
        if score < slight:
            reasons.append(LARGE_OR_UNLIKE if is_large else UNLIKE)
        elif score < ONE:
            reasons.append(TRIMMED)
    else:
        reasons.append(verdict.reason.words)
    return MemberCases(
        node=verdict.index,
        cases=sent,
        events=measures.get("events"),
        sent=sent,
        counted=(sent or 0) * verdict.weight / ONE,
        reasons=tuple(reasons),
    )
