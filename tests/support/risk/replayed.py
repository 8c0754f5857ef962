"""A simulated risk federation as its nodes would see it."""

from dataclasses import replace

from ledgerfed.node.simulation.dry_run import TaskRun
from ledgerfed.results.risk.defences import Defences
from ledgerfed.tasks.risk.defaults import risk_configuration


class Ledger(TaskRun):
    """The rounds of a simulation again, with the documents that nodes would hold."""

    def __init__(self, fed, rules=7):
        config = replace(risk_configuration("t", fed.basis, len(fed.members)), rules=rules)
        super().__init__(config, [*fed.trained.tasks.values()])
        while not self.play().fit.converged and self.round < 30:
            pass
        self.opened = self._decided[-1][1]
        self.blobs = {**self._payloads, self.opened.hash(): self.opened.to_bytes()}

    def published(self, blobs=None) -> Defences:
        read = blobs or self.blobs.__getitem__
        return Defences.published(self.config, self.config.risk, self.last, self.models[-1], read)
