"""The settings of a study of the task `linked`, and its plan."""

from __future__ import annotations

from dataclasses import dataclass
from typing import ClassVar, Final

from ledgerfed.consensus.intersection.layout import PROTOCOL, STEPS
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.message_plan import MessageSettings
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.risk.basis import require_decimal
from ledgerfed.protocol.task import LINKED
from ledgerfed.tasks.linked.model.time_kinds import NO_TIMES, TIME_KINDS
from ledgerfed.tasks.linked.options import DELTA, EPSILON

LONGEST_TEXT: Final = 200


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkedTerms(Document):
    """What a hospital must know besides the budget; the plan has it as its note.

    Attributes:
        times: how both sides write a case's time (`model/time_kinds.py`).
        id_kind: the kind of id, in the service's words; empty if it has named none.
        outcome_event: what an outcome of 1 stands for, likewise.
        signals: the names of the service's modalities.
        has_scores: whether hospitals get their linked patients' scores.
    """

    times: str
    id_kind: str
    outcome_event: str
    signals: tuple[str, ...]
    has_scores: bool

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        if self.times not in TIME_KINDS:
            raise InvalidValueError(f"times is one of {', '.join(TIME_KINDS)}; got {self.times!r:.80}")
        for text in (self.id_kind, self.outcome_event, *self.signals):
            if len(text) > LONGEST_TEXT or not text.isprintable():
                raise InvalidValueError(
                    f"id_kind, outcome_event and each modality's name are one line of up to {LONGEST_TEXT} "
                    f"characters, got {text!r:.80}"
                )


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkedSettings(MessageSettings):
    """What the service decides (`options.py`); `times` and `signals` follow from its files."""

    CONSTANTS: ClassVar = {"task": LINKED}
    epsilon: str | None = f"{EPSILON:g}"
    delta: str | None = f"{DELTA:g}"
    id_kind: str = ""
    outcome_event: str = ""
    no_scores: bool = False
    times: str = NO_TIMES
    signals: tuple[str, ...] = ()

    def terms(self) -> LinkedTerms:
        """Return what a hospital must know besides the budget."""
        return LinkedTerms(
            times=self.times,
            id_kind=self.id_kind,
            outcome_event=self.outcome_event,
            signals=self.signals,
            has_scores=not self.no_scores,
        )

    def plan(self) -> MessagePlan:
        note = self.terms().to_bytes().decode()
        return MessagePlan(PROTOCOL, STEPS, epsilon=self.epsilon, delta=self.delta, note=note)

    def require_terms(self) -> None:
        from ledgerfed.tasks.risk.model.secure.noise import RANGES

        MessageSettings.require_terms(self)
        for name, (least, most) in RANGES.items():
            text = getattr(self, name)
            if not isinstance(text, str) or not least <= float(require_decimal(name, text)) <= most:
                raise InvalidValueError(
                    f"{name} is a number from {least:g} to {most:g}, and a smaller one hides more; got {text}"
                )


def terms_of(plan: MessagePlan) -> LinkedTerms:
    """Return the terms in a plan's note; InvalidValueError: it has none."""
    return LinkedTerms.from_bytes(plan.note.encode())


def plan_of(config: FederationConfig) -> MessagePlan:
    """Return the plan of a study of this task; InvalidValueError: it has another."""
    plan = config.message_plan
    if plan is None or (plan.protocol, plan.steps) != (PROTOCOL, STEPS) or plan.epsilon is None:
        raise InvalidValueError(f"{config.name!r} has no plan of the task {LINKED!r}; ask for a new proposal")
    return plan
