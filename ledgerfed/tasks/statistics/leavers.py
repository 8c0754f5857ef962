"""Who would leave a study, and which of its analyses would end, for one who holds the rows of all sites."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

import numpy as np

from ledgerfed.consensus.totals.statistics.figures import Table
from ledgerfed.consensus.totals.statistics.screening import Screened, differences_of, screen
from ledgerfed.consensus.totals.steps import Reply
from ledgerfed.data.series.arrays import Booleans, Integers
from ledgerfed.data.tables.values.labels import counted
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.results.statistics.screening import explain_screened
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_sums.screen_answers import ScreenAnswers


@dataclass(frozen=True, slots=True, eq=False)
class Leavers:
    """What the screening of a plan does to n rows.

    Attributes:
        rows: which of them [n] leave the whole study.
        patients: how many patients these are.
        by_pair: for the names of two analyses, how many patients leave because these differ by them.
        ended: the table of each analysis that ends, by its name.
    """

    rows: Booleans
    patients: int
    by_pair: Mapping[tuple[str, str], int]
    ended: Mapping[str, Table]

    def warnings(self) -> Iterator[str]:
        """Yield how a study of the whole plan would differ from its analyses, each run alone."""
        if self.patients:
            pairs = "; ".join(
                f"{first!r} and {second!r} differ by {counted(patients, 'patient')}"
                for (first, second), patients in self.by_pair.items()
            )
            yield (
                f"on nodes, {counted(self.patients, 'patient')} would leave the whole study: {pairs}. "
                "To keep them, as intention to treat needs, pass keep_patients=True; members can then read "
                "their values"
            )
        for name, table in self.ended.items():
            yield f"on nodes, {name!r} would end once patients have left: {explain_screened(table)}"


def find_leavers(plan: AnalysisPlan, rows: Rows, sites: Collection[Integers]) -> Leavers:
    """Return what nodes would decide; `sites` has the positions of each site's rows."""
    answers = [ScreenAnswers(plan, rows[positions]) for positions in sites]
    screened = _screen(plan, answers) if plan.rule_set.screens_cells else Screened()

    leaves = np.zeros(len(rows), np.bool_)
    for site, positions in zip(answers, sites, strict=True):
        leaves[positions] = site.leaving(screened.without)

    names = [analysis.name for analysis in plan.analyses]
    differences_by_pair: dict[tuple[str, str], list[int]] = {}
    for position in screened.without:
        first, second = differences_of(plan)[position]
        differences_by_pair.setdefault((names[first.analysis], names[second.analysis]), []).append(position)
    by_pair = {
        pair: sum(site.count(site.leaving(differences)) for site in answers)
        for pair, differences in differences_by_pair.items()
    }
    ended = {names[index]: table for index, table in sorted(screened.ended.items())}
    return Leavers(rows=leaves, patients=screened.patients, by_pair=by_pair, ended=ended)


def _screen(plan: AnalysisPlan, sites: Collection[ScreenAnswers]) -> Screened:
    """Return the screening's end. Plain counts decide as the secret weights do."""
    steps = screen(plan)
    ask = next(steps)
    while True:
        by_quantity = zip(*(site.answer(ask) for site in sites), strict=True)
        totals = tuple(tuple(np.sum(counts, axis=0).tolist()) for counts in by_quantity)
        try:
            ask = steps.send(Reply(totals))
        except StopIteration as end:
            screened: Screened = end.value
            return screened
