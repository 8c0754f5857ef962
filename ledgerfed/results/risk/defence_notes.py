"""Says in words what the defences did to a risk model: one note for each that acted.

A `Defences` value (`results.risk.defences`) has the facts; these of its parts are read here:
- `basis`: the agreed columns and settings. A member needs `min_events` events to send an update, masks a
  value that fewer of its cases have, and cuts values at `limit` standard deviations from the mean;
- `fit` and `manifest`: the state of the fit, and the manifest of its last round;
- `members`: each member's cases, how many of them it `sent`, and as how many these `counted` with its weight;
- `columns`: masked and cut values, and the outcomes on both sides of each column;
- `findings`: the columns that get no odds ratio, as one mask over the p columns for each reason.

A model is fitted in one of three ways: from open updates; from sums under secure aggregation (`is_hidden`) in
one pass over batches of patients; or from such sums by gradient descent (`has_descent`).

A note is a `str` with a weight: `decisive` if it could change the reader's decision, `routine` if it only
explains the method, and otherwise ordinary. A `Wording` is a text with a second form for readers without a
terminal. `compose` and `join` keep both forms, which an f-string would not.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import asdict
from typing import Any, Final

import numpy as np

from ledgerfed.consensus.newton.rare_flags import FEWEST_PATIENTS
from ledgerfed.display.notes import SHARE_THAT_MATTERS, Note, Weight, decisive, routine, weight_of
from ledgerfed.display.wording import Wording, column_name, compose, join, setting_key
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.risk.basis import AUTO, Shape, regime_in_words
from ledgerfed.protocol.risk.column_mark import EVENTS, NON_EVENTS
from ledgerfed.protocol.risk.newton import OWN_INTERCEPT
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.protocol.versions import rules_of
from ledgerfed.results.conduct import is_refusal
from ledgerfed.results.risk import counted_cases
from ledgerfed.results.risk.counted_cases import MemberCases
from ledgerfed.results.risk.defences import COPIES, NOISE, ONE_PASS, SMALL_SITE, SMALL_SITES, Defences
from ledgerfed.results.risk.estimable import (
    CONSTANT,
    CUT,
    MASKED,
    NONLINEAR,
    RARE,
    REGIME,
    SEPARATION,
    UNADJUSTED,
    UNCONVERGED,
    Counts,
    Flags,
    levels_of,
)
from ledgerfed.results.risk.feature_words import column_words, flag_words
from ledgerfed.results.risk.odds_ratios import FOR_EFFECTS, NO_INTERVALS, OWN_INTERVALS

Name = Callable[[int], str]
"""Returns what a sentence calls the member with a registry index."""
NAMED: Final = 5
"""A note lists so many members or columns, and counts the rest, so that it stays one line."""
MOSTLY: Final = 0.75
"""A loss of weight is decisive if less than this share of the cases counts."""
SLIGHT: Final = 0.005
"""A loss of weight, or a share of the ridge, that rounds to 0 % is not worth a line."""
_FEW_EXPECTED: Final = 3
"""By the rule of three, chance gives no event in one of twenty groups in which so many are expected."""
_RIDGE: Final = Wording("`ridge`", "ridge penalty")
_SITE_INTERCEPTS: Final = Wording("`site_intercepts`", "a base rate for each site")
_MIN_EVENTS: Final = setting_key("min_events")
"""Reads " (min_events)" in a terminal, and is left out elsewhere."""
_CAUSES: Final = {
    counted_cases.SIZE_CAP: "a large member's weight is capped",
    counted_cases.UNLIKE: "its update disagrees with the other members' updates",
    counted_cases.LARGE_OR_UNLIKE: "it is large, or its update disagrees with the other members' updates",
    counted_cases.TRIMMED: "the filter for outliers takes a little from every update",
    counted_cases.REPUTATION: "its reputation is low",
}
"""How a sentence gives the short reasons of tables and JSON; any other stands as it is."""
_HIDDEN_BIASES: Final = {
    UNADJUSTED: "members that lack a modality move part of its effect to other features",
    UNCONVERGED: "a fit's few steps reach only part of a rare finding's effect",
    RARE: f"a fit learns nothing of a finding that under about {FEWEST_PATIENTS} patients have",
}
_WITHOUT_RATIOS: Final = {
    NOISE: "differential privacy shrinks the coefficients, and allows no base rate for each site",
    COPIES: "many subjects are listed twice",
    ONE_PASS: "a fit in one pass does not converge",
    SMALL_SITES: f"the sites have fewer than {SMALL_SITE} cases on average",
}

# The kinds of notes, by which code can find a note without reading its words.
FAILED_TEST: Final = "failed test"
"""The kind of the notes on who has failed the test for a reversed gradient."""
REJECTED: Final = "rejected updates"
_SEPARATED: Final = "separation"
_LIGHTER: Final = "lighter updates"


def is_grave(note: str) -> bool:
    """Return whether a note is at least decisive, so that a caller should also get it as a warning."""
    return weight_of(note) >= Weight.DECISIVE


def by_index(node: int) -> str:
    """Return a member as documents without names call it."""
    return f"member {node}"


def notes_on(defences: Defences, name: Name = by_index) -> list[str]:
    """Return a note for each thing that has changed the result; the grave ones come first."""
    notes: list[str] = []
    notes += map(decisive, _note_unfinished_fit(defences))

    # The members, and how much of their cases counts.
    notes += _note_silent_members(defences, name)
    notes += _note_left_out_updates(defences, name)
    notes += _note_left_out_cases(defences)
    if not defences.is_hidden:
        notes += _note_open_weights(defences, name)
    elif defences.config.has_descent:
        notes += _note_descent(defences, name)
    else:
        notes += _note_one_pass_weights(defences, name)
    notes += _note_site_intercepts(defences, name)
    notes += _note_missing_ratios(defences)

    # The columns, and why some have no odds ratio.
    notes += _note_disjoint_modalities(defences)
    notes += _note_biased_by_hiding(defences)
    notes += _note_masking(defences)
    notes += _note_separation(defences)
    notes += map(routine if defences.basis.is_penalised else decisive, _note_collinearity(defences))
    notes += _note_cut_values(defences)
    notes += _note_bends(defences)

    # The method.
    notes += map(routine, _note_regime(defences))
    notes += map(routine, _note_interactions(defences))
    notes += map(routine, _note_shrinkage(defences))
    notes += map(routine, _note_unknowns(defences))
    return sorted(notes, key=lambda note: not is_grave(note))


def own_notes(defences: Defences, node: int | None, cases: int, hidden: Counts, cut: Counts) -> Iterator[str]:
    """Yield the notes that only a member itself can make.

    Args:
        defences: the public facts.
        node: the member's registry index, if it has one.
        cases: how many cases it has.
        hidden: how many of its values [p] it masks in each column.
        cut: how many [p] it cuts at the limit.
    """
    member = defences.members[node] if node is not None and node < len(defences.members) else None
    if member is not None and member.sent:
        counted = min(member.counted or 0, member.sent)
        if counted < (1 - SLIGHT) * max(cases, member.sent):
            yield (
                f"this member has {cases:,} cases; its update in round {defences.manifest.round} is made of "
                f"{member.sent:,}, which count for {member.counted:,.0f}"
            )
    too_rare = "as they are too rare"
    too_extreme = f"as they lie beyond {defences.basis.limit} standard deviations"
    for all_counts, verb, cause in ((hidden, "masks", too_rare), (cut, "cuts", too_extreme)):
        counts = _in_used_columns(defences, all_counts)
        if counts.any():
            values, columns = _pluralize(int(counts.sum()), "value"), _list_columns_by_count(defences, counts)
            yield compose("this member {} {} of {}, {}", verb, values, columns, cause)


def member_rows(defences: Defences) -> list[dict[str, Any]]:
    """Return each member's cases as a JSON object."""
    return [asdict(member) | {"reasons": [*member.reasons]} for member in defences.members]


