"""What the API says of a plan's results.

Internal: it may change in any release.
"""

from __future__ import annotations

from pydantic import Field

from ledgerfed.audit.study import State
from ledgerfed_api.schemas import Hash, Meta, Page, Schema


class LogRank(Schema):
    """The log-rank test on binned times."""

    statistic: float = Field(description="Chi-square")
    df: int = Field(description="Degrees of freedom")
    pvalue: float


class Pull(Schema):
    """A member's proved bound on how far it pulls any coefficient, in a study under rules 7."""

    member: str
    bound: int = Field(description="In standard errors; 1 is the least that a member declares")


class Result(Schema):
    """One analysis of the plan, or one sum of a plug-in. Names in it are users' text."""

    id: str = Field(description="The name, made safe for paths and files")
    name: str
    kind: str = Field(description="describe, kaplan_meier, glm, cox; totals for a plug-in")
    title: str
    status: str = Field(
        description="running, done, rough (it stands, with a warning), withheld, or why it failed"
    )
    problem: str | None = Field(description="If it failed: what happened, with value and remedy")
    rows_used: int | None = Field(description="How many of the members' rows are behind it")
    left_out: int | None = Field(description="How many rows were left out as incomplete")
    header: list[str]
    rows: list[list[str | int | float | None]] = Field(description="Null where there is no figure")
    logrank: LogRank | None = Field(description="Null unless curves are compared")
    pulls: list[Pull] = Field(description="Empty unless it is an exact fit under rules 7")
    notes: list[str] = Field(description="Rows left out, binning, redaction and rounding")
    released: bool = Field(description="False: the figures are exact, and not for publication")


class MemberSize(Schema):
    """A member's public size."""

    node: int
    name: str
    size: int = Field(description="It has at most so many rows; with 0 it is in no sum")
    allows_restart: bool = Field(description="The plan may begin again without it if it leaves")


class ResultList(Page):
    """How far the plan is, and its analyses in its order."""

    round: int = Field(description="The round that certified these tables; 0 before the first sum")
    model: Hash = Field(description="The certified model, which holds totals and tables")
    state: State = Field(description="restarting, halted: a member has left the unfinished plan")
    sums: int = Field(description="How many sums are behind the tables")
    awaited: list[int] | None = Field(
        description="The members for whom the next sum waits; null if no running node is here to tell"
    )
    members: list[MemberSize]
    notes: list[str]
    items: list[Result]


class ResultAnswer(Schema):
    round: int
    result: Result
    meta: Meta
