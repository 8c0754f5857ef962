"""Keeps the metrics that members' clients return: in memory, in a directory, and with a tracker.

Rules:
- a member has at most MOST_NAMES metrics in each stage, and a name at most LONGEST_NAME letters;
- a file holds at most MOST_BYTES a member. Then the older half of the rounds is thinned out; each member's
  round with the lowest loss stays;
- neither a disk nor a tracker that fails costs a round. That is said once, as is whatever is left out.
"""

from __future__ import annotations

import math
import threading
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.node.training.task import RoundStart
from ledgerfed.store.round_metrics import EVALUATE, FIT, LOSS, RoundMetrics, apart_from, encodable
from ledgerfed.tasks.network.clients.learner import Evaluated, Trained

MOST_NAMES: Final = 128
LONGEST_NAME: Final = 100
MOST_BYTES: Final = 4 << 20


class MetricsLog:
    """The metrics of a node's member, or of all members of a simulation; any thread may call it.

    It goes on from what its `directory` has. `on_entry` gets each new entry.
    """

    def __init__(
        self, directory: Path | None = None, on_entry: Callable[[RoundMetrics], None] = lambda _: None
    ) -> None:
        self._directory = directory
        self._on_entry = on_entry
        self._lock = threading.RLock()
        self._entries: list[RoundMetrics] = []
        self._names: dict[tuple[int, str], set[str]] = {}
        self._notes: dict[str, None] = {}
        self._notes_taken = 0
        if directory is not None:
            self._continue(directory)

    def entries(self) -> tuple[RoundMetrics, ...]:
        """Return the entries as they came, of whatever branch (`store.round_metrics.standing`)."""
        with self._lock:
            return tuple(self._entries)

    def losses(self, member: int, certified: Mapping[int, bytes]) -> dict[int, float]:
        """Return a member's loss by round, oldest first, for those `certified` models that it evaluated."""
        own = (one for one in self.entries() if (one.member, one.stage) == (member, EVALUATE))
        standing = (one for one in own if certified.get(one.round) == one.model)
        found = {one.round: one.values[LOSS] for one in standing if LOSS in one.values}
        return dict(sorted(found.items()))

    def trained(self, start: RoundStart, trained: Trained) -> None:
        """Keep the metrics of the `fit` that began at `start`, and its notes."""
        for line in trained.notes:
            self.note(line)
        entry = RoundMetrics(
            member=start.index,
            round=start.round,
            stage=FIT,
            model=start.base.hash(),
            examples=max(0, int(trained.examples)),
            values=trained.metrics,
        )
        self._add(entry)

    def evaluated(self, member: int, number: int, model: bytes, found: Evaluated) -> None:
        """Keep what a member measured of the `model` that the round with this `number` certified.

        A loss of NaN says that the client has none.
        """
        values = {} if math.isnan(found.loss) else {LOSS: found.loss}
        for name, value in found.metrics.items():
            if name != LOSS:
                values[name] = value
            elif value != found.loss and math.isfinite(value):
                values[apart_from(found.metrics, LOSS)] = value
        examples = max(0, int(found.examples))
        self._add(
            RoundMetrics(
                member=member, round=number, stage=EVALUATE, model=model, examples=examples, values=values
            )
        )

    def note(self, line: str) -> None:
        """Leave a line for the member, unless it was left before."""
        with self._lock:
            self._notes[line] = None

    def notes(self) -> tuple[str, ...]:
        """Return all lines that were left."""
        with self._lock:
            return tuple(self._notes)

    def new_notes(self) -> list[str]:
        """Return the lines that no earlier call has returned."""
        with self._lock:
            new = [*self._notes][self._notes_taken :]
            self._notes_taken += len(new)
            return new

    def _continue(self, directory: Path) -> None:
        from ledgerfed.store.metrics import read_metrics

        try:
            stored = read_metrics(directory)
        except LedgerFedError as error:
            self._directory = None
            self.note(f"no metrics are stored in this run: {error}")
            return
        self._entries = [self._bounded(one) for one in stored.entries]
        self._notes |= dict.fromkeys(stored.notes)

    def _add(self, entry: RoundMetrics) -> None:
        with self._lock:
            entry = self._bounded(entry)
            self._entries.append(entry)
            if self._directory is not None:
                self._store(self._directory, entry)
        self._on_entry(entry)

    def _bounded(self, entry: RoundMetrics) -> RoundMetrics:
        known = self._names.setdefault((entry.member, entry.stage), set())
        values = {}
        for name, value in entry.values.items():
            if len(name) > LONGEST_NAME:
                self.note(f"metrics whose names have over {LONGEST_NAME} letters are not kept; shorten them")
            elif name not in known and len(known) >= MOST_NAMES:
                self.note(
                    f"only the first {MOST_NAMES} metrics of a client's {entry.stage} are kept; return "
                    "fewer, and under the same names in every round"
                )
            else:
                known.add(name)
                values[encodable(name)] = float(value)
        return replace(entry, values=values)

    def _store(self, directory: Path, entry: RoundMetrics) -> None:
        from ledgerfed.store.metrics import METRICS, append_metrics, replace_metrics

        members = len({member for member, _ in self._names})
        try:
            if append_metrics(directory, entry) > MOST_BYTES * members:
                self._entries = thinned(self._entries)
                replace_metrics(directory, self._entries)
                self.note(f"{METRICS} is full, so every second of its older rounds was dropped")
        except OSError as error:
            self.note(
                f"metrics are not stored, since {directory / METRICS} cannot be written: {error.strerror}"
            )


def thinned(entries: Sequence[RoundMetrics]) -> list[RoundMetrics]:
    """Return the entries without repetitions, and without every second round of the older half."""
    latest = {(one.member, one.round, one.stage, one.model): one for one in entries}
    rounds = sorted({one.round for one in entries})
    lowest: dict[int, tuple[float, int]] = {}
    for one in latest.values():
        if one.stage == EVALUATE:
            loss = one.values.get(LOSS, math.inf), one.round
            lowest[one.member] = min(lowest.get(one.member, loss), loss)
    dropped = {*rounds[1 : len(rounds) // 2 : 2]} - {number for _, number in lowest.values()}
    return [one for one in latest.values() if one.round not in dropped]
