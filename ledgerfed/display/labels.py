"""What a plan or a site's codebook calls a study's columns, and the places in a text that name one."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field


@dataclass(frozen=True, slots=True, kw_only=True)
class Label:
    """What people call a column; whatever is not known for certain is empty.

    Attributes:
        title: such as "Serum bilirubin".
        unit: that of its numbers in the study.
        levels: the words for each of the study's levels, if these are codes.
    """

    title: str = ""
    unit: str = ""
    levels: Mapping[str, str] = field(default_factory=dict)


Labels = Mapping[str, Label]
"""By the study's names of columns."""


@dataclass(frozen=True, slots=True)
class TitleOf:
    """Stands for a column's title, or else its name."""

    column: str

    def fill(self, labels: Labels) -> str:
        """Return its words."""
        return labels.get(self.column, Label()).title or self.column


@dataclass(frozen=True, slots=True)
class UnitOf:
    """Stands for a space and a column's unit, after a number; for `otherwise` if that is not known."""

    column: str
    otherwise: str = ""

    def fill(self, labels: Labels) -> str:
        """Return its words."""
        unit = labels.get(self.column, Label()).unit or self.otherwise
        return f" {unit}" if unit else ""


@dataclass(frozen=True, slots=True)
class LevelOf:
    """Stands for the words for a column's `level`; without any, for `otherwise` or the level itself."""

    column: str
    level: str
    otherwise: str = ""

    def fill(self, labels: Labels) -> str:
        """Return its words."""
        return labels.get(self.column, Label()).levels.get(self.level) or self.otherwise or self.level


Mention = TitleOf | UnitOf | LevelOf