def _note_unfinished_fit(defences: Defences) -> Iterator[str]:
    if defences.fit.converged:
        return
    last_round = defences.manifest.round
    if defences.config.has_descent:
        yield compose(
            "the fit has not converged by round {}, so another fit may rank and predict better; choose a "
            "larger {} or fewer variables, or open updates",
            last_round,
            _RIDGE,
        )
        return
    if defences.is_hidden:  # a fit in one pass has converged once every batch is in
        state, remedy = "not all planned sums are in", ""
    else:
        state, remedy = "the fit has not converged", compose("; if it never does, choose a larger {}", _RIDGE)
    yield compose("{} by round {}, so risks and odds ratios are not final{}", state, last_round, remedy)


def _note_silent_members(defences: Defences, name: Name) -> Iterator[str]:
    """Yield who sent no update. Only a simulation knows their cases, and whether they had too few events."""
    min_events, members = defences.basis.min_events, defences.members
    if too_small := _members_with(members, counted_cases.TOO_FEW_EVENTS):
        others = [member for member in members if counted_cases.TOO_FEW_EVENTS not in member.reasons]
        sizes = [
            f"{name(member.node)} has {_pluralize(member.events or 0, 'event')} in {member.cases}"
            for member in too_small
        ]
        before_key = (
            f"{len(too_small)} of {len(members)} members sent nothing, as an update needs {min_events} "
            "events and as many non-events"
        )
        after_key = (
            f" from {defences.basis.min_units} subjects: {_list_some(sizes, most=3)}. This "
            f"selects on the outcome: {_format_event_rate(too_small)} of their {_total_cases(too_small):,} "
            f"cases have the event, and {_format_event_rate(others)} of the others; secure aggregation "
            "takes all"
        )
        yield decisive(join("", [before_key, _MIN_EVENTS, after_key]))
    if silent := _members_with(members, counted_cases.SENT_NOTHING):
        line = f"{len(silent)} of {len(members)} members sent nothing: {_list_members(silent, name)}"
        if all(member.cases is not None for member in silent):
            yield decisive(f"{line}; their {_total_cases(silent):,} cases are left out")
        else:
            yield decisive(
                compose(
                    "{}. A member with fewer than {} events or non-events{} must not, so the model has the "
                    "event rate of the others",
                    line,
                    min_events,
                    _MIN_EVENTS,
                )
            )


