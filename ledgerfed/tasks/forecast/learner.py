"""Forecasting in a node: an update is the sum over the member's series, and new rows are new data.

Rules (ADR 24):
- a node has new data when at least `enough` rows have come since its last certified update, or it has none
  yet;
- it has no new data while its update would equal the last one, and neither sends nor scores while it has too
  few series (`tasks.forecast.min_cohort`).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from ledgerfed.consensus import RoundInput
from ledgerfed.data.modalities.patients.same_ids import count_different
from ledgerfed.data.regression import model_to_theta
from ledgerfed.errors import FitError
from ledgerfed.node.rounds.agent import NodeAgent
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.node.rounds.reporting import Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.task import NodeTask, TaskMaker
from ledgerfed.node.training.self_check import unless_refused
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.payload import MIXED_FAMILIES, NO_FAMILY, Update, family_tag
from ledgerfed.protocol.replay.rounds import CertifiedRound
from ledgerfed.tasks.forecast.families import Family
from ledgerfed.tasks.forecast.local_data import Newest, OwnRows
from ledgerfed.tasks.forecast.min_cohort import SeriesBehind, blurred
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, Reading
from ledgerfed.tasks.forecast.model.training.scoring import give_verdicts
from ledgerfed.tasks.forecast.model.training.series_sum import series_updates
from ledgerfed.tasks.forecast.model.training.update import (
    TrainingContext,
    UpdateMaker,
    honest_update,
    training_contexts,
)


def forecast_task(
    read: Callable[[], Reading],
    *,
    family: Family | None = None,
    horizon: int = 1,
    news_rows: int = 1,
    make_update: UpdateMaker = honest_update,
    states_family: Callable[[], bool] = lambda: True,
) -> TaskMaker:
    """Return what makes the task of a forecasting node for a `NodeAgent`, in either privacy mode.

    `read` reads the member's rows at the start, and again when a round opens. Without a `family`, one is
    selected for each series, for forecasts up to `horizon` rows ahead. `news_rows` new rows of a series make
    it worth while to train again; with 0 the node takes part in every round. `states_family` says, before
    each update, whether that may name the family. Secure sums use only `read`.
    """

    def make(node: NodeContext) -> NodeTask:
        rows = OwnRows.of(node, read, family, horizon)
        if mode_of(node.chain.config).hides_updates:
            from ledgerfed.tasks.forecast.sums import NodeForecastSums

            return NodeForecastSums(node, rows)
        return NodeForecasting.of(
            node, rows, make_update=make_update, enough=news_rows, states_family=states_family
        )

    return make


def first_fit(agent: NodeAgent) -> tuple[PreparedSeries, LocalModel]:
    """Return a forecasting node's first series, and the model fitted to it; FitError: there is none."""
    rows = getattr(agent.task, "rows", None)
    if not isinstance(rows, OwnRows):
        raise FitError(f"node {agent.index} was given a task of its own, and fits no series")
    return rows.fits()[0]


