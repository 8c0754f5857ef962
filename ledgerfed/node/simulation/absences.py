"""Notes on who took no part in simulated rounds."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ledgerfed.display.notes import decisive
from ledgerfed.node.training.task import LeftOut, SatOut


def absences(names: Sequence[str], sat_out: Iterable[SatOut], left_out: Iterable[LeftOut]) -> Iterator[str]:
    """Yield why members sent no update and why series are in none, once for all rounds with that reason."""
    rounds: dict[tuple[str, str], list[str]] = {}
    for member in sat_out:
        rounds.setdefault((f"{names[member.index]!r} skipped", member.why), []).append(str(member.round))
    for series in left_out:
        rounds.setdefault((f"{series.series!r} is left out of", series.why), []).append(str(series.round))
    for (who, why), numbers in rounds.items():
        yield decisive(f"{who} round {', '.join(numbers)}: {why}", "absences")
