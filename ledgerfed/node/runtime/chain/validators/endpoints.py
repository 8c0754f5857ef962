"""The endpoints of a member whose consortium runs the chain's validators.

Rules:
- a member runs a validator if `ledgerfed chain key IP` has noted one. That is its first endpoint on this
  machine, or else Besu's usual one. No other URL is ever offered: it may be a provider's, with a key;
- the other endpoints are the one ports of the members that listen, as the federation file has them;
- a member without a validator knows such a chain by the port that its inviter has named as an endpoint.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from urllib.parse import urlsplit

from ledgerfed.ledger.endpoint import endpoints, is_socket
from ledgerfed.membership.besu import RPC_URL
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.node.runtime.chain.embedded import BLOCK_SECONDS
from ledgerfed.protocol.change import VACANT
from ledgerfed.store.chain_place import read_place
from ledgerfed.store.port_note import read_port_note
from ledgerfed.store.validator_note import read_validator_note
from ledgerfed.transport.peer import is_loopback
from ledgerfed.transport.tls import pin_of_pass
from ledgerfed.transport.tunnel.address import is_one_port, is_tunnelled


def has_member_validators(home: Path, chain_id: int, rpc: str) -> bool:
    """Return whether members run the validators of this chain; `rpc` is what the node was given."""
    if chain_id in BLOCK_SECONDS:  # the ids of embedded chains
        return False
    return read_validator_note(home) is not None or any(map(is_tunnelled, endpoints(rpc)))


def direct_endpoints(rpc: str) -> list[str]:
    """Return those of the endpoints that are no member's port."""
    return [url for url in endpoints(rpc) if not is_tunnelled(url)]


def validator_url(rpc: str) -> str:
    """Return the endpoint of a member's own validator."""
    return next(filter(_is_on_this_machine, endpoints(rpc)), RPC_URL)


def member_ports(file: FederationFile, own: bytes) -> dict[bytes, str]:
    """Return the other members' ports as endpoints, by address; those after this member come first.

    So members without a validator do not all begin with the same port.
    """
    first = file.addresses.index(own) + 1 if own in file.addresses else 0
    ports = {}
    for peer in (*file.members[first:], *file.members[:first]):
        if peer.address not in (own, VACANT) and peer.url and peer.tls and is_one_port(peer.url):
            ports[peer.address] = peer.url + pin_of_pass(peer.tls)
    return ports


def usual_listening(home: Path) -> str | None:
    """Return where a partner's node listens unless it is told: only that of a validator's member does."""
    note = read_validator_note(home)
    if note is None or not read_port_note(home).is_usual or read_place(home) is not None:
        return None
    return note.node_url


def usable_here(home: Path, told: str) -> str:
    """Return the endpoints that an inviter has named, without its validator's unless this member has one."""
    urls: Iterable[str] = endpoints(told)
    if any(map(is_tunnelled, urls)) and read_validator_note(home) is None:
        urls = [url for url in urls if not _is_on_this_machine(url)]
    return ",".join(urls)


def _is_on_this_machine(url: str) -> bool:
    return is_socket(url) or (not is_tunnelled(url) and is_loopback(urlsplit(url).hostname or ""))
