"""What the API says of a federation's results."""

from __future__ import annotations

from typing import Final, Literal

from pydantic import Field

from ledgerfed.results.study import State
from ledgerfed_api.schemas import Hash, Meta, Page, Paged, Schema


class LogRank(Schema):
    """A log-rank test."""

    statistic: float = Field(description="Chi-square")
    df: int = Field(description="Degrees of freedom")
    pvalue: float
    most_events: str | None = Field(
        description="The direction of a stratified test: the group with the most events beyond those expected"
    )


class Pull(Schema):
    """A bound on how far a member pulls any coefficient; under rules 7 it is proved."""

    member: str
    bound: int = Field(description="In standard errors; 1 is the least that a member declares")


class Curve(Schema):
    """Points, and the ends of an interval at each; these are empty if it has none."""

    label: str
    x: list[float]
    y: list[float]
    lower: list[float]
    upper: list[float]


class LineChart(Schema):
    """A figure of curves."""

    kind: Literal["lines"]
    title: str
    x_title: str
    y_title: str
    curves: list[Curve]
    caption: str
    of_shares: bool = Field(description="The values are from 0 to 1")


class MeansChart(LineChart):
    """A figure of each group's adjusted means."""

    ticks: list[tuple[float, str]] = Field(description="The place and the name of each level on the x axis")


class Estimate(Schema):
    """A value with its interval; null is beyond all bounds."""

    label: str
    value: float | None
    lower: float | None
    upper: float | None


class ForestPlot(Schema):
    """A figure with a row for each estimate."""

    kind: Literal["forest"]
    title: str
    x_title: str
    estimates: list[Estimate]
    caption: str
    of_ratios: bool = Field(description="They belong on a logarithmic axis around 1")
    reference: float | None = Field(None, description="Where the line stands; null for no effect")
    summaries: int = Field(0, description="So many last rows summarise the others")


class Part(Schema):
    """A further table of an analysis."""

    name: str = Field(
        description="flow, tests, at_times, medians, variances, within_sites, heterogeneity, ph_test or "
        "balance; of a validation also subgroups, calibration and net-benefit; "
        "with named sites also sites and site_summary"
    )
    title: str
    header: list[str]
    rows: list[list[str | int | float | None]] = Field(description="Null where there is no figure")


class Result(Schema):
    """One table: an analysis of a plan, a plug-in's sum, or part of a model. Names in it are users' text."""

    id: str = Field(description="The name, made safe for paths and files")
    name: str
    kind: str = Field(
        description="describe, kaplan_meier, cumulative_incidence, glm, cox, validate; a plug-in's totals; "
        "or table"
    )
    title: str
    status: str = Field(
        description="running, done, rough (it stands, with a warning), withheld, held (it waits for a "
        "custodian's release, or was refused: `problem` says which), or why it failed"
    )
    problem: str | None = Field(description="If it failed: what happened, with value and remedy")
    rows_used: int | None = Field(description="How many of the members' rows are behind it")
    left_out: int | None = Field(description="How many rows were left out as incomplete")
    header: list[str]
    rows: list[list[str | int | float | None]] = Field(description="Null where there is no figure")
    logrank: LogRank | None = Field(description="Null unless curves are compared")
    stratified_logrank: LogRank | None = Field(description="The test within members, on exact times")
    parts: list[Part] = Field(description="Further tables of the same analysis")
    pulls: list[Pull] = Field(
        description="Of an exact fit: all under rules 7, else only the member's own, on its machine"
    )
    notes: list[str] = Field(description="Rows left out, binning, redaction and rounding")
    headline: list[str] = Field(default=[], description="What a validation found, in plain sentences")
    figures: list[LineChart | MeansChart | ForestPlot] = Field(
        description="What the dashboard draws, as data"
    )
    released: bool = Field(description="False: the figures are exact, and not for publication")


class MemberSize(Schema):
    """A member's public size."""

    node: int
    name: str
    size: int = Field(description="It has at most so many rows; with 0 it is in no sum")
    allows_restart: bool = Field(description="The plan may begin again without it if it leaves")


class ValidationStudy(Schema):
    """A study that measures one of the risk study's models."""

    study: str | None = Field(description="Null if your key does not read it")
    model: Hash
    round: int = Field(description="The risk study's round that fitted that model")
    current: bool = Field(description="Whether that is the model in force")
    summary: list[str] = Field(description="What it has found of that one, or why it has no result")
    results: list[str] = Field(description="The names of its tables among the `items`")


class ModelValidation(Schema):
    """All validations of a risk study."""

    model: Hash = Field(description="The certified model in force")
    round: int = Field(description="The round that fitted it")
    validated: bool = Field(description="Whether you get figures of this model; they may be poor ones")
    notes: list[str]
    studies: list[ValidationStudy]


class ResultList(Page):
    """The tables, and how far a plan is. Without a plan, `state` is running, and `sums` is 0."""

    round: int = Field(description="The round that certified these tables; 0 before the first sum")
    model: Hash = Field(description="The certified model, which holds totals and tables")
    state: State = Field(description="restarting, halted: a member has left the unfinished plan")
    sums: int = Field(description="How many sums are behind the tables")
    awaited: list[int] | None = Field(
        description="The members for whom the next sum waits; null if no running node is here to tell"
    )
    awaited_members: list[str | None] | None = Field(description="Their names, in the same order")
    members: list[MemberSize]
    heading: str | None = Field(
        None,
        description="Of a risk model, the event, cases and predictors; in the task linked, the member's "
        "answer; else null",
    )
    notes: list[str]
    validation: ModelValidation | None = Field(None, description="Null without a risk model")
    items: list[Result]


class ResultAnswer(Schema):
    round: int
    result: Result
    meta: Meta


class NewRelease(Schema):
    """The result that a custodian releases."""

    study: str = Field(max_length=200)
    result: str = Field(max_length=4096, description="The analysis's name")
    digest: str = Field(max_length=64, description="Of the result and its reasons, as /v1/outputs has it")
    refuse: bool = Field(default=False, description="Keep it held instead, or hold it again")


class CheckedOutput(Schema):
    """A result that a site's researchers and readers get only after a custodian's release."""

    study: str
    result: str = Field(description="The analysis's name")
    digest: str = Field(description="Of the result and its reasons; a release names it")
    reasons: list[str] = Field(description="Why it needs a check; they have exact counts")
    state: Literal["waiting", "released", "refused"]
    decided_by: str | None = Field(description="Null while it waits")
    decided_at: int | None = Field(description="A Unix time")
    page: str = Field(description="Where a browser lists these results")


class OutputList(Paged):
    """The results that need a release, by study and name."""

    items: list[CheckedOutput]


_OUTPUT: Final = {
    "study": "aspirin",
    "result": "under-78",
    "digest": "5e" * 32,
    "reasons": ["It has 311 rows, and 'all' has 312 rows."],
    "state": "released",
    "decided_by": "data-office",
    "decided_at": 1772438400,
    "page": "/outputs",
}
OUTPUT_EXAMPLES: Final = {
    "CheckedOutput": _OUTPUT,
    "OutputList": {"next_cursor": None, "next": None, "items": [_OUTPUT]},
}
