"""Starts today's node for `ledgerfed node`: finds its place in the federation, and claims its directory.

As in the first release, a chain that does not answer at the start ends the command, every step is shown, and
the node opens no port but that for its peers.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Final

from ledgerfed.cli.output import emit, say
from ledgerfed.cli.process import private_files, run_in_terminal
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import require_spared
from ledgerfed.membership.federation_file import (
    FOUNDED,
    FederationFile,
    own_index,
    peers_of,
    read_federation_file,
    write_federation_file,
)
from ledgerfed.node.rounds.reporting import Progress
from ledgerfed.node.runtime.members.roster import checked_members
from ledgerfed.node.runtime.node import run_node
from ledgerfed.node.runtime.node_setup import NodeSetup, Run
from ledgerfed.node.runtime.storage import moving
from ledgerfed.node.runtime.storage.directory import EARLIER, founded, held
from ledgerfed.node.runtime.storage.first_directory import first_lock
from ledgerfed.node.runtime.storage.workspace import connect
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store import chain_place, open_store
from ledgerfed.store.directory_version import MARKER
from ledgerfed.store.workspace import DATABASE_FILE
from ledgerfed.transport import peers_note
from ledgerfed.transport.peer import TCP, TLS, Peer

_COLOURS: Final = {"certified": "green", "reverted": "yellow", "trouble": "red", "chain away": "red"}


def own_place(
    rpc: str,
    path: Path,
    files: Sequence[FederationFile],
    address: bytes,
    claimed: int | None,
    listen: str | None,
) -> tuple[str | None, str | None]:
    """Return the URL of the member with this address, and the one where it listens if --listen says so.

    `files` are the federation file at `path` and those of epochs to come; `claimed` is what --index says.
    """
    members = checked_members(connect(rpc, files[0]), files[0], path)
    index, peers = own_index(members, files[0], address), peers_of(members, files)
    if claimed not in (None, index):
        raise ConfigurationError(
            f"{to_hex(address)} is member {index}, not {claimed}; give --index {index}, or another key"
        )
    url = peers[index].url
    if listen is None:
        if url is None:
            raise ConfigurationError(f"{path} names no URL for this node; give --listen HOST:PORT")
        return url, None
    host, _, port = listen.rpartition(":")
    if not host or not port.isdecimal():
        raise InvalidValueError(f"--listen wants HOST:PORT, got {listen!r}")
    like = [url] if url else [peer.url for peer in peers if peer.url]
    scheme = TLS if any(known.startswith(TLS) for known in like) else TCP
    if scheme == TLS and url is None and peers[index].tls is None:
        sys.stderr.write(
            f"members with https URLs cannot let this node in: write its URL into everybody's {path.name}\n"
        )
    host = host.strip("[]")
    return url, f"{scheme}://{f'[{host}]' if ':' in host else host}:{port}"


def run_in(directory: Path, own: NodeSetup, run: Run, inputs: Sequence[Path | None], *, as_json: bool) -> int:
    """Run the node in a directory, and return the exit code; `inputs` are the other files that it read."""
    written = [directory / name for name in (peers_note.FILE, chain_place.FILE, MARKER, DATABASE_FILE)]
    remedy = "move it, or choose another --dir"
    require_spared([own.path], written, remedy)  # if it is the directory's own file, that is not written
    require_spared([*run.following, *inputs], [*written, directory / FOUNDED], remedy)
    with claimed_directory(directory, own):
        return run_in_terminal(partial(run_node, directory, own, run), _StartOnStdout(as_json))


@contextmanager
def claimed_directory(directory: Path, own: NodeSetup) -> Iterator[None]:
    """Hold a directory for the node's federation, and leave its file there for `serve` and `audit`.

    The directory of its predecessor follows it to the new contract.
    ConfigurationError: another process runs the node, or the directory is another federation's.
    """
    with private_files(), held(directory), first_lock(directory):
        path, file, link = directory / FOUNDED, own.file, own.file.config.predecessor
        if link is not None and (old := founded(directory, own.rpc)) and moving.continues(file, old):
            with open_store(directory) as store:
                moving.follow(store, own.rpc, old, file, own.path)
        kept = read_federation_file(path) if path.exists() else None
        if (_recorded(directory) if kept is None else kept.federation) not in (None, file.federation):
            raise ConfigurationError(f"{directory} belongs to another federation; choose another with --dir")
        if kept is None or (_is_bare(kept) and not _is_bare(file)):
            write_federation_file(path, file)
        yield


def _is_bare(file: FederationFile) -> bool:
    """Return whether a file has only the members' addresses, as one that `serve` has made from the chain."""
    return all(peer == Peer(peer.address) for peer in file.members)


def _recorded(directory: Path) -> Federation | None:
    """Return the federation in `federation.json`, a short record or a whole file; None if there is none."""
    try:
        record = json.loads((directory / EARLIER).read_bytes())
        return Federation.from_document({key: record[key] for key in ("chain_id", "contract")})
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError) as error:
        raise ConfigurationError(
            f"{directory / EARLIER} names no federation ({error!r:.100}); bring it back, or choose another "
            "directory with --dir"
        ) from error


class _StartOnStdout(TerminalReporter):
    """Prints the line of the start on stdout, where scripts wait for it, and shows every step."""

    def __call__(self, event: str, text: str, **fields: object) -> None:
        if event == "started" and not self.as_json:
            emit({}, as_json=False, lines=[text])
        else:
            super().__call__(event, text, **fields)

    def steps(
        self, heard: Callable[[], Collection[int]], names: Callable[[], Mapping[int, str]]
    ) -> Callable[[Progress], None]:
        return super().steps(heard, names) if self.as_json else _show


def _show(progress: Progress) -> None:
    gas = f"  {progress.gas:,} gas" if progress.gas else ""
    line = f"round {progress.round:>4}  {progress.step:<12} {progress.detail}{gas}"
    say(line, _COLOURS.get(progress.step))
