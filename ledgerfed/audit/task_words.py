"""The words in which an audit speaks of a federation's task, such as forecasting or risk prediction.

They name the task's results, and say what its audit bundle, the archive of its history, shows of people.
The bundle holds either every member's update in the open, or under secure aggregation only their sums.

Rules:
- `BY_TASK` has a row for every built-in task, and no default;
- all plug-ins, the tasks of other packages, share one row, which assumes nothing about their data or models.
  No plug-in's code is loaded.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import NETWORK
from ledgerfed.protocol.task import CONSORTIUM, FORECAST, LINKED, RISK, STATISTICS, TRANSFORMER


@dataclass(frozen=True, slots=True, kw_only=True)
class TaskWords:
    """The words for one task.

    Attributes:
        results: what members get from its model, as a plural noun.
        of_open_updates: sentences on what a bundle with open updates shows of the people in the data.
        sums_show: what sums without differential privacy can show of them, to follow "they can show".
    """

    results: str
    of_open_updates: str
    sums_show: str = "a member's rows, if few stand behind a sum"


_OF_EXAMPLES: Final = (
    "Treat the audit bundle as personal data if the examples are about people. It holds every member's "
    "update in the open, and "
)
_NETWORK: Final = TaskWords(
    results="predictions",
    of_open_updates=f"{_OF_EXAMPLES}training examples can be rebuilt from such updates.",
)
_DISTILLATION: Final = replace(
    _NETWORK,
    of_open_updates=f"{_OF_EXAMPLES}predictions on a public data set can show what a member trained on.",
)
_PLUG_IN: Final = TaskWords(
    results="results",
    of_open_updates=(
        "Treat the audit bundle as personal data if the members' data are about people. It holds every "
        "member's update in the open, and what an update shows depends on the plug-in."
    ),
)
BY_TASK: Final = {
    FORECAST: TaskWords(
        results="forecasts",
        of_open_updates=(
            "The audit bundle is personal data if the series are about people. It holds every member's "
            "update in the open: these exact sums show patterns and single values of a series, and whether "
            "a known person is behind them."
        ),
        sums_show="a series, if few stand behind a sum",
    ),
    RISK: TaskWords(
        results="risk estimates",
        of_open_updates=(
            "The audit bundle is personal data if the cases are people. It holds every member's update in "
            "the open: whoever has a patient's record can tell whether the patient is behind an update, and "
            "read the outcome."
        ),
        sums_show="whether a known patient is in the data, and the outcome",
    ),
    NETWORK: _NETWORK,
    TRANSFORMER: _NETWORK,
    CONSORTIUM: TaskWords(
        results="results",
        of_open_updates="The audit bundle of a consortium has its members' addresses, and no data.",
    ),
    LINKED: TaskWords(
        results="results",
        of_open_updates=(
            "Treat the audit bundle as personal data if the users are people. It holds every member's "
            "messages, which are encrypted or blinded."
        ),
    ),
    STATISTICS: TaskWords(
        results="results",
        of_open_updates=(
            "The audit bundle is personal data if the rows are about people. It holds every member's own "
            "counts and sums in the open: the least cell size protects only the totals, and a member's cell "
            "may be one patient."
        ),
        sums_show="a patient's values, by the difference between two analyses, and who is in the data",
    ),
}


def words_of(config: FederationConfig) -> TaskWords:
    """Return the words for a federation's task."""
    if config.plug_in is not None:
        return _PLUG_IN
    # With a public data set, members exchange their predictions on it in place of weights.
    if config.network is not None and config.network.public is not None:
        return _DISTILLATION
    return BY_TASK[config.task_name]
