"""Decides which cases may stand behind an update, so that no single patient or machine is published.

An update holds the sum of the rows with an event, and the difference of two updates that of the cases which
changed. Rules:
- behind an update stand at least `min_events` events and as many non-events, each from `min_units` units;
- so do behind its difference to every earlier update, and behind any other combination with them, unless it
  repeats one (`risk.model.holding_back`). New cases wait until then;
- a removed or corrected case does not wait: other units are held back instead. They are drawn by the member's
  secret and its present cases, so a restart draws the same, and any other data draw anew;
- held-back cases return with the next update that differs enough without them;
- a column in which fewer than `min_events` cases differ from the rest is sent as if none did
  (`risk.model.masking`).

docs/explanation/threats.md says what an update reveals all the same.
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
from ledgerfed.data.modalities.labels import counted
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.behind import Behind, Case, Present, changes
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.holding_back import Groups
from ledgerfed.tasks.risk.model.masking import masked as masked
from ledgerfed.tasks.risk.model.row_identity import is_row

DRAWS: Final = 20
"""A draw fails if it takes a unit with most of the events, or cases that cancel against new ones with the
same values. Every second draw holds back one case more."""


def shortage(cohort: Cohort, basis: RiskBasis) -> str | None:
    """Return the line for a member that may send no update; None if it has cases enough."""
    for value, kind in ((1, "event"), (0, "non-event")):
        chosen = cohort.y == value
        units = [unit for unit, _ in {*zip(cohort.patients[chosen], cohort.cases.times[chosen], strict=True)}]
        if len(units) < basis.min_events or len({*units}) < basis.min_units:
            return (
                f"{counted(len(units), kind)} from {counted(len({*units}), 'unit')}, and an update needs "
                f"{basis.min_events} from {basis.min_units} patients or machines, or it would disclose them: "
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
    if short := shortage(cohort, basis):
        return None, short
    if not before:
        return cohort, None
    present = Present.of(cohort)
    history = _History(
        present, before, _without_ids(basis, present, before) if is_row(cohort.patients[0]) else basis
    )
    sent = next((one for one in history.choices(secret) if not shortage(cohort[one], basis)), None)
    if sent is not None and sent.all():
        return cohort, None
    return None if sent is None else cohort[sent], history.in_words(sent)


def _without_ids(basis: RiskBasis, present: Present, before: Sequence[Behind]) -> RiskBasis:
    """Return higher limits, up to double, where a vanished case and a new one may be one corrected row."""
    twice = 2 * max(min(map(len, changes(frozenset(present.cases), present.named(one)))) for one in before)
    events, units = (min(limit + min(limit, twice), 1 << 20) for limit in (basis.min_events, basis.min_units))
    return replace(basis, min_events=events, min_units=units)


class _History:
    """A member's present cases beside those of its earlier updates; flags say which present ones are sent."""

    def __init__(self, present: Present, before: Sequence[Behind], basis: RiskBasis) -> None:
        self._present, self._cases, self._basis = present, present.cases, basis
        self._before = [present.named(earlier) for earlier in before]
        self._changes = [changes(frozenset(present.cases), earlier) for earlier in self._before]
        self._corrected = {case.key for case in self._changes[-1][1]}

    def choices(self, secret: bytes) -> Iterator[Flags]:
        """Yield what may be sent, the best first."""
        everything = np.ones(len(self._cases), np.bool_)
        repeats = [self._without(came) for came, gone in self._changes if not gone]
        if any(one.all() for one in repeats) or self._is_covered(everything):
            yield everything
        if not self._corrected:
            yield repeats[-1]
        yield from self._with_new_values()
        yield from sorted((*repeats, *self._drawn(secret)), key=lambda sent: -int(sent.sum()))

    def in_words(self, sent: Flags | None) -> str:
        """Return how many cases are not sent, why, and until when."""
        until = f"until {self._basis.min_events} events and as many non-events are new"
        if sent is None:
            return (
                f"{counted(len(self._corrected), 'case')} of the last update: corrected or removed, and "
                f"too few others are left to hide them among; nothing is sent {until}, and the model is "
                "fitted without this member"
            )
        held = [*compress(self._cases, ~sent & self._groups.were_sent)]
        if not held:
            return f"{(~sent).sum()} new cases wait {until}, or the difference of two updates would show them"
        units = len({case.unit for case in compress(self._cases, ~sent)})
        return (
            f"{(~sent).sum()} of {len(sent)} cases, from {counted(units, 'unit')}, are held back {until}, or "
            "the difference of two updates would show a corrected or removed patient or machine"
        )

    @cached_property
    def _groups(self) -> Groups:
        return Groups(self._cases, self._before)

    def _with_new_values(self) -> Iterator[Flags]:
        """Yield the cases of the last update, if all are left and enough have values that were never sent."""
        sent = self._without(case for case in self._changes[-1][0] if case.key not in self._corrected)
        never_sent = set(compress(self._cases, sent)).intersection(*(came for came, _ in self._changes))
        are_all_left = self._corrected <= {case.key for case in self._cases}
        if are_all_left and sent.sum() == len(self._before[-1]) and _are_enough(never_sent, self._basis):
            yield sent

    def _drawn(self, secret: bytes) -> Iterator[Flags]:
        """Yield the cases without some units, if any draw hides the changes; corrected units come last."""
        seed, basis = hmac.digest(secret, self._present.seed(), "sha256"), self._basis
        corrected = {case.unit for case in self._cases if case.key in self._corrected}
        units = {case.unit for case in self._cases}
        for draw in range(DRAWS):
            lots = {unit: hmac.digest(seed, bytes([draw]) + unit, "sha256") for unit in units}
            order = [unit for *_, unit in sorted((unit in corrected, lots[unit], unit) for unit in units)]
            sent = self._groups.without_some(order, basis.min_events + draw // 2, basis.min_units)
            if self._is_covered(sent):
                yield sent
                return

    def _is_covered(self, sent: Flags) -> bool:
        if any(self._groups.lacking(sent, self._basis.min_events, self._basis.min_units)):
            return False
        # the cover does not see that a new case and a held-back one with the same values cancel
        differences = (changes(frozenset(compress(self._cases, sent)), earlier) for earlier in self._before)
        return all(_are_enough([*came, *gone], self._basis) for came, gone in differences)

    def _without(self, cases: Iterable[Case]) -> Flags:
        left_out = {*cases}
        return np.array([case not in left_out for case in self._cases], np.bool_)


def _are_enough(changed: Iterable[Case], basis: RiskBasis) -> bool:
    """Return whether both classes have enough cases and units; a corrected case counts once."""
    distinct = {case.key: case for case in sorted(changed, key=lambda case: case.event)}
    by_class = ([case.unit for case in distinct.values() if case.event is kind] for kind in (True, False))
    return all(len(units) >= basis.min_events and len({*units}) >= basis.min_units for units in by_class)
