"""What `simulate_risk` returns: a trained risk federation, with its predictions and comparisons."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from functools import cached_property

import numpy as np
import pandas as pd

from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.simulation.mode import Mode
from ledgerfed.node.simulation.notes import warn
from ledgerfed.node.simulation.verdicts import round_table, verdict_table
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.results.risk.defences import Defences
from ledgerfed.results.risk.descent_progress import FitProgress, agreement_of
from ledgerfed.results.risk.odds_ratios import normal_quantile
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import design_of
from ledgerfed.tasks.risk.model.measures.case_table import member_table
from ledgerfed.tasks.risk.model.predictions.needed_history import history_in_words
from ledgerfed.tasks.risk.model.predictions.predict import doubts, with_round_and_model
from ledgerfed.tasks.risk.risk_frame import with_risks_printed
from ledgerfed.tasks.risk.simulation.by_modality import ByModality, SingleModalities
from ledgerfed.tasks.risk.simulation.comparison import HeldOut, cross_validated, on_test_cases
from ledgerfed.tasks.risk.simulation.defences import defences_of, in_patients
from ledgerfed.tasks.risk.simulation.federation import Attack, RiskFederation
from ledgerfed.tasks.risk.simulation.heading import heading_of
from ledgerfed.tasks.risk.simulation.single_predictors import (
    SinglePredictor,
    describe_predictors,
    strongest_predictors,
)
from ledgerfed.tasks.risk.simulation.sites import (
    Sites,
    encoded_of,
    one_thread,
)
from ledgerfed.tasks.risk.simulation.splits import Splits, further_splits
from ledgerfed.tasks.risk.simulation.sums import Hidden


@dataclass(frozen=True, eq=False, repr=False)
class RiskSimulation:
    """A trained risk federation; made by `simulate_risk`. `notes` say what changed or dropped any data."""

    _federation: RiskFederation
    _sites: Sites
    _attacks: Mapping[str, Attack]
    notes: tuple[str, ...]
    _mode: Mode
    _done: Defences | None = None
    _hidden: Hidden | None = None
    _is_random: bool = False

    def __repr__(self) -> str:
        rounds = self._federation.rounds
        counts = ""
        if rounds.fit.cases and not is_validated_at_entry(self.basis):
            counts = f"{rounds.fit.events} events in {rounds.fit.cases} cases, "
        return (
            f"{self.heading}\n{self.privacy_heading}\n<risk federation of {len(self.members)} members: "
            f"{counts}{self.basis.width} columns, {len(rounds.decided)} rounds>"
        )

    @property
    def heading(self) -> str:
        """The line that names the event, the number of patients or machines, and the predictors."""
        return heading_of(self._sites)

    @property
    def privacy(self) -> str:
        """The mode that was simulated: "secure-sum" or "open"."""
        return self._mode.privacy

    @property
    def privacy_heading(self) -> str:
        """The mode in words, with the reason if updates are open by default."""
        return self._mode.heading

    @property
    def members(self) -> tuple[str, ...]:
        """The members' names."""
        return tuple(self._federation.cohorts)

    @property
    def has_random_members(self) -> bool:
        """Whether the patients or machines were assigned to the members at random."""
        return self._is_random

    @property
    def basis(self) -> RiskBasis:
        """The encoders and the columns in shared units, as the ledger pins them."""
        return self._federation.basis

    @property
    def needed_history(self) -> dict[str, str]:
        """How much of a unit's log a prediction needs, for each modality that is read as a history."""
        return history_in_words(self.basis)

    @property
    def trained(self) -> RiskFederation:
        """The members' cases, and the rounds as they were played."""
        return self._federation

    @property
    def model_hash(self) -> str:
        """The hash of the last certified model."""
        return to_hex(self._federation.rounds.model.hash())

    @one_thread()
    def predict(
        self,
        cases: Data | None = None,
        modalities: Mapping[str, Data] | None = None,
        level: float = 95,
        round: int | None = None,  # noqa: A002 (the ledger's word)
    ) -> pd.DataFrame:
        """Predict the risk of each case.

        A case whose row in `cases` names a member gets that member's personal model. Any other gets the
        certified global model, and so do all if `cases` is left out. The column `model_kind` says which.

        Parameters
        ----------
        cases : DataFrame or path, optional
            The ids of the patients or machines, and the times of the predictions; by default every one at its
            newest time.
        modalities : dict, optional
            The cases' tables by name; by default those of the training.
        level : float, default 95
            The level of the confidence intervals, in per cent.
        round : int, optional
            The certified round whose model predicts; by default the last, which alone a simulation in a
            `workspace` has.

        Returns
        -------
        pandas.DataFrame
            A row for each case, in their order: `risk`, its interval, and the reasons. `baseline` and each
            modality's contribution are log odds, and sum to those of the risk; with a horizon, to those of
            the hazard in its first interval. `doubts` names predictors that could not be read, and values far
            from the model's range. Where a risk would be wrong, as for a case without data, its figures are
            NaN, and `doubts` says why.
        """
        federation = self._federation if round is None else self._federation.after_round(round)
        normal_quantile(level)
        tables, asked, encoded, members, frame = self._sites.encoded(cases, modalities)
        warn(doubts(self.basis, tables, asked, encoded, self._sites.confirmed))
        parts = []
        notes: set[str] = set()
        for member, chosen in self._sites.by_member(members, len(frame)):
            predictor = federation.predictor(member)
            notes.update(predictor.notes)
            columns = predictor.columns(
                encoded_of(encoded, chosen), int(chosen.sum()), level, asked[chosen].since_entry
            )
            parts.append(pd.DataFrame(columns, index=np.flatnonzero(chosen)))
        warn(sorted(notes))
        if members is not None:
            frame = frame.assign(**{self._sites.member_col: members})
        found = {name: column.to_numpy() for name, column in pd.concat(parts).sort_index().items()}
        rounds = federation.rounds
        frame = self._sites.served(frame.assign(**found), tables, asked, encoded, self._defences.unlearned)
        return with_risks_printed(
            with_round_and_model(frame, rounds.decided[-1].round, to_hex(rounds.model.hash()))
        )

    def compare(
        self,
        outcomes: Data | None = None,
        modalities: Mapping[str, Data] | None = None,
        *,
        by: str = "model",
        certified: bool = False,
    ) -> pd.DataFrame:
        """Return AUROC, AUPRC, log loss and calibration by member and model.

        The models are `local`, `federated` (the member's personal one) and `centralized`. With a survival
        time and predictors that do not change, each patient counts once, at entry.

        Parameters
        ----------
        outcomes : DataFrame or path, optional
            The outcomes of other patients or machines. If they name no member, every member is measured on
            all of them, without the modalities that it lacks. By default the whole federation is
            cross-validated in five folds, by patient or machine.
        modalities : dict, optional
            The tables that go with `outcomes`, by name.
        by : str, default "model"
            With "modality", the rows are the personal model on each modality alone and on all together, and
            `gain` is that over all together. This trains a further federation for each modality and fold.
        certified : bool, default False
            Also measure the certified global model, without a member's personal part.

        Returns
        -------
        pandas.DataFrame
            The measures of each member and model. `gain` is how much lower the log loss is than the local
            model's, in per cent, with its 95 % confidence interval from `gain-lo-95` to `gain-hi-95`.
            Where cases recur, `auroc_time_alone` is what elapsed time achieves without predictors.
        """
        compared = self._compared(outcomes, modalities, by)
        return compared.table(certified=certified) if isinstance(compared, HeldOut) else compared.table()

    def summary(
        self, outcomes: Data | None = None, modalities: Mapping[str, Data] | None = None, *, by: str = "model"
    ) -> list[str]:
        """Return sentences on the gain from joining, or from further modalities, measured as by `compare`.

        Parameters
        ----------
        outcomes : DataFrame or path, optional
            As for `compare`. Without them, the first sentence is on the mean gain of all `splits`, and the
            last names the strongest single predictors.
        modalities : dict, optional
            The tables that go with `outcomes`, by name.
        by : str, default "model"
            "model" for the gain from joining, and "modality" for that from further modalities.

        Returns
        -------
        list of str
            The sentences.
        """
        if outcomes is None and by == "model":
            return [*self.splits.summary(), *describe_predictors(self.single_predictors)]
        compared = self._compared(outcomes, modalities, by)
        return (Splits((compared,), are_folds=False) if isinstance(compared, HeldOut) else compared).summary()

    @one_thread()
    def held_out(self, outcomes: Data | None = None, modalities: Mapping[str, Data] | None = None) -> HeldOut:
        """Return the risks that `compare` measures."""
        federation = self._federation
        basis = self.basis
        if outcomes is None:
            return self._cross_validated
        _, found, encoded = self._sites.tested(outcomes, modalities)
        everybody = Cohort(found.cases, design_of(basis, encoded, len(found.y)), found.y, found.followed)
        if found.members is None:
            tests = {name: everybody.as_seen_by(own, basis) for name, own in federation.cohorts.items()}
        else:
            tests = {
                name: everybody[own]
                for name, own in self._sites.by_member(found.members, len(found.y))
                if name
            }
        return on_test_cases(federation, tests).of_measured_cases(basis)

    @cached_property
    @one_thread()
    def splits(self) -> Splits:
        """The cross-validation of `compare`, and its repetitions with other random members and folds."""
        first = self._cross_validated
        with self._sites.progress.steps() as tell:
            return further_splits(
                self._federation, self._attacks, first, tell, has_random_members=self._is_random
            )

    @cached_property
    def single_predictors(self) -> list[SinglePredictor]:
        """The three variables that rank the outcome best by themselves, by their AUROC within sites."""
        return strongest_predictors(self.basis, self._federation.cohorts.values(), pool=self._is_random)

    def coefficients(self, level: float = 95) -> pd.DataFrame:
        """Return the global model's odds ratios with their confidence intervals.

        They describe a model that predicts; to estimate and test an effect, use
        `simulate_statistics(...).glm`.

        Parameters
        ----------
        level : float, default 95
            The level of the confidence intervals, in per cent.

        Returns
        -------
        pandas.DataFrame
            A row for each feature: its `odds_ratio` for a rise by `per`, from `lower` to `upper`. One that
            would mislead is NaN, and `withheld` says why.
        """
        return pd.DataFrame(map(asdict, self._defences.terms(level)))

    def cases(self) -> pd.DataFrame:
        """Return how many of each member's cases have entered the model.

        Returns
        -------
        pandas.DataFrame
            Each member's `cases`, those that it `sent`, as how many they `counted`, and `why` fewer. Where
            `compare` measures at entry, these are patients, and `events` are those within the horizon.
        """
        return member_table(in_patients(self._defences, self._federation), self.members.__getitem__)

    def rounds(self) -> pd.DataFrame:
        """Return the certified rounds.

        Returns
        -------
        pandas.DataFrame
            `round`, the number of `admitted` updates, the `rejected` members, and the hash of the `model`.
            `refused` says why each other member was not admitted, and `converged` whether the fit has ended.
            `step` is the mean square of the coefficients' move, in the new model's standard errors; it can be
            huge when the ridge rises. A fit by descent measures no `step`, and changes the model only in its
            last round. It adds what each `sum` held, and how many `steps` are done.
        """
        decided, secure = self._federation.rounds.decided, self._federation.secure
        frame = round_table(decided, self.members).assign(
            refused=[
                "; ".join(f"{self.members[v.index]} {v.reason.words}" for v in m.verdicts if not v.admitted)
                for m in decided
            ],
            step=[m.fit.step / ONE if m.fit else 0.0 for m in decided],
            converged=[m.fit is not None and m.fit.converged for m in decided],
        )
        if secure is None or not secure.has_descent:
            return frame
        stages = [FitProgress.of(secure, manifest) for manifest in decided]
        return frame.assign(
            step=np.nan,
            sum=[one.sum if one else "shared units" for one in stages],
            steps=[one.steps if one else 0 for one in stages],
        )

    def verdicts(self) -> pd.DataFrame:
        """Return every certified round's verdict on every member.

        Returns
        -------
        pandas.DataFrame
            A row for each `round` and `member`: the `verdict`, the update's `weight` from 0 to 1, whether it
            was `rejected`, and the `reason` as a code and `why` in words. A fit by descent adds the
            `agreement` with the others that a member proved in a test, in about standard errors.
        """
        decided, secure = self._federation.rounds.decided, self._federation.secure
        if secure is None or not secure.has_descent:
            return verdict_table(decided, self.members)
        return verdict_table(decided, self.members, lambda _, one: {"agreement": agreement_of(one)})

    def features(
        self, cases: Data | None = None, modalities: Mapping[str, Data] | None = None
    ) -> pd.DataFrame:
        """Return what the encoders make of the cases, as input for other models.

        Parameters
        ----------
        cases : DataFrame or path, optional
            The ids of the patients or machines, and the times of the predictions; by default every one at its
            newest time.
        modalities : dict, optional
            The cases' tables by name; by default those of the training.

        Returns
        -------
        pandas.DataFrame
            A row for each case, and a column "modality/feature" for each feature: as recorded, NaN where
            unknown.
        """
        _, _, encoded, _, frame = self._sites.encoded(cases, modalities)
        names = [f"{name}/{feature.name}" for name, found in encoded.items() for feature in found.features]
        values = np.hstack([found.values for found in encoded.values()])
        return pd.concat([frame, pd.DataFrame(values, index=frame.index, columns=names)], axis=1)

    @property
    def _defences(self) -> Defences:
        return self._done or defences_of(self._federation)

    @cached_property
    def _cross_validated(self) -> HeldOut:
        with self._sites.progress.steps() as tell:
            return cross_validated(self._federation, self._attacks, tell).of_measured_cases(self.basis)

    @one_thread()
    def _compared(
        self, outcomes: Data | None, modalities: Mapping[str, Data] | None, by: str
    ) -> HeldOut | ByModality:
        if by not in ("model", "modality"):
            raise InvalidValueError(f'by is "model" or "modality", got {by!r}')
        whole = self.held_out(outcomes, modalities)
        if by == "model":
            return whole
        return self._by_modality if outcomes is None else self._single_modalities.on_test_cases(whole)

    @cached_property
    def _single_modalities(self) -> SingleModalities:
        with self._sites.progress.steps() as tell:
            return SingleModalities.train(self._federation, self._attacks, self._hidden, tell)

    @cached_property
    def _by_modality(self) -> ByModality:
        single = self._single_modalities
        with self._sites.progress.steps() as tell:
            return single.cross_validated(self._cross_validated, self._attacks, tell)
