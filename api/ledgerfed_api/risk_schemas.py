"""What the API takes and answers with in a risk federation. Real numbers have six significant digits."""

from __future__ import annotations

from typing import Annotated, Any, Final

from pydantic import AfterValidator, Field, StrictBool, StrictInt

from ledgerfed.results.risk.figures import NO_DEVICE, SELF_REPORTED
from ledgerfed_api.schemas import Hash, Meta, Name, Page, Schema

MOST_CASES: Final = 1000
MOST_COLUMNS: Final = 512
MOST_CELLS: Final = 1 << 20
MOST_BYTES: Final = 1 << 23

Real = Annotated[float, AfterValidator(lambda value: float(f"{value:.6g}"))]
Level = Annotated[float, Field(ge=1, lt=100, description="Of the confidence intervals, in percent")]
Number = StrictInt | Annotated[float, Field(strict=True, allow_inf_nan=False)]
Text = Annotated[str, Field(max_length=1000)]
Cell = StrictBool | Number | Text | None
ModelKind = Annotated[
    str, Field(description="`certified`: the global model; `personal`: adapted to a member's own outcomes")
]


class OddsRatio(Schema):
    """One term of a risk model. The interval is Wald's, widened by the design effect."""

    modality: str = Field(description="Empty for an intercept")
    feature: str
    coefficient: Real = Field(description="Log odds for one unit of the feature, or of its logarithm")
    std_error: Real
    per: Real = Field(description="The change, in such units, that the odds ratio is for")
    odds_ratio: Real
    lower: Real
    upper: Real
    shrinkage: Real | None = Field(0, description="The ridge's share of its precision; null with noise")


class WithheldTerm(Schema):
    """A term whose odds ratio would mislead, or has no interval."""

    modality: str
    feature: str
    coefficient: Real = Field(description="The model predicts with it; it is no estimate of an effect")
    reasons: list[str] = Field(
        description="One or more of masked, cut, separation, collinear, constant, unconverged, rare, "
        "nonlinear, interactions and regime; "
        "`noise`, `one pass` or `small sites` for a fit that gives no odds ratio at all; or "
        "`no interval` after a fit by descent, which publishes no precision"
    )
    per: Real | None = Field(None, description="As of an item; null unless the reason is `no interval`")
    odds_ratio: Real | None = Field(None, description="The same")


class MemberCases(Schema):
    """How many of a member's cases count in the model; null is what the ledger does not know."""

    node: int
    member: Name = None
    cases: int | None = Field(description="Those that it declares")
    events: int | None
    sent: int | None = Field(description="Those behind its update; 0 if it sent none")
    counted: Real | None = Field(description="The same, times the update's weight")
    reasons: list[str] = Field(description="Why fewer count")


class OddsRatioList(Page):
    """The terms of the model that a round left, without the columns that its ridge switches off."""

    round: int
    model: Hash
    model_kind: ModelKind = "certified"
    outcome: str
    horizon: str = Field(description="Empty unless the risk is that of an event within it")
    level: Level
    items: list[OddsRatio]
    withheld: list[WithheldTerm] = Field([], description="The terms that are not among the items, and why")
    notes: list[str] = Field([], description="What weights, masks, limits and the ridge did to the model")
    members: list[MemberCases] = Field([], description="How many of each member's cases count")
    notice: str = str(NO_DEVICE)


class RocPoint(Schema):
    """The shares of non-events and of events in the bins whose mean risk is at least the threshold."""

    threshold: Real
    false_positive_rate: Real
    sensitivity: Real


class CalibrationGroup(Schema):
    """Cases of similar risk: the mean predicted one, and the share of events with Wilson's 95 % interval."""

    cases: int
    events: int
    risk: Real
    observed: Real
    lower: Real
    upper: Real


class MemberGain(Schema):
    """What a member reports of its personal model, and of its local one."""

    node: int
    member: Name = None
    cases: int
    events: int
    auroc: Real
    local_auroc: Real
    log_loss: Real
    local_log_loss: Real


class Validation(Schema):
    """The admitted members' reports on their personal and local models, pooled."""

    model_kind: ModelKind = "personal"
    cases: int
    events: int
    auroc: Real = Field(description="The area under the ROC curve of all members' bins, pooled")
    auroc_within_sites: Real = Field(description="The members' AUROCs, weighted by their pairs of outcomes")
    log_loss: Real
    local_log_loss: Real
    roc: list[RocPoint] = Field(description="By descending threshold; the curve starts at (0, 0)")
    calibration: list[CalibrationGroup] = Field(description="At most ten, by ascending risk")
    members: list[MemberGain]
    weighted: bool = Field(False, description="Whether all figures and counts are weighted for censoring")
    brier: Real | None = Field(
        None, description="The members' mean; null unless `weighted`, as the next three"
    )
    local_brier: Real | None = None
    concordance: Real | None = Field(None, description="The members' mean of Harrell's C within the horizon")
    local_concordance: Real | None = None


class ValidationAnswer(Schema):
    round: int
    base_model: Hash = Field(description="The model that the members' personal models adapt")
    validation: Validation | None = Field(
        description="Null if no member has reported: in the first round, or if updates are hidden"
    )
    notice: str = f"{SELF_REPORTED} {NO_DEVICE}"
    meta: Meta


