"""What the founder of a federation decides; the configuration on the chain follows from it.

A partner receives the decisions with its invitation and checks its own table against them before it joins.
"""

from __future__ import annotations

from dataclasses import MISSING, dataclass, fields, replace
from math import ceil
from typing import Any, Final, Self

from ledgerfed.errors import InvalidValueError, shown_url
from ledgerfed.exchange import Basis
from ledgerfed.exchange.basis import ANY, HELD, PAST, VARIATION, ChannelTerm
from ledgerfed.exchange.features import shared_columns
from ledgerfed.exchange.observed import Observed
from ledgerfed.ledger.endpoint import is_endpoint
from ledgerfed.limits import MOST_HORIZON
from ledgerfed.membership.defaults import WINDOWS, configuration, forecast_privacy
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.network.links import DEGREE, FULL, Links
from ledgerfed.protocol.configuration import MAX_SERIES, FederationConfig, Windows
from ledgerfed.protocol.document import Record, field_names, plain, without_unset
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.hashing import require_range
from ledgerfed.series.frequency import YEAR, Frequency, Rule
from ledgerfed.tables.dataframe import KNOWN
from ledgerfed.tables.member import Source
from ledgerfed.tables.public_holidays import PUBLIC_HOLIDAY, has_holidays, require_country

FEWEST_MEMBERS: Final = 4
"""A committee of four tolerates one faulty member; a smaller one tolerates none."""
MOST_MEMBERS: Final = 1024
"""The contract's limit."""
MOST_FOUNDERS: Final = 200
"""The most that fit into the transaction that founds a federation: 15.2 M gas, where public chains allow
16.7 M (EIP-7825). Others join later, 64 at a time."""
ROOM: Final = 2
"""Levels of the Merkle trees beyond what the founding members need, so that four times as many fit."""
DEEPEST_FORK: Final = 256
"""A member that was left out proves it within the fork's depth, and the EVM knows so many blocks' hashes."""
FEWEST_BLOCKS: Final = 12
"""The shortest window: a transaction may take several blocks."""
LONGEST: Final = {"name": 64, "target": 32_767}
"""In characters; a column's name may fill a cell of Excel."""
LONGEST_STEP: Final = 100 * YEAR
VARIATION_IS_TOLD: Final = (
    "updates also disclose the ratio of a series' spread to its level, but neither the level nor the spread"
)
_USUAL: Final = {"observed": [], "encodings": [], "rule": Rule.SECONDS.value, "country": "", "yearly": False}
"""Keys that are written only if they have another value: earlier releases refuse them."""


