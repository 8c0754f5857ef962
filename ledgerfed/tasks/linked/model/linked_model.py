"""The service's model: it predicts from signals alone, and is its own export."""

from __future__ import annotations

import json
import warnings
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.metrics import expit
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.display.notes import Weight, distinct, weight_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.linked.model.directions import Directions
from ledgerfed.tasks.linked.model.signals import has_signal, notes_on_absence
from ledgerfed.tasks.linked.model.tables import ID, TIME, Headings, open_table
from ledgerfed.tasks.risk.model.cases.data import encode_asked, require_known
from ledgerfed.tasks.risk.model.cases.one_table import attributes_encoding, has_predictors
from ledgerfed.tasks.risk.model.cases.units import design_of, modality_of_columns
from ledgerfed.tasks.risk.model.cases.withdrawn_cases import for_prediction
from ledgerfed.tasks.risk.model.predictions.doubtful_values import checked_values
from ledgerfed.tasks.risk.model.predictions.predict import Predictions, asked_cases, doubts
from ledgerfed.tasks.risk.model.predictions.withholding import NO_DATA, withhold

if TYPE_CHECKING:
    import pandas as pd

FORMAT: Final = "ledgerfed linked model"
VERSION: Final = 1
_FORMULA: Final = (
    "x: the basis' columns; z = (x - centre) @ vectors; "
    "score = intercept + z @ weights / max(norm(z), radius); risk = 1 / (1 + exp(-score))"
)
_NO_WORK: Final = Work()


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class LinkedModel:
    """Log odds that are linear in a case's row.

    Attributes:
        basis: the encoders, and the units of the columns.
        headings: what the service called its columns of ids and times; the usual names are read too.
        directions: what maps the columns to a row.
        weights: the coefficient of each direction [directions].
        intercept: the log odds of a row of zeros, which is the users' mean.
    """

    basis: RiskBasis
    headings: Headings
    directions: Directions
    weights: Floats
    intercept: float

    @property
    def signals(self) -> tuple[str, ...]:
        """The names of the modalities that a prediction needs."""
        return self.basis.modalities

    def log_odds(self, columns: Floats) -> Floats:
        """Return the scores [n] of cases in the basis' columns [n, features]."""
        return np.asarray(self.directions.rows(columns) @ self.weights + self.intercept)

    def predict(
        self, cases: Source | Data | None, modalities: Mapping[str, Source | Data] | None = None
    ) -> pd.DataFrame:
        """Return `unique_id`, `ds` if the cases have it, `risk`, and `score`, which is the log odds.

        Notes that could change a decision become warnings. See `predictions` for the rest.
        """
        predictions = self.predictions(cases, modalities)
        for note in predictions.notes:
            if weight_of(note) >= Weight.DECISIVE:
                warnings.warn(UserWarning(note), stacklevel=2)
        return risks_of(predictions)

    def predictions(
        self,
        cases: Source | Data | None,
        modalities: Mapping[str, Source | Data] | None = None,
        *,
        work: Work = _NO_WORK,
        id_col: str | None = None,
        time_col: str | None = None,
    ) -> Predictions:
        """Return the columns of `predict`, `baseline`, `contribution-NAME` and `doubts`, with all notes.

        Without `cases`, each id of the modalities is taken at its newest time. Attributes stand beside the
        ids in `cases`. A case of which nothing was known at its time has NaN for its risk and its score.
        The baseline and the contributions sum to the score.

        Raises:
            NotFoundError: there is no such file, or a column is missing.
            InvalidValueError: a modality is missing or cannot be used, or no case has a signal.
        """
        headings = Headings(id_col or self.headings.id_col, time_col or self.headings.time_col).named_by(
            cases
        )
        asked, given = self._open(cases, modalities, headings)
        tables, found, frame = asked_cases(asked, given, ID, TIME, self.basis.encodings)
        tables, found, frame, on_withdrawn = for_prediction(tables, found, frame, work.withdrawn())
        encoded = encode_asked(self.basis.encodings, tables, found, work, given.keys())
        design = design_of(self.basis, encoded, len(found))
        is_unknown = ~has_signal(design)
        if is_unknown.all():
            raise InvalidValueError(
                f"no case has a signal that was known at its time, in {listed(self.signals)}; check the ids, "
                "the times and the names of the columns"
            )

        scores = self.log_odds(design.X)
        columns = {"risk": expit(scores), "score": scores, **self._contributions(design.X)}
        frame = frame.assign(**columns, doubts=checked_values(self.basis, encoded, len(found))["doubts"])
        lacks = np.where(is_unknown, NO_DATA, "").astype(object)
        frame, on_withheld = withhold(frame, self.basis, tables, replace(found, withheld=lacks), encoded)
        notes = [*doubts(self.basis, tables, found, encoded), *on_withheld]
        notes += [*notes_on_absence(self.basis, design, found), *on_withdrawn]
        return Predictions(frame, tuple(distinct(notes)))

    def to_bytes(self) -> bytes:
        """Return the model as JSON, with all that a prediction needs."""
        document = {
            "format": FORMAT,
            "version": VERSION,
            "formula": _FORMULA,
            "id_col": self.headings.id_col,
            "time_col": self.headings.time_col,
            "intercept": self.intercept,
            "weights": self.weights.tolist(),
            "radius": self.directions.radius,
            "shares": self.directions.shares.tolist(),
            "centre": self.directions.centre.tolist(),
            "vectors": self.directions.vectors.tolist(),
            "basis": self.basis.document(),
        }
        return json.dumps(document, allow_nan=False).encode() + b"\n"

    @classmethod
    def from_bytes(cls, data: bytes) -> LinkedModel:
        """Read what `to_bytes` wrote, and ignore further keys; InvalidValueError: it is no such model."""
        try:
            document = json.loads(data)
            if (document["format"], document["version"]) != (FORMAT, VERSION):
                raise ValueError(
                    f"its format is {document['format']!r:.80}, version {document['version']!r:.20}"
                )
            basis = RiskBasis.from_document(document["basis"])
            features, size = len(basis.columns), len(document["weights"])
            directions = Directions(
                centre=_read_numbers(document, "centre", (features,)),
                vectors=_read_numbers(document, "vectors", (features, size)),
                shares=_read_numbers(document, "shares", (size,)),
                radius=float(_read_numbers(document, "radius", ())),
            )
            if directions.radius <= 0:
                raise ValueError("its radius is not above zero")
            return cls(
                basis=basis,
                headings=Headings(str(document["id_col"]), str(document["time_col"])),
                directions=directions,
                weights=_read_numbers(document, "weights", (size,)),
                intercept=float(_read_numbers(document, "intercept", ())),
            )
        except (InvalidValueError, KeyError, OverflowError, RecursionError, TypeError, ValueError) as error:
            why = f"it lacks {error}" if isinstance(error, KeyError) else str(error)
            raise InvalidValueError(
                f"this is no {FORMAT} of version {VERSION}: {why}; export it again, or upgrade ledgerfed"
            ) from error

    def _open(
        self, cases: Source | Data | None, modalities: Mapping[str, Source | Data] | None, headings: Headings
    ) -> tuple[Data | None, dict[str, Data]]:
        """Return the cases and all of the model's modalities, under the usual headings."""
        if not isinstance(modalities, Mapping | None):
            raise InvalidValueError(
                f"modalities are tables by name, such as {{{self.signals[0]!r}: df}}; got a "
                f"{type(modalities).__name__}"
            )
        given = {
            name: headings.applied(data.place if isinstance(data, Source) else data)
            for name, data in (modalities or {}).items()
        }
        require_known(given, self.signals)
        table = None if cases is None else open_table("cases", cases, headings, is_strict=False)
        attributes = attributes_encoding(self.basis.encodings)
        if table is not None and attributes is not None and has_predictors(attributes, table):
            given[attributes.name] = table
        for name in self.signals:
            if name in given:
                continue
            if attributes is not None and name == attributes.name:
                raise InvalidValueError(
                    f"the model needs the attributes {listed(attributes.settings['variables'])}; add them as "
                    f"columns to the table of cases, or by REST send them as the modality {name!r}"
                )
            raise InvalidValueError(
                f"the model needs the modality {name!r}; add --modality {name}=FILE (`modalities` in Python)"
            )
        return table, given

    def _contributions(self, columns: Floats) -> dict[str, Floats]:
        directions, owners = self.directions, modality_of_columns(self.basis)
        terms = (columns - directions.centre) * (directions.vectors @ self.weights)
        terms /= directions.divisors(columns)[:, None]
        contributions = {
            f"contribution-{name}": terms[:, owners == place].sum(axis=1)
            for place, name in enumerate(self.signals)
        }
        return {"baseline": np.full(len(columns), self.intercept), **contributions}


def risks_of(predictions: Predictions) -> pd.DataFrame:
    """Return the ids, any times, the risks and the scores alone; warn of values that are doubtful."""
    frame = predictions.frame
    doubtful = frame[frame["doubts"].astype(bool) & frame["risk"].notna()]
    if len(doubtful):
        warnings.warn(
            f"doubtful values in {len(doubtful):,} of {len(frame):,} cases, such as {doubtful[ID].iloc[0]!r} "
            f"({doubtful['doubts'].iloc[0]}); check them and their units",
            stacklevel=3,
        )
    return frame[[name for name in (ID, TIME, "risk", "score") if name in frame]]


def _read_numbers(document: Mapping[str, Any], key: str, shape: tuple[int, ...]) -> Floats:
    numbers = np.array(document[key], np.float64)
    if numbers.shape != shape or not np.isfinite(numbers).all():
        raise ValueError(f"{key!r} is not finite numbers of the shape {shape}")
    return numbers
