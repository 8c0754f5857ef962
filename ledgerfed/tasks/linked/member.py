"""What a finished study leaves for its member: the service's model, or a hospital's scores."""

from __future__ import annotations

import csv
import io
import json
import warnings
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.data.modalities.reading.source_tables import further_tables
from ledgerfed.display.notes import Weight, alarm, decisive, distinct, kind_of, weight_of
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.files import require_spared
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import remembered, require_founded
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.node.runtime.studies.proposals.roles import is_proposer
from ledgerfed.outputs import write_output
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.replay.words import Names, namer
from ledgerfed.results.risk.odds_ratios import MEAN_DEVIATION
from ledgerfed.store.names import read_names
from ledgerfed.tasks.linked.folder import HospitalReport, LinkedFolder, ServiceReport
from ledgerfed.tasks.linked.model.time_kinds import NUMBERS
from ledgerfed.tasks.linked.settings import plan_of, terms_of

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.data.modalities.reading.source import Data
    from ledgerfed.tasks.linked.model.linked_model import LinkedModel
    from ledgerfed.tasks.risk.model.predictions.predict import Predictions

CONTRADICTION: Final = "contradicting reply"
"""The kind of the alarm that a hospital's reply contradicts the others'."""
NO_SIGNAL: Final = "no signal"
"""The kind of the fit's note that the totals may be noise alone."""
EXPERIMENTAL: Final = (
    "the task linked is experimental, and its risks hold for people like the linked patients"
)
EXPORT_NOTES: Final = (
    "the encoders are not included: the input is their features, in the service's units of measurement and "
    "with a count as log(1 + n), and no value is checked for its unit or range",
    "the file is not anonymous: its centres, scales and directions are exact statistics of the service's "
    "users, without differential privacy; epsilon covers only what it shows of the hospitals' patients",
)
_UNFINISHED: Final = "the study has not finished; `ledgerfed status` says what it waits for"


def open_member(home: Path, tell: Reporter | None = None) -> LinkedMember:
    """Open the folder of a study of the task `linked`; NotFoundError: it has not started there."""
    plan_of(require_founded(home).config)
    return LinkedMember(home, tell)


