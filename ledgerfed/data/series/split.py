"""Splits the end of a panel into three consecutive windows: [ ... | holdout | train | test ].

Rules:
- a window is a range of grid rows; the three do not overlap and the last ends with the panel;
- nothing of a later window may influence an earlier one: lags look back, statistics come from `train` only;
- on the holdout, the rows right before training, a validator scores other members' updates; no model is
  fitted to it, and it never leaves the node.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.data.series.panel import Panel
from ledgerfed.errors import InvalidValueError


@dataclass(frozen=True, slots=True)
class Window:
    """The grid rows `start` <= t < `stop`."""

    start: int
    stop: int

    def __post_init__(self) -> None:
        if not 0 <= self.start < self.stop:
            raise InvalidValueError(f"a window needs 0 <= start < stop, got {self.start} and {self.stop}")

    def __len__(self) -> int:
        return self.stop - self.start

    @property
    def rows(self) -> slice:
        """The window as a slice into arrays on the grid."""
        return slice(self.start, self.stop)


@dataclass(frozen=True, slots=True)
class Split:
    """The windows of a panel, in the order of time."""

    holdout: Window
    train: Window
    test: Window


def split(panel: Panel, holdout: int = 60, train: int = 60, test: int = 365) -> Split:
    """Split the end of a panel into three consecutive windows: holdout, train and test.

    Parameters
    ----------
    panel : Panel
        One series with its modalities, such as a station of `load_transit`.
    holdout : int, default 60
        The number of rows before training, on which a committee member scores others' updates.
    train : int, default 60
        The number of rows to train on.
    test : int, default 365
        The number of last rows.

    Returns
    -------
    Split
        The windows `holdout`, `train` and `test`, each with the rows `start` <= t < `stop`.

    Raises
    ------
    InvalidValueError
        A window is empty, or the panel is shorter than their sum.
    """
    end = len(panel)
    train_stop = end - test
    train_start = train_stop - train
    return Split(
        Window(train_start - holdout, train_start), Window(train_start, train_stop), Window(train_stop, end)
    )