class Terms(Record):
    """The decisions that federations of every task have: on members, network and chains."""

    __slots__ = ()
    name: str
    target: str
    members: int
    most: int
    topology: str
    degree: int
    anchor_every: int
    anchor_chain: str
    fork_depth: int
    closed: bool
    leaves_on_chain: bool
    privacy: SecureSettings | None

    def require_terms(self) -> None:
        """Raise InvalidValueError unless these decisions are valid."""
        for what, longest in LONGEST.items():
            value = getattr(self, what)
            if not isinstance(value, str) or not value.strip() or len(value) > longest:
                raise InvalidValueError(f"{what} is a text of 1 to {longest} characters, got {value!r:.200}")
        for what in ("closed", "leaves_on_chain"):
            if not isinstance(getattr(self, what), bool):
                raise InvalidValueError(f"{what} is true or false, got {getattr(self, what)!r}")
        require_range("fork_depth", self.fork_depth, 1, DEEPEST_FORK)
        Links(self.topology, self.degree)
        require_range("anchor_every", self.anchor_every, 0, 1 << 16)
        url = self.anchor_chain
        if not isinstance(url, str) or is_endpoint(url) != bool(self.anchor_every):
            raise InvalidValueError(
                "anchor_chain is the URL of a chain if anchor_every is not 0, else empty; got "
                f"{shown_url(str(url))!r}"
            )
        if not FEWEST_MEMBERS <= self.members <= MOST_FOUNDERS:
            raise InvalidValueError(
                f"a federation is founded with {FEWEST_MEMBERS} to {MOST_FOUNDERS} members, got "
                f"{self.members}; with fewer, nobody can tell which one is faulty, and more can join later"
            )
        require_range("most", self.most, FEWEST_MEMBERS, MOST_MEMBERS)
        if self.privacy is not None:
            self.privacy.require_fit(self.members)

    def in_force(self, config: FederationConfig, members: int) -> Self:
        """Return the decisions with the privacy of a founded federation, which has so many members now."""
        record: Any = self
        found: Self = replace(record, privacy=None)
        if config.privacy is not None:
            members = min(members, MOST_FOUNDERS)
            privacy = SecureSettings.in_force(config, config.privacy, members)
            found = replace(record, privacy=privacy, members=members)
        return found

    def document(self) -> dict[str, Any]:
        """Return the JSON object; earlier releases refuse the key `privacy`, so only secure sums have it."""
        return without_unset(Record.document(self), ("privacy",))

    def applied(self, config: FederationConfig, block_seconds: float) -> FederationConfig:
        """Return a default configuration with these decisions, on a chain with this block time."""
        wanted = max((self.most - 1).bit_length(), config.depth + ROOM)
        return replace(
            config,
            depth=min(wanted, (MOST_MEMBERS - 1).bit_length()),
            windows=windows(block_seconds, self.fork_depth),
            leaves_on_chain=self.leaves_on_chain,
        )

    @classmethod
    def unknown_keys(cls, document: object) -> list[str]:
        """Return the keys of a JSON object that are no decisions; a later release may know them."""
        known = {*field_names(cls), *cls.CONSTANTS}
        return sorted(document.keys() - known) if isinstance(document, dict) else []

    @classmethod
    def from_document(cls, document: object) -> Self:
        """Read a JSON object, in which keys with a default may be missing."""
        record: Any = cls
        usual = {field.name: plain(field.default) for field in fields(record) if field.default is not MISSING}
        return cls.completed(usual | document if isinstance(document, dict) else document)