def _note_left_out_updates(defences: Defences, name: Name) -> Iterator[str]:
    """Yield whose updates came too late in the last round, and whose were rejected."""
    late: list[str] = []
    rejected: list[str] = []
    for verdict in defences.manifest.verdicts:
        # Other notes name the absent members, and those that the test of a descent has excluded.
        if verdict.reason in (Reason.ADMITTED, Reason.ABSENT, Reason.EXCLUDED):
            continue
        if is_refusal(verdict.reason):
            rejected.append(f"{name(verdict.index)} {verdict.reason.words}")
        else:
            late.append(name(verdict.index))
    last_round = defences.manifest.round
    if members := _list_some(late):
        yield decisive(f"updates that did not arrive in time for round {last_round}: {members}")
    if members := _list_some(rejected, "; "):
        yield decisive(f"rejected in round {last_round}, and without weight: {members}", REJECTED)


def _note_left_out_cases(defences: Defences) -> Iterator[str]:
    if members := _members_with(defences.members, counted_cases.RARE_VALUES):
        left_out = sum((member.cases or 0) - (member.sent or 0) for member in members)
        yield decisive(
            f"{left_out:,} cases of {_pluralize(len(members), 'member')} are left out, as they have a value "
            f"that fewer than {defences.basis.min_events} of their member's subjects have"
        )


def _note_open_weights(defences: Defences, name: Name) -> Iterator[str]:
    """Yield which open updates were admitted with less than their full weight."""
    admitted = [member for member in defences.members if defences.manifest.verdicts[member.node].admitted]
    lighter = [member for member in admitted if (member.counted or 0) < (1 - SLIGHT) * (member.sent or 0)]
    if lighter:
        sent, counted = sum(member.sent or 0 for member in admitted), defences.counted or 0
        losses = _list_largest_losses(lighter, name, lambda member: member.sent)
        line = (
            f"{len(lighter)} of {len(admitted)} updates have less than full weight, so their {sent:,} cases "
            f"count for {counted:,.0f} ({counted / sent:.0%}): {losses}"
        )
        yield _weigh_loss(line, counted, sent)


