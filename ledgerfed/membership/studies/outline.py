"""The few facts of a study that a site's limits are about. No plug-in is loaded to learn them."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass, replace
from decimal import Decimal
from typing import Final

from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.membership.disclosure import disclosure_for
from ledgerfed.membership.message_plan import declares_epsilon
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.studies.genesis import planned_configuration
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.risk.basis import require_decimal
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import BUILT_IN, FORECAST

EPSILON: Final = "epsilon"
LEVELS: Final = {
    OPEN: "open updates",
    SECURE_SUM: "secure aggregation without noise",
    EPSILON: "secure aggregation with noise",
}
"""The privacy modes in words, from the one that hides least."""
PROPOSING, INVITED = "proposer", "invited"
"""A site's role in a plan of messages."""
_OF_A_PLAN: Final = ("min_cell", "round_to")
_OPTIONAL: Final = (*_OF_A_PLAN, "role")


@dataclass(frozen=True, slots=True, kw_only=True)
class Outline(Record):
    """A study's `task` and its `privacy`, one of LEVELS; `epsilon` and `delta` are decimal texts.

    `cohort` is the least number of patients, rows or series that its rules put behind what is disclosed.
    Whatever is not known without the task's code is None. Only a statistics plan without flags has
    `min_cell` and `round_to`.

    Only a plan of messages has a `role`, and its outline holds for a site in that role. The epsilon that
    the plan declares is for the INVITED. Nothing bounds what the messages of the PROPOSING show of a single
    person, so its privacy is OPEN.
    """

    task: str
    privacy: str | None = None
    epsilon: str | None = None
    delta: str | None = None
    cohort: int | None = None
    min_cell: int | None = None
    round_to: int | None = None
    role: str | None = None

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        if self.privacy not in (None, *LEVELS) or (self.privacy == EPSILON) != (self.epsilon is not None):
            raise InvalidValueError(f"privacy {self.privacy!r:.80} does not go with epsilon {self.epsilon!r}")
        if self.role not in (None, PROPOSING, INVITED):
            raise InvalidValueError(f"a role is {PROPOSING} or {INVITED}, got {self.role!r:.80}")
        for name in ("epsilon", "delta"):
            if (text := getattr(self, name)) is not None and Decimal(require_decimal(name, text)) <= 0:
                raise InvalidValueError(f"{name} is above zero, got {text}")

    def in_its_words(self, template: str) -> str:
        """Return a text with what the study is about, series or patients, for `{one}` and `{many}`."""
        one, many = ("series", "series") if self.task == FORECAST else ("patient", "patients")
        return template.format(one=one, many=many)

    @classmethod
    def from_document(cls, document: object) -> Outline:
        """Read the JSON object, which may lack the optional keys; InvalidValueError: it is malformed."""
        return cls.completed(dict.fromkeys(_OPTIONAL) | document if isinstance(document, dict) else document)

    @classmethod
    def of(cls, config: FederationConfig, *, is_proposer: bool = False) -> Outline:
        """Return the outline of a configuration, for its proposer or for another member."""
        task, cohort = config.task_name, disclosure_for(config).cohort(config)
        if (messages := config.message_plan) is not None:
            outline = cls._of_messages(task, messages.epsilon, messages.delta, is_proposer=is_proposer)
            return replace(outline, cohort=cohort)
        if config.privacy is None or (noise := config.privacy.noise) is None:
            found = cls(task=task, privacy=OPEN if config.privacy is None else SECURE_SUM, cohort=cohort)
            plan = config.plan
            is_released = isinstance(plan, AnalysisPlan) and plan.rule_set.rounds_releases
            return replace(found, **{key: getattr(plan, key) for key in _OF_A_PLAN}) if is_released else found
        return cls(task=task, privacy=EPSILON, epsilon=noise.epsilon, delta=noise.delta, cohort=cohort)

    @classmethod
    def proposed(cls, proposal: StudyProposal, *, is_proposer: bool = False) -> Outline:
        """Return what is known of a proposal; for a plug-in, only what its settings state."""
        if proposal.task in BUILT_IN:
            with suppress(LedgerFedError):  # `show` and `approve` say what is wrong with the settings
                return cls.of(planned_configuration(proposal), is_proposer=is_proposer)
        with suppress(InvalidValueError):
            return cls._stated(proposal, is_proposer=is_proposer)
        return cls(task=proposal.task)

    @classmethod
    def _of_messages(cls, task: str, epsilon: str | None, delta: str | None, *, is_proposer: bool) -> Outline:
        if is_proposer:
            return cls(task=task, privacy=OPEN, role=PROPOSING)
        privacy = OPEN if epsilon is None else EPSILON
        return cls(task=task, privacy=privacy, epsilon=epsilon, delta=delta, role=INVITED)

    @classmethod
    def _stated(cls, proposal: StudyProposal, *, is_proposer: bool) -> Outline:
        document = parse_canonical(proposal.settings.encode("utf-8", "replace"))
        if not isinstance(document, dict):
            return cls(task=proposal.task)
        if declares_epsilon(document):
            epsilon, delta = document["epsilon"], document["delta"]
            return cls._of_messages(proposal.task, epsilon, delta, is_proposer=is_proposer)
        if document.get("privacy") is None:
            return cls(task=proposal.task, privacy=OPEN)
        wanted = SecureSettings.from_document(document["privacy"])
        privacy = SECURE_SUM if wanted.epsilon is None else EPSILON
        return cls(task=proposal.task, privacy=privacy, epsilon=wanted.epsilon, delta=wanted.delta)

    @property
    def mode(self) -> str:
        """The privacy mode in words."""
        if self.role == PROPOSING:
            return "messages of this site, as its proposer, that no epsilon covers"
        if self.role == INVITED:
            return "messages with this site's own noise" if self.epsilon else "messages without noise"
        return "an unknown privacy mode" if self.privacy is None else LEVELS[self.privacy]


def decimal_text(number: Decimal) -> str:
    """Return an epsilon or a delta as people write it, such as 0.5, 20 or 2e-06."""
    return f"{float(number):.12g}"