@dataclass(eq=False)
class NodeForecasting(NodeTask):
    """The `NodeTask` of a member that forecasts; with `_enough` 0 it takes part in every round."""

    _chain: ChainView
    _signing: Signing
    _fetcher: Fetcher
    _reporter: Reporter
    _rows: OwnRows
    _behind: SeriesBehind
    _make_update: UpdateMaker
    _enough: int
    _states_family: Callable[[], bool]
    _found: Newest | None = None
    _certified: tuple[CertifiedRound, ...] | None = None
    _learnt: Newest | None = None

    @classmethod
    def of(
        cls,
        node: NodeContext,
        rows: OwnRows,
        behind: SeriesBehind | None = None,
        make_update: UpdateMaker = honest_update,
        enough: int = 1,
        states_family: Callable[[], bool] = lambda: True,
    ) -> NodeForecasting:
        """Return the task of a node with these rows; `enough` new rows of a series are new data."""
        behind = behind or SeriesBehind(node.chain, node.signing, node.reporter, rows)
        return cls(
            _chain=node.chain,
            _signing=node.signing,
            _fetcher=node.fetcher,
            _reporter=node.reporter,
            _rows=rows,
            _behind=behind,
            _make_update=make_update,
            _enough=enough,
            _states_family=states_family,
        )

    @property
    def rows(self) -> OwnRows:
        """The member's rows as last read."""
        return self._rows

    def has_changed(self) -> bool:
        return self._rows.has_changed()

    def renew(self) -> None:
        self._rows.renew()

    def may_send(self) -> bool:
        return self._behind.are_enough()

    def may_score(self) -> bool:
        names = (prepared.name for prepared in self._rows.series)
        return count_different(names) >= self._chain.config.min_series

    def news(self) -> object | None:
        if not self._enough:
            return self._chain.view.opened_at
        learnt = self._last_learnt()
        if learnt is not None and self._rows.newer_than(learnt) < self._enough:
            return None
        if not self._behind.have_news():
            return None
        if self._found is None or self._rows.newer_than(self._found) >= self._enough:
            self._found = self._rows.newest()
        return self._found

    def without_news(self) -> str:
        frequency = self._rows.series[0].train.basis.frequency
        last = frequency.label(np.datetime64(max(self._rows.newest().values()), "s"))
        return f"no new rows since {last}; forecasting goes on with the last model"

    def update(self, start: RoundStart) -> Update:
        self._rows.remember()
        made = self._updates(start)
        if self._make_update is not honest_update:
            return self._behind.update(made)
        return self._behind.update(made, model_to_theta(start.base), partial(unless_refused, start))

    def scores(self, index: int, given: RoundInput, held: frozenset[int]) -> tuple[int, ...]:
        scores = give_verdicts(self._rows.series, index, given, held)
        if self._chain.config.min_series == 1:
            return scores
        return blurred(scores, index, self._signing.secret_salt("blur"))

    def _updates(self, start: RoundStart) -> list[tuple[str, Update]]:
        """Return each series' name and update, without those that fail or spoil the sum."""
        contexts = self._reporter.counted("summing series", self._contexts(start))
        made = series_updates(start, contexts, self._make_update, self._rows.leave_out)
        tag = self._choose_tag({update.family for _, update in made})  # their sum has the tag of the first
        return [(prepared.name, replace(update, family=tag)) for prepared, update in made]

    def _choose_tag(self, tags: set[bytes]) -> bytes:
        """Return the tag of the family that the member states, given those of its series."""
        if not self._states_family():
            return NO_FAMILY
        return next(iter(tags)) if len(tags) == 1 else family_tag(MIXED_FAMILIES)

    def _contexts(self, start: RoundStart) -> list[TrainingContext]:
        """Return what each series' update is made from; report a drift."""
        contexts = training_contexts(
            self._rows.fits(),
            start.base,
            start.round,
            start.index,
            start.history,
            drift_share=start.config.gates.drift_share,
            declared=start.last is not None and start.last.drift.declared,
        )
        if any(context.drift for context in contexts):
            self._reporter.report(
                "drift",
                "the newest rows differ from what the global model expects: older ones count for less now",
            )
        return contexts

    def _last_learnt(self) -> Newest | None:
        """Return the newest row times behind the node's last certified update; None if there is none."""
        view = self._chain.view
        if self._certified is not view.certified:
            drafted = ((done, self._rows.behind(done)) for done in reversed(view.certified))
            known = (newest for done, newest in drafted if newest is not None and self._was_in(done))
            self._learnt = next(known, None)
            self._certified = view.certified
        return self._learnt

    def _was_in(self, done: CertifiedRound) -> bool:
        """Return whether the node's update of a round was opened; yes if nobody has the manifest."""
        if not self._fetcher.has(done.manifest):
            return True
        verdicts = self._fetcher.archive.manifest(done.manifest).verdicts
        return verdicts[self._chain.index].reason not in (Reason.ABSENT, Reason.WITHHELD)
