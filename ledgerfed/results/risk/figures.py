"""The figures of a risk federation, from its public documents; dashboard, API and audit report show these.

A risk federation trains a logistic model in rounds. Each round's manifest has the state of the fit. An open
update also carries its member's summary (`results.risk.reported`). Under secure aggregation, updates are
hidden and have none.

`risk_round` reads one round. `RiskFigures` joins such rounds with the odds ratios of the model that the last
one left, and its `document` is the JSON of all of it. A `decisive` note is a text that is marked as able to
change the reader's decision.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict, dataclass
from math import sqrt
from typing import Any, Final

from ledgerfed.display.notes import decisive
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest, Reason
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import Fit, Summary, read_summary
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.results.risk.defence_notes import member_rows, notes_on
from ledgerfed.results.risk.defences import Defences
from ledgerfed.results.risk.heading import about_cases, span_of_fit
from ledgerfed.results.risk.odds_ratios import OddsRatio, odds_ratios
from ledgerfed.results.risk.reported import LEVEL, PooledValidation, pooled_validation
from ledgerfed.results.risk.subjects import Subjects, subjects_of

ROUNDS: Final = 30
"""So many of the newest rounds show the convergence."""
BY_TIME_ALONE: Final = (
    "If subjects are measured at several times, elapsed time alone may reach such an AUROC; only a member's "
    "own comparison has that baseline."
)
SELF_REPORTED: Final = (
    "Validation figures are self-reported by the admitted members, binned, held out by unit, and about the "
    "round's base model with each member's own intercept and local model blended in. " + BY_TIME_ALONE
)
UNREPORTED: Final = (
    "Updates are hidden, and carry no validation figures: those would tell of the member's cases. A "
    "member can measure the model on its own cases."
)
NOISY: Final = decisive(
    "Under differential privacy, the coefficients are shrunk and noisy, and estimate no effect. Cases and "
    "events are not counted.",
    "noise",
)
NO_DEVICE: Final = decisive(
    "A risk is a statistical estimate, not a diagnosis. ledgerfed is no certified medical device.",
    "no medical device",
)


@dataclass(frozen=True, slots=True, eq=False)
class RiskRound:
    """A certified round of a risk federation.

    Attributes:
        number: the round's number.
        fit: the state of the fit after it: its cases and events, its last move, whether it has converged.
        summaries: the summaries of its admitted updates, by registry index; none if the updates are hidden.
        refused: the members that were neither admitted nor absent.
        hidden: whether its updates were added by secure aggregation.
        subjects: the patients or machines behind the fit; None if the members declare only cases.
    """

    number: int
    fit: Fit
    summaries: Mapping[int, Summary]
    refused: tuple[int, ...] = ()
    hidden: bool = False
    subjects: Subjects | None = None

    @property
    def is_by_descent(self) -> bool:
        """Whether the round ended a fit by gradient descent, which has no `step` and no precision.

        Only such a fit states its `information`, one number that stands in for the precision.
        """
        return self.fit.information is not None

    def describe_size(self, basis: RiskBasis | None) -> str:
        """Return the fit's subjects and their events, where the members declare these, and then its cases."""
        fit, subjects = self.fit, self.subjects
        events = f"{'about ' if self.hidden else ''}{fit.events:,} events{span_of_fit(basis)}"
        cases = f"{fit.cases:,} cases with {events}"
        if subjects is None:
            return f"The model rests on {cases}, as the members declare. {about_cases(basis)}"
        if subjects.count == fit.cases:
            return f"The model rests on {fit.cases:,} subjects with {events}, as the members declare."
        with_event = f"{subjects.qualifier}{subjects.with_event:,} of them with the event"
        if basis is not None and is_validated_at_entry(basis):
            with_event += " within the horizon from their entry"
        return (
            f"The model rests on {subjects.count:,} subjects, {with_event}, as the members declare. "
            f"They give {cases}. {about_cases(basis)}"
        )

    @property
    def step(self) -> float:
        """The root mean square of the coefficients' moves, in standard errors."""
        return sqrt(self.fit.step / ONE)  # the fit has the mean square, as a fixed-point integer

    @property
    def validation(self) -> PooledValidation | None:
        """What the members report of the round's base model."""
        return pooled_validation(self.summaries, self.fit.design_effect)

    def document(self) -> dict[str, Any]:
        """Return the round's entry in the JSON list "convergence"; log losses are None without reports."""
        validation, fit = self.validation, self.fit
        return {
            "round": self.number,
            "step": self.step,
            "converged": fit.converged,
            "cases": fit.cases,
            "events": fit.events,
            "log_loss": None if validation is None else validation.log_loss,
            "local_log_loss": None if validation is None else validation.local_log_loss,
        }