def _note_descent(defences: Defences, name: Name) -> Iterator[str]:
    """Yield whom a fit by descent has left out or capped, and how its method changes the estimates."""
    progress, members = defences.progress, defences.members
    if progress is None:
        return
    yield from (decisive(finding, FAILED_TEST) for finding in progress.findings(name))
    if absent := _members_with(members, counted_cases.NOT_IN_FIT):
        yield decisive(
            f"fit {progress.fit} ended without {len(absent)} of {len(members)} members, which had "
            "too few subjects, came late or missed a sum: "
            f"{_list_members(absent, name)}. Their cases count at most through the steps before they left"
        )
    if capped := _members_with(members, counted_cases.SIZE_CAP):
        sent, counted = sum(member.sent or 0 for member in members), defences.counted or 0
        losses = _list_largest_losses(capped, name, lambda member: member.sent)
        line = (
            f"a member above the usual size counts for less, so the {sent:,} cases in the hidden sums count "
            f"for {counted:,.0f} ({counted / sent:.0%}): {losses}"
        )
        yield _weigh_loss(line, counted, sent)
    if progress.is_whitened:
        yield (
            "the columns are strongly correlated or lie far apart between members, so the fit has opened a "
            "sketch of them, without outcomes, and whitened them; the ridge is weaker where a column follows "
            "from others"
        )
    yield (
        "each member's gradient is clipped and has noise. Clipping has left "
        f"about {defences.unclipped:.0%} of the cases' weight, and the intervals are wider for that"
    )


def _note_one_pass_weights(defences: Defences, name: Name) -> Iterator[str]:
    """Yield for how many the cases count in a fit in one pass, which opens one sum for each batch.

    If it has `totals`, a further sum came first, which only gave the centre and scale of each column (the
    *shared units*). The first total is the number of members in that sum.
    """
    privacy, sums, counted = defences.config.privacy, defences.manifest.sums, defences.counted
    if privacy is None or sums is None:
        return
    if counted is None:
        yield (
            "under differential privacy, each subject is clipped to the same weight and each sum "
            "has noise, so the cases that count are not known"
        )
        return
    known_members = [member for member in defences.members if member.cases and member.counted]
    if known_members:  # only in a simulation
        cases, which_cases = _total_cases(known_members), "cases"
        if is_validated_at_entry(defences.basis):  # these members count patients, and the sums cases
            counted = sum(member.counted or 0 for member in known_members)
    else:
        cases, which_cases = defences.fit.cases, "cases that members declare"
    share = counted / max(1, cases)
    line = f"in the hidden sums, the {cases:,} {which_cases} count for {counted:,.0f} ({share:.0%})"
    if lighter := [member for member in known_members if member.reasons]:
        losses = _list_largest_losses(lighter, name, lambda member: member.cases)
        yield _weigh_loss(f"{line}: {losses}", counted, cases)
    elif counted < (1 - SLIGHT) * cases:
        batches = sums.opened - 1 if sums.totals else sums.opened
        half = "the first batch has half its weight, and " if batches > 1 else ""
        yield f"{line}: {half}a large or unusual batch is scaled to the bounds"
    if sums.totals and not known_members:
        yield (
            f"{sums.totals[0] * privacy.min_cases:,} further subjects have given the shared "
            "units, and are not in the model"
        )


def _weigh_loss(line: str, counted: float, cases: int) -> Note:
    """Return a `line` on `cases` that count for fewer as a note, the weightier the more is lost."""
    if counted < MOSTLY * cases:
        return decisive(line, _LIGHTER)
    if counted > (1 - SHARE_THAT_MATTERS) * cases:
        return routine(line, _LIGHTER)
    return Note(line, _LIGHTER)


