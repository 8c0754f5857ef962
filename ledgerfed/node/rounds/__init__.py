"""The program of one member's node: training, validating and relaying."""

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