class Modality(Schema):
    """A kind of data with its encoder, and the admitted members of a round that have or lack it.

    Hidden updates do not tell, and both lists are empty.
    """

    name: str
    encoder: str
    settings: dict[str, Any]
    weights: str = Field(description="The hash of the encoder's weights; empty if it has none")
    columns: int
    history: str = Field("", description="How much of a unit's log a prediction needs; empty if none is read")
    having: list[int]
    lacking: list[int]


class ModalityList(Page):
    round: int
    items: list[Modality]


class NewtonStep(Schema):
    """One certified round on the way to convergence."""

    round: int
    step: Real = Field(description="Root mean square of the coefficients' moves, in standard errors")
    converged: bool
    cases: int
    events: int
    log_loss: Real | None = Field(description="Self-reported and held out, of the members' personal models")
    local_log_loss: Real | None = Field(description="The same of the members' local models")


class Convergence(Page):
    """Certified rounds whose documents are here, newest first."""

    items: list[NewtonStep]


class Risk(Schema):
    """One case. `baseline` and `contributions` sum to its log odds; with a horizon, to the first hazard's."""

    unique_id: str
    ds: str | int | float | None = Field(description="The time of the prediction; dates in ISO 8601")
    risk: Real | None = Field(description="Null where a risk would be wrong; `doubts` then says why")
    lower: Real
    upper: Real
    has_interval: bool = Field(
        True,
        description="False without a risk, or after a fit by descent if the member has too few cases; "
        "the bounds are then 0 and 1",
    )
    baseline: Real | None = Field(description="Null without a risk")
    contributions: dict[str, Real] = Field(
        description="By modality; 0 for one that the case lacks. Empty without a risk"
    )
    reason_list: list[str] = Field(
        description="The variables that raise the risk most, with values and log odds, the largest first"
    )
    doubts: str = Field(
        "",
        description="Too short a log; values far from the model's range, and what was done with them; "
        "predictors that are missing or could not be read",
    )
    clipped: str = Field("", description="Other extreme values, each with the value that it was cut to")
    since_entry: Real | None = Field(
        None, description="In the unit of `ds`, or in days; null if the hazard does not depend on it"
    )
    round: int | None = Field(None, description="The round whose model gave this risk")
    model: Hash | None = Field(None, description="The hash of that model")
    model_kind: ModelKind = "personal"


class RankedRisk(Risk):
    """One of the member's subjects, at its newest data."""

    rank: int = Field(description="1 is the highest risk of all; subjects without a risk come last")
    outcome_known: bool = Field(description="The member's outcomes already say what followed these data")


class RiskSource(Schema):
    """Which model the risks come from, and what of the input was not used."""

    round: int
    model: Hash
    model_kind: ModelKind = "personal"
    converged: bool
    outcome: str
    horizon: str
    level: Level
    notes: list[str]
    notice: str = str(NO_DEVICE)


class RiskList(Page, RiskSource):
    """The member's own risks, highest first."""

    items: list[RankedRisk]


class RiskAnswer(RiskSource):
    """The risks of the cases that were sent, in their order."""

    items: list[Risk]


class Case(Schema):
    """Whom a risk is wanted for, and when; only rows up to `ds` are used."""

    unique_id: StrictInt | Text
    ds: Number | Text | None = None
    entry: Number | Text | None = Field(
        None,
        description="When the unit entered, if not with its first row; tells a short log from a new unit",
    )


class RiskRequest(Schema):
    """Cases, and by modality the rows of its table, with `unique_id` and `ds` as in the cases."""

    cases: Annotated[list[Case], Field(min_length=1, max_length=MOST_CASES)] | None = Field(
        None, description="Without them, every unit of the rows at its newest time"
    )
    modalities: dict[Text, list[dict[Text, Cell]]] = Field(
        min_length=1, description="Rows by modality; an empty list of codes says that none occurred"
    )
    level: Level = 95


class LinkedCase(Schema):
    """Whom a risk is wanted for, and when; only rows up to `ds` are used."""

    unique_id: StrictInt | Text
    ds: Number | Text | None = None


class LinkedRiskRequest(Schema):
    """Cases, rows by modality, or both."""

    cases: Annotated[list[LinkedCase], Field(min_length=1, max_length=MOST_CASES)] | None = Field(
        None, description="Without them, every unit of the rows at its newest time"
    )
    modalities: Annotated[dict[Text, list[dict[Text, Cell]]], Field(min_length=1)] | None = Field(
        None, description="Rows by modality; without them, the files that the service has proposed with"
    )


class LinkedRisk(Schema):
    """One case, by the service's model."""

    unique_id: str
    ds: str | int | float | None = Field(description="The time of the prediction; dates in ISO 8601")
    risk: Real | None = Field(description="Null for a case without any signal by its time")
    score: Real | None = Field(description="The log odds, which a hospital's risk model takes as a modality")
    doubts: str = Field(description="Values far from the model's range, and those that could not be read")


class LinkedRiskAnswer(Schema):
    """The risks of the cases, in their order."""

    model: Hash = Field(description="The hash of the service's model, which its last message anchors")
    alarms: list[str] = Field(description="Why the risks may be void, such as a contradicting hospital")
    notes: list[str] = Field(
        description="The alarms, hospitals that are left out, and input that was not used"
    )
    notice: str = f"The task is experimental. {NO_DEVICE}"
    items: list[LinkedRisk]
