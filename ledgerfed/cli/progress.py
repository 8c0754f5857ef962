"""What a long-running command says while it runs: lines for people on stderr, or JSON lines on stdout."""

from __future__ import annotations

import json
import logging
import sys
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

import typer

from ledgerfed.errors import without_secrets

if TYPE_CHECKING:
    from ledgerfed.node import Progress
    from ledgerfed.protocol.manifest import Manifest
    from ledgerfed.tables.member import MemberRows

PLAIN: Final = frozenset(
    {
        *("round", "forecast", "note", "no forecast", "no news", "old rows", "left out", "drift"),
        *("no update", "sit out", "abort", "trouble", "chain away", "stall", "unconfirmed"),
        *("anchor", "no anchor", "rewritten"),
    }
)
"""The steps that a member hears of; programs hear of all."""


@dataclass(frozen=True, slots=True)
class Teller:
    """Says what happens: `event` names it for programs, `text` is a sentence for people."""

    as_json: bool
    _said: set[str] = field(default_factory=set)

    def __call__(self, event: str, text: str, **fields: object) -> None:
        if self.as_json:
            sys.stdout.write(json.dumps({"event": event, "detail": text, **fields}) + "\n")
            sys.stdout.flush()
        else:
            sys.stderr.write(f"{text}\n")

    def once(self, event: str, text: str, **fields: object) -> None:
        """Say something, unless it was said before: for loops that wait."""
        if text not in self._said:
            self._said.add(text)
            self(event, text, **fields)


class _JsonLines(logging.Formatter):
    def format(self, record: logging.LogRecord) -> str:
        text = without_secrets(super().format(record))
        return json.dumps({"event": "log", "level": record.levelname, "from": record.name, "detail": text})


def log_as_json() -> None:
    """Write warnings and errors as JSON lines on stderr."""
    handler = logging.StreamHandler()
    handler.setFormatter(_JsonLines())
    logging.basicConfig(handlers=[handler], level=logging.WARNING)


def tell_table(tell: Teller, rows: MemberRows, min_series: int) -> None:
    """Say what of a member's table is used, and whether it has series enough to send anything."""
    from ledgerfed.node.min_cohort import shortage

    for note in rows.notes:
        tell("table", note)
    if short := shortage(len(rows.panels), min_series):
        tell("table", short)


def step_teller(
    tell: Teller, heard: Callable[[], Collection[int]], names: Callable[[], Mapping[int, str]]
) -> Callable[[Progress], None]:
    """Return what shows a node's steps: all of them as JSON, or those of PLAIN as lines for people.

    `heard` returns the members from whom something came last in the round under way, none if there was
    nothing; `names` the names of those who have a part in its current phase, by registry index.
    """
    if tell.as_json:
        return lambda p: tell(p.step, p.detail, round=p.round, node=p.index, gas=p.gas)
    colours = {"forecast": "green", "trouble": "red", "chain away": "red"}

    def show(progress: Progress) -> None:
        if progress.step not in PLAIN:
            return
        again = progress.step == "abort"
        step = "" if progress.step == "round" else f"{'again' if again else progress.step:<12} "
        line = f"round {progress.round:>4}  {step}{given_up(heard(), names()) if again else progress.detail}"
        gas = f"  {progress.gas:,} gas" if progress.gas and not again else ""
        typer.secho(f"{line}{gas}", fg=colours.get(progress.step), err=True)

    return show


def given_up(heard: Collection[int], names: Mapping[int, str]) -> str:
    """Return what members hear of a round that was given up: nothing is lost but the time."""
    if not heard:  # so end rounds without news when a member joins or leaves
        return "nobody had sent anything yet, as there was nothing new; the round begins anew"
    silent = ", ".join(name for index, name in names.items() if index not in heard)
    from_whom = f" (nothing came from {silent})" if silent else ""
    return f"too few members were ready in time{from_whom}; the round begins anew"


def round_in_words(manifest: Manifest, names: Mapping[int, str]) -> Iterator[str]:
    """Yield how many members trained together in a round, and who did not and why."""
    admitted = [verdict for verdict in manifest.verdicts if verdict.admitted]
    yield f"{len(admitted)} members trained together"
    for verdict in manifest.verdicts:
        if not verdict.admitted and verdict.index in names:
            yield f"without {names[verdict.index]}: it {verdict.reason.words}"
