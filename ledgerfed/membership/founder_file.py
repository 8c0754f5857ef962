"""The parts of `federation.toml` that a task reads and writes; `settings_file` does the rest."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.modality_tables import ModalitySettings, spelled
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.secure_settings import AUTO, SecureSettings, mode_of
from ledgerfed.membership.table_options import OPTIONS
from ledgerfed.protocol.document import field_names
from ledgerfed.tables.source import Source

if TYPE_CHECKING:
    from ledgerfed.membership.settings import Settings

NO_TABLE: Final = Source("")
"""The source of a member whose own code reads its data."""
FAMILY: Final = """\
family = {}  # your local model: "auto" selects one for each series; `ledgerfed models` lists the names
"""
MIN_CASES: Final = """\
min_cases = {min_cases}  # a member with fewer rows, or patients or machines, in a batch sits it out
"""
_PRIVACY: Final = """\
privacy = {privacy}  # "open": members read each other's updates; "secure-sum": only sums. It never changes
"""
_SECURE: Final = """\
holders = {holders}  # 4 to 13 hold shares, and more than a third can read updates; "auto": 7, or all
min_members = {min_members}  # no sum of fewer members is opened; "auto": 5 with 7 holders, 3 with fewer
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
    """What a task has read from a founder's file; the fields are those of `settings_file.Founder`."""

    decisions: Settings
    source: Source
    plan: Any = None
    client: OwnClient | None = None
    inputs: Settings | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Lines:
    """A task's lines of the file: on its `model`, the `least` data behind an update, `privacy`, and `own`."""

    model: str
    least: str = ""
    privacy: str = ""
    own: str = ""


def setting_lines(values: Mapping[str, Any], comments: Mapping[str, str] | None = None) -> str:
    """Return a line of TOML for each value that is not None, with its comment if it has one."""
    remarks = {name: f"  # {comment}" for name, comment in (comments or {}).items()}
    given = {name: value for name, value in values.items() if value is not None}
    return "".join(f"{name} = {spelled(value)}{remarks.get(name, '')}\n" for name, value in given.items())


def spelled_values(values: Mapping[str, Any]) -> dict[str, str]:
    """Return each value as TOML writes it, for a template of lines."""
    return {name: spelled(value) for name, value in values.items()}


def privacy_lines(privacy: SecureSettings | None, template: str = MIN_CASES) -> str:
    """Return the line with the mode, and those of secure sums; `template` has the task's own among them."""
    mode = _PRIVACY.format(privacy=spelled(mode_of(privacy)))
    if privacy is None:
        return mode
    values = {name: spelled(value or AUTO) for name, value in asdict(privacy).items()}
    decimals = {name: text for name in ("epsilon", "delta") if (text := getattr(privacy, name))}
    return mode + (_SECURE + template).format_map(values | decimals)
