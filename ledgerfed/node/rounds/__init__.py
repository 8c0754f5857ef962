"""The program of one member's node: training, validating and relaying.

The route of an update. Paths are under this package, or else under ledgerfed.

1. The member's table becomes series (`data/tables/`).
2. New rows start a round (`round_trigger.py`).
3. Each series becomes regression rows, and the member's family is fitted
   (`tasks/forecast/model/training/local.py`, `data/regression/design.py`, `tasks/forecast/families/`).
4. The rows become sufficient statistics in integers, summed over the series
   (`tasks/forecast/model/training/update.py`, `data/regression/`).
5. The node journals the update and signs its commitment, the *leaf* (`trainer.py`, `protocol/leaf.py`).
6. The relayer seals the root of all leaves on the chain. Then nodes reveal (`relayer.py`, `witnesses.py`).
7. Validators apply gates V1 to V6, score each update on their hold-out rows, commit and reveal the scores
   (`validator.py`, `consensus/gates.py`, `tasks/forecast/model/training/scoring.py`).
8. Each validator decides: gates V7 and V8, weights, the global model, reputations (`consensus/decide.py`,
   `consensus/information/decision.py`, `consensus/aggregation/`).
9. A quorum signs the outcome, and the contract checks the certificate (`validator.py`,
   `contracts/rounds.vy`).
10. Indexer and auditor unfold the certificate by hash: manifest, evidence, updates (`store/indexer/`,
    `audit/`).
"""

from ledgerfed.membership.federation_file import FederationFile, read_federation_file, write_federation_file
from ledgerfed.node.rounds.agent import NodeAgent, run_rounds
from ledgerfed.node.rounds.context import Ports
from ledgerfed.node.rounds.reporting import Progress
from ledgerfed.node.rounds.service import NodeService
from ledgerfed.released import keep_released

__all__ = [
    "FederationFile",
    "NodeAgent",
    "NodeService",
    "Ports",
    "Progress",
    "read_federation_file",
    "run_rounds",
    "write_federation_file",
]

keep_released(__name__)
