"""What the directory of a node that trains the Transformer for risks holds for its member."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from ledgerfed.data.modalities.reading.source import with_time_format
from ledgerfed.errors import LedgerFedError, NotFoundError
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.member_record import MemberData, remembered
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.network.member import NetworkMember, certified_in, open_network
from ledgerfed.tasks.risk.cohort_files import cohort_in_words, own_cohort, own_settings, risk_data
from ledgerfed.tasks.risk.model.cases.data import encode_asked
from ledgerfed.tasks.risk.model.cases.units import design_of
from ledgerfed.tasks.risk.model.cases.withdrawn_cases import for_prediction
from ledgerfed.tasks.risk.model.data_checks.checks import without
from ledgerfed.tasks.risk.model.predictions.doubtful_values import checked_values
from ledgerfed.tasks.risk.model.predictions.predict import (
    Predictions,
    asked_cases,
    doubts,
    require_round,
    with_round_and_model,
)
from ledgerfed.tasks.risk.model.predictions.short_history import with_short_histories
from ledgerfed.tasks.risk.model.predictions.since_entry import TrainingEntries, with_entry
from ledgerfed.tasks.risk.model.predictions.withholding import withhold
from ledgerfed.tasks.risk.withdrawal.methods import Withdrawing
from ledgerfed.tasks.transformer.model.risk_ensemble import Ensemble, comparison
from ledgerfed.tasks.transformer.model.risk_inputs import COHORT_RULES, Examples, RiskNetwork, with_waveforms

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.data.modalities.reading.source import Data


@dataclass(frozen=True, slots=True, eq=False)
class Blended:
    """A member's `ensemble` with the `model` of a certified `round`, and `notes` on its making."""

    round: int
    model: str
    ensemble: Ensemble
    notes: tuple[str, ...] = ()


@dataclass(frozen=True)
class TransformerRiskMember(Withdrawing):
    """A member's risks from the Transformer and its own linear model; made by `ledgerfed.open`.

    Each call reads the member's files and the last certified model again; `tell` hears of long work. Those
    that need a model raise NotFoundError before the first round. None needs PyTorch.
    """

    directory: Path
    tell: Reporter | None = field(default=None, repr=False)

    @property
    def data(self) -> MemberData:
        """Where the member's files are, and which rounds its node has seen."""
        return remembered(self.directory)

    @property
    def basis(self) -> RiskBasis:
        """The outcome, the encoders and the shared units of the features."""
        return self._network.linear

    @property
    def notes(self) -> tuple[str, ...]:
        """Messages on what of the member's files is used, and what is not."""
        return tuple(cohort_in_words(self._examples().cohort, self.data.modalities, self.basis, hidden=True))

    def blended(self, number: int | None = None) -> Blended:
        """Return the ensemble with a round's model, by default the last; NotFoundError: it is not here.

        If the outcomes cannot be read, it is the Transformer alone, with a note.
        """
        number = self._weights.last_round() if number is None else number
        require_round(number, certified_in(self.directory))
        vector = np.concatenate([tensor.ravel() for tensor in self._weights.parameters(number)])
        model = to_hex(self._weights.model(number).hash())
        try:
            examples = self._examples()
        except LedgerFedError as error:
            note = f"the member's own outcomes are not used: {error}"
            return Blended(number, model, Ensemble(self._network, vector), (note,))
        return Blended(number, model, Ensemble.of(examples, vector))

    def predictions(
        self,
        cases: Data | None = None,
        modalities: Mapping[str, Data] | None = None,
        last: Blended | None = None,
    ) -> Predictions:
        """Return what `predict` does with its notes beside it, by the ensemble `last` if one is given."""
        last = last or self.blended()
        data = self.data
        work = work_in(self.directory, self.tell)
        files = risk_data(data.source, data.modalities)
        notes = [*last.notes]
        if unused := [name for name in data.modalities if modalities and name not in modalities]:
            notes.append(f"only the modalities that are named are used; these are not: {', '.join(unused)}")
        settings = own_settings(data.source).for_other_tables()
        given = settings.each(modalities) if modalities else files.modalities
        cases = None if cases is None else with_time_format(cases, settings.time_format)
        tables, asked, frame = asked_cases(cases, given, files.id_col, files.time_col, self.basis.encodings)
        tables, asked, frame, left_out = for_prediction(tables, asked, frame, work.withdrawn())
        encoded = encode_asked(self.basis.encodings, tables, asked, work, given.keys())
        design = design_of(self.basis, without(encoded, last.ensemble.left_out), len(asked))
        columns = last.ensemble.columns(design, self._network.waveforms(tables, asked, work))
        checked = checked_values(
            self.basis, encoded, len(asked), last.ensemble.left_out, last.ensemble.confirmed
        )
        log = TrainingEntries({}, has_same_ids=not modalities)
        asked = with_entry(self.basis, asked, cases, tables, log, (files.id_col, files.time_col))
        frame = with_short_histories(frame.assign(**columns, **checked), self.basis, tables, asked)
        confirmed = last.ensemble.confirmed
        frame, on_withheld = withhold(
            frame, self.basis, tables, asked, encoded, confirmed=confirmed, left_out=last.ensemble.left_out
        )
        notes += [*doubts(self.basis, tables, asked, encoded, confirmed), *on_withheld, *left_out]
        return Predictions(with_round_and_model(frame, last.round, last.model), tuple(notes))

    def predict(
        self,
        cases: Data | None = None,
        modalities: Mapping[str, Data] | None = None,
        round: int | None = None,  # noqa: A002 (the ledger's word)
    ) -> pd.DataFrame:
        """Return each case's `risk`, beside `risk-transformer`, `risk-linear` and the Transformer's `weight`.

        Without `cases`, they are all units at their newest times. Without `modalities`, the member's own
        files are read. Warns of what was not used. `round` chooses that round's model in place of the last.
        """
        from ledgerfed.tasks.risk.risk_frame import with_risks_printed  # it loads pandas

        found = self.predictions(cases, modalities, self.blended(round))
        for note in found.notes:
            warnings.warn(note, stacklevel=2)
        return with_risks_printed(found.frame)

    def compare(self, last: Blended | None = None) -> pd.DataFrame:
        """Return the linear model, the Transformer and their ensemble on the member's held-out cases.

        The ensemble's weight was chosen on these cases, which flatters it. NotFoundError: there are none.
        """
        last = last or self.blended()
        if (held := last.ensemble.held_out_risks()) is None:
            raise NotFoundError(last.notes[0] if last.notes else last.ensemble.in_words())
        return comparison(*held, self.basis)

    def rounds(self) -> pd.DataFrame:
        """Return the certified rounds: the model, and the admitted and refused members."""
        return self._weights.rounds()

    def history(self) -> pd.DataFrame:
        """Return the member's training and held-out loss, a row for each round and stage."""
        return self._weights.history()

    def _examples(self) -> Examples:
        data = self.data
        work = work_in(self.directory, self.tell)
        cohort = own_cohort(data.source, data.modalities, self.basis, work, COHORT_RULES)
        return with_waveforms(self._network, cohort, risk_data(data.source, data.modalities), work)

    @cached_property
    def _weights(self) -> NetworkMember:
        return open_network(self.directory)

    @cached_property
    def _network(self) -> RiskNetwork:
        return RiskNetwork.from_text(self._weights.basis.builtin or "")
