"""The public names that a task in another package is written against (docs/architecture.md)."""

from ledgerfed.membership.settings import Settings
from ledgerfed.membership.settings_file import Founder
from ledgerfed.neural.learner import Evaluated, Learner, Trained
from ledgerfed.runtime.proposal import Proposal, Request
from ledgerfed.runtime.task import Recorder, Seat, Site, Task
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
