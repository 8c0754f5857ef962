"""The privacy mode in which only the sum of the members' updates is opened."""

from __future__ import annotations

from ledgerfed.consensus.secure.roster import roster_of
from ledgerfed.node.evidence_pool import Notebook
from ledgerfed.node.privacy import ModeSteps, unfit_task
from ledgerfed.node.task import NodeTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence


class SecureSum:
    """The `Mode` of secure sums: scores are receipts for shares, and the evidence has the opened sum."""

    hides_updates = True
    reveals_at_once = True

    def steps(self, config: FederationConfig, task: NodeTask) -> ModeSteps:
        if not isinstance(task, ModeSteps):
            raise unfit_task(config, "are hidden")
        return task

    def anchorable(self, notebook: Notebook) -> RoundEvidence:
        """Return the commitments with their receipts; there are none until the receipts make a roster."""
        receipts = tuple(notebook.reveals[index] for index in sorted(notebook.reveals))
        if not roster_of(notebook.config, notebook.reveals.values()):
            receipts = ()
        commitments = tuple(notebook.commitments[receipt.index] for receipt in receipts)
        return notebook.fragment(commitments=commitments, reveals=receipts)

    def is_complete(self, notebook: Notebook) -> bool:
        return notebook.opened is not None

    def extra_bytes(self, config: FederationConfig) -> int:
        return config.gates.max_payload_bytes * 2 * (config.faults + 1)