def _note_site_intercepts(defences: Defences, name: Name) -> Iterator[str]:
    """Yield by how much a common intercept was moved, so that it fits members with unlike event rates."""
    if defences.fit.offset is None or defences.basis.site_intercepts:
        return
    offset = defences.fit.offset / ONE  # from a fixed-point integer
    if defences.is_hidden:
        yield (
            f"the members' event rates differ, so the global model's log odds are moved by "
            f"{offset:+.2f} to fit all of them. The sum does not show whose rate is unusual, "
            "or whether it is true; a member's personal model has its own"
        )
        return
    sites = [
        f"{name(verdict.index)} ({_format_event_rate([defences.members[verdict.index]])} events)"
        for verdict in defences.manifest.verdicts
        if verdict.weight and OWN_INTERCEPT in dict(verdict.measures)
    ]
    yield (
        f"a site intercept, and not the common one, was fitted for {_list_some(sites)}. The global model's "
        f"log odds are moved by {offset:+.2f}, so that its mean risk fits all members' event rate; "
        "check that these rates are plausible"
    )


def _note_missing_ratios(defences: Defences) -> Iterator[str]:
    """Yield why the fit gives no odds ratio at all, or else what those that it gives compare."""
    if defences.why_no_ratios:
        template = "there are no odds ratios, as {}; the model serves to predict. To estimate effects, use {}"
        yield Note(compose(template, _WITHOUT_RATIOS[defences.why_no_ratios], FOR_EFFECTS), "no odds ratios")
    elif not defences.basis.site_intercepts:
        template = (
            "the model was founded without {}, so its odds ratios also compare cases of different sites"
        )
        yield Note(compose(template, _SITE_INTERCEPTS), "one intercept")


def _note_biased_by_hiding(defences: Defences) -> Iterator[str]:
    """Yield the columns that have no odds ratio because updates are hidden."""
    for reason, cause in _HIDDEN_BIASES.items():
        if (is_biased := defences.findings.reasons[reason]).any():
            template = (
                "under secure aggregation, {}, so there is no odds ratio for {}; to estimate it, use {}"
            )
            yield compose(template, cause, _list_columns(defences, is_biased), FOR_EFFECTS)


def _note_disjoint_modalities(defences: Defences) -> Iterator[str]:
    """Yield the pairs of modalities (kinds of data) of which some members have each, and none has both."""
    if not defences.fit.apart:
        return
    modalities = defences.basis.modalities
    pairs = [" with ".join(repr(modalities[position]) for position in pair) for pair in defences.fit.apart]
    yield (
        f"no member has {_list_some(pairs, ' or ')}, so the odds ratios of each are those without the other; "
        "the risk of a case with both comes with a doubt"
    )


def _note_masking(defences: Defences) -> Iterator[str]:
    """Yield the columns that masking has cost their odds ratio, and then those that keep it.

    The numbers are upper bounds unless the facts are exact, as they are in a simulation.
    """
    facts, min_events = defences.columns, defences.basis.min_events
    is_withheld = defences.findings.reasons[MASKED]
    lead: str = compose(
        "a value that fewer than {} of a member's subjects have{} is masked for privacy",
        min_events,
        _MIN_EVENTS,
    )
    if is_withheld.any():
        hidden = np.where(is_withheld, facts.hidden, 0)
        names, columns = [], []
        for position in np.argsort(-hidden, kind="stable")[: is_withheld.sum()]:
            if facts.is_exact:
                cases = f"{hidden[position]} of {hidden[position] + facts.shown[position]:.0f}"
            else:
                cases = f"up to {hidden[position]}"
            members = _pluralize(facts.masking[position], "member")
            name = _name_column(defences, position)
            names.append(name)
            columns.append(compose("{} ({} cases, at {})", name, cases, members))
        # Python gives the decisive note as a warning, before any result. So the counts have their own note.
        line = compose(
            "rare values are masked for privacy, so there is no odds ratio for {}", _list_some(names, most=2)
        )
        if unlearned := [_name_column(defences, position) for position in defences.unlearned]:
            template = "{}, and no risk for a case with a rare value of {}; secure aggregation masks nothing"
            line = compose(template, line, _list_some(unlearned, most=2))
        elif not rules_of(defences.config).frees_site_intercepts:  # such a study predicts as it always has
            line = compose("{}. Cases with such values may get a wrong risk", line)
        yield decisive(line)
        method = "{}: {}. Where such a value is recoded, related features take over part of its effect"
        yield routine(compose(method, lead, _list_some(columns)))
        lead = "further rare values are masked"
    is_slightly_masked = (facts.hidden > 0) & defences.findings.used & ~is_withheld
    if is_slightly_masked.any():
        yield compose(
            "{}: {}{} of {}. That is at most a tenth of a column's cases, so the odds ratios are still given",
            lead,
            "" if facts.is_exact else "at most ",
            _pluralize(int(facts.hidden[is_slightly_masked].sum()), "value"),
            _list_columns(defences, is_slightly_masked),
        )


