"""A founder's `federation.toml` as values, and the parts of it that a task reads and writes."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.modality_tables import (
    ModalitySettings,
    Places,
    spelled,
)
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.own_port import ONE, THREE, OwnPorts
from ledgerfed.membership.secure_settings import AUTO, SecureSettings, mode_of
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.table_options import OPTIONS
from ledgerfed.options import settings_of
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.task import task_in_settings
from ledgerfed.transport import Links
from ledgerfed.transport.peer import is_loopback
from ledgerfed.transport.tunnel.address import PREFIX

NO_TABLE: Final = Source("")
"""The source of a member whose own code reads its data."""
MIN_CASES: Final = """\
min_cases = {min_cases}  # a member with fewer rows, or subjects, in a batch sits it out
"""
_PRIVACY: Final = """\
privacy = {privacy}  # "open": members read each other's updates; "secure-sum": only sums. It never changes
"""
_AUTO_PRIVACY: Final = """\
privacy = "auto"  # "secure-sum", which opens only sums; two members must say so, or "open". It never changes
"""
_SECURE: Final = """\
holders = {holders}  # 4 to 13 hold shares, over a third can read updates; all of 2 or 3. "auto": 7, or all
"""
_LEAST_MEMBERS: Final = """\
min_members = {min_members}  # no sum of fewer members is opened; "auto": 5 with 7 holders, 3 with 3 to 6
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class FounderFile:
    """A founder's file at `path`, as a task gets it.

    `shared` has the keys above `[own]` but for `task` and those of `privacy`, and `written` names them all.
    """

    path: Path
    shared: Mapping[str, Any]
    written: frozenset[str]
    own: Mapping[str, Any]
    modalities: Mapping[str, ModalitySettings]
    privacy: SecureSettings | None

    def table(self, target: str | None = None) -> Source:
        """Return the founder's table; a relative path starts at the file's directory."""
        place = self.own.get("data")
        if not isinstance(place, str) or not place:
            raise InvalidValueError(f"data in [own] names your table, got {place!r}")
        if "://" not in place:
            place = str(self.path.parent / place)
        options: dict[str, Any] = {name: self.own.get(name) for name in OPTIONS}
        return Source(place, target, **options)

    def optional_table(self) -> Source:
        """Return the founder's table, or NO_TABLE if the file names none."""
        return self.table() if "data" in self.own else NO_TABLE

    def optional_client(self) -> OwnClient | None:
        """Return the founder's code and options under `[own]`; None if the file has neither."""
        given = {name: self.own[name] for name in field_names(OwnClient) if name in self.own}
        return OwnClient(**given).resolved(self.path.parent) if given else None


@dataclass(frozen=True, slots=True, kw_only=True)
class Chosen:
    """What a task has read from a founder's file; the fields are those of `Founder`."""

    decisions: Settings
    source: Source
    plan: Any = None
    client: OwnClient | None = None
    inputs: Settings | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Lines:
    """A task's lines of the file: on its `model`, the `least` data behind an update, `privacy`, and `own`.

    Its `tables` end the file.
    """

    model: str
    least: str = ""
    privacy: str = ""
    own: str = ""
    tables: str = ""


def setting_lines(values: Mapping[str, Any], comments: Mapping[str, str] | None = None) -> str:
    """Return a line of TOML for each value that is not None, with its comment if it has one."""
    remarks = {name: f"  # {comment}" for name, comment in (comments or {}).items()}
    given = {name: value for name, value in values.items() if value is not None}
    return "".join(f"{name} = {spelled(value)}{remarks.get(name, '')}\n" for name, value in given.items())


def declared_lines(value: Any, *names: str) -> str:
    """Return the lines of a dataclass's declared settings, or of those with these names."""
    declared = settings_of(type(value))
    return setting_lines({name: getattr(value, name) for name in names or declared}, comments_of(type(value)))


def template_of(group: type, *names: str) -> str:
    """Return the lines of these declared settings, with {NAME} in place of each value."""
    comments = comments_of(group)
    return "".join(f"{name} = {{{name}}}  # {comments[name]}\n" for name in names)


