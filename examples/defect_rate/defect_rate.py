"""A task on the scheme `sum`: plants learn their pooled defect rate, and how much their lots vary about it.

Each plant has a CSV file with a row for each lot, and the columns `parts` and `defects`.
"""

from dataclasses import dataclass
from hashlib import sha256
from math import sqrt
from typing import ClassVar

import pandas as pd

from ledgerfed import InvalidValueError
from ledgerfed.tasks.interface import FixedPlan, Proposal, Quantity, SummingTask, SumSettings, totals_of

MOST_PARTS = 2000
# A quantity's last argument bounds what one row adds. Each plant proves that it keeps bound * its size.
LOTS, PARTS, DEFECTS = (Quantity("count", 1, bound) for bound in (1, MOST_PARTS, MOST_PARTS))
SQUARES = Quantity("real", 1, 1)
PLAN = FixedPlan(sums=((LOTS, PARTS, DEFECTS), (SQUARES,)))


@dataclass(frozen=True, kw_only=True)
class DefectSettings(SumSettings):
    CONSTANTS: ClassVar = {"task": "defect_rate"}

    def basis(self):
        return PLAN.to_bytes()


class Lots:
    """One plant's answers."""

    secret = b""  # only flags need one

    def __init__(self, place):
        try:
            table = pd.read_csv(place, usecols=["parts", "defects"], dtype="int64")
        except (OSError, ValueError) as error:
            raise InvalidValueError(f"{place} needs whole numbers of parts and defects: {error}") from error
        self.parts, self.defects = table["parts"], table["defects"]
        fits = self.parts.between(1, MOST_PARTS) & self.defects.between(0, self.parts)
        if table.empty or not fits.all():
            raise InvalidValueError(f"{place} needs lots of 1 to {MOST_PARTS} parts, and no more defects")
        self.digest = sha256(repr(sorted(zip(self.parts, self.defects, strict=True))).encode()).digest()

    def answer(self, _ask, progress):
        if not progress.sums:
            return [[len(self.parts)], [self.parts.sum()], [self.defects.sum()]]
        _, [parts], [defects] = totals_of(PLAN, progress)[0]
        rate = min(max(defects / max(parts, 1), 0), 1)  # a liar's counts must not break this plant's bound
        return [[((self.defects / self.parts - rate) ** 2).sum()]]


class DefectRate(SummingTask):
    settings = DefectSettings

    def propose(self, request):
        Lots(request.source.place)
        name = request.name or "defects"
        settings = DefectSettings(name=name, members=request.members, privacy=request.privacy)
        return Proposal(request.founder(settings))

    def rows(self, site, _settings):
        return len(Lots(site.source.place).parts)

    def answers(self, site, _config):
        return Lots(site.source.place)

    def open(self, home):
        ([lots], [parts], [defects]), *later = super().open(home)
        spread = sqrt(later[0][0][0] / lots) if later else None
        return {"lots": lots, "parts": parts, "defects": defects, "rate": defects / parts, "spread": spread}
