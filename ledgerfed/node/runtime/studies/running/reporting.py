"""Lets all that a study reports name that study."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.display.remedies import in_study
from ledgerfed.node.rounds.reporting import Progress
from ledgerfed.node.runtime.progress import Reporter

_OF_THE_CHAIN: Final = ("chain away", "stall")
"""The consortium's own contract tells these, once for all studies."""


@dataclass(frozen=True, slots=True)
class StudyReporter:
    """Passes reports on to `tell`. Lines begin with the study's name; events have it as `study`."""

    tell: Reporter
    study: str

    def __call__(self, event: str, text: str, **fields: object) -> None:
        self.tell(event, self._named(text), **fields | {"study": self.study})

    def once(self, event: str, text: str, **fields: object) -> None:
        """Report something, unless this study has reported the same text before."""
        self.tell.once(event, self._named(text), **fields | {"study": self.study})

    def steps(
        self, heard: Callable[[], Collection[int]], names: Callable[[], Mapping[int, str]], /
    ) -> Callable[[Progress], None]:
        """Return what takes the steps of the study's rounds."""
        take = self.tell.steps(heard, names)

        def named(step: Progress) -> None:
            if step.step not in _OF_THE_CHAIN:
                take(replace(step, detail=in_study(step.detail, self.study), study=self.study))

        return named

    def _named(self, text: str) -> str:
        return f"{self.study}: {in_study(text, self.study)}"
