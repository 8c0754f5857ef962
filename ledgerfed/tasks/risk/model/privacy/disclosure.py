"""Decides which cases may stand behind an update, so that no single subject is published.

An update holds the sum of the rows with an event, and the difference of two updates that of the cases which
changed. Rules:
- behind an update stand at least `min_events` events and as many non-events, each from enough subjects
  (`risk.model.privacy.minimum`);
- so do behind its difference to every earlier update, and behind any other combination with them, unless it
  repeats one (`risk.model.privacy.holding_back`). New cases wait until then;
- a removed or corrected case does not wait: other units are held back instead. They are drawn by the member's
  secret and its present cases, so a restart draws the same, and any other data draw anew;
- held-back cases return with the next update that differs enough without them;
- a column in which too few subjects differ from the rest is sent as if none did
  (`risk.model.privacy.masking`).

docs/trust/threats.md says what an update reveals all the same.
"""

from __future__ import annotations

import hmac
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import compress
from typing import Final

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.privacy.case_hashes import Behind, Case, PresentCases, diff_cases
from ledgerfed.tasks.risk.model.privacy.holding_back import Groups
from ledgerfed.tasks.risk.model.privacy.minimum import least_subjects
from ledgerfed.tasks.risk.model.privacy.row_identity import is_row_name

DRAWS: Final = 20
"""A draw fails if it takes a unit with most of the events, or cases that cancel against new ones with the
same values. Every second draw holds back one case more."""
_LARGEST_MINIMUM: Final = 1 << 20
"""A `RiskBasis` refuses a larger `min_events` or `min_units`."""


def shortage(cohort: Cohort, basis: RiskBasis) -> str | None:
    """Return the line for a member that may send no update; None if it has cases enough."""
    least = least_subjects(basis, cohort.subject)
    for outcome, kind in ((1, "event"), (0, "non-event")):
        cases, units = cohort.counts[outcome]
        if cases < basis.min_events or units < least:
            return (
                f"{counted(cases, kind)} from {counted(units, 'unit')}, and an update needs "
                f"{basis.min_events} from {least} subjects, or it would disclose them: "
                "this member receives the model but sends nothing until it has more"
            )
    return None


def sendable(
    cohort: Cohort, basis: RiskBasis, before: Sequence[Behind], secret: bytes = b""
) -> tuple[Cohort | None, str | None]:
    """Return the cases for the next update, None if none may be sent, and a line unless these are all.

    `before` are the cases behind the earlier updates, the newest last. `secret` must outlast restarts, and
    stay with the member.
    """
    if why := shortage(cohort, basis):
        return None, why
    # A first update has no difference to another.
    if not before:
        return cohort, None

    present = PresentCases.of(cohort)
    basis_for_differences = replace(basis, min_units=least_subjects(basis, cohort.subject))
    if is_row_name(cohort.patients[0]):  # the table has no ids
        basis_for_differences = _raise_minimums(basis_for_differences, present, before)
    history = _History(present, before, basis_for_differences)

    for sent in history.list_choices(secret):
        # What is left after holding back must itself be enough for an update.
        if shortage(cohort[sent], basis):
            continue
        if sent.all():
            return cohort, None
        return cohort[sent], history.explain(sent)
    return None, history.explain(None)


def _raise_minimums(basis: RiskBasis, present: PresentCases, before: Sequence[Behind]) -> RiskBasis:
    """Return the basis with a higher `min_events` and `min_units`, up to double, for a table without ids."""
    # Without ids, a vanished case and a new one may be one corrected row. The two would count as changes,
    # though most of their values cancel.
    most_pairs = 0
    for earlier in before:
        came, gone = diff_cases(frozenset(present.cases), present.respell(earlier))
        pairs = min(len(came), len(gone))
        most_pairs = max(most_pairs, pairs)
    doubtful_cases = 2 * most_pairs

    min_events = min(basis.min_events + doubtful_cases, 2 * basis.min_events, _LARGEST_MINIMUM)
    min_units = min(basis.min_units + doubtful_cases, 2 * basis.min_units, _LARGEST_MINIMUM)
    return replace(basis, min_events=min_events, min_units=min_units)


