"""The *basis*: the agreed columns of a forecasting federation's linear regression.

Members' coefficients can be combined only if their columns mean the same. So the basis is part of the
federation's configuration, as a JSON *document*, and every update names it by its hash. A *channel* is one
covariate, and a *modality* the source of several, such as the weather.

Rules:
- the columns stand in this order: the target's past, channel terms, calendar terms, intercept;
- the target's past is some of its lags, for a model of the next row. For a model of any row up to a day
  ahead it is a fixed set of means and recent values (`direct` for hourly rows, `short_term` for shorter);
- the document contains everything that gives a column its meaning, in integers and strings only; its hash is
  the basis id, the schema of every update on it;
- target and channels are in units of the node's own mean and spread, which never leave it, unless the basis
  fixes a public centre or scale (an instrument's range, a clinical reference): then columns mean the same at
  a node whose own channel hardly varied;
- the encoders of modalities are part of the document only if there are any, and the rule of the grid only
  if it does not count seconds.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, fields, replace
from typing import Any

from ledgerfed.data.regression import short_term
from ledgerfed.data.regression.direct import COLUMNS
from ledgerfed.data.series.frequency import DAY, WEEK, YEAR, Frequency, Rule
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import document_hash, parse_canonical
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.hashing import require_range

STANDARD = "standard"
ANY = "any"
HELD = "held"
OBSERVED = "observed"
AGE = "age"
MEAN = "mean"
SD = "sd"
TRANSFORMS = (STANDARD, ANY, HELD, OBSERVED, AGE, f"{MEAN}:k", f"{SD}:k")
"""How a channel becomes a column; `ChannelTerm` explains each."""
PAST = "past"
"""The modality of the observed covariates that stand in the target's own table."""
WEEKDAYS = tuple(f"weekday:{day}" for day in range(7))
"""Calendar terms: 1 on that day of the week, Monday is 0; known ahead."""
CYCLES = {"day": DAY, "week": WEEK, "year": YEAR}
"""Periods of the calendar waves in seconds; a day and a week begin at 00:00 local time (of Monday)."""
MAX_HARMONIC = 12
WAVES = tuple(
    f"{wave}:{cycle}:{k}" for cycle in CYCLES for k in range(1, MAX_HARMONIC + 1) for wave in ("sin", "cos")
)
"""Calendar terms: sine and cosine with k periods in a cycle; known ahead."""
VARIATION = "variation"
"""A constant beside the waves of the year: the series' spread relative to its level (`design.py`). The
global model's precision then holds the members' mean of it, and so tells how large the waves are."""
MICRO = 1_000_000
"""A fixed centre or scale is given in millionths of the channel's unit."""
MAX_LAG = 1 << 16
_MAX_SPAN = 1 << 10


def fourier(cycle: str, harmonics: int = 1) -> tuple[str, ...]:
    """Return the calendar terms of a cycle's first waves, such as `sin:day:1` and `cos:day:1`."""
    return tuple(f"{wave}:{cycle}:{k}" for k in range(1, harmonics + 1) for wave in ("sin", "cos"))


