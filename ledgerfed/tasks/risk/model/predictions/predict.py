"""Predicts risks with their confidence intervals, each modality's contribution, and the main reasons."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.metrics import expit
from ledgerfed.data.modalities.cases.outcomes import latest_cases, read_cases
from ledgerfed.data.modalities.encoder import Cases, Encoded, Work
from ledgerfed.data.modalities.patients.patient_table import Roles
from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.labels import Labels
from ledgerfed.display.notes import decisive
from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.odds_ratios import normal_quantile
from ledgerfed.tasks.risk.model.baseline import intercept_terms
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.data import (
    Tables,
    encode_asked,
    notes_of,
    read_tables,
    settings_of,
    with_rows,
)
from ledgerfed.tasks.risk.model.cases.one_table import prediction_tables
from ledgerfed.tasks.risk.model.cases.units import Design, design_of, modality_of_columns
from ledgerfed.tasks.risk.model.cases.withdrawn_cases import for_prediction
from ledgerfed.tasks.risk.model.data_checks.checks import Variable, without
from ledgerfed.tasks.risk.model.data_checks.confirmed_units import Confirmed
from ledgerfed.tasks.risk.model.data_checks.other_units import unit_notes
from ledgerfed.tasks.risk.model.imputation import completed, patterns
from ledgerfed.tasks.risk.model.likelihood import intercepts, risk_of
from ledgerfed.tasks.risk.model.personalisation.local import LocalFit, own_model
from ledgerfed.tasks.risk.model.personalisation.model_kinds import CERTIFIED, KIND, PERSONAL
from ledgerfed.tasks.risk.model.personalisation.own_information import FEWEST_CASES, with_estimated_precision
from ledgerfed.tasks.risk.model.personalisation.personal import blend
from ledgerfed.tasks.risk.model.predictions.doubtful_values import checked_values
from ledgerfed.tasks.risk.model.predictions.overlap import Overlap
from ledgerfed.tasks.risk.model.predictions.reasons import reasons
from ledgerfed.tasks.risk.model.predictions.short_history import with_short_histories
from ledgerfed.tasks.risk.model.predictions.since_entry import TrainingEntries, shown_since_entry, with_entry
from ledgerfed.tasks.risk.model.predictions.withholding import unit_suspects, withhold
from ledgerfed.tasks.risk.model.shared_model import SharedModel, global_theta, with_means

if TYPE_CHECKING:
    import pandas as pd

MANY_CASES: Final = 10
"""A few cases may all lack a modality; where so many do, ids are more likely written differently."""
NO_RISK_INTERVALS: Final = (
    "the risks have no confidence intervals: this fit publishes no information matrix, and a member needs "
    f"{FEWEST_CASES} cases with outcomes of its own to estimate it"
)
_NO_WORK: Final = Work()


@dataclass(frozen=True, slots=True, eq=False)
class Predictions:
    """A row for each case, and notes on what of the input was not used."""

    frame: pd.DataFrame
    notes: tuple[str, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Predictor:
    """The global model, or a member's blend of it with its own (`risk.model.personalisation.personal`).

    The log odds are the sum of those of `shared_part` and of `own_part`.

    Attributes:
        basis: the columns and their units.
        shared: the global model, which completes the features of a modality that a case lacks.
        shared_part: the coefficients [d] on these completed features.
        own_part: the coefficients [d] on the columns of the `local` model.
        covariance: that of `shared_part` [d, d]; None if the model has no precision, and the member too few
            cases to estimate it.
        left_out: the variables that count as missing at the member.
        confirmed: the ranges of values that the member has confirmed.
        local: the member's own model; None where the global one answers alone.
        own_covariance: that of `own_part` [d, d].
        overlap: the modalities that the model has not seen together.
        labels: if given, even empty, reasons and doubts name features as a page does.
        unlearned: the positions of the columns whose rare values get no risk (`withholding`).
    """

    basis: RiskBasis
    shared: SharedModel
    shared_part: Floats
    own_part: Floats
    covariance: Floats | None
    left_out: frozenset[Variable] = frozenset()
    confirmed: tuple[Confirmed, ...] = ()
    local: LocalFit | None = None
    own_covariance: Floats | None = None
    overlap: Overlap = field(default_factory=Overlap)
    labels: Labels | None = None
    unlearned: tuple[int, ...] = ()

    @classmethod
    def of(
        cls,
        basis: RiskBasis,
        model: GlobalModel,
        fit: Fit,
        own: Cohort | None = None,
        weight: float = 0.0,
        local: LocalFit | None = None,
    ) -> Predictor:
        """Return the predictor of a member with its `own` cases, which had this `weight` in the model.

        `local` is the member's own model, if it is fitted already.
        """
        design_effect = fit.design_effect / ONE
        has_precision = fit.information is None

        # Without cases there is nothing to adapt the global model to.
        if own is None or not len(own):
            shared = with_means(basis, model, fit)
            return cls(
                basis=basis,
                shared=shared,
                shared_part=global_theta(model, fit),
                own_part=np.zeros(basis.width),
                covariance=design_effect * shared.covariance if has_precision else None,
                confirmed=() if own is None else own.confirmed,
                overlap=Overlap.of(fit),
            )

        shared = with_estimated_precision(basis, model, fit, own)
        local = local or own_model(own, basis)
        rows = own.rows(basis, local.columns(own.design))
        overlap = Overlap.of(fit, [own])
        mixed = blend(own, basis, shared, local, weight, design_effect, overlap)
        share = mixed.share

        # The global model, with the member's offset on its common intercept, which is the last coefficient.
        theta = shared.theta.copy()
        theta[-1] += mixed.offset
        covariance = (1 - share**2) * design_effect * shared.covariance
        covariance[-1, -1] += (1 - share) ** 2 * mixed.variance

        # The local model's covariance is the inverse of its penalised information.
        _, variances = rows.residuals(rows.log_odds(local.theta))
        local_precision = rows.information(variances) + np.diag(rows.penalty(local.ridge))
        local_covariance = np.asarray(np.linalg.inv(local_precision), np.float64)

        has_intervals = has_precision or len(own) >= FEWEST_CASES
        return cls(
            basis=basis,
            shared=shared,
            shared_part=(1 - share) * theta,
            own_part=share * local.theta,
            covariance=covariance if has_intervals else None,
            left_out=own.left_out,
            confirmed=own.confirmed,
            local=local,
            own_covariance=share**2 * design_effect * local_covariance,
            overlap=overlap,
        )

    @property
    def kind(self) -> str:
        """Which model answers: the certified one, or a member's personal one."""
        return CERTIFIED if self.local is None else PERSONAL

    @property
    def notes(self) -> tuple[str, ...]:
        """What a user must know of every prediction."""
        return (NO_RISK_INTERVALS,) if self.covariance is None else ()

    def predict(
        self,
        cases: Data | None,
        modalities: Mapping[str, Data],
        level: float = 95,
        work: Work = _NO_WORK,
        id_col: str = "unique_id",
        time_col: str = "ds",
        log: TrainingEntries | None = None,
    ) -> Predictions:
        """Return `columns` beside the cases' ids and times; without `cases`, of each unit at its newest time.

        `doubts` also says where a case's log is shorter than the model needs, and why a case has no risk.
        Raises:
            InvalidValueError: a table cannot be used, or the level is no percentage.
        """
        normal_quantile(level)  # refuses a wrong level before any table is read
        roles = Roles(self.basis.outcome, id_col, time_col, survival=bool(self.basis.horizon))
        cases, modalities = prediction_tables(self.basis, cases, modalities, roles)
        tables, asked, frame = asked_cases(cases, modalities, id_col, time_col, self.basis.encodings)
        # Withdrawn subjects go before anything is encoded.
        tables, asked, frame, withdrawal_notes = for_prediction(tables, asked, frame, work.withdrawn())
        encoded = encode_asked(self.basis.encodings, tables, asked, work, named=modalities.keys())
        asked = with_entry(self.basis, asked, given=cases, tables=tables, log=log, columns=(id_col, time_col))

        columns = self.columns(encoded, len(asked), level, asked.since_entry)
        input_notes = doubts(self.basis, tables, asked, encoded, self.confirmed)
        frame = with_short_histories(frame.assign(**columns), self.basis, tables, asked)
        frame, on_withheld = withhold(
            frame,
            self.basis,
            tables,
            asked,
            encoded,
            confirmed=self.confirmed,
            left_out=self.left_out,
            unlearned=self.unlearned,
            labels=self.labels,
        )
        return Predictions(frame, notes=(*input_notes, *on_withheld, *withdrawal_notes, *self.notes))

    def columns(
        self, encoded: Mapping[str, Encoded], cases: int, level: float, since_entry: Floats | None = None
    ) -> dict[str, Any]:
        """Return the columns of so many cases by name: risk, its interval, contributions, reasons, doubts.

        `baseline` and the contributions are log odds, and sum to those of the risk; with a horizon, to those
        of the hazard in its first interval. A modality that a case lacks contributes 0. `doubts` names the
        predictors that could not be read, and the values that are far from the model's range with what was
        done with them; `clipped` names the others that were cut.
        `since_entry` [n] is in horizons; without it, all cases are at entry.
        """
        basis = self.basis
        # The doubts name the values that are left out, so the check comes before these are blanked.
        checked = checked_values(basis, encoded, cases, self.left_out, self.confirmed, self.labels)
        encoded = without(encoded, self.left_out)
        design = design_of(basis, encoded, cases)
        terms, baseline = self._compute_terms(design)
        of_time = intercept_terms(basis, since_entry, cases)
        log_odds = self._compute_log_odds(terms, baseline, of_time)

        # The confidence interval needs what each coefficient is multiplied by: first those of the features,
        # with 0 for a modality that is not filled in, and then the intercepts, averaged over the horizon.
        is_used = self.overlap.factors(basis, design) > 0
        X = completed(design, basis, self.shared.cross_products) * is_used
        if of_time is None:
            later_intervals = np.full((cases, basis.intervals - 1), 1 / basis.intervals)
            X = np.c_[X, later_intervals, np.ones(cases)]
        else:  # an interval counts by its hazard, since one without events has very uncertain log odds
            hazards = expit(log_odds) + np.finfo(float).tiny
            interval_weights = hazards / hazards.sum(1)[:, None]
            X = np.c_[X, np.einsum("nk,nkq->nq", interval_weights, of_time)]
            baseline = log_odds[:, 0] - terms.sum(1)
        lower, upper = self._compute_interval(X, design, log_odds, level)

        column_modalities = modality_of_columns(basis)
        contributions = {
            f"contribution-{name}": terms[:, column_modalities == position].sum(1)
            for position, name in enumerate(basis.modalities)
        }
        return {
            "risk": risk_of(log_odds),
            f"risk-lo-{level:g}": lower,
            f"risk-hi-{level:g}": upper,
            "baseline": baseline,
            **contributions,
            "reasons": reasons(basis, encoded, design, terms, self.labels),
            "doubts": self.overlap.doubts(basis, design, checked["doubts"]),
            "clipped": checked["clipped"],
            **shown_since_entry(basis, since_entry, cases),
            KIND: [self.kind] * cases,
        }

    def risk(self, design: Design, since_entry: Floats | None = None) -> Floats:
        """Return the risks [n] alone."""
        of_time = intercept_terms(self.basis, since_entry, len(design.X))
        terms, baseline = self._compute_terms(design)
        return risk_of(self._compute_log_odds(terms, baseline, of_time))

    def _compute_interval(
        self, X: Floats, design: Design, log_odds: Floats, level: float
    ) -> tuple[Floats, Floats]:
        """Return the risks' bounds [n] for the terms X [n, d] of their log odds; NaN without a covariance."""
        quantile = normal_quantile(level)
        if self.covariance is None:
            return np.full(len(X), np.nan), np.full(len(X), np.nan)
        variance = np.sum(X @ self.covariance * X, 1)
        if self.local is not None and self.own_covariance is not None:
            if self.local.units is not None:  # the local model has the features in units of its own
                X = np.c_[self.local.columns(design), X[:, len(self.basis.columns) :]]
            variance += np.sum(X @ self.own_covariance * X, 1)
        half_width = quantile * np.sqrt(np.maximum(variance, 0))[:, None]
        return risk_of(log_odds - half_width), risk_of(log_odds + half_width)

    def _compute_log_odds(self, terms: Floats, baseline: Floats, of_time: Floats | None) -> Floats:
        """Return the log odds of each case in each interval of the horizon, [n, K]."""
        theta = (self.shared_part + self.own_part)[-self.basis.intervals :]
        # Both `baseline` and `intercepts` hold the common intercept, so it is taken off once.
        return np.asarray((terms.sum(1) + baseline)[:, None] + intercepts(theta, of_time) - theta[-1])

    def _compute_terms(self, design: Design) -> tuple[Floats, Floats]:
        """Return each column's part of the log odds [n, p], and the rest [n].

        The part of a modality that is filled in goes to the columns that it is filled in from.
        """
        features = len(self.basis.columns)
        theta = self.shared_part + self.own_part
        local_X = design.X if self.local is None else self.local.columns(design)
        shared_slopes = self.overlap.factors(self.basis, design) * self.shared_part[:features]
        terms = design.X * shared_slopes + local_X * self.own_part[:features]
        baseline = np.full(len(design.X), theta[-1])
        for pattern in patterns(design, self.basis, self.shared.cross_products):
            # The cases of a pattern have the same modalities, so the first one's slopes are those of all.
            missing_slopes = shared_slopes[pattern.cases.argmax(), pattern.missing]
            known = np.ix_(pattern.cases, ~pattern.missing)
            terms[known] += design.X[known] * (pattern.slopes @ missing_slopes)
            baseline[pattern.cases] += pattern.intercepts @ missing_slopes
        return terms, baseline


