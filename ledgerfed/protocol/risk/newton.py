"""The update of a risk federation, a Newton step, and what a round of them decides beside the model.

A payload is `LFN1`, the length of the summary as two bytes, the summary in canonical JSON, and the payload of
the information (`protocol.payload`): R'R = X'WX and R'z = X'W(working response) of the member's rows.
"""

from __future__ import annotations

import struct
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Annotated, Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.document import Document, Record, field_names, unset, without_unset
from ledgerfed.protocol.leaf import MAX_SAMPLES, Opening
from ledgerfed.protocol.payload import Update, decode_update, encode_update
from ledgerfed.protocol.risk.basis import WIDEST_LIMIT
from ledgerfed.protocol.risk.column_mark import Mark
from ledgerfed.protocol.score import ONE

MAGIC: Final = b"LFN1"
MAX_RIDGE: Final = 1 << 46
MAX_BINS: Final = 10
MAX_DESIGN_EFFECT: Final = 1024 * ONE
WEIGHTED_FIGURES: Final = ("brier", "local_brier", "concordance", "local_concordance")
OFFSETS: Final = range(-6 * ONE, 6 * ONE + 1, ONE // 2)
"""The changes of the intercept, Q16, at which a member declares the events that it expects."""
FARTHEST_MEAN: Final = 4 * ONE
"""A modality's mean is at most so many scales from its centre, Q16."""
OWN_INTERCEPT: Final = "own_intercept"
"""The measure of a verdict whose update was made beside an intercept of its author's."""
PATIENTS, EARLY_EVENTS = "patients", "early_events"
"""The measures of a verdict that repeat these keys of its update's summary."""
_LATER_IN_SUMMARY: Final = ("marks", "limit", "calibration", PATIENTS, EARLY_EVENTS)
_LATER_IN_FIT: Final = ("information", "limit", "offset", "apart", "means", PATIENTS, EARLY_EVENTS)
_HEADER: Final = struct.Struct("<4sH")
_Count = Annotated[int, 0, MAX_SAMPLES]
_Share = Annotated[int, 0, ONE]
_Loss = Annotated[int, 0, 64 * ONE]
_Ridge = Annotated[int, 0, MAX_RIDGE]
_Limit = Annotated[int, 1, WIDEST_LIMIT]
_Offset = Annotated[int, OFFSETS[0], OFFSETS[-1]]
_Mean = Annotated[int, -FARTHEST_MEAN, FARTHEST_MEAN]
_DesignEffect = Annotated[int, ONE, MAX_DESIGN_EFFECT]


@dataclass(frozen=True, slots=True)
class RiskBin(Record):
    """Cases of similar predicted risk: how many, the events among them, and their mean `risk` in Q16."""

    cases: Annotated[int, 1, MAX_SAMPLES]
    events: _Count
    risk: _Share

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.events > self.cases:
            raise InvalidValueError(f"a bin of {self.cases} cases claims {self.events} events")


@dataclass(frozen=True, slots=True)
class Validation(Record):
    """What a member says of its personal blend of the base model, and of its own alone, on held-out units.

    Nobody can check these figures, and no decision depends on them. They are Q16; `bins` are the blend's, by
    ascending risk. A report with the Brier scores and concordances is weighted for censoring throughout.
    """

    auroc: _Share
    log_loss: _Loss
    local_auroc: _Share
    local_log_loss: _Loss
    bins: tuple[RiskBin, ...]
    brier: _Share | None = None
    local_brier: _Share | None = None
    concordance: _Share | None = None
    local_concordance: _Share | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if len(self.bins) > MAX_BINS:
            raise InvalidValueError(f"a validation has at most {MAX_BINS} bins, got {len(self.bins)}")
        if len({getattr(self, name) is None for name in WEIGHTED_FIGURES}) > 1:
            raise InvalidValueError(f"a validation has all of {', '.join(WEIGHTED_FIGURES)}, or none")

    def document(self) -> Any:
        """Return the JSON object; it has the keys of weighted figures only if they are set."""
        return without_unset(Record.document(self), WEIGHTED_FIGURES)

    @classmethod
    def from_document(cls, document: object) -> Validation:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, **unset(document, WEIGHTED_FIGURES))


@dataclass(frozen=True, slots=True)
class Calibration(Record):
    """The events a case, Q16, that are `expected` of a member under the base model at each of the OFFSETS.

    With an `own_intercept`, its step says next to nothing about the common one.
    """

    expected: tuple[_Share, ...]
    own_intercept: bool

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if len(self.expected) != len(OFFSETS) or [*self.expected] != sorted(self.expected):
            raise InvalidValueError(f"expected is {len(OFFSETS)} rising numbers, got {self.expected!r:.80}")