@dataclass(frozen=True, slots=True)
class ChannelTerm:
    """One column of a basis that is made of covariates, the channels of a modality.

    Two transforms need a reading; a row without one is left out:

    - `standard` takes one channel in units of the node's own spread;
    - `any` takes several and is 1 where at least one of them is not zero, else 0.

    The others take one channel and are never missing, so that rarely measured channels, and modalities that
    some nodes lack, can be columns. A reading *stands* as long as it is valid:

    - `held` is the value that stands at that lag in units of the node's own spread, cut at 4 of them, and 0,
      the node's mean, where nothing stands;
    - `observed` is 1 where a reading stands, else 0;
    - `age` is 1 / (1 + periods since the reading), and 0 where nothing stands;
    - `mean:k` and `sd:k` are mean and population deviation of `held` over the readings that stand in the k
      grid steps up to that lag, and 0 if there is none.

    Attributes
    ----------
    modality : str
        The name of the covariates' source.
    channels : tuple of str
        The covariate's name; several only for the transform `any`.
    lag : int
        How many rows back the value is taken; 0 only for a modality that is known ahead.
    transform : str, default "standard"
        How the readings become a column, as listed above.
    scale : int, default 0
        A fixed spread, in millionths of the channel's unit; with 0, each node uses its own.
    centre : int, optional
        A fixed mean, in millionths of the channel's unit; by default each node uses its own.
    """

    modality: str
    channels: tuple[str, ...]
    lag: int
    transform: str = STANDARD
    scale: int = 0
    centre: int | None = None

    def __post_init__(self) -> None:
        _require_units(self.modality, self.scale, self.centre)
        require_range(f"the lag of {self.modality!r}", self.lag, 0, MAX_LAG)
        kind, colon, steps = self.transform.partition(":")
        if kind in (MEAN, SD) and colon:
            if not re.fullmatch("[1-9][0-9]{0,3}", steps) or not 2 <= int(steps) <= _MAX_SPAN:
                raise InvalidValueError(f"{self.transform!r} needs 2..{_MAX_SPAN} grid steps after the colon")
        elif self.transform not in TRANSFORMS:
            raise InvalidValueError(f"a transform is one of {list(TRANSFORMS)}, got {self.transform!r}")
        if not self.channels or (self.transform != ANY and len(self.channels) > 1):
            raise InvalidValueError(f"{self.transform!r} cannot take the channels {list(self.channels)}")

    @property
    def kind(self) -> str:
        """The transform without its number of steps."""
        return self.transform.partition(":")[0]

    @property
    def span(self) -> int:
        """How many grid steps the column uses, the last of them `lag` steps back."""
        return int(self.transform.partition(":")[2] or 1)

    @property
    def padded(self) -> bool:
        """Whether the column is 0, not missing, where there is no reading."""
        return self.transform not in (STANDARD, ANY)

    @property
    def name(self) -> str:
        """The column's name, such as `weather/temp@1` or `labs/lactate:held@1`."""
        suffix = f":{self.transform}" if self.padded else ""
        return f"{self.modality}/{'|'.join(self.channels)}{suffix}@{self.lag}"


def masked(modality: str, channel: str, lag: int) -> tuple[ChannelTerm, ...]:
    """Return the three columns `held`, `observed` and `age` of a channel that is often missing."""
    return tuple(ChannelTerm(modality, (channel,), lag, transform) for transform in (HELD, OBSERVED, AGE))


