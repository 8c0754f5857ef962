"""What a task says of a member's data: which parts it reads, and which patients stand behind them."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from enum import StrEnum
from typing import Final

from ledgerfed.display.wording import Wording, abridged, column_name, compose, join
from ledgerfed.protocol.encoding import Encoding

_HOLDS: Final = {
    "image": "images",
    "bands": "recordings",
    "events": "coded events",
    **dict.fromkeys(("static", "columns"), "attributes"),
    **dict.fromkeys(("window", "autoregression"), "measurements with their times"),
}
_OF_COLUMNS: Final = ("static", "columns", "window", "autoregression")
"""The encoders whose columns say what they read."""


@dataclass(frozen=True, slots=True)
class Read:
    """A `source` at a site, in words, and the `columns`, codes or channels of it that a study names."""

    source: str
    columns: tuple[str, ...] = ()

    def __str__(self) -> str:
        return str(self.in_words())

    def in_words(self) -> str:
        """Return the source with its columns; a page has the labels of those that are a `Wording`."""
        if not self.columns:
            return self.source
        names = join(", ", self.columns)
        number = f"{len(self.columns)} columns" if len(self.columns) > 1 else names
        return compose("{}: {}", self.source, abridged(names, number))


@dataclass(frozen=True, slots=True, kw_only=True)
class Role:
    """What a member in one role of a plan of messages gives and learns. Texts are clauses in lower case.

    Attributes:
        name: such as "a hospital".
        reads: what the task reads at such a member.
        gives: what leaves it.
        learns: what it gets from the study.
        shows: who learns what of its data.
        at_worst: the most that others can learn of one of its patients.
        details: what else it should know; the short form of a consent leaves these out.
    """

    name: str
    reads: tuple[Read, ...]
    gives: str
    learns: str
    shows: str
    at_worst: str
    details: tuple[str, ...] = ()

    def in_words(self) -> tuple[str, ...]:
        """Return a clause each on what it brings, sends, learns, shows and risks."""
        return (
            compose("{} brings {}", self.name, join("; ", (read.in_words() for read in self.reads))),
            compose("it sends {}", self.gives),
            compose("it gets {}", self.learns),
            self.shows,
            self.at_worst,
        )


@dataclass(frozen=True, slots=True, kw_only=True)
class Roles:
    """The two roles in a plan of messages.

    Attributes:
        proposer: that of the member who has proposed the study.
        invited: that of every other member.
        public: what anybody who has the messages, and no member's key, learns from them.
        limits: what is promised to neither.
    """

    proposer: Role
    invited: Role
    public: str
    limits: tuple[str, ...] = ()

    def own_first(self, *, is_proposer: bool) -> tuple[Role, Role]:
        """Return a member's own role, and then the other."""
        return (self.proposer, self.invited) if is_proposer else (self.invited, self.proposer)


@dataclass(frozen=True, slots=True, kw_only=True)
class DataUse:
    """What a task `reads` at a site, the `results` that it makes of that, and `how_often` it sends.

    `warnings` say what else the study discloses; a site reads them before it consents. A task on a plan
    of messages gives its `roles`, which then stand in place of all that is said of updates and sums; its
    `reads` are those of an invited member.
    """

    reads: tuple[Read, ...]
    results: tuple[str, ...] = ()
    how_often: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    roles: Roles | None = None


class KnownBy(StrEnum):
    """What tells a site's patients apart."""

    IDS = "ids"
    SERIES = "series"
    ROWS = "rows"
    NOTHING = "nothing"


@dataclass(frozen=True, slots=True, kw_only=True)
class Patients:
    """The `names` of a site's patients, machines or series: ids, or digests of rows that have none.

    `how` says in words what they are known by, or why by nothing.
    """

    known_by: KnownBy
    how: str
    names: frozenset[str] = frozenset()

    @property
    def count(self) -> int | None:
        """Their number; None if they cannot be counted."""
        return None if self.known_by is KnownBy.NOTHING else len(self.names)


@dataclass(frozen=True, slots=True, kw_only=True)
class WithdrawalEffect:
    """What the withdrawal of one patient has reached in a study.

    Attributes:
        is_left_out: whether the study's results are, or will be, without the patient.
        summary: what has happened, as a clause.
        remains: what stays of the patient, here or with others; a clause each.
    """

    is_left_out: bool
    summary: str
    remains: tuple[str, ...] = ()


def modality_reads(encodings: Iterable[Encoding]) -> tuple[Read, ...]:
    """Return what each of these modalities is read for; no encoder is loaded."""
    return tuple(Read(_source(one), tuple(map(column_name, columns_read(one)))) for one in encodings)


def columns_read(encoding: Encoding) -> tuple[str, ...]:
    """Return the columns, codes and channels that a modality is read for."""
    from ledgerfed.data.modalities.named import named_in  # not at a node's start

    age = ["the date of birth, for the age"] if encoding.settings.get("age") else []
    return *named_in(encoding.settings), *age


def modality_holds(encoding: Encoding) -> str:
    """Return what kind of data a modality has, such as "images"."""
    return _HOLDS.get(encoding.encoder, f"whatever the plug-in encoder {encoding.encoder!r} reads")


def _source(encoding: Encoding) -> str:
    holds = modality_holds(encoding)
    plain = encoding.name if encoding.encoder in _OF_COLUMNS else f"{encoding.name} ({holds})"
    return Wording(f"the modality {encoding.name!r}, if the site gives it ({holds})", f"from {plain}")
