"""What a node's directory remembers of its one port, and of the way to those of others."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, fields
from pathlib import Path
from typing import Final

from ledgerfed.errors import StoreError
from ledgerfed.files import write_whole
from ledgerfed.store.directory_version import from_fields

FILE: Final = "port.json"
AUTHORITIES: Final = "outer-ca.pem"
_MAX_BYTES: Final = 1 << 14


@dataclass(frozen=True, slots=True, kw_only=True)
class PortNote:
    """`is_usual`: in this federation an address without a scheme means a one port.

    The node's own port listens at `bind` (HOST:PORT) if that is not the address that others dial, and shows
    the `certificate` in that file, whose key may be in another. This machine last reached it at `near`.
    """

    is_usual: bool = False
    bind: str = ""
    certificate: str = ""
    certificate_key: str = ""
    near: str = ""


def read_port_note(home: Path) -> PortNote:
    """Return the note of a directory, an empty one if it has none."""
    path = home / FILE
    try:
        if len(data := path.read_bytes()) > _MAX_BYTES:  # nested deeply enough, JSON overflows the stack
            raise ValueError(f"it has more than {_MAX_BYTES} bytes")
        note = from_fields(PortNote, json.loads(data), path)
        for field in fields(note):
            if not isinstance(getattr(note, field.name), type(field.default)):
                raise TypeError(f"{field.name} has the wrong type")
    except FileNotFoundError:
        return PortNote()
    except (OSError, ValueError, TypeError, RecursionError) as error:
        raise StoreError(f"{path} cannot be read: {error}; bring it back from a backup") from error
    return note


def write_port_note(home: Path, note: PortNote) -> None:
    """Keep a note, if it is another than the directory has."""
    if note != read_port_note(home):
        write_whole(home / FILE, json.dumps(asdict(note), indent=1).encode(), private=True)


def read_authorities(home: Path) -> str:
    """Return the certificates (PEM) that the member trusts for the outer layer, besides the known ones."""
    try:
        return (home / AUTHORITIES).read_text("ascii", "ignore")
    except FileNotFoundError:
        return ""