def _note_separation(defences: Defences) -> Iterator[str]:
    """Yield which columns tell the outcome of some cases for certain, so that no estimate is finite."""
    separates = defences.findings.reasons[SEPARATION]
    if not separates.any():
        return
    has_one_outcome = np.isin(defences.columns.sides, (EVENTS, NON_EVENTS)).any(1)
    positions = np.flatnonzero(has_one_outcome & separates).tolist()
    # The levels of one category can give the same clause, on their reference level.
    clauses = dict.fromkeys(_describe_separation(defences, position) for position in positions)
    cause: str = _list_some(clauses, "; ")
    if not cause:
        cause = "some features, alone or together, tell the outcome of some cases for certain"
    columns, has_ridge = _list_columns(defences, separates), defences.basis.is_penalised

    are_rare = all(_is_rare_level(defences, position) for position in np.flatnonzero(separates).tolist())
    if has_ridge and are_rare:
        template = "separation: {}, as can happen among so few cases. So there is no odds ratio for {}"
        yield Note(compose(template, cause, columns), _SEPARATED)
        return
    template = (
        "separation: {}. So {}, and there is no odds ratio for {}; remove what gives the outcome away, "
        "or merge rare levels"
    )
    effect = "only the ridge keeps the estimate finite" if has_ridge else "no estimate is finite"
    yield decisive(compose(template, cause, effect, columns), _SEPARATED)


def _is_rare_level(defences: Defences, position: int) -> bool:
    """Return whether the cases with a flag (a 0/1 column) have no event, and chance explains that."""
    with_flag, without_flag = defences.columns.sides[position]
    if not defences.basis.columns[position].flag or with_flag != NON_EVENTS or without_flag == EVENTS:
        return False
    cases = defences.columns.shown[position] + defences.columns.hidden[position]
    # At the overall event rate, fewer than _FEW_EXPECTED events are expected among them.
    return bool(cases * defences.fit.events < _FEW_EXPECTED * defences.fit.cases)


def _describe_separation(defences: Defences, position: int) -> str:
    """Return how one column separates, such as "no case with 'smoker' has the event"."""
    column = defences.basis.columns[position]
    upper, lower = defences.columns.sides[position]  # of a flag: the outcomes with it, and without it
    if not column.flag or {upper, lower} == {EVENTS, NON_EVENTS}:
        return compose("{} divides the events from the non-events", _name_column(defences, position))
    has_sibling_levels = any(position in levels and len(levels) > 1 for levels in levels_of(defences.basis))
    if upper in (EVENTS, NON_EVENTS):
        outcome, which_cases = upper, compose("with {}", _name_flag(defences, position))
    elif has_sibling_levels:
        variable = column_name(column.feature.partition("=")[0])  # the feature is "variable=level"
        outcome, which_cases = lower, compose("at the reference level of {}", _quote(variable))
    else:
        outcome, which_cases = lower, compose("without {}", _name_flag(defences, position))
    return compose("{} case {} has the event", "every" if outcome == EVENTS else "no", which_cases)


def _note_collinearity(defences: Defences) -> Iterator[str]:
    """Yield the columns that follow from each other, and those that are constant."""
    groups = [
        compose("({})", _list_some(_name_column(defences, position) for position in positions))
        for positions in defences.findings.collinear
    ]
    if groups:
        yield compose(
            "collinear or duplicated columns, which follow from each other: {}. They share one effect, and "
            "get no odds ratio; remove the redundant ones to get it. Risks are not affected",
            _list_some(groups, most=3),
        )
    is_constant = defences.findings.reasons[CONSTANT]
    if is_constant.any():
        columns = _list_columns(defences, is_constant)
        yield compose("the cases that count do not vary in {}, so there is no odds ratio", columns)


