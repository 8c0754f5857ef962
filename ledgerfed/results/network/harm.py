"""Warns of the members whose updates of a neural network keep raising the other members' loss.

A member's *harm* is by how much its updates raise that loss. The input is the manifests of certified rounds,
with the `measures` of each verdict (`protocol.manifest`); in a share, ONE stands for 1. Two checks are
statistical: gate V7 rejects an update that points against the others, and gate V8 one with a bad score.

Validators score by one of two losses. The *refitted* loss first fits an offset to each output, so that
another event rate does no harm; verdicts then have HARM, a running mean of the harm that a member does. With
the *plain* loss, they have LAST_SCORE, the member's newest score.

An honest member is rejected now and then, so a warning needs a pattern. Rules:
- a round counts against a member if V7 or V8 rejected its update, or would have and excused it, or if its
  running mean marks it as harmful, or if it keeps climbing the loss. The gates reject fewer than half of the
  updates, so the last two can hold for an admitted one;
- that does not hold if the update was spared as that of a member which may alone hold some class;
- a round also counts if the update was so long that clipping left next to nothing to score;
- a member is warned of if at least FEWEST rounds count against it, and either half of its RECENT ones or a
  quarter of all. Once the model has converged without a member, one step of it shows little harm.

`name` returns what a sentence calls a member, by its index in the registry. A `Wording` is a text with a
second form for readers without a terminal, and `compose` formats both forms.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

from ledgerfed.consensus.vector.doubts import CLIMBED, PERSISTENT
from ledgerfed.consensus.vector.findings import SET_ASIDE
from ledgerfed.consensus.vector.harm import HARM, HARMFUL, LIMIT, MOST
from ledgerfed.consensus.vector.plain.harm import HARMLESS, LAST_SCORE
from ledgerfed.display.notes import alarm, decisive
from ledgerfed.display.wording import Wording, compose
from ledgerfed.limits import some_of
from ledgerfed.protocol.manifest import Manifest, Reason, Verdict
from ledgerfed.protocol.score import ONE, lower_median

STATISTICAL: Final = (Reason.LOW_SCORE, Reason.REVERSED)
"""The rejections by V8 and V7, which also meet an honest member now and then."""
RECENT: Final = 12
"""So many of a member's newest updates are its recent ones."""
FEWEST: Final = 3
"""Fewer rounds against a member are no pattern."""
NOTICEABLE: Final = LIMIT // 4
"""A mean harm above this is worth a note. LIMIT is the one above which a member is harmful."""
OVERLONG: Final = 8
"""An update is overlong if it is beyond its `norm_limit`, and clipping divides it by more than this."""

REFITTING_CALL: Final = "`ledgerfed.scoring_metrics(outputs, targets)`"
_REPORT_REFITTED: Final = Wording(
    f"let each client's `evaluate` return {REFITTING_CALL}",
    "let each site's program report the refitted loss",
)
PLAIN_LOSS: Final = compose(
    "the committee scores by the plain loss, which cannot tell another event rate from wrong labels; for a "
    "better check, {} among its metrics",
    _REPORT_REFITTED,
)
_WHAT_TO_CHECK: Final = (
    "Check its labels or its target's unit, the scaling of its inputs and its learning rate; a client of its "
    "own must keep the order of classes, and train from the parameters that it gets"
)
_NOT_KEPT_OUT: Final = "It is not kept out, since it is exempt or too few updates would remain"
_MAY_LIE_ELSEWHERE: Final = "A fault at a larger member can cause this too"
_EXEMPT_IT: Final = Wording(
    "exempt it by name (`exempt=[NAME]`, or `ledgerfed config propose --exempt NAME`)",
    "have it exempted by the sites' IT",
)
_FOR_ANOTHER_RATE: Final = compose(
    "If it just has another event rate, {}, or {}", _REPORT_REFITTED, _EXEMPT_IT
)


@dataclass(frozen=True, slots=True)
class HarmWarning:
    """A member to be checked.

    Attributes:
        index: its registry index.
        harm: its greatest harm in the `rounds`, as a share of the loss; 0 if there was none.
        rounds: the numbers of the rounds that count against it.
        text: the warning, with the member's name and what to check.
    """

    index: int
    harm: float
    rounds: tuple[int, ...]
    text: str