def require_round(number: int, rounds: Collection[int]) -> None:
    """Raise NotFoundError unless `number` is one of the `rounds` that have a certified model."""
    if number in rounds:
        return
    remedy = "wait for the first model"
    if rounds:
        remedy = f"the first is of round {min(rounds)} and the last of round {max(rounds)}"
    raise NotFoundError(f"round {number!r} has no certified risk model here; {remedy}")


def with_round_and_model(frame: pd.DataFrame, number: int, model: str) -> pd.DataFrame:
    """Return predictions with the `round` and the hash of the `model` that they come from in every row.

    Where the cases have a column of such a name, it stays, and the new one begins with "ledgerfed-".
    """
    added = {}
    for name, value in {"round": number, "model": model}.items():
        heading = f"ledgerfed-{name}" if name in frame else name
        added[heading] = value
    frame = frame.assign(**added)
    if KIND in frame:  # last, so that the released columns keep their places
        frame[KIND] = frame.pop(KIND)
    return frame


def asked_cases(
    cases: Data | None,
    modalities: Mapping[str, Data],
    id_col: str,
    time_col: str,
    encodings: Iterable[Encoding] = (),
) -> tuple[Tables, Cases, pd.DataFrame]:
    """Return the tables, the cases, and their ids and times as given; by default each unit at its newest."""
    tables = read_tables(with_rows(modalities), id_col, time_col, settings=settings_of(encodings))
    if cases is None:
        return tables, *latest_cases(tables.values(), id_col=id_col, time_col=time_col)
    asked, _, frame = read_cases(cases, id_col=id_col, time_col=time_col)
    return tables, asked, frame


def doubts(
    basis: RiskBasis,
    tables: Tables,
    cases: Cases,
    encoded: Mapping[str, Encoded],
    confirmed: Collection[Confirmed] = (),
) -> tuple[str, ...]:
    """Return notes on the input of a prediction: what was not read, and values that suggest other units."""
    origins = {name: table.origin for name, table in tables.items()}
    notes = [*notes_of(encoded), *unit_notes(unit_suspects(basis, cases, encoded, confirmed), origins)]
    notes += [
        decisive(
            f"no id of {table.origin}, such as {table.units[0]!r}, is that of a case, so all are predicted "
            "without it; if they have it, write the ids alike in both tables",
            "ids that differ",
        )
        for name, table in tables.items()
        if name not in encoded and len(cases) >= MANY_CASES
    ]
    return tuple(notes)