@dataclass(frozen=True, slots=True)
class Basis:
    """The columns of the federation's regression, on which all members agree: a target and what explains it.

    Attributes
    ----------
    target : str
        The name of what is forecast.
    unit : str
        The target's unit.
    period : int
        The mean distance of two rows, in seconds.
    lags : tuple of int
        The lags of the target that are columns.
    channels : tuple of ChannelTerm, optional
        The columns that are made of covariates.
    calendar : tuple of str, optional
        The calendar terms, such as "weekday:0" for Mondays or "sin:year:2" for a wave of half a year.
    intercept : bool, default True
        Whether the last column is a constant.
    hold : int, default 0
        Where a lag of the target is missing, the last value up to so many rows before it stands in. With 0,
        such a row is left out.
    scale : int, default 0
        A fixed spread of the target, in millionths of its unit; with 0, each node uses its own.
    centre : int, optional
        A fixed mean of the target, in millionths of its unit; by default each node uses its own.
    logarithm : bool, default False
        Whether members take the target in logarithms. It excludes `scale` and `centre`.
    ahead : int, default 0
        The number of rows in a day, for a model that forecasts each horizon up to a day directly. It has a
        fixed set of means and recent values in place of `lags`. With 0, the model forecasts the next row.
    encodings : tuple of Encoding, optional
        How each member makes the channels of a modality that has a source of its own.
    rule : Rule, default Rule.SECONDS
        What the grid counts: seconds, business days, months or plain steps.
    units : int, default 0
        With `ahead`, the number of random features, which suit rows shorter than an hour.
    last_week : bool, default False
        With `units`, whether two more columns hold how the same weekday differed from the others a week ago.
    """

    target: str
    unit: str
    period: int
    lags: tuple[int, ...]
    channels: tuple[ChannelTerm, ...] = ()
    calendar: tuple[str, ...] = ()
    intercept: bool = True
    hold: int = 0
    scale: int = 0
    centre: int | None = None
    logarithm: bool = False
    ahead: int = 0
    encodings: tuple[Encoding, ...] = ()
    rule: Rule = Rule.SECONDS
    units: int = 0
    last_week: bool = False

    def __post_init__(self) -> None:
        require_range("the period of a basis", self.period, 1, 1 << 40)
        Frequency.of(self.period, self.rule)
        if require_range("the units of a basis", self.units, 0, short_term.MOST_UNITS) or self.ahead:
            self._require_direct_columns()
        if not isinstance(self.last_week, bool) or (self.last_week and not self.units):
            raise InvalidValueError(
                f"last_week is false, or true in a basis with units; got {self.last_week!r}"
            )
        _require_units(self.target, self.scale, self.centre)
        if self.logarithm and (self.scale or self.centre is not None):
            raise InvalidValueError(f"{self.target!r} is taken in logarithms; pin neither scale nor centre")
        for lag in self.lags:
            require_range("a lag of the target", lag, 1, MAX_LAG)
        for term in self.calendar:
            if term not in (*WEEKDAYS, *WAVES, VARIATION):
                raise InvalidValueError(
                    f"no calendar term {term!r}; one of {list(WEEKDAYS)} or such as {WAVES[0]!r}"
                )
        require_range("the hold of a basis", self.hold, 0, MAX_LAG)
        if not self.names or len(set(self.names)) != len(self.names):
            raise InvalidValueError(f"a basis needs different columns, got {list(self.names)}")
        encoded = [encoding.name for encoding in self.encodings]
        if len(set(encoded)) < len(encoded) or PAST in encoded:
            raise InvalidValueError(f"modalities need different names, other than {PAST!r}; got {encoded}")

    def _require_direct_columns(self) -> None:
        """Raise InvalidValueError unless the other fields suit a basis with `ahead`."""
        if self.ahead * self.period != CYCLES["day"] or self.ahead < 2:
            raise InvalidValueError(
                f"rows are forecast up to a day ahead, {CYCLES['day'] / self.period:g} rows, got {self.ahead}"
            )
        if self.lags or self.hold or sum(term.lag > 0 for term in self.channels) > len(self.observed):
            raise InvalidValueError("a basis for every horizon has no lags, of the target or of channels")

    @property
    def frequency(self) -> Frequency:
        """The calendar rule of the grid."""
        return Frequency.of(self.period, self.rule)

    @property
    def measured(self) -> str:
        """What is forecast, with its unit where that says more: `riders in thousand/day`."""
        return f"{self.target} in {self.unit}" if self.unit not in ("", self.target) else self.target

    @property
    def past(self) -> int:
        """The number of columns for the target's past, which come first."""
        return len(self._direct_columns) if self.ahead else len(self.lags)

    @property
    def _direct_columns(self) -> tuple[str, ...]:
        return short_term.names(self.units, self.last_week) if self.units else COLUMNS

    @property
    def observed(self) -> dict[int, ChannelTerm]:
        """The terms of observed covariates, which are known only up to the present, by column number."""
        sources = {PAST, *(encoding.name for encoding in self.encodings)}
        terms = enumerate(self.channels, self.past)
        return {column: term for column, term in terms if term.modality in sources and term.lag}

    @property
    def yearly(self) -> dict[int, str]:
        """The waves of the year, by their position among all columns."""
        terms = enumerate(self.calendar, self.past + len(self.channels))
        return {column: term for column, term in terms if ":year:" in term}

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the columns, in order."""
        lags = tuple(f"{self.target}@{lag}" for lag in self.lags)
        if self.ahead:
            lags = tuple(f"{self.target}: {name}" for name in self._direct_columns)
        channels = tuple(term.name for term in self.channels)
        return lags + channels + self.calendar + (("intercept",) if self.intercept else ())

    @property
    def width(self) -> int:
        """The number of columns d."""
        return len(self.names)

    @property
    def reach(self) -> int:
        """How many grid steps a row looks back.

        With `ahead` two days, and with `units` a few rows; further values are used if there are any.
        """
        if self.units:
            return max((short_term.RECENT, *(term.lag for term in self.channels)))
        if self.ahead:
            return 2 * self.ahead
        lags = (lag + self.hold for lag in self.lags)
        return max((0, *lags, *(term.lag + term.span - 1 for term in self.channels)))

    @property
    def basis_id(self) -> bytes:
        """The keccak-256 of the canonical document (32 bytes)."""
        return document_hash(self.document())

    def without_year(self) -> Basis:
        """Return the basis of a seasonally adjusted series.

        Returns
        -------
        Basis
            The basis without the waves of the year, and without the term "variation" that goes with them.
        """
        dropped = (*self.yearly.values(), VARIATION)
        return replace(self, calendar=tuple(term for term in self.calendar if term not in dropped))

    def document(self) -> dict[str, Any]:
        """Return the basis as it is stored and hashed.

        Returns
        -------
        dict
            A JSON object of integers, strings and Booleans.
        """
        target = {"lags": list(self.lags), "name": self.target, "unit": self.unit}
        return {
            "calendar": list(self.calendar),
            "channels": [
                {
                    "channels": list(term.channels),
                    "lag": term.lag,
                    "modality": term.modality,
                    "transform": term.transform,
                }
                | _fields_unlike_default(term, "scale", "centre")
                for term in self.channels
            ],
            **({"encodings": [e.document() for e in self.encodings]} if self.encodings else {}),
            "intercept": self.intercept,
            "period": self.period,
            **({} if self.rule is Rule.SECONDS else {"rule": self.rule.value}),
            "target": target
            | _fields_unlike_default(
                self, "hold", "logarithm", "ahead", "scale", "centre", "units", "last_week"
            ),
        }

    @staticmethod
    def from_bytes(data: bytes) -> Basis:
        """Read a basis as a federation's configuration holds it.

        Parameters
        ----------
        data : bytes
            The canonical JSON of its document.

        Returns
        -------
        Basis
            The basis.

        Raises
        ------
        InvalidValueError
            The bytes are not canonical, or not the document of a basis.
        """
        return Basis.from_document(parse_canonical(data))

    @staticmethod
    def from_document(document: Mapping[str, Any]) -> Basis:
        """Read a basis from its document.

        Parameters
        ----------
        document : mapping
            What `document` has returned.

        Returns
        -------
        Basis
            The basis.

        Raises
        ------
        InvalidValueError
            Keys are missing or unknown, or a value is not allowed.
        """
        try:
            target = {**document["target"]}
            basis = Basis(
                target.pop("name"),
                target.pop("unit"),
                document["period"],
                tuple(target.pop("lags")),
                tuple(ChannelTerm(**{**t, "channels": tuple(t["channels"])}) for t in document["channels"]),
                tuple(document["calendar"]),
                document["intercept"],
                encodings=tuple(map(Encoding.from_document, document.get("encodings", ()))),
                rule={rule.value: rule for rule in Rule}[document.get("rule", Rule.SECONDS.value)],
                **target,
            )
        except (KeyError, TypeError, AttributeError) as error:
            raise InvalidValueError(f"not the document of a basis: {error!r}") from error
        if basis.document() != document:
            raise InvalidValueError("the document of the basis holds more than a basis; remove unknown keys")
        return basis


def _require_units(name: str, scale: int, centre: int | None) -> None:
    require_range(f"the scale of {name!r}", scale, 0, (1 << 53) - 1)
    if centre is not None:
        require_range(f"the centre of {name!r}", centre, -(1 << 53) + 1, (1 << 53) - 1)


def _fields_unlike_default(item: Basis | ChannelTerm, *names: str) -> dict[str, int]:
    """Return those of the fields that do not have their default."""
    values = {field.name: getattr(item, field.name) for field in fields(item) if field.name in names}
    defaults = {field.name: field.default for field in fields(item)}
    return {name: value for name, value in values.items() if value != defaults[name]}