def harm_warnings(manifests: Sequence[Manifest], name: Callable[[int], str]) -> tuple[HarmWarning, ...]:
    """Return the warnings after these rounds, the greatest harm first; none unless they train a network."""
    histories: dict[int, list[tuple[int, Verdict]]] = {}
    for manifest in manifests:
        for verdict in manifest.verdicts:
            if _was_measured(verdict):
                histories.setdefault(verdict.index, []).append((manifest.round, verdict))

    warnings = []
    for index, history in histories.items():
        bad_rounds = {
            number: verdict for number, verdict in history if _is_harmful(verdict) or _is_overlong(verdict)
        }
        recent_bad_rounds = sum(number in bad_rounds for number, _ in history[-RECENT:])
        is_frequent = 2 * recent_bad_rounds >= RECENT or 4 * len(bad_rounds) >= len(history)
        if len(bad_rounds) < FEWEST or not is_frequent:
            continue
        bad_verdicts = list(bad_rounds.values())
        harm = max(0, *map(_read_harm, bad_verdicts)) / ONE
        when = f"in {len(bad_rounds)} of its last {len(history)} rounds (up to round {max(bad_rounds)})"
        fate = _describe_fate([verdict for _, verdict in history])
        text = _write_warning(name(index), harm, bad_verdicts, when, fate)
        warnings.append(HarmWarning(index, harm, tuple(bad_rounds), text))
    return tuple(sorted(warnings, key=lambda warning: -warning.harm))


def doubt_notes(manifests: Sequence[Manifest], name: Callable[[int], str]) -> Iterator[str]:
    """Yield the signs of harm that are too little for a warning, or point to no single member."""
    if not manifests:
        return
    harming = [
        name(verdict.index)
        for verdict in manifests[-1].verdicts
        if dict(verdict.measures).get(HARM, 0) > NOTICEABLE
    ]
    if len(harming) > 1:
        yield compose(
            "several members raise the others' loss ({}). The model may overfit: {}, or lower the "
            "learning rate. Otherwise check all members' labels and units",
            some_of(harming),
            Wording("set `patience`", "stop early"),
        )
    yield from _note_largest_member(manifests, name)


