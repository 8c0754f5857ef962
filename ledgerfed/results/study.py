"""What command line, API, dashboard and report say of a study with a fixed plan, such as one of statistics.

Such a study trains nothing. Its *plan* is fixed before anybody sees a result, and each round adds up the
members' answers to the next questions. The "model" that a round certifies is the record of the totals so far,
with the tables that follow from them. A plan is one of analyses, a plug-in's fixed list of sums, or a list of
steps in which members exchange messages.

Each member declares a *size*, the limit of its rows. If one leaves before the end, the same sums without it
would show its own figures. So the plan restarts only if the leaver has allowed that, and is otherwise halted.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict, dataclass, replace
from functools import lru_cache
from itertools import zip_longest
from typing import Final, Literal

from ledgerfed.consensus.totals.plan import blocking_leavers
from ledgerfed.consensus.totals.quantities import UNIT_BITS, decode
from ledgerfed.display.notes import decisive
from ledgerfed.display.wording import Wording, change_both, compose
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan, release_in_words
from ledgerfed.protocol.totals import COUNT, FLAG, FixedPlan, Progress, progress_of, sizes_of
from ledgerfed.results.csv_tables import file_stems
from ledgerfed.results.message_progress import MessageProgress
from ledgerfed.results.statistics.analysis import build_results
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.outside_range import with_range_note
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.words import Row
from ledgerfed.results.value import RUNNING, Results

State = Literal["running", "restarting", "halted", "finished"]
TOTALS: Final = "totals"
"""The kind of a plug-in's table, which has the numbers of one sum."""
HELD: Final = "held"
"""The status of a result that waits for a custodian, or that the custodian has refused."""
NOT_RELEASED: Final = "it was not released; this site's custodian has checked it and decided against that"
_WAITS: Final = "it waits until this site's custodian has checked and released it"
_WAITS_FOR_OTHERS: Final = Wording(
    "output checking keeps it from keys, reports and releases, until `ledgerfed study release`",
    "others get it only once this site's custodian has checked and released it",
)
SIZES: Final = (
    "A size is the public limit of a member's rows, agreed at joining. It bounds what the member can add to "
    "a sum, and is no weight: every row counts once."
)
_TOTALS_HEADER: Final = ("quantity", "kind", "position", "total")


@dataclass(frozen=True, slots=True)
class MemberSize:
    """A member's part in the plan.

    Attributes:
        node: its index in the contract's registry.
        name: its name.
        size: its size in the sums so far, or else in the first one; 0 if it is in none.
        allows_restart: it has agreed that the plan may begin again without it if it leaves.
    """

    node: int
    name: str
    size: int
    allows_restart: bool