def _note_cut_values(defences: Defences) -> Iterator[str]:
    """Yield whether members have widened the limit on extreme values, and in which columns some were cut."""
    widened_limit = defences.fit.limit
    if widened_limit and (founding_basis := defences.config.risk):
        yield (
            f"some members' values lie far from the founder's, as at another operating point, so the model "
            f"cuts at {widened_limit} standard deviations from the mean, and not at {founding_basis.limit}; "
            "check that they have the same units"
        )
    cut = _in_used_columns(defences, defences.columns.cut)
    if not cut.any():
        return
    # Unless the facts are exact, they count the members that have cut values, and not the values.
    values = _pluralize(int(cut.sum()), "value") if defences.columns.is_exact else "values"
    limit = f"{defences.basis.limit} standard deviations from the mean"
    line = compose("the fit has cut {} at {}, in {}", values, limit, _list_columns_by_count(defences, cut))
    is_withheld = defences.findings.reasons[CUT]
    if is_withheld.any():
        template = "{}; there is no odds ratio for {}, as most unusual values were cut"
        line = compose(template, line, _list_columns(defences, is_withheld))
    yield line


def _note_regime(defences: Defences) -> Iterator[str]:
    """Yield whether features have a slope at each operating point of a regime.

    These slopes are the coefficients of products, which the members' vote on the ridge can switch off.
    """
    if not defences.basis.points:
        return
    products = f"the products with the regime {regime_in_words(defences.basis.points)}"
    if not defences.findings.reasons[REGIME].any():
        yield f"{products} are switched off, as the members' cases do not support them"
        return
    is_tested = defences.basis.ridge == AUTO and not defences.is_hidden
    state = "are admitted" if is_tested else "are in the model, without a test on held-out members"
    yield f"{products} {state}: a feature has an odds ratio at each operating point, and no common one"


def _note_interactions(defences: Defences) -> Iterator[str]:
    """Yield the limits of a model with rules (`protocol.risk.rule`)."""
    if defences.basis.rules:
        yield (
            "a feature that a rule reads has no odds ratio of its own. The rules were chosen on the same "
            "cases, so their confidence intervals are too narrow"
        )


def _note_bends(defences: Defences) -> Iterator[str]:
    """Yield the features whose slope differs between the two sides of their centre."""
    is_bent = defences.findings.reasons[NONLINEAR]
    if is_bent.any() and not defences.why_no_ratios:
        template = (
            "there is no odds ratio for {}: the effect of a rise differs below and above the centre. Risks "
            "allow for that; for one average odds ratio, use {}"
        )
        remedy = Wording("`nonlinear=False`", "a model without non-linear features")
        yield Note(compose(template, _list_columns(defences, is_bent), remedy), NONLINEAR)


def _note_shrinkage(defences: Defences) -> Iterator[str]:
    """Yield by how much the ridge penalty shrinks the odds ratios that are shown."""
    if defences.why_no_ratios:
        return
    shrinkages = {}
    for term in defences.terms():
        is_intercept = not term.modality
        if not is_intercept and not term.withheld and not np.isnan(term.shrinkage):
            shrinkages[term.feature] = term.shrinkage
    # A fit by descent publishes no precision. Only a member's `own` estimate of it gives the shrinkage.
    if defences.config.has_descent and defences.own is None and defences.basis.is_penalised:
        yield "the ridge shrinks the odds ratios towards 1; by how much is not known here"
    if defences.is_noisy or max(shrinkages.values(), default=0) < SLIGHT:
        return
    low, high = f"{min(shrinkages.values()):.0%}", f"{max(shrinkages.values()):.0%}"
    is_off = ~defences.findings.used
    label = max(shrinkages, key=shrinkages.__getitem__)
    most_shrunk = next(column for column in defences.basis.columns if column.label == label)
    yield compose(
        "the ridge shrinks the odds ratios towards 1, by about {} on the log scale{}, most for {}{}; for "
        "inference, fit with {}{}",
        high if low == high else f"{low} to {high}",
        setting_key("`shrinkage`"),
        _quote(column_words(defences.basis, most_shrunk)),
        compose(", and it switches off {}", _list_columns(defences, is_off)) if is_off.any() else "",
        Wording("ridge = 0", "no ridge penalty"),
        " and open updates" if defences.is_hidden else "",
    )


