"""Watches for drift at a node that no longer trains a model, since the model's risks are still in use."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ledgerfed.tasks.risk.kept_cohort import KeptCohort

if TYPE_CHECKING:
    from ledgerfed.node.rounds.agent import NodeAgent
    from ledgerfed.node.runtime.task import Recorder
    from ledgerfed.protocol.manifest import Manifest
    from ledgerfed.tasks.risk.drift.watch import DriftWatch


class WatchingRecorder:
    """A `recorder` that also calls the `watch` between rounds, as a member's learner otherwise does."""

    def __init__(self, recorder: Recorder, watch: DriftWatch) -> None:
        self._recorder = recorder
        self._watch = watch
        self._cohort: KeptCohort | None = None

    def after_round(self, manifest: Manifest, /) -> None:
        """Keep a certified round's results."""
        self._recorder.after_round(manifest)

    def look(self, agent: NodeAgent, /) -> None:
        """Measure the drift if the member's files or the model have changed."""
        self._recorder.look(agent)
        if self._cohort is None:
            self._cohort = KeptCohort(agent.node.reporter, self._watch)
        self._cohort.renew()
