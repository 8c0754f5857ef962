"""Handles a case with two modalities that the model has never seen together.

Each was fitted to explain the outcome without the other, so their sum counts shared evidence twice. Their
parts of the log odds should count fully if they share none, and by half if they share all. No member's data
can tell which, so they count by DISCOUNT, the middle. Where updates are hidden, nobody knows which modalities
the others have: the case then gets only a doubt.

Nor is one of the two filled in from the other: the members that lack it were fitted with it at its centre.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import Final

import numpy as np

from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design, modality_of_columns

DISCOUNT: Final = 0.75


@dataclass(frozen=True, slots=True)
class Overlap:
    """Pairs of modalities, by position, that the model may never have seen together.

    Attributes:
        apart: the pairs that a fit certifies no member has trained on.
        unseen: for a fit that names none, the pairs that no case at hand has.
    """

    apart: tuple[tuple[int, ...], ...] = ()
    unseen: tuple[tuple[int, ...], ...] = ()

    @classmethod
    def of(cls, fit: Fit, cohorts: Iterable[Cohort] = ()) -> Overlap:
        """Return the pairs that the fit names, or else those that no case of the `cohorts` at hand has."""
        present_by_cohort = [cohort.design.present for cohort in cohorts if cohort.rules.fits_unlike_members]
        if fit.apart is not None:
            return cls(apart=fit.apart)
        if not present_by_cohort:
            return cls()
        present = np.vstack(present_by_cohort)
        pairs = combinations(range(present.shape[1]), 2)
        return cls(unseen=tuple(pair for pair in pairs if not present[:, pair].all(1).any()))

    def factors(self, basis: RiskBasis, design: Design) -> Floats:
        """Return by how much each column counts in each case, [n, p]; also one that is filled in."""
        by_modality = np.ones(design.present.shape)
        for pair in self.apart:
            for modality, other in (pair, pair[::-1]):
                # Beside the other one, a modality is discounted if the case has it, and else not filled in.
                has_other = design.present[:, other]
                by_modality[has_other, modality] = np.where(
                    design.present[has_other, modality], DISCOUNT, 0.0
                )
        return by_modality[:, modality_of_columns(basis)]

    def doubts(self, basis: RiskBasis, design: Design, others: Sequence[str]) -> list[str]:
        """Return each case's `others` doubts, followed by one about the pairs that it has."""
        pairs_by_case: list[list[str]] = [[] for _ in others]
        for pair in (*self.apart, *self.unseen):
            words = " with ".join(basis.modalities[position] for position in pair)
            for case in np.flatnonzero(design.present[:, pair].all(1)):
                pairs_by_case[case].append(words)

        doubts = []
        for earlier, pairs in zip(others, pairs_by_case, strict=True):
            texts = [earlier] if earlier else []
            if pairs:
                texts.append(self._describe_doubt(" or ".join(pairs)))
            doubts.append("; ".join(texts))
        return doubts

    def _describe_doubt(self, pairs: str) -> str:
        if self.apart:
            return (
                f"no member trained on {pairs}, so each counts by {DISCOUNT:g} for evidence that they may "
                "share, and the risk is less certain than its interval"
            )
        return (
            f"no training case here has {pairs}, so evidence that they share may count twice, and the risk "
            "may be too extreme"
        )
