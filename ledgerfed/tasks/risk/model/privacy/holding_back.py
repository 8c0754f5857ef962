"""Finds the subjects to hold back, so that a removed or corrected one is hidden among them.

Cases that were in exactly the same earlier updates form a *group*, and any linear combination of those
updates counts them all equally often. Suppose that a new update sends some cases of a group and not the
others. A combination with the new update can then cancel the sent cases or the unsent ones, but not both. Nor
can it cancel a case that is sent for the first time.

The *cover* is the least that no combination cancels: the smaller side of each group, plus the new cases. So
many cases stand behind the difference of two updates, and behind what three or more give together.

Rules:
- events and non-events each have a cover, in cases and in units;
- other values add nothing to it, since most of a corrected row may cancel. A case that is sent as an event
  for the first time adds to that of the events;
- a unit is held back with all its cases, and only if that adds to a cover that is too small.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.tasks.risk.model.privacy.case_hashes import Case, diff_cases


class Groups:
    """The `present` cases and those removed since the last update, by the updates that they were in.

    `before` are the cases behind the earlier updates, the newest last. Flags are for the present cases.
    """

    def __init__(self, present: Sequence[Case], before: Sequence[frozenset[Case]]) -> None:
        # A case that is gone while its key is present has been corrected, and is among the present ones.
        present_keys = {case.key for case in present}
        _, gone = diff_cases(frozenset(present), before[-1])
        removed = [case for case in gone if case.key not in present_keys]
        cases = [*present, *removed]
        self._present_count = len(present)

        was_in = np.array([_find_in_update(cases, earlier) for earlier in before]).T  # [cases, updates]
        _, group = np.unique(np.packbits(was_in, axis=1), axis=0, return_inverse=True)
        self._group = group.ravel()
        self._is_new = np.asarray(~was_in.any(1))

        distinct_units = dict.fromkeys(case.unit for case in cases)
        self._unit_numbers = {unit: number for number, unit in enumerate(distinct_units)}
        self._unit = np.array([self._unit_numbers[case.unit] for case in cases], np.intp)

        # A unit's rows for one time are one case, so only the last row with each key counts.
        last_position_by_key = {case.key: position for position, case in enumerate(cases)}
        is_counted = np.zeros(len(cases), np.bool_)
        is_counted[list(last_position_by_key.values())] = True
        is_event = np.array([case.event for case in cases], np.bool_)
        self._classes = is_counted & is_event, is_counted & ~is_event

    @property
    def were_sent(self) -> Flags:
        """Which cases have been in an update."""
        return np.asarray(~self._is_new[: self._present_count])

    def shortfalls(self, sent: Flags, cases: int, units: int) -> tuple[int, ...]:
        """Return by how much the covers of events and of non-events stay below so many cases and units."""
        is_sent = np.zeros(len(self._unit), np.bool_)  # the removed cases, at the end, are never sent
        is_sent[: self._present_count] = sent
        shortfalls = []
        for in_class in self._classes:
            cover_cases, cover_units = self._measure_cover(in_class & is_sent, in_class & ~is_sent)
            shortfalls.append(max(0, cases - cover_cases) + max(0, units - cover_units))
        return tuple(shortfalls)

    def hold_back_units(self, order: Iterable[bytes], cases: int, units: int) -> Flags:
        """Return which cases to send once units are held back, in this order, until the covers suffice.

        If they never do, the covers are as large as this order makes them.
        """
        sent = np.ones(self._present_count, np.bool_)
        unit_of_case = self._unit[: self._present_count]
        shortfalls = self.shortfalls(sent, cases, units)
        # A new case is in the cover only while it is sent. So only a unit with older cases can add to it.
        useful_by_class = [set(self._unit[in_class & ~self._is_new].tolist()) for in_class in self._classes]

        for unit_hash in order:
            unit = self._unit_numbers[unit_hash]
            if not any(shortfalls):
                break
            by_class = zip(shortfalls, useful_by_class, strict=True)
            may_help = any(shortfall > 0 and unit in useful_units for shortfall, useful_units in by_class)
            if not may_help:
                continue
            without_unit = sent & (unit_of_case != unit)
            shortfalls_without_unit = self.shortfalls(without_unit, cases, units)
            if sum(shortfalls_without_unit) < sum(shortfalls):
                sent = without_unit
                shortfalls = shortfalls_without_unit
        return sent

    def _measure_cover(self, sent: Flags, unsent: Flags) -> tuple[int, int]:
        """Return how many cases and units of one class no combination of updates can cancel."""
        new_sent = sent & self._is_new
        old_sent = sent & ~self._is_new
        old_unsent = unsent & ~self._is_new

        # A combination can cancel one side of each group, at worst the larger one.
        groups = int(self._group.max()) + 1
        sent_by_group = np.bincount(self._group[old_sent], minlength=groups)
        unsent_by_group = np.bincount(self._group[old_unsent], minlength=groups)
        smaller_sides = np.minimum(sent_by_group, unsent_by_group)
        cases = int(new_sent.sum() + smaller_sides.sum())

        # So of a sent unit and an unsent one in the same group, one is left.
        in_split_group = smaller_sides[self._group] > 0
        sent_units = self._collect_units_by_group(old_sent & in_split_group)
        unsent_units = self._collect_units_by_group(old_unsent & in_split_group)
        counted_units = set(self._unit[new_sent].tolist())
        units = len(counted_units)
        for group in sent_units:
            # A unit with cases in several groups counts in one.
            free_sent = sorted(sent_units[group] - counted_units)
            free_unsent = sorted(unsent_units[group] - counted_units)
            pairs = min(len(free_sent), len(free_unsent))
            counted_units.update(free_sent[:pairs], free_unsent[:pairs])
            units += pairs
        return cases, units

    def _collect_units_by_group(self, chosen: Flags) -> dict[int, set[int]]:
        units_by_group = defaultdict[int, set[int]](set)
        for group, unit in zip(self._group[chosen].tolist(), self._unit[chosen].tolist(), strict=True):
            units_by_group[group].add(unit)
        return units_by_group


def _find_in_update(cases: Sequence[Case], earlier: frozenset[Case]) -> list[bool]:
    """Return whether each case was in an update, with any values; an event, whether it was there as one."""
    came, gone = diff_cases(frozenset(cases), earlier)
    new_or_corrected = set(came)
    was_event = {case.key: case.event for case in gone}
    was_in = []
    for case in cases:
        if case not in new_or_corrected:
            was_in.append(True)
        elif case.key in was_event:  # corrected
            has_become_event = case.event and not was_event[case.key]
            was_in.append(not has_become_event)
        else:
            was_in.append(False)
    return was_in
