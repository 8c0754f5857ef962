"""A task on the scheme `sum`: plants learn their pooled defect rate, and how much their lots vary about it.

Each plant has a CSV file with a row for each lot, and the columns `parts` and `defects`.
"""

from dataclasses import dataclass
from hashlib import sha256
from math import sqrt
from typing import ClassVar

import pandas as pd

from ledgerfed import InvalidValueError
from ledgerfed.tasks.interface import (
    FixedPlan,
    Proposal,
    Quantity,
    SummingTask,
    SumSettings,
    Table,
    setting,
    totals_of,
)


@dataclass(frozen=True, kw_only=True)
class DefectSettings(SumSettings):
    CONSTANTS: ClassVar = {"task": "defect_rate"}
    most_parts: int = setting(2000, "The most parts that a lot may have.", least=1)

    def plan(self):
        # A quantity's last argument bounds what one row adds. Each plant proves that it keeps bound * size.
        lots, parts, squares = (
            Quantity("count", 1, 1),
            Quantity("count", 1, self.most_parts),
            Quantity("real", 1, 1),
        )
        return FixedPlan(sums=((lots, parts, parts), (squares,)))

    def basis(self):
        return self.plan().to_bytes()


class Lots:
    """One plant's answers."""

    secret = b""  # only flags need one

    def __init__(self, place, plan):
        self.plan, most = plan, plan.sums[0][1].bound
        try:
            table = pd.read_csv(place, usecols=["parts", "defects"], dtype="int64")
        except (OSError, ValueError) as error:
            raise InvalidValueError(f"{place} needs whole numbers of parts and defects: {error}") from error
        self.parts, self.defects = table["parts"], table["defects"]
        fits = self.parts.between(1, most) & self.defects.between(0, self.parts)
        if table.empty or not fits.all():
            raise InvalidValueError(f"{place} needs lots of 1 to {most} parts, and no more defects")
        self.digest = sha256(repr(sorted(zip(self.parts, self.defects, strict=True))).encode()).digest()

    def answer(self, _ask, progress):
        if not progress.sums:
            return [[len(self.parts)], [self.parts.sum()], [self.defects.sum()]]
        _, [parts], [defects] = totals_of(self.plan, progress)[0]
        rate = min(max(defects / max(parts, 1), 0), 1)  # a liar's counts must not break this plant's bound
        return [[((self.defects / self.parts - rate) ** 2).sum()]]


class DefectRate(SummingTask):
    settings = DefectSettings

    def propose(self, request):
        name = request.name or "defects"
        settings = DefectSettings(
            name=name, members=request.members, privacy=request.privacy, **request.options
        )
        Lots(request.source.place, settings.plan())
        return Proposal(request.founder(settings))

    def rows(self, site, settings):
        return len(Lots(site.source.place, settings.plan()).parts)

    def answers(self, site, config):
        return Lots(site.source.place, config.plan)

    def open(self, home):
        ([lots], [parts], [defects]), *later = super().open(home)
        spread = sqrt(later[0][0][0] / lots) if later else None
        return {"lots": lots, "parts": parts, "defects": defects, "rate": defects / parts, "spread": spread}

    def local_results(self, home, certified):
        table = Table.of_records([self.open(home)], name="rate", title="Defects per part, over all plants")
        return certified.with_tables(table)
