"""Connects risk prediction to a running node: builds the parts that `node.runtime.task.Task` asks for.

A member's *cohort* is the set of cases in its files. A node trains on it in one of two ways, and records the
results in both:

| part | when | what it does in a round |
|---|---|---|
| `open_learner` | updates are open | sends a Newton step, and scores the other members' steps |
| `prepare_summands` | secure aggregation | adds the member's *summand*, a vector, to a hidden sum |
| `create_recorder` | always | notes the certified result in the node's directory |

The first two work in two stages. They read the member's files at once, so that a fault in the files stops the
node at its start. They then hand back a factory, which the node calls when it has its `NodeContext`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.retired_rules import is_retired
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.task import Summands, TaskMaker
from ledgerfed.node.runtime.node_setup import member_data
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.member_record import continued
from ledgerfed.node.runtime.storage.withdrawal_record import read_record
from ledgerfed.node.runtime.task import Recorder, Seat
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import rules_of
from ledgerfed.tasks.risk.cohort_files import CohortFiles, told_files
from ledgerfed.tasks.risk.drift.watch import DriftWatch
from ledgerfed.tasks.risk.drift.without_training import WatchingRecorder
from ledgerfed.tasks.risk.kept_cohort import KeptCohort
from ledgerfed.tasks.risk.learner import NodeRisk
from ledgerfed.tasks.risk.member import RiskMember
from ledgerfed.tasks.risk.record import RiskRecord

BATCH_SECRET_PURPOSE: Final = "risk batches"
"""Names the member's secret that assigns its patients to batches. Another text would give another secret."""


@contextmanager
def open_learner(site: Site, config: FederationConfig) -> Iterator[TaskMaker]:
    """Read the member's files, and yield the factory of its task for open updates.

    It is a context manager because `Task.learner` is one; this task has nothing to close.

    Raises:
        ConfigurationError: the federation predicts no risks.
    """
    basis = _require_risk_basis(config)
    files = _read_cohort_files(site, config, for_secure_sums=False)

    def create_task(node: NodeContext) -> NodeRisk:
        return NodeRisk(node, basis, read=_watch_for_drift(site, files))

    yield create_task


def prepare_summands(site: Site, config: FederationConfig) -> Callable[[NodeContext], Summands]:
    """Read the member's files, and return the factory of its part in secure aggregation.

    Raises:
        ConfigurationError: the federation predicts no risks, or its noise gives less privacy than it states.
    """
    # Imported here, so that a node with open updates never loads the code of secure aggregation.
    from ledgerfed.tasks.risk.fit_calls import FitCalls
    from ledgerfed.tasks.risk.fits import NodeFits
    from ledgerfed.tasks.risk.model.secure.descent_task import DescentSums
    from ledgerfed.tasks.risk.model.secure.noise import require_guarantee
    from ledgerfed.tasks.risk.model.secure.sum_choice import spent_ids, sums_of

    files = _read_cohort_files(site, config, for_secure_sums=True)

    # The founder has stated an epsilon. Each member checks for itself that the agreed noise achieves it.
    if config.privacy is not None and config.privacy.noise is not None:
        require_guarantee(config.privacy.noise)

    def has_withdrawn(subjects: Sequence[str]) -> bool:
        """Return whether a patient of a batch has withdrawn consent; such a batch is not sent."""
        # The record is read each time, since a patient can withdraw while the node runs.
        withdrawn_patients = read_record(site.home).withdrawn
        patient_ids = spent_ids(config, subjects)
        return bool(withdrawn_patients.among(patient_ids).any())

    def create_summands(node: NodeContext) -> Summands:
        # If the files become unreadable later, the node goes on with the last cohort that it could read.
        cohort = KeptCohort(node.reporter, read=_watch_for_drift(site, files))

        # The secret outlasts a restart, so the patients are assigned to the same batches again.
        batch_secret = node.signing.lasting_secret(BATCH_SECRET_PURPOSE)
        sum_task = sums_of(config, cohort, batch_secret)

        # Without a schedule, each batch is due at once. The task ends when too few members have another.
        summands = Summands(
            task=sum_task, renew=cohort.renew, has_withdrawn=has_withdrawn, ends_without_batch=True
        )
        if not isinstance(sum_task, DescentSums):
            return summands

        # A fit by descent takes many sums over the same patients. `NodeFits` wraps the task to hold those
        # patients fixed. It is the schedule too, since it knows when the members have agreed on a new fit.
        fits = NodeFits(node, sum_task, FitCalls(node))
        return replace(summands, task=fits, schedule=fits)

    return create_summands


def create_recorder(site: Site, config: FederationConfig, seat: Seat) -> Recorder:
    """Write the member's record into the node's directory, and return what adds certified rounds to it."""
    # This start decides the files and options. The last model comes from the record of the earlier run.
    current_data = replace(member_data(site), index=seat.index)
    recorded_data = continued(site.home, current_data)
    recorder = RiskRecord(site.home, recorded_data, seat.names, seat.on_progress)
    if not is_retired(config.task_name, config.least_rules):
        return recorder

    # A model that is no longer trained has no learner to watch for drift, though its risks are still in use.
    files = _read_cohort_files(site, config, for_secure_sums=False)
    return WatchingRecorder(recorder, _watch_for_drift(site, files))


def _read_cohort_files(site: Site, config: FederationConfig, *, for_secure_sums: bool) -> CohortFiles:
    """Read the member's files, tell the member what they hold, and return what reads them again."""
    return told_files(
        home=site.home,
        source=site.source,
        places=site.modalities,
        basis=_require_risk_basis(config),
        tell=site.tell,
        hidden=for_secure_sums,
        rules=rules_of(config),
    )


def _watch_for_drift(site: Site, files: CohortFiles) -> DriftWatch:
    """Return a reader of the cohort that also measures drift whenever the cohort or the model has changed."""
    return DriftWatch(member=RiskMember(site.home), read=files, tell=site.tell)


def _require_risk_basis(config: FederationConfig) -> RiskBasis:
    """Return the federation's agreed outcome and predictors; ConfigurationError: it has another task."""
    if config.risk is None:
        raise ConfigurationError(f"{config.name!r} predicts no risks; start its node with `ledgerfed up`")
    return config.risk