def comments_of(*groups: type) -> dict[str, str]:
    """Return the comment on each setting that these dataclasses declare."""
    return {name: one.comment for name, one in settings_of(*groups).items()}


def spelled_values(values: Mapping[str, Any]) -> dict[str, str]:
    """Return each value as TOML writes it, for a template of lines."""
    return {name: spelled(value) for name, value in values.items()}


def privacy_lines(
    privacy: SecureSettings | None, template: str = MIN_CASES, *, sums_of_all: bool = False
) -> str:
    """Return the line with the mode, and those of secure sums; `template` has the task's own among them.

    With `sums_of_all`, every sum has the whole roster, so there is no least number of members.
    """
    mode = _PRIVACY.format(privacy=spelled(mode_of(privacy)))
    if privacy is None:
        return mode
    values = {name: spelled(value or AUTO) for name, value in asdict(privacy).items()}
    decimals = {name: text for name in ("epsilon", "delta") if (text := getattr(privacy, name))}
    return mode + (_SECURE + ("" if sums_of_all else _LEAST_MEMBERS) + template).format_map(values | decimals)


def with_auto_mode(lines: str) -> str:
    """Return `privacy_lines` in which secure sums stand as the default, and not as somebody's choice."""
    return lines.replace(_PRIVACY.format(privacy=spelled(SECURE_SUM)), _AUTO_PRIVACY)


@dataclass(frozen=True, slots=True)
class Founder:
    """The founder's `federation.toml`: the decisions, the founder's member name, its data source, its
    address, the addresses of further nodes to connect to (`peers`), and the model family of its node.

    `public_rpc` and `public_anchor_chain` are what partners are told (`ledger.endpoint.for_partners`).
    `modalities` are the `[modalities.NAME]` tables. `private` is None where the file leaves it to the
    directory (`runtime.storage.closing`). `plan` is what the founder writes for its task and sends to nobody.
    `client` names its own code and options. `inputs` are the settings of another task, whose files it reads.
    `ports` say how its node listens. With `keep_owner` it owns a federation of four or more, too.
    """

    decisions: Settings
    member: str
    source: Source
    host: str
    port: int
    peers: tuple[str, ...] = ()
    family: str = AUTO
    public_rpc: str | None = None
    public_anchor_chain: str | None = None
    modalities: Mapping[str, ModalitySettings] = field(default_factory=dict)
    plan: Any = None
    private: bool | None = None
    client: OwnClient | None = None
    inputs: Settings | None = None
    ports: OwnPorts = field(default_factory=OwnPorts)
    keep_owner: bool = False

    @property
    def task(self) -> str:
        """The setting `task`."""
        return str(task_in_settings(dict(self.decisions.CONSTANTS)))

    @property
    def task_name(self) -> str:
        """The name under which the founder's task is registered."""
        return self.decisions.task_name(self.inputs)

    @property
    def product(self) -> str:
        """What members get: the task of the `inputs`, or else `task`."""
        return self.task if self.inputs is None else self.inputs.task_name()

    @property
    def places(self) -> Places:
        """The founder's own file of each modality that has one."""
        return {name: one.data for name, one in self.modalities.items() if one.data}

    @property
    def links(self) -> Links:
        """Which nodes the founder's node connects to."""
        return Links(self.decisions.topology, self.decisions.degree, self.peers)

    @property
    def url(self) -> str:
        """The URL where partners ask to join, unless the directory is private."""
        return f"http://{self.at(0)}"

    @property
    def is_one_port(self) -> bool:
        """Whether join endpoint, chain and links share the port of the address."""
        return self.ports.ports == ONE or (self.ports.ports != THREE and not is_loopback(self.host))

    @property
    def one_port(self) -> str | None:
        """The URL of its one port, alone or beside three; None if it has none."""
        place = self.at(0) if self.is_one_port else self.ports.one_port
        return None if place is None else PREFIX + place

    def serving(self, further: int) -> str:
        """Return the address for joining, links or chain: `at(further)` with three ports, else one URL."""
        return PREFIX + self.at(0) if self.is_one_port else self.at(further)

    def at(self, further: int) -> str:
        """Return this machine's address as HOST:PORT, with the port number raised by `further`."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port + further}"