@dataclass(frozen=True, slots=True)
class Decisions(Terms):
    """The founder's decisions, as `federation.toml` explains them (`founding.file`); times are in seconds.

    The reasons are in ADR 25, ADR 29 (`min_series`), ADR 46 (`anchor_every`) and docs/forecasting.md.
    `encodings` are those of the modalities in `observed`; the founder's node makes them from its files.
    `rule` is what the rows count, and `step` their mean distance (`series.frequency`). The public holidays
    of `country` apply to members that name none of their own.
    """

    name: str
    target: str
    unit: str
    step: int
    columns: tuple[str, ...]
    flags: tuple[str, ...]
    rows: int
    horizon: int
    every: int
    members: int
    most: int = 64
    min_series: int = 1
    logarithm: bool = False
    magnitude: int | None = None
    topology: str = FULL
    degree: int = DEGREE
    anchor_every: int = 0
    anchor_chain: str = ""
    fork_depth: int = WINDOWS.challenge
    closed: bool = False
    leaves_on_chain: bool = False
    observed: tuple[Observed, ...] = ()
    encodings: tuple[Encoding, ...] = ()
    rule: Rule = Rule.SECONDS
    country: str = ""
    yearly: bool = False
    privacy: SecureSettings | None = None

    def __post_init__(self) -> None:
        self.require_terms()
        if self.magnitude is not None:
            require_range("magnitude", self.magnitude, -30, 30)
        require_range("step", self.step, 1, LONGEST_STEP)
        require_range("rows", self.rows, 2, 1 << 20)
        require_range("horizon", self.horizon, 1, MOST_HORIZON)
        require_range("every", self.every, 1, LONGEST_STEP)
        require_range("min_series", self.min_series, 1, MAX_SERIES)
        for what in ("logarithm", "yearly"):
            if not isinstance(getattr(self, what), bool):
                raise InvalidValueError(f"{what} is true or false, got {getattr(self, what)!r}")
        self._require_calendar()
        for what in ("columns", "flags"):
            if not all(isinstance(name, str) and name for name in getattr(self, what)):
                raise InvalidValueError(f"{what} is a list of column names, got {getattr(self, what)!r}")
        names = (self.target, *self.columns, *self.flags, *(covariate.name for covariate in self.observed))
        if len(set(names)) < len(names):
            raise InvalidValueError(f"a column is named twice in {', '.join(names)}; name each once")

    def in_force(self, config: FederationConfig, members: int) -> Self:
        """Return the decisions with the privacy and the `min_series` of a founded federation."""
        return replace(Terms.in_force(self, config, members), min_series=config.min_series)

    def _require_calendar(self) -> None:
        frequency = self.frequency
        if not isinstance(self.country, str):
            raise InvalidValueError(f'country is a code such as "DE" or "DE-BY", got {self.country!r}')
        if self.country:
            require_country(self.country)
        if self.country and not has_holidays(frequency):
            raise InvalidValueError(
                f"public holidays need dated rows at most a week apart, and step is {frequency}; "
                "leave country out"
            )

    @property
    def frequency(self) -> Frequency:
        """The calendar rule of the rows."""
        return Frequency.of(self.step, self.rule)

    @property
    def tells_variation(self) -> bool:
        """Whether `yearly` has an effect on the basis; then VARIATION_IS_TOLD. It needs the `encodings`."""
        return VARIATION in self.basis().calendar

    @property
    def news_rows(self) -> int:
        """How many new rows make another round worth its gas."""
        return max(1, self.every // self.step)

    @property
    def modalities(self) -> tuple[str, ...]:
        """The names of the modalities that have a feature among the observed covariates."""
        return tuple(dict.fromkeys(one.modality for one in self.observed if one.modality != PAST))

    def source_of(self, own: Source) -> Source:
        """Return a member's source with the federation's country, unless it names one."""
        return replace(own, country=own.country or self.country or None)

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        found = Terms.document(self).items()
        return {key: value for key, value in found if key not in _USUAL or value != _USUAL[key]}

    def basis(self) -> Basis:
        """Return the columns of the shared model."""
        numbers = [ChannelTerm(KNOWN, (name,), 0, HELD) for name in self.columns]
        flags = [ChannelTerm(KNOWN, (name,), 0, ANY) for name in self.flags]
        known = [*numbers, *flags, *[PUBLIC_HOLIDAY] * bool(self.country)]
        return shared_columns(
            *(self.target, self.unit, self.frequency, self.rows, known),
            logarithm=self.logarithm,
            observed=self.observed,
            encodings=self.encodings,
            yearly=self.yearly,
        )

    def configuration(self, members: int, block_seconds: float) -> FederationConfig:
        """Return the configuration for `members` founding members on a chain with this block time."""
        config = self.applied(configuration(self.name, self.basis(), members), block_seconds)
        config = replace(config, min_series=self.min_series)
        if self.privacy is None:
            return config
        return self.privacy.applied(config, forecast_privacy(self.basis(), self.rows))


def windows(block_seconds: float, fork_depth: int = WINDOWS.challenge) -> Windows:
    """Return a round's windows in blocks, as many seconds long as those of `terms.WINDOWS`.

    The windows in which a member can object, after the seal and after the certificate, are as long as forks
    are deep: an objection may be on a branch of the chain that is given up.
    """

    def blocks(seconds: int) -> int:
        return max(FEWEST_BLOCKS, ceil(seconds / block_seconds))

    return replace(
        WINDOWS,
        commit=blocks(WINDOWS.commit),
        score=blocks(WINDOWS.score),
        certify=blocks(WINDOWS.certify),
        force=fork_depth,
        challenge=fork_depth,
    )
