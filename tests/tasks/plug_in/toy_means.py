"""A task in a package of its own: members agree on the mean of each column of their CSV files.

It is registered by the `entry_points.txt` beside it, as pip would write it.
"""

from contextlib import nullcontext
from dataclasses import dataclass
from typing import ClassVar

import numpy as np
import pandas as pd

from ledgerfed import InvalidValueError
from ledgerfed.tasks.interface import (
    Evaluated,
    Genesis,
    Learners,
    Proposal,
    Trained,
    VectorSettings,
    VectorTask,
)


@dataclass(frozen=True, kw_only=True)
class MeansSettings(VectorSettings):
    CONSTANTS: ClassVar = {"task": "means"}
    columns: tuple[str, ...]


@dataclass
class HalfWay:
    """Moves the shared means a `rate` of the way towards a member's own."""

    rows: np.ndarray
    rate: float

    def train(self, vector, round_number):
        step = self.rate * (self.rows.mean(axis=0) - vector)
        return Trained((vector + step).astype(np.float32), len(self.rows))

    def evaluate(self, vector, round_number):
        return Evaluated(float(np.mean((self.rows - vector) ** 2)), len(self.rows), {})


class Means(VectorTask):
    settings = MeansSettings

    def propose(self, request):
        columns = tuple(pd.read_csv(request.source.place).select_dtypes("number"))
        settings = MeansSettings(name=request.name or "means", members=request.members, columns=columns)
        return Proposal(request.founder(settings), choices=[f"the means of {', '.join(columns)}"])

    def genesis(self, home, founder, tell):
        return Genesis.of({column: np.zeros(1, np.float32) for column in founder.decisions.columns})

    def learners(self, site, name, basis):
        table, columns = pd.read_csv(site.source.place), [tensor.name for tensor in basis.tensors]
        for column in columns:
            if column not in table:
                raise InvalidValueError(f"{name!r} needs the column {column!r}; add it to your table")
        learner = HalfWay(table[columns].to_numpy(float), site.client.options.get("rate", 0.5))
        return nullcontext(Learners(trainer=learner, scorer=learner))

    def open(self, home):
        member = super().open(home)
        pairs = zip(member.basis.tensors, member.parameters(), strict=True)
        return {tensor.name: float(values[0]) for tensor, values in pairs}
