"""Finds the patients or machines to hold back, so that a removed or corrected one is hidden among them.

Cases that were in exactly the same earlier updates form a *group*, and any combination of those updates
counts them all equally often. If a new update has some of a group and lacks others, every combination with it
therefore holds the ones or the others. It also holds all cases that are sent for the first time. The *cover*
is the least that is left so. It bounds the difference of two updates, and what three or more give together.

Rules:
- events and non-events each have a cover, in cases and in units;
- other values add nothing to it, since most of a corrected row may cancel. A case that is sent as an event
  for the first time adds to that of the events;
- a unit is held back with all its cases, and only if that adds to a cover that is too small.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

import numpy as np

from ledgerfed.data.modalities.encoder import Flags
from ledgerfed.tasks.risk.model.behind import Case, changes


class Groups:
    """The `present` cases and those removed since the last update, by the updates that they were in.

    `before` are the cases behind the earlier updates, the newest last. Flags are for the present cases.
    """

    def __init__(self, present: Sequence[Case], before: Sequence[frozenset[Case]]) -> None:
        keys = {case.key for case in present}
        removed = [case for case in changes(frozenset(present), before[-1])[1] if case.key not in keys]
        cases, self._present = [*present, *removed], len(present)
        was_in = np.array([_were_in(cases, earlier) for earlier in before]).T
        self._group = np.unique(np.packbits(was_in, axis=1), axis=0, return_inverse=True)[1].ravel()
        self._is_new = np.asarray(~was_in.any(1))
        self._numbers = {unit: k for k, unit in enumerate(dict.fromkeys(case.unit for case in cases))}
        self._unit = np.array([self._numbers[case.unit] for case in cases], np.intp)
        counts = np.zeros(len(cases), np.bool_)
        counts[[*{case.key: k for k, case in enumerate(cases)}.values()]] = True
        is_event = np.array([case.event for case in cases], np.bool_)
        self._classes = counts & is_event, counts & ~is_event

    @property
    def were_sent(self) -> Flags:
        """Which cases have been in an update."""
        return np.asarray(~self._is_new[: self._present])

    def lacking(self, sent: Flags, cases: int, units: int) -> tuple[int, ...]:
        """Return by how much the covers of events and of non-events stay below so many cases and units."""
        inside = np.zeros(len(self._unit), np.bool_)
        inside[: self._present] = sent
        covers = (self._cover(of_class & inside, of_class & ~inside) for of_class in self._classes)
        return tuple(max(0, cases - found) + max(0, units - owners) for found, owners in covers)

    def without_some(self, order: Iterable[bytes], cases: int, units: int) -> Flags:
        """Return which cases to send once units are held back, in this order, until the covers suffice.

        If they never do, the covers are as large as this order makes them.
        """
        sent, owner = np.ones(self._present, np.bool_), self._unit[: self._present]
        lacking = self.lacking(sent, cases, units)
        may_help = [{*self._unit[of_class & ~self._is_new].tolist()} for of_class in self._classes]
        for unit in map(self._numbers.__getitem__, order):
            if not any(lacking):
                break
            if any(short and unit in helping for short, helping in zip(lacking, may_help, strict=True)):
                fewer = sent & (owner != unit)
                if sum(left := self.lacking(fewer, cases, units)) < sum(lacking):
                    sent, lacking = fewer, left
        return sent

    def _cover(self, inside: Flags, outside: Flags) -> tuple[int, int]:
        """Return the cases and the units of one class that no combination of updates can cancel."""
        new, groups = inside & self._is_new, int(self._group.max()) + 1
        sides = inside & ~self._is_new, outside & ~self._is_new
        least = np.minimum(*(np.bincount(self._group[side], minlength=groups) for side in sides))
        ins, outs = (self._units_by_group(side & (least[self._group] > 0)) for side in sides)
        counted = {*self._unit[new].tolist()}
        units = len(counted)
        for group in ins:  # a unit with cases in several groups counts in one
            pairs = [*zip(sorted(ins[group] - counted), sorted(outs[group] - counted), strict=False)]
            counted.update(*pairs)
            units += len(pairs)
        return int(new.sum() + least.sum()), units

    def _units_by_group(self, chosen: Flags) -> dict[int, set[int]]:
        found = defaultdict[int, set[int]](set)
        for group, unit in zip(self._group[chosen].tolist(), self._unit[chosen].tolist(), strict=True):
            found[group].add(unit)
        return found


def _were_in(cases: Sequence[Case], earlier: frozenset[Case]) -> list[bool]:
    """Return whether each case was in an update, with any values; an event, whether it was there as one."""
    came, gone = changes(frozenset(cases), earlier)
    others, was_event = {*came}, {case.key: case.event for case in gone}
    return [
        case not in others or (case.key in was_event and was_event[case.key] >= case.event) for case in cases
    ]
