"""Records which chain a workspace uses: its own, or the URL used last; and who hosts an embedded one."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import NewerStoreError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.store.study_folders import consortium_home

OWN_CHAIN: Final = "devnet"
"""The folder in which a workspace keeps a chain of its own."""
CHAIN_COPY: Final = "founders-chain"
"""The folder in which a member keeps its copy of an embedded chain that another member hosts."""
BEHIND: Final = "chain.behind"
"""Stands beside that chain while it is known to be old, so that the host waits for the members' copies."""
FORMER_CHAIN: Final = "devnet.before-move-"
"""With a move's number, the folder in which a former host keeps its chain; nothing reads it."""
FILE: Final = "chain.url"
PLACE, BALLOT, WAIVER, WAIT = "chain.place", "chain.vote", "chain.waiver", "chain.waits"
VERSION: Final = 1
"""Of those four files."""


@dataclass(frozen=True, slots=True)
class ChainPlace:
    """Where a federation's embedded chain is after the move `number`; 0: with the founder.

    `host` is the address of the member that runs it, and `url` its endpoint, empty until the host has told
    it. `signatures` are the votes for the move. `built`: this directory's chain, or copy, is that move's.
    """

    number: int
    host: bytes
    url: str = ""
    signatures: tuple[bytes, ...] = ()
    built: bool = False


@dataclass(frozen=True, slots=True)
class Ballot:
    """A member's newest vote, for `host` in the move `number`. It counts while the last move is `after`.

    `after` is None once the vote is withdrawn. `listen` is where this member would serve the chain, as
    HOST:PORT; empty for the port after its node's.
    """

    number: int
    host: bytes
    signature: bytes
    after: int | None
    listen: str = ""


@dataclass(frozen=True, slots=True)
class Waiver:
    """For whose copies a host does not wait: the `former` hosts, and those that it goes on `without`."""

    former: tuple[bytes, ...] = ()
    without: tuple[bytes, ...] = ()


@dataclass(frozen=True, slots=True)
class HostWait:
    """Why a host did not make blocks yet at a Unix `time`, as a sentence that begins with "waiting"."""

    reason: str
    time: int


def remember_chain(directory: Path, url: str) -> None:
    """Store the URL of the chain that was used last, for its owner alone: it may hold a key."""
    write_whole(directory / FILE, f"{url}\n".encode(), private=True)


def remembered_chain(directory: Path) -> str | None:
    """Return the stored URL; None if the workspace has used no chain."""
    try:
        return (consortium_home(directory) / FILE).read_text("utf-8").strip()
    except FileNotFoundError:
        return None


def read_place(directory: Path) -> ChainPlace | None:
    """Return where the embedded chain is; None if the directory's node has used none."""

    def place(number: int, host: str, url: str, signatures: list[str], built: bool) -> ChainPlace:
        votes = tuple(map(bytes.fromhex, signatures))
        return ChainPlace(int(number), bytes.fromhex(host), str(url), votes, bool(built))

    return _read(consortium_home(directory) / PLACE, place)


def read_ballot(directory: Path) -> Ballot | None:
    """Return the member's newest vote for a move; None if it has never voted."""

    def ballot(number: int, host: str, signature: str, after: int | None, listen: str) -> Ballot:
        return Ballot(int(number), bytes.fromhex(host), bytes.fromhex(signature), after, str(listen))

    return _read(directory / BALLOT, ballot)


def read_waiver(directory: Path) -> Waiver | None:
    """Return for whom a host does not wait; None unless it is to make the chain again."""

    def waiver(former: list[str], without: list[str]) -> Waiver:
        return Waiver(tuple(map(bytes.fromhex, former)), tuple(map(bytes.fromhex, without)))

    return _read(directory / WAIVER, waiver)


def read_host_wait(directory: Path) -> HostWait | None:
    """Return what the host last waited for; None unless it waits, or was killed while it did."""
    return _read(consortium_home(directory) / WAIT, lambda reason, time: HostWait(str(reason), int(time)))


def keep(directory: Path, record: ChainPlace | Ballot | Waiver | HostWait) -> None:
    """Store where the chain is, the member's vote, waiver or wait; it is on disk when this returns."""
    text = json.dumps({"version": VERSION, **asdict(record)}, default=bytes.hex, indent=1)
    name = {ChainPlace: PLACE, Ballot: BALLOT, Waiver: WAIVER, HostWait: WAIT}[type(record)]
    write_whole(directory / name, text.encode(), private=True)


def _read[Record](path: Path, make: Callable[..., Record]) -> Record | None:
    try:
        fields: dict[str, Any] = {**json.loads(path.read_bytes())}
        if (version := fields.pop("version")) <= VERSION:
            return make(**fields)
    except FileNotFoundError:
        return None
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise StoreError(f"{path} cannot be read: {error}; bring it back from a backup") from error
    raise NewerStoreError(
        f"{path} has version {version}, and this program knows versions up to {VERSION}; upgrade ledgerfed"
    )