@dataclass(frozen=True, slots=True)
class Study:
    """A plan, as far as its certified rounds have taken it. A method's `name` gives a member's for its index.

    Attributes:
        config: the newest configuration. Its `roster` has each member's size, 0 once the member has left.
        model: the newest certified model.
        is_released: its tables are redacted and rounded for readers outside the study; otherwise exact.
        is_for_members: its readers are members, who also get the figures of held analyses.
        held: the analyses that the site's custodian has not released; others get only their titles.
        refused: those of them that the custodian has decided against; the others wait.
        check_failure: a sentence for members, if it is not known which analyses are held.
        range_statements: what sites have signed on values outside the plan's ranges.
    """

    config: FederationConfig
    model: GlobalModel
    is_released: bool = False
    held: frozenset[str] = frozenset()
    refused: frozenset[str] = frozenset()
    range_statements: frozenset[str] = frozenset()
    is_for_members: bool = False
    check_failure: str = ""

    @property
    def in_report(self) -> Study:
        """The study as a report has it: released if its plan is of a version that rounds released tables."""
        if self.is_released:
            return self
        plan = self.config.plan
        return replace(self, is_released=isinstance(plan, AnalysisPlan) and plan.rule_set.rounds_releases)

    @property
    def progress(self) -> Progress:
        """The model's content: the `sums` so far, the `sizes` in them, the next sum's `asks`, and tables."""
        return progress_of(self.model)

    @property
    def messages(self) -> MessageProgress | None:
        """The steps of a plan of messages; None for a plan of sums."""
        plan = self.config.message_plan
        return None if plan is None else MessageProgress(self.config, plan, self.progress)

    @property
    def state(self) -> State:
        """Whether the plan goes on; a plan of sums that has lost a member restarts or is halted."""
        if (messages := self.messages) is not None:
            if messages.is_finished:
                return "finished"
            return "halted" if messages.is_halted else "running"
        progress = self.progress
        if not progress.sums:
            return "running"
        if not progress.asks:
            return "finished"
        if progress.sizes == sizes_of(self.config.roster):  # nobody has left
            return "running"
        # A leaver blocks the plan unless it has allowed a restart.
        return "halted" if blocking_leavers(self.config, self.model) else "restarting"

    def state_in_words(self, name: Names) -> str:
        """Return how far the plan is, and for a halted one the remedy."""
        if (messages := self.messages) is not None:
            return messages.state_in_words(name)
        count = len(self.progress.sums)
        sums = "1 sum" if count == 1 else f"{count} sums"
        match self.state:
            case "finished":
                return f"The plan is finished, after {sums}."
            case "running":
                return f"The plan is under way, with {sums} so far." if count else "No sum is certified yet."
            case "restarting":
                return f"A member left after {sums}. As it had agreed, the plan begins again without it."
        gone = ", ".join(map(name, blocking_leavers(self.config, self.model)))
        return (
            f"The plan is halted after {sums}: {gone} left without allowing a restart, and further sums "
            "would show the leaver's own figures. Finished analyses stand; the others need a new federation."
        )

    @property
    def disclosure(self) -> str:
        """What the sums show of a member, and the plan's terms of disclosure."""
        if (messages := self.messages) is not None:
            return messages.disclosure
        words = "Only totals over all members are opened."
        if any(stake.is_named for stake in self.config.roster):
            words = "Only totals over all members are opened, and own estimates of the sites that consent."
        if self.config.privacy is None:
            words = "Updates are open: whoever may read them has every member's own figures."
        if not isinstance(plan := self.config.plan, AnalysisPlan):
            return words
        # These texts also have a plain wording for a site's people, which `change_both` and `compose` keep.
        rule = change_both(str.capitalize, release_in_words(plan))
        if self.is_released and plan.rule_set.rounds_releases:
            return compose(
                "{} {}. Each table is rounded by itself, so their counts need not agree.", words, rule
            )
        if plan.rule_set.rounds_releases:
            return compose(
                "{} These are exact: members and holders of a bundle can work out some sites' figures and "
                "single patients from them. {}.",
                words,
                rule,
            )
        return (
            f"{words} The least cell size is {plan.min_cell}, and a model needs {plan.rows_per_column} "
            "complete rows for each term."
        )

    def members(self, name: Names) -> list[MemberSize]:
        """Return every member's size, by registry index."""
        sizes = self.progress.sizes or sizes_of(self.config.roster)
        return [
            MemberSize(node, name(node), size or 0, stake.allows_restart)
            for node, (stake, size) in enumerate(zip_longest(self.config.roster, sizes))
            if stake is not None
        ]

    def tables(self, name: Names) -> dict[str, AnalysisResult]:
        """Return each analysis, sum of a plug-in or table of messages, by a stem for its file's name."""
        tables: tuple[AnalysisResult, ...]
        if (messages := self.messages) is not None:
            tables = messages.tables(name)
        elif isinstance(plan := self.config.plan, FixedPlan):  # a plug-in's
            tables = tuple(self._build_totals_table(plan, number) for number in range(len(plan.sums)))
        else:
            names = tuple(name(member) for member in range(len(self.config.roster)))
            tables = _build_analyses(self.config, self.model, names)
            if self.is_released:
                tables = tuple(map(self._redact, tables))
            tables = tuple(with_range_note(table, self.range_statements) for table in tables)
            tables = tuple(map(self._apply_check, tables))
        return dict(zip(file_stems([table.name for table in tables]), tables, strict=True))

    def results(self, name: Names) -> Results:
        """Return the tables as they are rendered, with how far the plan is."""
        return Results(
            tables=tuple(map(table_of, self.tables(name).values())),
            notes=tuple(filter(None, (self.state_in_words(name), self.disclosure, self.check_failure))),
            lists_sizes=self.messages is None,
            details={
                "state": self.state,
                "sums": len(self.progress.sums),
                "model": f"0x{self.model.hash().hex()}",
                "members": [*map(asdict, self.members(name))],
            },
        )

    def _redact(self, exact: AnalysisResult) -> AnalysisResult:
        """Return an analysis's release. If the screening has ended it, members still learn what to change."""
        released = release_analysis(exact)
        if self.is_for_members and exact.table.get("is_screened"):
            return replace(released, status=exact.status, problem=exact.problem)
        return released

    def _apply_check(self, table: AnalysisResult) -> AnalysisResult:
        """Return an analysis as output checking leaves it: if it is held, members get a note on that."""
        if not self.is_for_members:
            return _withhold(table, self.refused) if table.name in self.held else table
        notes = table.notes
        if table.name in self.refused:
            notes = (decisive(NOT_RELEASED), *notes)
        elif table.name in self.held and self.is_released:  # an exact result names its neighbours itself
            notes = (decisive(_WAITS_FOR_OTHERS), *notes)
        return replace(table, notes=notes, is_for_members=self.is_released)

    def _build_totals_table(self, plan: FixedPlan, number: int) -> AnalysisResult:
        """Return the table of a plug-in's sum with this `number`, from 0; empty until it is certified."""
        is_certified = number < len(self.progress.sums)
        caveat = "what these numbers mean depends on the plug-in, and no audit verifies it"
        return AnalysisResult(
            name=f"sum-{number + 1}",
            kind=TOTALS,
            status="done" if is_certified else RUNNING,
            header=_TOTALS_HEADER,
            rows=tuple(self._decode_totals(plan, number)) if is_certified else (),
            notes=(caveat,) if is_certified else (),
            problem=None,
            table={},
            title=f"Totals of sum {number + 1} of {len(plan.sums)}",
        )

    def _decode_totals(self, plan: FixedPlan, number: int) -> Iterator[Row]:
        """Yield a row for each number of each quantity in a sum; all but counts and flags are fixed-point."""
        quantities, progress = plan.sums[number], self.progress
        values = decode(quantities, progress.sums[number].total, largest=progress.largest)
        for place, (quantity, totals) in enumerate(zip(quantities, values, strict=True)):
            is_whole = quantity.kind in (COUNT, FLAG)
            for position, total in enumerate(totals):
                yield place, quantity.kind, position, total if is_whole else total / (1 << UNIT_BITS)


def _withhold(table: AnalysisResult, refused: frozenset[str]) -> AnalysisResult:
    """Return only what the plan says of an analysis, in the same words whatever it is held for."""
    return AnalysisResult(
        name=table.name,
        kind=table.kind,
        title=table.title,
        status=HELD,
        header=table.header,
        rows=(),
        notes=(),
        problem=NOT_RELEASED if table.name in refused else _WAITS,
        table={},
        is_released=True,
    )


@lru_cache(maxsize=4)
def _build_analyses(
    config: FederationConfig, model: GlobalModel, names: tuple[str, ...]
) -> tuple[AnalysisResult, ...]:
    """Return the tables once for all parts of a page, which an open browser asks for again and again."""
    return build_results(config, model, dict(enumerate(names)))
