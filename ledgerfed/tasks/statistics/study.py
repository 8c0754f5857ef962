"""`ledgerfed.simulate_statistics`: a multi-centre study on one machine, from one table of everybody's rows.

Rules:
- each call runs a plan of one analysis, in the integers that nodes send. Cryptography and chain are left out
  unless there is a `workspace`, and the result is the same;
- a member's secret follows from its name and its rows, so a call that is repeated gives the same result;
- two results on nearly the same rows can show a row by difference; the later one has a note on that.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from difflib import get_close_matches
from itertools import count
from pathlib import Path
from typing import Any, Final, cast

import narwhals as nw
import numpy as np

from ledgerfed.audit.results.study import shown_tables, with_neighbours
from ledgerfed.data.series.arrays import Integers
from ledgerfed.data.tables.frame_columns import opened, require_columns
from ledgerfed.data.tables.keys import distinct
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.membership.settings import FEWEST_MEMBERS, MOST_FOUNDERS, MOST_MEMBERS
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.node.runtime.summing import usual_size
from ledgerfed.node.simulation.loop import NAME, Until, announcing, play_task
from ledgerfed.node.simulation.notes import warn
from ledgerfed.node.simulation.progress import progress_bar
from ledgerfed.node.simulation.record import PlayedRounds
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.simulation.workspace import require_empty, workspace_of
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.options import simulates
from ledgerfed.protocol.analysis_plan import GAUSSIAN, ROUND_TO, AnalysisPlan
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.small_federation import caveats
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import MAX_SIZE, DeclaredSize
from ledgerfed.tasks.statistics.answers import SiteAnswers
from ledgerfed.tasks.statistics.codebook import column_of, entry_of, is_missing, reaching, uses_in
from ledgerfed.tasks.statistics.options import GROUPS
from ledgerfed.tasks.statistics.own_levels import lone_level_notes
from ledgerfed.tasks.statistics.plan_file import CONTROLS
from ledgerfed.tasks.statistics.planning import make_plan
from ledgerfed.tasks.statistics.pulls import with_pulls
from ledgerfed.tasks.statistics.results import (
    Description,
    RegressionResult,
    Simulated,
    StatisticsResult,
    SurvivalCurves,
    result_of,
)
from ledgerfed.tasks.statistics.rows import Rows, rows_of
from ledgerfed.tasks.statistics.settings import StatisticsSettings

OPEN: Final = "open"
_NAMED: Final = 12


@simulates(*GROUPS)
def simulate_statistics(
    df: Any,
    member_col: str = "member",
    *,
    privacy: str = SECURE_SUM,
    columns: Mapping[str, Mapping[str, Any]] | None = None,
    workspace: str | Path | None = None,
    on_progress: Callable[[str], None] | None = None,
    **chosen: Any,
) -> Study:
    """Return a study among the members that `member_col` names, whose analyses equal the pooled ones.

    Args:
        df: a pandas, polars or pyarrow frame with a row for each patient or machine.
        privacy: "secure-sum" opens only the totals; with "open", every member's own figures are public.
        columns: the codebook, such as {"age": {"range": [18, 110]}, "arm": {"levels": ["a", "b"]}}. What
            it leaves out is derived from the frame.
        workspace: a new directory. Each analysis then runs among nodes on a chain, with the cryptography, in
            a folder of its own there, for `ledgerfed results`, `serve` and `audit`.
        on_progress: is told each round of an analysis; by default a terminal shows them.
        chosen: the task's settings, such as `min_cell` for `release()` (docs/reference/settings.md).

    docs/how-to/statistics.md has the methods.
    Raises:
        InvalidValueError: the frame or an argument cannot be used.
        ConfigurationError: the workspace is not empty.
    """
    if privacy not in (SECURE_SUM, OPEN):
        raise InvalidValueError(f"privacy is {SECURE_SUM!r} or {OPEN!r}, got {privacy!r:.80}")
    if not isinstance(columns, Mapping | None):
        raise InvalidValueError(
            f"columns is a codebook such as {{'age': {{'range': [18, 110]}}}}, got {columns!r:.80}"
        )
    table = opened(df)
    require_columns(table, member_col=member_col)
    _require_known(table, columns or {})
    home = workspace_of(workspace)
    if home is not None:
        require_empty(home)
    return Study(
        privacy=privacy,
        **chosen | {"round_to": chosen["round_to"] or 0},
        _table=table,
        _members=_members_of(table[member_col], MOST_MEMBERS if home is None else MOST_FOUNDERS),
        _columns=dict(columns or {}),
        _directory=home,
        _on_progress=on_progress,
    )


@dataclass(frozen=True, eq=False, repr=False, kw_only=True)
class Study:
    """Members with their rows, ready for analyses; made by `simulate_statistics`.

    Every analysis raises InvalidValueError for a mistake in its arguments or columns, and FitError if the
    rows give no result, as with separation or too few events.
    """

    privacy: str
    min_cell: int
    rows_per_column: int
    round_to: int = ROUND_TO
    _table: nw.DataFrame[Any]
    _members: Mapping[str, Integers]
    _columns: Mapping[str, Mapping[str, Any]]
    _directory: Path | None
    _on_progress: Callable[[str], None] | None
    _rows_used: dict[str, int] = field(default_factory=dict)

    def __repr__(self) -> str:
        return f"<study of {len(self._members)} members: {len(self._table)} rows, {self.privacy}>"

    @property
    def members(self) -> tuple[str, ...]:
        """The members' names."""
        return tuple(self._members)

    def describe(self, columns: str | Iterable[str], by: str | None = None) -> Description:
        """Return Table 1 of the columns, for each level of `by` and for all rows."""
        is_one = isinstance(columns, str) or not isinstance(columns, Iterable)
        names = [columns] if is_one else [*columns]
        return cast("Description", self._run("describe", columns=names, **_given(by=by)))

    def kaplan_meier(
        self, time: str, event: str, by: str | None = None, times: Iterable[float] | None = None
    ) -> SurvivalCurves:
        """Return the survival curve of each level of `by`, on bins that end at `times` or at default ones."""
        ends = [*times] if isinstance(times, Iterator) else times
        found = self._run("kaplan_meier", time=time, event=event, **_given(by=by, times=ends))
        return cast("SurvivalCurves", found)

    def glm(self, formula: str, family: str = GAUSSIAN) -> RegressionResult:
        """Return a linear ("gaussian"), logistic ("binomial") or "poisson" regression."""
        return cast("RegressionResult", self._run("glm", formula=formula, family=family))

    def cox(self, formula: str, event: str) -> RegressionResult:
        """Return a Cox model of the time before the `~`, stratified by member, with Efron's ties."""
        return cast("RegressionResult", self._run("cox", formula=formula, event=event))

    def _run(self, kind: str, **keys: Any) -> StatisticsResult:
        analysis = {"name": kind, "kind": kind, **keys}
        uses = uses_in(analysis)
        _require_known(self._table, uses)
        read = {name: column_of(self._table[name]) for name in uses}
        derived = {name: entry_of(read[name], uses[name]) for name in uses if name not in self._columns}
        if keys.get("time") in derived and "times" in keys:
            derived[keys["time"]] = reaching(derived[keys["time"]], keys["times"])
        codebook = {name: derived[name] if name in derived else self._columns[name] for name in uses}
        plan = make_plan([analysis], codebook, **{key: getattr(self, key) for key in CONTROLS})
        rows = rows_of({name: column.cells for name, column in read.items()}, plan, place="the table")
        sites = {name: rows[own] for name, own in self._members.items()}
        secrets = {name: keccak(own.digest + name.encode(errors="replace")) for name, own in sites.items()}
        answers = {name: SiteAnswers(plan, own, secrets[name]) for name, own in sites.items()}
        run, workspace = self._run_of(plan, sites, answers), self._workspace(kind)
        with progress_bar(None, self._on_progress) as tell:
            played = play_task(
                run,
                Until(spent=True, aborted=True),
                announcing(tell),
                workspace=workspace,
                names=self.members,
                check_rehearsal=self._require_answers,
            )
        self._require_answers(played)
        [shown] = shown_tables(run.config, played.model, dict(enumerate(self.members)))
        shown = with_neighbours(with_pulls(shown, answers, are_all=True), self._rows_used)
        if shown.rows and shown.rows_used is not None:
            self._rows_used[shown.title] = shown.rows_used
        of_levels = lone_level_notes(plan, sites) if self.privacy == SECURE_SUM else ()
        notes = (*rows.notes, *shown.notes, *of_levels, *_note_on(derived), *caveats(run.config))
        shown = replace(shown, notes=notes)
        simulated = Simulated(self.members, played.decided)
        result = result_of(shown, codebook=codebook, workspace=workspace, simulated=simulated)
        if isinstance(result, RegressionResult) and not result.converged:
            warn(["the fit has not fully converged; its `notes` say more"])
        return result

    def _run_of(
        self, plan: AnalysisPlan, sites: Mapping[str, Rows], answers: Mapping[str, SiteAnswers]
    ) -> SumRun:
        """Return the members, each with its own rows, as a run of the plan."""
        config = sum_configuration(
            name=NAME,
            basis=plan.to_bytes(),
            task=TaskId(STATISTICS, StatisticsSettings.VERSION),
            stakes=[DeclaredSize(usual_size(len(own))) for own in sites.values()],
            hidden=self.privacy == SECURE_SUM,
        )
        return SumRun(config, [*map(AnsweringTask, answers.values())])

    def _workspace(self, kind: str) -> Path | None:
        """Return the first of `glm`, `glm-2`, … that the directory lacks; None without a workspace."""
        if self._directory is None:
            return None
        paths = (self._directory / (kind if k == 1 else f"{kind}-{k}") for k in count(1))
        return next(path for path in paths if not path.exists())

    def _require_answers(self, played: PlayedRounds) -> None:
        for absent in played.sat_out:
            raise FitError(f"{self.members[absent.index]!r} cannot answer: {absent.why}")
        for why in played.aborted.values():
            raise FitError(f"a sum failed: {why}")


