"""What each modality adds: federations that are trained on one modality each, beside that on all.

Each has the members, cases, folds, privacy mode and Byzantine members of the whole federation, and that
modality's columns of its basis.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from itertools import product
from typing import TYPE_CHECKING

import numpy as np

from ledgerfed.data.gain import Gain, gain_over_units
from ledgerfed.data.metrics import calibration, expit, logit
from ledgerfed.errors import FitError
from ledgerfed.protocol.risk.basis import Column, RiskBasis
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design
from ledgerfed.tasks.risk.model.secure.totals import in_units
from ledgerfed.tasks.risk.simulation.comparison import HeldOut, cross_validated, on_test_cases
from ledgerfed.tasks.risk.simulation.federation import FEDERATED, MODELS, Attack, RiskFederation
from ledgerfed.tasks.risk.simulation.splits import Splits
from ledgerfed.tasks.risk.simulation.sums import Hidden

if TYPE_CHECKING:
    import pandas as pd


@dataclass(frozen=True, slots=True, eq=False)
class ByModality:
    """The federated risks of `held_out`: by each modality `alone`, and by all `together`, as it is named."""

    held_out: HeldOut
    alone: tuple[str, ...]
    together: str

    def table(self) -> pd.DataFrame:
        """Return a row for each member and choice of modalities, with its gain over all together."""
        return self.held_out.table(self.together).rename(columns={"model": "modalities"})

    def summary(self) -> list[str]:
        """Return a sentence for each modality, on what the others add to it."""
        if not self.alone:
            return [f"{self.together} is the only modality of the model, so there is none to compare it with"]
        losses = [*self.held_out.with_both_outcomes().values()]
        sentences = []
        for name in self.alone:
            gain = gain_over_units(losses, self.together, name)
            found = f"the log loss is {gain.size()} with all modalities than with {name} alone"
            if not gain.shown():
                found = f"no difference between all modalities and {name} alone is shown"
            found += f" ({gain.interval()}), as the geometric mean of {len(losses)} members"
            if baseline := Splits((self.held_out,)).unbeaten_baseline(self.together, name):
                found += f"; but all together are not shown to predict better than {baseline} alone"
            elif gain.shown() == 1 and self._gain_within_sites(name).shown() != 1:
                found += "; but within sites no gain is shown, so the others may only tell the sites apart"
            sentences.append(found)
        return sentences

    def _gain_within_sites(self, alone: str) -> Gain:
        """Return the gain of all modalities, with each model's best intercept in each member's folds."""
        risks = {member: own.copy() for member, own in self.held_out.risks.items()}
        for member, test in self.held_out.tests.items():
            for risk, fold in product(risks[member], np.unique(test.fold[test.known])):
                cases = test.known & (test.fold == fold)
                intercept, _ = calibration(test.y[cases], risk[cases])  # NaN with one outcome
                risk[cases] = test.y[cases] if np.isnan(intercept) else expit(logit(risk[cases]) + intercept)
        losses = replace(self.held_out, risks=risks).with_both_outcomes()
        return gain_over_units([*losses.values()], self.together, alone)


@dataclass(frozen=True, slots=True, eq=False)
class SingleModalities:
    """The `federations` by modality, for the whole federation with this `basis`; none if it has only one."""

    basis: RiskBasis
    federations: Mapping[str, RiskFederation]

    @classmethod
    def train(
        cls,
        whole: RiskFederation,
        attacks: Mapping[str, Attack],
        hidden: Hidden | None,
        on_progress: Callable[[str], None],
    ) -> SingleModalities:
        """Run the rounds of each; FitError: those of one give no model."""
        basis = (whole.secure and whole.secure.risk) or whole.first_basis
        names, federations = _with_columns(basis), {}
        for name in names if len(names) > 1 else ():
            on_progress(f"training on {name} alone")
            encodings = tuple(one for one in basis.encodings if one.name == name)
            own = replace(basis, encodings=encodings, columns=_columns_of(basis.columns, name))
            cohorts = _only(whole.cohorts, basis, name)
            secure = hidden.configuration(own, cohorts) if hidden else None
            try:
                federations[name] = RiskFederation.train(own, cohorts, attacks, lambda _: None, secure=secure)
            except FitError as error:
                raise FitError(f"{name!r} alone gives no model: {error}") from error
        return cls(basis, federations)

    def cross_validated(
        self, whole: HeldOut, attacks: Mapping[str, Attack], on_progress: Callable[[str], None]
    ) -> ByModality:
        """Return their risks in the folds that gave those of the `whole` federation."""

        def measured(name: str) -> HeldOut:
            alone = cross_validated(self.federations[name], attacks, lambda s: on_progress(f"{name}: {s}"))
            return alone.of_measured_cases(self.basis)

        return self._beside(whole, {name: measured(name) for name in self.federations})

    def on_test_cases(self, whole: HeldOut) -> ByModality:
        """Return their risks on the test cases of the `whole` federation."""
        alone = {}
        for name, federation in self.federations.items():
            tests = _only(whole.tests, self.basis, name)
            alone[name] = on_test_cases(
                federation, {m: in_units(c, federation.basis) for m, c in tests.items()}
            )
        return self._beside(whole, alone)

    def _beside(self, whole: HeldOut, alone: Mapping[str, HeldOut]) -> ByModality:
        together = " + ".join(_with_columns(self.basis))
        each, row = {**alone, together: whole}, MODELS.index(FEDERATED)
        risks = {
            member: np.array([one.risks[member][row] for one in each.values()]) for member in whole.tests
        }
        return ByModality(replace(whole, risks=risks, models=tuple(each)), tuple(alone), together)


def _with_columns(basis: RiskBasis) -> list[str]:
    return [name for name in basis.modalities if any(column.modality == name for column in basis.columns)]


def _columns_of(columns: tuple[Column, ...], modality: str) -> tuple[Column, ...]:
    """Return the columns that need only this modality, with their groups counted from 0."""
    own = [column for column in columns if column.modalities == {modality}]
    groups = sorted({column.group for column in own})
    return tuple(replace(column, group=groups.index(column.group)) for column in own)


def _only(cohorts: Mapping[str, Cohort], basis: RiskBasis, modality: str) -> dict[str, Cohort]:
    """Return the cohorts with one modality's columns."""
    place = basis.modalities.index(modality)
    own = np.array([column.modalities == {modality} for column in basis.columns])

    def cut(design: Design) -> Design:
        recorded = None if design.recorded is None else design.recorded[:, own]
        units = _columns_of(design.units, modality)
        return Design(design.X[:, own], design.present[:, [place]], recorded, units, design.limit)

    return {
        name: replace(cohort, design=cut(cohort.design), recorded=cohort.recorded and cut(cohort.recorded))
        for name, cohort in cohorts.items()
    }
