"""The public names that a task in another package is written against (docs/architecture.md)."""

from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.settings import Settings
from ledgerfed.neural.learner import Evaluated, Learner, Trained
from ledgerfed.runtime.proposal import Proposal, Request
from ledgerfed.runtime.site import Site
from ledgerfed.runtime.task import Recorder, Seat, Task
from ledgerfed.tasks.network.founding import Genesis
from ledgerfed.tasks.network.own_learners import Learners
from ledgerfed.tasks.network.settings import NetworkDecisions as VectorSettings
from ledgerfed.tasks.network.vector_task import VectorTask

__all__ = [
    "Evaluated",
    "Founder",
    "Genesis",
    "Learner",
    "Learners",
    "Proposal",
    "Recorder",
    "Request",
    "Seat",
    "Settings",
    "Site",
    "Task",
    "Trained",
    "VectorSettings",
    "VectorTask",
]