def _given(**keys: Any) -> dict[str, Any]:
    return {key: value for key, value in keys.items() if value is not None}


def _require_known(table: nw.DataFrame[Any], names: Iterable[str]) -> None:
    known: Sequence[str] = table.columns
    for name in names:
        if name not in known:
            folded = {column.casefold(): column for column in known}
            close = get_close_matches(str(name).casefold(), folded, n=1)
            listed = ", ".join(known[:_NAMED]) + ", …" * (len(known) > _NAMED)
            remedy = f"did you mean {folded[close[0]]!r}?" if close else f"choose among {listed}"
            raise InvalidValueError(f"the table has no column {name!r:.80}; {remedy}")


def _members_of(column: nw.Series[Any], most: int) -> dict[str, Integers]:
    """Return the positions of each member's rows, in the order of the names, whatever that of the rows."""
    codes, values = distinct(column)
    if nameless := [code for code, value in enumerate(values) if is_missing(value)]:
        raise InvalidValueError(
            f"{int(np.isin(codes, nameless).sum())} rows have no member in {column.name!r}; "
            "fill it in, or drop these rows"
        )
    names, of_code = np.unique(np.array([*map(str, values)], str), return_inverse=True)
    if not FEWEST_MEMBERS <= len(names) <= most:
        raise InvalidValueError(
            f"{column.name!r} names {len(names)} member{'s' * (len(names) != 1)}, and a federation is "
            f"founded with {FEWEST_MEMBERS} to {most}; name the column of the sites with member_col"
        )
    sizes = np.bincount(of_code[codes])
    if sizes.max() > MAX_SIZE:
        raise InvalidValueError(
            f"{str(names[sizes.argmax()])!r} has {sizes.max()} rows, and a member brings at most {MAX_SIZE}; "
            "divide them among several members"
        )
    positions = np.split(np.argsort(of_code[codes], kind="stable"), np.cumsum(sizes)[:-1])
    return dict(zip(names.tolist(), positions, strict=True))


def _note_on(derived: Mapping[str, Any]) -> list[str]:
    if not derived:
        return []
    return [
        f"ranges and levels of {', '.join(derived)} were taken from the pooled table (`codebook`); "
        "real nodes take them from the plan"
    ]