def simulation_notes(manifests: Sequence[Manifest], names: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return a simulation's warnings and its `doubt_notes`, as notes with a kind and a weight.

    A warning is an alarm: the result may be void. A doubt is decisive: it could change the reader's decision.
    """

    def name(index: int) -> str:
        return repr(names[index])

    warnings: list[str] = [alarm(warning.text, "harm") for warning in harm_warnings(manifests, name)]
    return warnings, [decisive(doubt, "doubtful updates") for doubt in doubt_notes(manifests, name)]


def _note_largest_member(manifests: Sequence[Manifest], name: Callable[[int], str]) -> Iterator[str]:
    """Yield what to check if the largest member shows signs of harm, even without a pattern."""
    # By the refitted loss: in the newest round, its mean harm is noticeable and it is not marked as harmful.
    if (verdict := _find_largest_member(manifests[-1])) is not None:
        measures = dict(verdict.measures)
        if measures.get(HARM, 0) > NOTICEABLE and not measures[HARMFUL]:
            yield (
                f"{name(verdict.index)} is the largest member, and raises the others' loss: its harm is "
                f"{measures[HARM] / ONE:.1%}, too little for a rejection. Its data may just "
                "differ, but wrong labels can look the same; a cross-site evaluation tests for reversed ones"
            )

    # By the plain loss: in any round, its update was rejected, was set aside (admitted without weight), or
    # had a score below the lowest harmless one.
    disagreements: dict[int, list[Verdict]] = {}
    for manifest in manifests:
        if (verdict := _find_largest_member(manifest)) is None:
            continue
        measures = dict(verdict.measures)
        is_left_out = verdict.reason in STATISTICAL or SET_ASIDE in measures
        if HARM not in measures and (is_left_out or measures.get(LAST_SCORE, 0) < HARMLESS):
            disagreements.setdefault(verdict.index, []).append(verdict)
    for index, verdicts in disagreements.items():
        yield compose(
            "{} is the largest member, and disagreed with the others in {} of its updates, of which {} "
            "entered the model. Check its labels. {}",
            name(index),
            len(verdicts),
            sum(verdict.weight > 0 for verdict in verdicts),
            _FOR_ANOTHER_RATE,
        )


def _find_largest_member(manifest: Manifest) -> Verdict | None:
    """Return the verdict on the member with the most examples agreed for it; None if most are as large."""
    verdicts = [verdict for verdict in manifest.verdicts if _was_measured(verdict)]
    sizes = [dict(verdict.measures).get("size", 0) for verdict in verdicts]
    if sizes and max(sizes) > lower_median(sizes):
        return verdicts[sizes.index(max(sizes))]
    return None


def _was_measured(verdict: Verdict) -> bool:
    """Return whether a verdict is on a network's update that came as far as V7 and V8.

    Only these have CLIMBED (from version 8 of the protocol's rules): the number of rounds in a row in which
    the member's updates went up the loss instead of down.
    """
    return CLIMBED in dict(verdict.measures)


def _is_overlong(verdict: Verdict) -> bool:
    measures = dict(verdict.measures)  # "clipping" is the factor by which the update was multiplied
    return measures["norm"] > measures["norm_limit"] and OVERLONG * measures["clipping"] < ONE


def _is_harmful(verdict: Verdict) -> bool:
    measures = dict(verdict.measures)
    if measures.get("spared"):  # it may be the sole holder of a class
        return False
    was_excused = measures.get("unlike")  # admitted, although V7 or V8 would reject it
    is_marked = bool(measures.get(HARMFUL)) or _keeps_climbing(verdict)
    return verdict.reason in STATISTICAL or is_marked or bool(was_excused)


def _keeps_climbing(verdict: Verdict) -> bool:
    """Return whether V7 finds against an update under the refitted loss, whatever its direction."""
    measures = dict(verdict.measures)
    return HARM in measures and measures[CLIMBED] >= PERSISTENT


def _read_harm(verdict: Verdict) -> int:
    """Return the running mean, or else the rise of the plain loss that the last score stands for."""
    measures = dict(verdict.measures)
    if HARM in measures:
        return measures[HARM]
    # A negative score s stands for a loss that is 1 / (1 - |s|) times that with an ordinary update.
    score = measures.get(LAST_SCORE, 0)
    return -score * ONE // max(1, ONE - abs(score))


def _describe_fate(verdicts: Sequence[Verdict]) -> str:
    """Return how many of a member's updates were rejected, and how many had weight."""
    rejected = sum(not verdict.admitted for verdict in verdicts)
    weighted = sum(verdict.weight > 0 for verdict in verdicts)
    newest = ", among them its newest" if verdicts[-1].weight else ""
    fate = f"{rejected} of its updates were rejected, and {weighted} entered the model{newest}"
    if verdicts[-1].weight and HARM in dict(verdicts[-1].measures) and _is_harmful(verdicts[-1]):
        return f"{fate}. {_NOT_KEPT_OUT}"
    return fate


def _write_warning(member: str, harm: float, bad_verdicts: Sequence[Verdict], when: str, fate: str) -> str:
    """Return a warning's text: the member's most common fault, and what to do about it."""
    is_mostly_overlong = 2 * sum(map(_is_harmful, bad_verdicts)) < len(bad_verdicts)
    if is_mostly_overlong:
        clipping = lower_median([dict(verdict.measures)["clipping"] for verdict in bad_verdicts])
        return (
            f"{member} sent updates about {ONE // max(1, clipping):,} times too long {when}, so they were "
            "clipped. Check its learning rate and the scaling of its inputs"
        )

    reversed_updates = sum(
        verdict.reason is Reason.REVERSED or (verdict.admitted and _keeps_climbing(verdict))
        for verdict in bad_verdicts
    )
    if 2 * reversed_updates > len(bad_verdicts) or not harm:
        finding = f"{member} sent updates that point against the others', or up the loss, {when}"
        return f"{finding}, with a harm of {harm:.1%}; {fate}. {_WHAT_TO_CHECK}. {_MAY_LIE_ELSEWHERE}"

    has_refitted_loss = HARM in dict(bad_verdicts[-1].measures)
    if has_refitted_loss:
        finding = (
            f"{member} raised the other members' loss {when}, with a mean harm of up to {harm:.1%} "
            f"(the limit is {LIMIT / ONE:.0%}, and a round counts for at most {MOST / ONE:.0%})"
        )
    else:
        finding = f"{member} left the other members' loss up to {harm:.0%} above an ordinary update's {when}"
    text = f"{finding}; {fate}. {_WHAT_TO_CHECK}"
    if all(verdict.admitted for verdict in bad_verdicts):
        return f"{text}. It may also hold data that no other member has"
    if has_refitted_loss:
        return compose(
            "{}. {}. If its data just differ, the members can {}", text, _MAY_LIE_ELSEWHERE, _EXEMPT_IT
        )
    return compose("{}. {}", text, _FOR_ANOTHER_RATE)
