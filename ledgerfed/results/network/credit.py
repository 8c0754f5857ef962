"""Says which admitted updates of a neural network earned no reputation, and whose claims counted for less.

If a member has an agreed size, that bounds the examples that it claims (`results.network.members`). Its
reputation also weights its updates.

The input is the manifests of certified rounds, oldest first. `name` returns what a sentence calls a member,
by its index in the registry. These of a verdict's `measures` are read here:
- "samples", "counted", "size": the examples that were claimed, that counted, and that are agreed;
- "new": 0 if the update may be noise or a mixture of the model's last steps, as no other one confirms it;
- SET_ASIDE: present if the update points against the others, and was admitted without weight;
- "credible": 0 if the claim is far beyond the agreed size, or without one far beyond the usual claim;
- "unlike": 1 if the update was admitted although its direction (gate V7) or its score (gate V8) fails;
- "progress", "lead": how far the signs of its values agree with the model's move since the first round, and
  with that move and the other updates together.
A federation without the setting `step_memory`, by which the model keeps its last steps, lacks most of them.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.draw import FIRST_CLAIM
from ledgerfed.consensus.vector.direction import LEAD_FLOOR, PROGRESS_FLOOR
from ledgerfed.consensus.vector.findings import SET_ASIDE
from ledgerfed.display.notes import decisive
from ledgerfed.limits import some_of
from ledgerfed.membership.size_notes import MemberSize, giants_in_words
from ledgerfed.protocol.manifest import Manifest, Verdict
from ledgerfed.protocol.quorum import PAIR
from ledgerfed.protocol.score import lower_median

# Why an admitted update earned nothing; each follows "its update had".
NOTHING_NEW: Final = "nothing new that other updates confirm"
DOUBTED: Final = "a direction against the other updates"
INCREDIBLE: Final = "a claim of examples that is not credible"
LOST: Final = {
    NOTHING_NEW: "no weight and no reputation",
    DOUBTED: "no weight and no reputation",
    INCREDIBLE: "no reputation",
}
"""What an update earned, for each of those reasons."""
CHECK_LABELS: Final = "Check its labels, and that it prepares its data as the others do"
REMEDIES: Final = {
    NOTHING_NEW: "Check that its `fit` trains on its data; much noise for privacy has the same effect",
    DOUBTED: CHECK_LABELS,
    INCREDIBLE: "Check the number of examples that its `fit` returns",
}
"""What its author should check. `fit` is the method by which a member's client trains."""
BLIND_FROM: Final = 5
"""So many rounds must have measured directions before the note BLIND is given."""
BLIND: Final = (
    "in none of {} rounds did the updates agree on a direction, as when members add noise for privacy, or "
    "half of them are faulty. So wrong labels or a reversed update may have gone unnoticed; test the model "
    "on data that you trust"
)
AS_UNLIKE: Final = f"although its update disagreed with the others. Its data may just differ. {CHECK_LABELS}"
"""Follows "was admitted", for an update that `was_excused`."""


@dataclass(frozen=True, slots=True)
class Claim:
    """The number of training examples behind an admitted update.

    Attributes:
        claimed: how many its author says there were.
        counted: for how many it has counted.
        size: the size that the members have agreed for its author; 0 if there is none.
    """

    claimed: int
    counted: int
    size: int

    @classmethod
    def of(cls, verdict: Verdict) -> Claim | None:
        """Return the claim in a verdict; None unless the update was admitted, and it says what counted."""
        measures = dict(verdict.measures)
        if not verdict.admitted or not {"counted", "size"} <= measures.keys():
            return None
        return cls(claimed=measures["samples"], counted=measures["counted"], size=measures["size"])

    @property
    def is_short(self) -> bool:
        """Whether it has counted for less than it says."""
        return self.counted < self.claimed

    @property
    def needs_agreement(self) -> bool:
        """Whether it is short, and a larger agreed size could mend that."""
        return self.is_short and self.size < self.claimed

    def __str__(self) -> str:
        counted = f"{self.counted:,} of {self.claimed:,} examples counted"
        if not self.size:
            return f"{counted}, as it has no agreed size"
        if self.counted == self.size:
            return f"{counted}, its agreed size"
        return (
            f"{counted}, as its agreed size of {self.size:,} counts in full only while its update does not "
            "raise the others' loss"
        )


def earned_nothing(verdict: Verdict) -> bool:
    """Return whether an update was admitted, and earned no reputation."""
    return why_unearned(verdict) is not None


def why_unearned(verdict: Verdict) -> str | None:
    """Return why an admitted update earned no reputation, as a key of LOST; None for any other update."""
    if not verdict.admitted:
        return None
    measures = dict(verdict.measures)
    if measures.get("new") == 0:
        return NOTHING_NEW
    if SET_ASIDE in measures:
        return DOUBTED
    if measures.get("credible") == 0:
        return INCREDIBLE
    return None


def was_excused(verdict: Verdict) -> bool:
    """Return whether an update was admitted although its direction or its score would get it rejected."""
    return verdict.admitted and dict(verdict.measures).get("unlike") == 1


