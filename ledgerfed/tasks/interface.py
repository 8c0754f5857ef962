"""The public names that a task in another package is written against (docs/interfaces/plug-ins.md)."""

from ledgerfed.membership.data_use import DataUse, Patients, Read, Role, Roles, WithdrawalEffect
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.message_plan import MessageSettings
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.sum_plan import SumSettings
from ledgerfed.node.rounds.message_rounds import Correspondent
from ledgerfed.node.runtime.messaging import MessageTask
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.summing import SummingTask, totals_of
from ledgerfed.node.runtime.task import MessageSeat, Recorder, Seat, Task
from ledgerfed.node.training.answers import Answers
from ledgerfed.options import setting
from ledgerfed.protocol.messages import Content, MessageLog, MessagePlan
from ledgerfed.protocol.totals import Ask, FixedPlan, Progress, Quantity
from ledgerfed.results.value import Curve, Estimate, ForestPlot, LineChart, Results, Table
from ledgerfed.tasks.network.clients.learner import Evaluated, Learner, Trained
from ledgerfed.tasks.network.founding import Genesis
from ledgerfed.tasks.network.own_learners import Learners
from ledgerfed.tasks.network.settings import NetworkDecisions as VectorSettings
from ledgerfed.tasks.network.vector_task import VectorTask
from ledgerfed.tasks.table_patients import table_patients

__all__ = [
    "Answers",
    "Ask",
    "Content",
    "Correspondent",
    "Curve",
    "DataUse",
    "Estimate",
    "Evaluated",
    "FixedPlan",
    "ForestPlot",
    "Founder",
    "Genesis",
    "Learner",
    "Learners",
    "LineChart",
    "MessageLog",
    "MessagePlan",
    "MessageSeat",
    "MessageSettings",
    "MessageTask",
    "Patients",
    "Progress",
    "Proposal",
    "Quantity",
    "Read",
    "Recorder",
    "Request",
    "Results",
    "Role",
    "Roles",
    "Seat",
    "Settings",
    "Site",
    "SumSettings",
    "SummingTask",
    "Table",
    "Task",
    "Trained",
    "VectorSettings",
    "VectorTask",
    "WithdrawalEffect",
    "setting",
    "table_patients",
    "totals_of",
]
