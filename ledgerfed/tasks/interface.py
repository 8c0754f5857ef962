"""The public names that a task in another package is written against (docs/architecture.md)."""

from ledgerfed.measures.results import Curve, Estimate, ForestPlot, LineChart, Results, Table
from ledgerfed.membership.data_use import DataUse, Patients, Read
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.sum_plan import SumSettings
from ledgerfed.neural.learner import Evaluated, Learner, Trained
from ledgerfed.options import setting
from ledgerfed.protocol.totals import Ask, FixedPlan, Progress, Quantity
from ledgerfed.runtime.proposal import Proposal, Request
from ledgerfed.runtime.site import Site
from ledgerfed.runtime.summing import SummingTask, totals_of
from ledgerfed.runtime.task import Recorder, Seat, Task
from ledgerfed.tasks.network.founding import Genesis
from ledgerfed.tasks.network.own_learners import Learners
from ledgerfed.tasks.network.settings import NetworkDecisions as VectorSettings
from ledgerfed.tasks.network.vector_task import VectorTask
from ledgerfed.tasks.table_patients import table_patients
from ledgerfed.training.answers import Answers

__all__ = [
    "Answers",
    "Ask",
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
    "Patients",
    "Progress",
    "Proposal",
    "Quantity",
    "Read",
    "Recorder",
    "Request",
    "Results",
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
    "setting",
    "table_patients",
    "totals_of",
]
