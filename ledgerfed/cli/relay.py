"""`ledgerfed relay`: a place where members meet that is trusted for nothing.

It lets in whoever has a TLS key that the federation file vouches for, and follows the members' changes.
Until there is a file, it lets in nobody.
"""

from __future__ import annotations

import time
from pathlib import Path
from typing import Annotated, Final
from urllib.parse import urlsplit

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.network.peer import peer_url
from ledgerfed.runtime.storage.directory import listening, own_signer

LOOK_SECONDS: Final = 2.0
DEFAULT_RELAY: Final = Path("ledgerfed-relay")


def relay(
    listen: Annotated[str, typer.Option(help="HOST:PORT at which members dial it.")],
    federation: Annotated[
        Path, typer.Option(help="A copy of a member's founded.json, which names them.", dir_okay=False)
    ] = Path("founded.json"),
    directory: Annotated[
        Path, typer.Option("--dir", help="Where it keeps its key.", file_okay=False)
    ] = DEFAULT_RELAY,
    as_json: options.AsJson = False,
) -> None:
    """Relay messages between nodes without open ports.

    It has no vote and can forge nothing. Members give --peer what it prints.

    Example: ledgerfed relay --listen relay.example:9100
    """
    from ledgerfed.network.tls import TlsKey
    from ledgerfed.network.wire import Plan, Wire
    from ledgerfed.runtime.members.relay_members import RelayMembers

    key, parts = TlsKey(own_signer(directory)), urlsplit(peer_url(listen))
    admitted = RelayMembers(directory, federation)
    relay = Wire(hear=admitted.hear)
    place, known = f"{parts.scheme}://{listening(parts.netloc)}", f"{parts.netloc}#0x{key.public.hex()}"
    trusted, told, tell = list[bytes](), "", TerminalReporter(as_json=as_json)
    try:
        while True:
            try:
                members = admitted.file().members
                trusted = [member.tls for member in members if member.tls is not None]
                found = f"letting {len(trusted)} members in"
            except NotFoundError:
                trusted, found = [], f"letting 0 members in; copy a member's founded.json to {federation}"
            except ConfigurationError as error:  # it is being copied, perhaps
                found = str(error)
            relay.follow(Plan(place, tls=key.configuration(parts.hostname or "", [*trusted, key.vouched])))
            if not told:
                said = f"give members --peer {known}"
                emit({"url": parts.geturl(), "peer": known}, as_json=as_json, lines=[said])
            if told != found:
                tell("members", found, members=len(trusted))
                told = found
            time.sleep(LOOK_SECONDS)
    finally:
        relay.close()