@dataclass(frozen=True, slots=True)
class Summary(Document):
    """What a member declares beside its information.

    `ridge` is its vote on each group's penalty, and `design_effect` by how much cases of one patient or
    machine inflate variances, both Q16. `absent` are the positions of the modalities that it lacks.
    `validation` is None in the first round. `marks` has one for each column, from rules 7 on. From rules 8
    on, a member that cuts its columns at a wider `limit` than the basis's declares it. From rules 9 on,
    there is a `calibration` after the first round of a fit with a ridge or with site intercepts. From rules
    11 on, a member with survival times declares its `patients`, and the `early_events` within the horizon
    from their entry, unless these are fewer than the basis's `min_events`. From rules 13 on, any other
    member declares its `patients` too, and as `early_events` those who have a case with the event.
    """

    events: _Count = 0
    non_events: _Count = 0
    ridge: tuple[_Ridge, ...] = ()
    design_effect: _DesignEffect = ONE
    absent: tuple[int, ...] = ()
    validation: Validation | None = None
    marks: tuple[Mark, ...] | None = None
    limit: _Limit | None = None
    calibration: Calibration | None = None
    patients: _Count | None = None
    early_events: _Count | None = None

    def document(self) -> Any:
        """Return the JSON object; it has the keys of later rules only if they are set."""
        return without_unset(Document.document(self), _LATER_IN_SUMMARY)

    @classmethod
    def from_document(cls, document: object) -> Summary:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, **unset(document, _LATER_IN_SUMMARY))


@dataclass(frozen=True, slots=True)
class NewtonUpdate(Update):
    """The information of a member's rows about the base model, with its summary."""

    summary: Summary = field(default_factory=Summary)

    @classmethod
    def of(cls, information: Update, summary: Summary) -> NewtonUpdate:
        """Return the update with this information and this summary."""
        made = object.__new__(cls)  # its many numbers have been checked
        for name in field_names(Update):
            object.__setattr__(made, name, getattr(information, name))
        object.__setattr__(made, "summary", summary)
        return made


@dataclass(frozen=True, slots=True)
class Fit(Record):
    """How far the Newton steps have come after a round.

    `ridge` are the penalties of the groups and `design_effect` that of the members, Q16. `step` is the mean
    square of the coefficients' moves in this round, in standard errors, Q16. No further round is due once
    the fit has `converged`. `cases` and `events` are those that the updates with weight declare.

    A model without a precision has its `information` about the common intercept instead, Q16. `limit` is
    the widest at which its members have cut their columns, if that is not the basis's.

    Open rounds under rules 9 say which pairs of modalities are `apart`. They and descents may have an
    `offset` to the global model's intercept, Q16 (`consensus.newton.calibration`). A descent with site
    intercepts and several modalities has the `means` of these, Q16 (`consensus.newton.modality_means`).
    From rules 13 on, a descent has the totals of the `patients` and `early_events` that `Summary` explains.
    """

    ridge: tuple[_Ridge, ...]
    step: int
    converged: bool
    cases: int
    events: int
    design_effect: _DesignEffect = ONE
    information: int | None = None
    limit: _Limit | None = None
    offset: _Offset | None = None
    apart: tuple[tuple[int, ...], ...] | None = None
    means: tuple[_Mean, ...] | None = None
    patients: int | None = None
    early_events: int | None = None

    def document(self) -> Any:
        """Return the JSON object; it has the keys of later rules only if they are set."""
        return without_unset(Record.document(self), _LATER_IN_FIT)

    @classmethod
    def from_document(cls, document: object) -> Fit:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(document, **unset(document, _LATER_IN_FIT))


def encode_newton(update: NewtonUpdate) -> bytes:
    """Return the payload of a Newton step."""
    summary = update.summary.to_bytes()
    return _HEADER.pack(MAGIC, len(summary)) + summary + encode_update(update)


@lru_cache(maxsize=32)
def decode_newton(payload: bytes, opening: Opening) -> NewtonUpdate:
    """Decode a payload together with its opening; cached, as the next round needs it again.

    Raises:
        InvalidValueError: it is not that of a Newton step.
    """
    summary, end = read_summary(payload)
    return NewtonUpdate.of(decode_update(payload[end:], opening), summary)


def read_summary(payload: bytes) -> tuple[Summary, int]:
    """Return a payload's summary, and where its information begins; raises as `decode_newton`."""
    if len(payload) < _HEADER.size or not payload.startswith(MAGIC):
        raise InvalidValueError(f"the payload of a Newton step begins with {MAGIC!r}, got {payload[:4]!r}")
    end = _HEADER.size + _HEADER.unpack_from(payload)[1]
    return Summary.from_bytes(payload[_HEADER.size : end]), end