def _note_unknowns(defences: Defences) -> Iterator[str]:
    """Yield what cannot be said, so that nobody takes a missing note for good news."""
    if defences.unread:
        yield "the round's updates are not here, so masked, cut and separating columns cannot be named"
    if defences.is_hidden and not defences.columns.is_exact:
        cut = "cut values, " if defences.basis.limit else ""
        damping = "clipping" if defences.config.has_descent else "weight"
        yield (
            f"updates are hidden, so each member's {damping}, {cut}separation and collinearity are not known"
        )
    if defences.config.has_descent and not defences.why_no_ratios:
        yield NO_INTERVALS if defences.own is None else OWN_INTERVALS


def _in_used_columns(defences: Defences, counts: Counts) -> Counts:
    """Return the counts [p] with a 0 for each column that the ridge has switched off."""
    return np.where(defences.findings.used, counts, 0)


def _name_column(defences: Defences, position: int) -> str:
    """Return a column's quoted name, with its modality if another column has the same name."""
    column = defences.basis.columns[position]
    is_ambiguous = sum(other.label == column.label for other in defences.basis.columns) > 1
    words = column_words(defences.basis, column)
    return _quote(compose("{}: {}", column.modality, words) if is_ambiguous else words)


def _name_flag(defences: Defences, position: int) -> str:
    """Return a flag's quoted name; its form for readers without a terminal omits the reference level."""
    column = defences.basis.columns[position]
    if column.shape is not Shape.LINEAR:  # derived from features, as a rule is
        return _name_column(defences, position)
    plain_words = flag_words(defences.basis, column.modality, column.feature, is_set=True)
    return Wording(_name_column(defences, position), _quote(plain_words))


def _quote(name: str) -> str:
    """Return a name in Python's quotes for a terminal, and in typographic ones for other readers."""
    return Wording(repr(name), "“", name, "”")


def _list_columns(defences: Defences, chosen: Flags) -> str:
    return _list_some(_name_column(defences, position) for position in np.flatnonzero(chosen).tolist())


def _list_columns_by_count(defences: Defences, counts: Counts) -> str:
    """Return the columns whose count is not 0, the largest first."""
    positions = np.argsort(-counts, kind="stable")[: np.count_nonzero(counts)]
    return _list_some(_name_column(defences, position) for position in positions)


def _list_members(members: Iterable[MemberCases], name: Name) -> str:
    return _list_some(name(member.node) for member in members)


def _list_largest_losses(
    members: Sequence[MemberCases], name: Name, cases_of: Callable[[MemberCases], int | None]
) -> str:
    """Return the three members whose counted cases fall furthest short of `cases_of` them, with reasons."""
    losses = []
    for member in sorted(members, key=lambda member: (member.counted or 0) - (cases_of(member) or 0)):
        causes = ", and ".join(_CAUSES.get(reason, reason) for reason in member.reasons)
        losses.append(
            f"{name(member.node)} has {cases_of(member):,} cases with the weight of {member.counted:,.0f} "
            f"({causes})"
        )
    return _list_some(losses, "; ", most=3)


def _list_some(items: Iterable[str], separator: str = ", ", most: int = NAMED) -> str:
    """Return the first items and the number of the others, such as "a, b, and 3 more"; empty for none."""
    texts = [*items]
    if len(texts) > most:
        texts = [*texts[:most], f"and {len(texts) - most} more"]
    return join(separator, texts)


def _members_with(members: Iterable[MemberCases], reason: str) -> list[MemberCases]:
    """Return the members of whose cases fewer count for this reason."""
    return [member for member in members if reason in member.reasons]


def _pluralize(number: int, noun: str) -> str:
    ending = "" if number == 1 else "s"
    return f"{number:,} {noun}{ending}"


def _total_cases(members: Iterable[MemberCases]) -> int:
    return sum(member.cases or 0 for member in members)


def _format_event_rate(members: Sequence[MemberCases]) -> str:
    events = sum(member.events or 0 for member in members)
    return f"{events / max(1, _total_cases(members)):.1%}"