@dataclass(frozen=True)
class LinkedMember:
    """The service's predictions and export, or a hospital's `scores`; made by `ledgerfed.open`.

    Each raises NotFoundError in the other role, before the study has finished, and if it has left no model.

    Attributes:
        directory: the study's folder; each call reads it again.
        tell: hears of long work.
    """

    directory: Path
    tell: Reporter | None = field(default=None, repr=False)

    @property
    def is_service(self) -> bool:
        """Whether this member is the service; else it is a hospital."""
        return is_proposer(self.directory)

    @property
    def model_hash(self) -> str:
        """The hash of the service's model, which its last message anchors."""
        return to_hex(keccak(self._model_bytes()))

    @property
    def notes(self) -> tuple[str, ...]:
        """What the service must know of every prediction: any alarm first."""
        report, name = self.service_report(), self.names()
        notes = doubts_of_model(report, name)
        if report.left_out:
            hospitals = ", ".join(map(name, report.left_out))
            notes.append(decisive(f"the model is without the patients of {hospitals}", "hospitals left out"))
        return tuple(notes)

    @property
    def scores(self) -> pd.DataFrame:
        """A hospital's linked patients: ids as it wrote them, any times, and `score` in log odds.

        The frame is a modality for a risk study. Withdrawn patients are left out.
        """
        import pandas as pd

        header, rows = self.score_rows()
        frame = pd.DataFrame(rows, columns=header).astype({header[0]: str, header[-1]: float})
        if terms_of(plan_of(require_founded(self.directory).config)).times == NUMBERS:
            frame[header[1]] = pd.to_numeric(frame[header[1]])
        return frame

    def predict(
        self, cases: Data | None = None, modalities: Mapping[str, Data] | None = None
    ) -> pd.DataFrame:
        """Predict the risk of each case with the service's model, and warn of the notes on input and model.

        Parameters
        ----------
        cases : DataFrame or path, optional
            The ids and the times of the predictions; by default all ids in the modalities, at their newest
            times.
        modalities : dict, optional
            The cases' signals by name; by default the files that the service has proposed with, as they are
            now.

        Returns
        -------
        pandas.DataFrame
            Each case's `risk`, and its log odds as `score`; NaN for a case without any signal. `doubts` names
            values that are far from the model's range.
        """
        predictions = self.predictions(cases, modalities)
        for note in predictions.notes:
            warnings.warn(note, stacklevel=2)
        return predictions.frame

    def predictions(
        self, cases: Data | None = None, modalities: Mapping[str, Data] | None = None
    ) -> Predictions:
        """Return what `predict` does, with its notes beside it."""
        from ledgerfed.tasks.risk.model.predictions.predict import Predictions

        model = self.model()
        work = work_in(self.directory, self.tell)
        predictions = model.predictions(cases, modalities or self._own_signals(model), work=work)
        return Predictions(predictions.frame, tuple(distinct([*self.notes, *predictions.notes])))

    def export(self, path: str | Path) -> dict[str, Any]:
        """Write the service's model as JSON.

        Parameters
        ----------
        path : str or path
            The file to write, which ends in .json.

        Returns
        -------
        dict
            The document that was written.

        Raises
        ------
        InvalidValueError, ConfigurationError
            The file has another ending, or cannot be written.
        """
        path = Path(path)
        model = json.loads(self.model().to_bytes())
        if path.suffix.lower() != ".json":
            raise InvalidValueError(f"the service's model is written as JSON, and {path} must end in .json")
        require_spared(node_inputs(self.directory), [path])
        notes = [*self.notes, EXPERIMENTAL, *EXPORT_NOTES]
        study = require_founded(self.directory).config.name
        document = {"notes": notes, "study": study, "model": self.model_hash, **model}
        document["mean_deviation"] = MEAN_DEVIATION
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            write_output(path, (json.dumps(document, indent=1) + "\n").encode(), private=False)
        except OSError as error:
            raise ConfigurationError(f"cannot write {path}: {error.strerror or error}") from error
        return document

    def model(self) -> LinkedModel:
        """Return the service's model; ConfigurationError: its file is damaged."""
        from ledgerfed.tasks.linked.model.linked_model import LinkedModel

        try:
            return LinkedModel.from_bytes(self._model_bytes())
        except InvalidValueError as error:
            raise _damaged(self._folder.model, error) from error

    def service_report(self) -> ServiceReport:
        """Return how the study has ended for the service, which then has a model."""
        if not self.is_service:
            raise NotFoundError(
                "only the study's service has its model, and this site is a hospital; `ledgerfed results` "
                "has the scores of your linked patients; for a new patient, ask the service"
            )
        report = self._folder.read_service_report()
        if report is None:
            raise NotFoundError(f"there is no model yet: {_UNFINISHED}")
        if report.failure:
            raise NotFoundError(f"the study has ended without a model: {report.failure}")
        return report

    def hospital_report(self) -> HospitalReport:
        """Return how the study has ended for a hospital, which then has scores."""
        if self.is_service:
            raise NotFoundError(
                "only a hospital has scores of linked patients, and this site is the study's service; "
                "`ledgerfed predict` gives your users' risks and scores"
            )
        report = self._folder.read_hospital_report()
        if report is None:
            raise NotFoundError(f"there are no scores yet: {_UNFINISHED}")
        if report.failure:
            raise NotFoundError(f"the study has ended without scores: {report.failure}")
        return report

    def score_rows(self) -> tuple[list[str], list[list[Any]]]:
        """Return the header and the rows of `scores`, with ids and times as text."""
        self.hospital_report()
        try:
            text = self._folder.scores.read_bytes().decode()
            header, *lines = csv.reader(io.StringIO(text, newline=""))
            rows = [[*line[:-1], float(line[-1])] for line in lines]
            if any(len(row) != len(header) for row in rows):
                raise InvalidValueError("a row does not fit the header")
        except (OSError, ValueError, IndexError, csv.Error) as error:
            raise _damaged(self._folder.scores, error) from error
        is_withdrawn = work_in(self.directory, None).withdrawn().among(str(row[0]) for row in rows)
        return header, [row for row, is_gone in zip(rows, is_withdrawn, strict=True) if not is_gone]

    def names(self) -> Names:
        """Return what gives a member's name by its registry index."""
        return namer(read_names(self.directory))

    @property
    def _folder(self) -> LinkedFolder:
        return LinkedFolder(self.directory)

    def _own_signals(self, model: LinkedModel) -> dict[str, Data]:
        """Return the model's modalities in the files of the proposal; attributes stand beside the users."""
        from ledgerfed.tasks.linked.model.tables import open_table
        from ledgerfed.tasks.linked.model.users import USERS
        from ledgerfed.tasks.risk.model.cases.one_table import attributes_encoding

        files = remembered(self.directory)
        if files is None:
            raise NotFoundError(
                f"{self.directory} does not say where the service's files are; name them with --modality"
            )
        places = {name: place for name, place in files.modalities.items() if name in model.signals}
        signals = further_tables(files.source, places)
        attributes = attributes_encoding(model.basis.encodings)
        if attributes is not None and attributes.name not in signals:
            signals[attributes.name] = open_table(USERS, files.source, model.headings)
        return signals

    def _model_bytes(self) -> bytes:
        self.service_report()
        try:
            return self._folder.model.read_bytes()
        except OSError as error:
            raise _damaged(self._folder.model, error) from error


def doubts_of_model(report: ServiceReport, name: Names) -> list[str]:
    """Return why a model may be void: which hospitals contradict, and what the fit has found."""
    doubts: list[str] = []
    if report.uses_contradicting:
        doubts.append(alarm(f"the model may be wrong: {describe_contradiction(report, name)}", CONTRADICTION))
    doubts += (note for note in report.notes if weight_of(note) is Weight.ALARM or kind_of(note) == NO_SIGNAL)
    return doubts


def describe_contradiction(report: ServiceReport, name: Names) -> str:
    """Return whose replies contradict."""
    hospitals = " and ".join(map(name, report.contradicting))
    if len(report.contradicting) == 1:
        return f"the reply of {hospitals} contradicts the others' or cannot be true"
    return f"the replies of {hospitals} contradict the others' or cannot be true"


def _damaged(path: Path, error: Exception) -> ConfigurationError:
    return ConfigurationError(f"{path} cannot be read ({error}); take it from a backup")