def credit_of(verdict: Verdict) -> dict[str, int]:
    """Return whether an update has `earned` reputation, and its examples as `claimed` and `counted`."""
    claim = Claim.of(verdict) or Claim(claimed=0, counted=0, size=0)
    earned = verdict.admitted and not earned_nothing(verdict)
    return {"earned": earned, "claimed": claim.claimed, "counted": claim.counted}


def last_claims(manifests: Sequence[Manifest]) -> dict[int, Claim]:
    """Return the claim of each member's newest admitted update, by ascending registry index."""
    claims = {}
    for manifest in manifests:
        for verdict in manifest.verdicts:
            if (claim := Claim.of(verdict)) is not None:
                claims[verdict.index] = claim
    return dict(sorted(claims.items()))


def credit_notes(manifests: Sequence[Manifest], name: Callable[[int], str], remedy: str) -> Iterator[str]:
    """Yield who earned nothing, who was excused and whose claims were short, and then the `cautions`.

    `remedy` says how members agree to a size.
    """
    verdicts = [verdict for manifest in manifests for verdict in manifest.verdicts]
    for reason, earnings in LOST.items():
        unearned_rounds = Counter(verdict.index for verdict in verdicts if why_unearned(verdict) == reason)
        template = f"earned {earnings} in {{}}: its update had {reason}. {REMEDIES[reason]}"
        yield from _note_members(unearned_rounds, name, template)
    excused_rounds = Counter(verdict.index for verdict in verdicts if was_excused(verdict))
    yield from _note_members(excused_rounds, name, f"was admitted in {{}} {AS_UNLIKE}")
    yield from _note_short_claims(verdicts, name, remedy)
    yield from cautions(manifests, name)


def _note_members(rounds: Counter[int], name: Callable[[int], str], template: str) -> Iterator[str]:
    """Yield one sentence on the member with the most `rounds`, and name the others after it.

    The `template` follows that member's name, and its {} stands for the number of rounds.
    """
    if not rounds:
        return
    (first_index, most_rounds), *others = rounds.most_common()
    note = f"{name(first_index)} {template.format(_pluralize_rounds(most_rounds))}"
    if others:
        members = some_of([f"{name(index)} ({_pluralize_rounds(count)})" for index, count in others])
        note += f". Likewise {members}"
    yield note


def _note_short_claims(verdicts: Sequence[Verdict], name: Callable[[int], str], remedy: str) -> Iterator[str]:
    """Yield whose claims counted for less than they say, in how many rounds, and by how much at last."""
    short_rounds: Counter[int] = Counter()
    newest_claims: dict[int, Claim] = {}
    for verdict in verdicts:
        if why_unearned(verdict) == NOTHING_NEW:  # it had no weight, whatever it claimed
            continue
        claim = Claim.of(verdict)
        if claim is not None and claim.is_short:
            short_rounds[verdict.index] += 1
            newest_claims[verdict.index] = claim
    if not short_rounds:
        return
    members = [
        f"{name(index)} in {_pluralize_rounds(count)} (last {newest_claims[index]})"
        for index, count in short_rounds.most_common()
    ]
    note = f"not all claimed examples counted for {some_of(members)}"
    if any(claim.needs_agreement for claim in newest_claims.values()):
        note += f"; if a claim is true, {remedy}"
    yield note


def _pluralize_rounds(count: int) -> str:
    return f"{count} rounds" if count > 1 else f"{count} round"


def cautions(manifests: Sequence[Manifest], name: Callable[[int], str]) -> Iterator[str]:
    """Yield what each *giant* can do, and whether the check of directions (gate V7) has been blind.

    A giant is a member with more than twice the median size.
    """
    # Verdicts have FIRST_CLAIM under rules by which a member without an agreed size has that claim for one.
    newest_verdicts = manifests[-1].verdicts if manifests else ()
    claims_count = any(FIRST_CLAIM in dict(verdict.measures) for verdict in newest_verdicts)
    sizes = [
        MemberSize(name(index), agreed=claim.size, stated=claim.claimed, claims_count=claims_count)
        for index, claim in last_claims(manifests).items()
    ]
    yield from giants_in_words(sizes)

    # Only rounds with more than a pair of updates count: of two that disagree, neither is the usual one.
    rounds = [agreements for agreements in map(_read_agreements, manifests) if len(agreements) > PAIR]
    if len(rounds) >= BLIND_FROM and not any(map(_has_common_direction, rounds)):
        yield decisive(BLIND.format(len(rounds)))


def _read_agreements(manifest: Manifest) -> list[tuple[int, int]]:
    """Return "progress" and "lead" of each update; nothing if all are 0, as under federated distillation."""
    agreements = []
    for verdict in manifest.verdicts:
        measures = dict(verdict.measures)
        if "lead" in measures:
            agreements.append((measures["progress"], measures["lead"]))
    were_measured = any(progress or lead for progress, lead in agreements)
    return agreements if were_measured else []


def _has_common_direction(agreements: Sequence[tuple[int, int]]) -> bool:
    """Return whether a round's median agreement is above a floor, below which V7 finds nothing reversed."""
    usual_progress = lower_median([progress for progress, _ in agreements])
    usual_lead = lower_median([lead for _, lead in agreements])
    return usual_progress > PROGRESS_FLOOR or usual_lead > LEAD_FLOOR
