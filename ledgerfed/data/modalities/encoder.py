"""What an encoder is: it turns a member's table of one modality into features, a row for each case.

A third party registers a class like `Encoder` under the entry point group `ledgerfed.encoders`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol, runtime_checkable

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.patients.withdrawn import NOBODY, Withdrawn
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.encoding import Settings

if TYPE_CHECKING:
    import pandas as pd

Texts = npt.NDArray[np.object_]
Flags = npt.NDArray[np.bool_]


class Clock(StrEnum):
    """What `ds` holds: dates, as seconds since 1970; numbers, such as cycles; or there is no `ds`."""

    DATES = "dates"
    NUMBERS = "numbers"
    NONE = "none"


@dataclass(frozen=True, slots=True, eq=False)
class Cases:
    """Whom a prediction is made for, and when: `units` [n] as text, `times` [n], infinite without a clock.

    `zoned` says whether the dates were given with a time zone; None if that is not known. `since_entry` [n]
    is the time since the unit's entry in horizons, for a model whose hazard depends on it. `entry` [n] is
    the time of that entry where a table states it, and not finite elsewhere; only predictions have it.
    `owners` [n] name each case's patient or machine where several units are the rows of one
    (`repeated_patients`). `withheld` [n] says why a case of a prediction gets no risk, or is empty.
    """

    units: Texts
    times: Floats
    clock: Clock
    zoned: bool | None = None
    since_entry: Floats | None = None
    entry: Floats | None = None
    owners: Texts | None = None
    withheld: Texts | None = None

    def __len__(self) -> int:
        return len(self.units)

    def __getitem__(self, chosen: Flags | npt.NDArray[np.intp]) -> Cases:
        since_entry, entry = (None if one is None else one[chosen] for one in (self.since_entry, self.entry))
        owners, withheld = (None if one is None else one[chosen] for one in (self.owners, self.withheld))
        return Cases(
            self.units[chosen],
            self.times[chosen],
            self.clock,
            self.zoned,
            since_entry,
            entry,
            owners,
            withheld,
        )

    @property
    def clusters(self) -> Texts:
        """Each case's patient or machine [n]: what a fold, a random member or a bootstrap never splits."""
        return self.units if self.owners is None else self.owners


@dataclass(frozen=True, slots=True, eq=False)
class ModalityTable:
    """A modality as it was read: the unit and time of each row of `frame`; minus infinity is no time.

    `frame` has the other columns. `origin` names the table in messages, and `folder` is where relative paths
    of recordings and images start. `notes` say what was not read as it stands. `zoned` is as in `Cases`.
    `doubts` say of some columns why their cells must not be taken for numbers, such as an ambiguous 1.234.
    `kept` holds what the built-in encoders have derived from these rows; a copy begins without it.
    """

    origin: str
    frame: pd.DataFrame
    units: Texts
    times: Floats
    clock: Clock
    folder: Path = Path()
    notes: tuple[str, ...] = ()
    zoned: bool | None = None
    doubts: Mapping[str, str] = field(default_factory=dict)
    kept: dict[object, Any] = field(default_factory=dict, init=False, repr=False)

    def __getitem__(self, chosen: Flags | npt.NDArray[np.intp]) -> ModalityTable:
        frame = self.frame.iloc[chosen].reset_index(drop=True)
        return replace(self, frame=frame, units=self.units[chosen], times=self.times[chosen])


class Scale(StrEnum):
    """How a feature is brought to shared units.

    A MEASUREMENT is in the member's own unit, and may be skewed. A SCORE has no unit that members could
    differ in, such as a logarithm, a count or a correlation. A FLAG is 0 or 1. An EMBEDDING is one of many
    coordinates that mean nothing alone.
    """

    MEASUREMENT = "measurement"
    SCORE = "score"
    FLAG = "flag"
    EMBEDDING = "embedding"


@dataclass(frozen=True, slots=True)
class Feature:
    """One `statistic` of a `variable`, such as the mean of the heart rate; a level, for a category."""

    variable: str
    statistic: str = ""
    scale: Scale = Scale.MEASUREMENT

    @property
    def name(self) -> str:
        """The feature's name, unique within its modality."""
        if not self.statistic:
            return self.variable
        return f"{self.variable}{'=' if self.scale is Scale.FLAG else '.'}{self.statistic}"


@dataclass(frozen=True, slots=True, eq=False)
class Encoded:
    """The features of n cases: `values` [n, features], NaN where unknown.

    `present` [n] says which cases have the modality at all; `notes` say what of the table was not used.
    """

    features: tuple[Feature, ...]
    values: Floats
    present: Flags
    notes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Work:
    """Where encodings are cached, None for nowhere, and who is told (what, done, of how many).

    `withdrawn` returns the patients or machines that must not be encoded or used, as they are now.
    """

    cache: Path | None = None
    on_progress: Callable[[str, int, int], None] = lambda _what, _done, _total: None
    withdrawn: Callable[[], Withdrawn] = lambda: NOBODY


class Encoder(Protocol):
    """Turns a modality into features. A case's features use only what was known at its time."""

    name: str

    def settle(self, table: ModalityTable, chosen: Settings) -> Settings:
        """Return all settings: the `chosen` ones, and for the others what suits the founder's table.

        The settings alone decide which features there are, and their order.
        Raises:
            InvalidValueError: a setting is unknown or malformed, or the table is none for this encoder.
        """

    def weights(self, settings: Settings) -> str:
        """Return the hash of the weights that this machine would encode with; empty if there are none."""

    def encode(self, table: ModalityTable, cases: Cases, settings: Settings, work: Work) -> Encoded:
        """Return the features of the cases; InvalidValueError: the table cannot be used."""


@runtime_checkable
class FetchingEncoder(Protocol):
    """What an encoder may add if it can choose among weights, or download them."""

    def with_weights(self, settings: Settings, weights: str) -> Settings:
        """Return the settings by which this machine encodes with the weights that have this hash."""
