"""The parts of a running node that predicts risks, as `runtime.task.Task` asks for them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from ledgerfed.errors import ConfigurationError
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
from ledgerfed.tasks.risk.cohort_files import told_files
from ledgerfed.tasks.risk.drift.watch import DriftWatch
from ledgerfed.tasks.risk.kept_cohort import KeptCohort
from ledgerfed.tasks.risk.learner import NodeRisk
from ledgerfed.tasks.risk.member import RiskMember
from ledgerfed.tasks.risk.record import RiskRecord

BATCHES: Final = "risk batches"
"""The purpose of the secret that decides which patients go into which sum."""


@contextmanager
def learner(site: Site, config: FederationConfig) -> Iterator[TaskMaker]:
    """Read the member's files, and yield what makes its open updates and scores from them."""
    basis = _basis_of(config)
    files = told_files(site.home, site.source, site.modalities, basis, site.tell, rules=rules_of(config))
    yield lambda node: NodeRisk(node, basis, DriftWatch(RiskMember(site.home), files, site.tell))


def summands(site: Site, config: FederationConfig) -> Callable[[NodeContext], Summands]:
    """Read the member's files, and return what makes its part in each secure sum from them."""
    from ledgerfed.tasks.risk.fit_calls import FitCalls
    from ledgerfed.tasks.risk.fits import NodeFits
    from ledgerfed.tasks.risk.model.descent_task import DescentSums
    from ledgerfed.tasks.risk.model.sum_choice import spent_ids, sums_of

    files = told_files(
        site.home,
        site.source,
        site.modalities,
        _basis_of(config),
        site.tell,
        hidden=True,
        rules=rules_of(config),
    )
    if config.privacy is not None and config.privacy.noise is not None:
        from ledgerfed.tasks.risk.model.noise import require_guarantee

        require_guarantee(config.privacy.noise)

    def has_withdrawn(subjects: Sequence[str]) -> bool:
        return bool(read_record(site.home).withdrawn.among(spent_ids(config, subjects)).any())

    def make(node: NodeContext) -> Summands:
        cohort = KeptCohort(node.reporter, DriftWatch(RiskMember(site.home), files, site.tell))
        sums = sums_of(config, cohort, node.signing.lasting_secret(BATCHES))
        fits = NodeFits(node, sums, FitCalls(node)) if isinstance(sums, DescentSums) else None
        return Summands(
            task=fits or sums,
            schedule=fits,
            renew=cohort.renew,
            has_withdrawn=has_withdrawn,
            ends_without_batch=True,
        )

    return make


def recorder(site: Site, config: FederationConfig, seat: Seat) -> Recorder:
    """Return what notes each certified round; it continues the record in the node's directory."""
    del config
    data = continued(site.home, replace(member_data(site), index=seat.index))
    return RiskRecord(site.home, data, seat.names, seat.on_progress)


def _basis_of(config: FederationConfig) -> RiskBasis:
    if config.risk is None:
        raise ConfigurationError(f"{config.name!r} predicts no risks; start its node with `ledgerfed up`")
    return config.risk