class _History:
    """A member's present cases beside those of its earlier updates; flags say which present ones are sent."""

    def __init__(self, present: PresentCases, before: Sequence[Behind], basis: RiskBasis) -> None:
        self._present = present
        self._cases = present.cases
        self._basis = basis
        self._before = [present.respell(earlier) for earlier in before]
        self._changes = [diff_cases(frozenset(present.cases), earlier) for earlier in self._before]
        _, gone_since_last = self._changes[-1]
        # The keys of the last update's cases that have been corrected, or removed.
        self._corrected_keys = {case.key for case in gone_since_last}

    def list_choices(self, secret: bytes) -> Iterator[Flags]:
        """Yield what may be sent, the best first."""
        # An earlier update can be repeated if none of its cases is gone. That shows nothing new.
        repeats = [self._select_all_but(came) for came, gone in self._changes if not gone]

        # 1. All cases, if they repeat an update or differ enough from all of them.
        everything = np.ones(len(self._cases), np.bool_)
        is_repeat = any(repeat.all() for repeat in repeats)
        if is_repeat or self._hides_changes(everything):
            yield everything

        # 2. The last update again, while the new cases wait.
        if not self._corrected_keys:
            yield repeats[-1]

        # 3. The cases of the last update with their present values, if enough of these have changed.
        with_new_values = self._select_last_with_new_values()
        if with_new_values is not None:
            yield with_new_values

        # 4. An older update again, or all but some drawn units: whichever sends more cases.
        fallbacks = list(repeats)
        drawn = self._hold_back_drawn_units(secret)
        if drawn is not None:
            fallbacks.append(drawn)
        yield from sorted(fallbacks, key=lambda sent: -int(sent.sum()))

    def explain(self, sent: Flags | None) -> str:
        """Return how many cases are not sent, why, and until when."""
        until = f"until {self._basis.min_events} events and as many non-events are new"
        if sent is None:
            return (
                f"{counted(len(self._corrected_keys), 'case')} of the last update: corrected or removed, and "
                f"too few others are left to hide them among; nothing is sent {until}, and the model is "
                "fitted without this member"
            )
        unsent = ~sent
        only_new_cases_wait = not (unsent & self._groups.were_sent).any()
        if only_new_cases_wait:
            return f"{unsent.sum()} new cases wait {until}, or the difference of two updates would show them"
        units = len({case.unit for case in compress(self._cases, unsent)})
        return (
            f"{unsent.sum()} of {len(sent)} cases, from {counted(units, 'unit')}, are held back {until}, or "
            "the difference of two updates would show a corrected or removed subject"
        )

    @cached_property
    def _groups(self) -> Groups:
        return Groups(self._cases, self._before)

    def _select_last_with_new_values(self) -> Flags | None:
        """Return the last update's cases, if all are left and enough have values that were never sent."""
        came_since_last, _ = self._changes[-1]
        new_cases = [case for case in came_since_last if case.key not in self._corrected_keys]
        sent = self._select_all_but(new_cases)

        # A removed case would stand alone in the difference to the last update.
        are_all_left = self._corrected_keys <= {case.key for case in self._cases}
        if not are_all_left or sent.sum() != len(self._before[-1]):
            return None

        # Values that an older update had would cancel in the difference to that one.
        never_sent = set(compress(self._cases, sent))
        for came, _ in self._changes:
            never_sent.intersection_update(came)
        return sent if _are_enough(never_sent, self._basis) else None

    def _hold_back_drawn_units(self, secret: bytes) -> Flags | None:
        """Return the cases without some units; None if no draw hides the changes."""
        seed = hmac.digest(secret, self._present.seed(), "sha256")
        units = {case.unit for case in self._cases}
        corrected_units = {case.unit for case in self._cases if case.key in self._corrected_keys}
        for draw in range(DRAWS):
            lots = {unit: hmac.digest(seed, bytes([draw]) + unit, "sha256") for unit in units}
            # Corrected units are held back last, since False sorts before True.
            ranked = sorted((unit in corrected_units, lots[unit], unit) for unit in units)
            sent = self._groups.hold_back_units(
                order=[unit for _, _, unit in ranked],
                cases=self._basis.min_events + draw // 2,
                units=self._basis.min_units,
            )
            if self._hides_changes(sent):
                return sent
        return None

    def _hides_changes(self, sent: Flags) -> bool:
        """Return whether enough cases stand behind every combination of these with the earlier updates."""
        if any(self._groups.shortfalls(sent, self._basis.min_events, self._basis.min_units)):
            return False
        # The cover does not see that a new case and a held-back one with the same values cancel.
        sent_cases = frozenset(compress(self._cases, sent))
        for earlier in self._before:
            came, gone = diff_cases(sent_cases, earlier)
            if not _are_enough([*came, *gone], self._basis):
                return False
        return True

    def _select_all_but(self, cases: Iterable[Case]) -> Flags:
        left_out = set(cases)
        return np.array([case not in left_out for case in self._cases], np.bool_)


def _are_enough(changed: Iterable[Case], basis: RiskBasis) -> bool:
    """Return whether the events and the non-events each have enough cases and units."""
    # A corrected case has come and gone under one key, and counts once: as an event, if it was or is one.
    events_last = sorted(changed, key=lambda case: case.event)
    case_by_key = {case.key: case for case in events_last}
    for is_event in (True, False):
        cases = [case for case in case_by_key.values() if case.event is is_event]
        units = {case.unit for case in cases}
        if len(cases) < basis.min_events or len(units) < basis.min_units:
            return False
    return True