@dataclass(frozen=True, slots=True)
class ModalityUse:
    """Which members have one modality (a kind of data, such as a table or a log of events) in a round.

    Attributes:
        encoding: the modality, and how it becomes columns.
        columns: how many of the model's columns it gives.
        having: the admitted members that have it, by registry index.
        lacking: those that do not.
    """

    encoding: Encoding
    columns: int
    having: tuple[int, ...]
    lacking: tuple[int, ...]

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        members = {"having": [*self.having], "lacking": [*self.lacking]}
        return {**self.encoding.document(), "columns": self.columns, **members}


@dataclass(frozen=True, slots=True, eq=False)
class RiskFigures:
    """A risk model, and how it came about.

    Attributes:
        basis: the outcome, modalities and columns that are in force.
        terms: its odds ratios, with 95 % intervals.
        rounds: the rounds that led to it, oldest first.
        is_noisy: whether it was fitted under differential privacy.
        defences: how lower weights, masked rare values, cut extreme values and the ridge penalty have changed
            it; None if that is not known.
    """

    basis: RiskBasis
    terms: tuple[OddsRatio, ...]
    rounds: tuple[RiskRound, ...]
    is_noisy: bool = False
    defences: Defences | None = None

    @classmethod
    def after(cls, defences: Defences, rounds: Sequence[RiskRound]) -> RiskFigures:
        """Return the figures of the model that the last of the rounds left, with what was done to it."""
        return cls(
            basis=defences.basis,
            terms=tuple(defences.terms(LEVEL)),
            rounds=tuple(rounds),
            is_noisy=defences.is_noisy,
            defences=defences,
        )

    @classmethod
    def of(
        cls, basis: RiskBasis, model: GlobalModel, rounds: Sequence[RiskRound], *, is_noisy: bool = False
    ) -> RiskFigures:
        """Return the figures of the `model` that the last of the rounds left, without `defences`."""
        terms = odds_ratios(basis, model, rounds[-1].fit, LEVEL)
        return cls(basis=basis, terms=tuple(terms), rounds=tuple(rounds), is_noisy=is_noisy)

    @property
    def caveat_on_time(self) -> str:
        """What qualifies the members' AUROC unless the model is one of attributes at entry; then empty."""
        return "" if is_validated_at_entry(self.basis) else BY_TIME_ALONE

    def document(self) -> dict[str, Any]:
        """Return all figures as one JSON object."""
        last = self.rounds[-1]
        notes = [UNREPORTED if last.hidden else SELF_REPORTED]
        if self.is_noisy:
            notes.append(NOISY)
        notes.append(NO_DEVICE)
        return {
            "outcome": self.basis.outcome,
            "horizon": self.basis.horizon,
            "round": last.number,
            "coefficients": [term.document() for term in self.terms],
            "defences": notes_on(self.defences) if self.defences else [],
            "members": member_rows(self.defences) if self.defences else [],
            "validation": None if (validation := last.validation) is None else asdict(validation),
            "convergence": [certified.document() for certified in self.rounds],
            "modalities": [use.document() for use in modality_use(self.basis, last.summaries)],
            "notes": notes,
        }


def risk_round(manifest: Manifest, evidence: RoundEvidence, payload: Callable[[bytes], bytes]) -> RiskRound:
    """Return a round's figures.

    Args:
        manifest: the round's outcome, with a verdict on each member's update.
        evidence: the round's evidence, whose openings name the updates.
        payload: returns the bytes of an update by its hash.

    Raises:
        InvalidValueError: the round is of another task.
    """
    if manifest.fit is None:
        raise InvalidValueError(f"round {manifest.round} has no fit, so it is no round of a risk federation")
    is_hidden = manifest.sums is not None
    summaries = {}
    if not is_hidden:
        admitted = {verdict.index for verdict in manifest.verdicts if verdict.admitted}
        for opening in evidence.openings:
            if opening.index in admitted:
                summary, _ = read_summary(payload(opening.update_hash))
                summaries[opening.index] = summary
    refused = tuple(
        verdict.index
        for verdict in manifest.verdicts
        if verdict.reason not in (Reason.ADMITTED, Reason.ABSENT)
    )
    return RiskRound(
        number=manifest.round,
        fit=manifest.fit,
        summaries=summaries,
        refused=refused,
        hidden=is_hidden,
        subjects=subjects_of(manifest),
    )


def modality_use(basis: RiskBasis, summaries: Mapping[int, Summary]) -> list[ModalityUse]:
    """Return who has each modality, in the order of the basis; a summary lists the positions it lacks."""
    return [
        ModalityUse(
            encoding=encoding,
            columns=sum(column.modality == encoding.name for column in basis.columns),
            having=tuple(node for node, summary in summaries.items() if position not in summary.absent),
            lacking=tuple(node for node, summary in summaries.items() if position in summary.absent),
        )
        for position, encoding in enumerate(basis.encodings)
    ]
