"""`ledgerfed join`: from an invitation and a table to a running node."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path
from time import sleep
from typing import TYPE_CHECKING, Annotated, Final

import typer

from ledgerfed.cli import options
from ledgerfed.cli.progress import Teller, tell_table
from ledgerfed.errors import ConfigurationError, InvalidValueError, WaitTimeoutError
from ledgerfed.network import Links, Peer
from ledgerfed.network.links import contact
from ledgerfed.network.peer import peer_url
from ledgerfed.runtime.directory import KEY, Startup, founded, held, own_signer, remember, remembered
from ledgerfed.runtime.inputs import require_table_spared

if TYPE_CHECKING:
    from ledgerfed.membership.invitation import Invitation
    from ledgerfed.membership.join_client import Welcome
    from ledgerfed.membership.settings import Decisions
    from ledgerfed.tables.member import Source

ASK_SECONDS: Final = 1.0


def join(
    invitation: Annotated[str, typer.Argument(help="What the founder has sent.")],
    data: Annotated[str, typer.Option(help="Your table: CSV, Excel, Parquet or a database URL.")],
    target: options.TargetColumn = None,
    time: options.TimeColumn = None,
    series: options.SeriesColumn = None,
    query: options.Query = None,
    keep_unusual: options.KeepUnusual = False,
    family: Annotated[
        str | None, typer.Option(help="The model family that your node fits; default: ar.")
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    listen: Annotated[
        str | None,
        typer.Option(help="HOST:PORT at which others can dial this node; default: it only dials them."),
    ] = None,
    peers: Annotated[
        list[str] | None,
        typer.Option("--peer", help="HOST:PORT of a node or relay to dial besides; repeatable."),
    ] = None,
    rpc: Annotated[
        str | None, typer.Option(help="The chain by URL; default: what the founder names.")
    ] = None,
    other_size: Annotated[
        bool, typer.Option("--other-size", help="Your values are much larger or smaller than the founder's.")
    ] = False,
    rounds: options.Rounds = None,
    poll: options.Poll = 1.0,
    page: options.OpenPage = False,
    as_json: options.AsJson = False,
    anchor_chain: Annotated[
        str | None, typer.Option(help="The anchors' chain by URL; default: what the founder names.")
    ] = None,
) -> None:
    """Join a federation with your own table.

    It checks the table first, then makes a key and asks to be let in. Later, `ledgerfed up` goes on.

    Example: ledgerfed join lf1.… --data south.csv
    """
    from ledgerfed.ledger.endpoint import require_endpoint
    from ledgerfed.membership.invitation import Invitation
    from ledgerfed.models import load_family
    from ledgerfed.runtime.node import Run, run_node
    from ledgerfed.tables.member import Source

    asked, source = Invitation.from_text(invitation), Source(data, target, time, series, query, keep_unusual)
    if family is not None:
        load_family(family)  # before anybody is asked for anything, say if there is none of that name
    for url in filter(None, (rpc, anchor_chain)):
        require_endpoint(url)
    require_table_spared(directory, data)
    with held(directory):
        _require_partners(directory, asked)
        startup = remembered(directory)
        if startup is None:
            tell = Teller(as_json=as_json)
            own = rpc, anchor_chain
            startup = _admitted(directory, asked, source, listen, own, tell, other_size=other_size)
        contacts = tuple(map(contact, peers or ())) or startup.links.contacts
        startup = replace(
            startup,
            rpc=rpc or startup.rpc,
            anchor_chain=anchor_chain or startup.anchor_chain,
            address=listen or startup.address,
            source=source.resolved(),
            links=replace(startup.links, contacts=contacts),
            family=family or startup.family,
        )
        remember(directory, startup)
        raise typer.Exit(run_node(directory, startup, Run(rounds, poll, page), as_json=as_json))


def _require_partners(home: Path, invitation: Invitation) -> None:
    """Raise ConfigurationError if the directory is the founder's, or was joined with as another member."""
    if not (home / KEY).exists():
        return
    address, file = own_signer(home).address, founded(home)
    names = {} if file is None else {peer.address: peer.name for peer in file.members}
    if address == invitation.founder:
        whose = "the founder"
    elif file is not None and (invitation.founder not in names or names.get(address) != invitation.name):
        whose = f"{names.get(address) or 'another member'!r} in {file.config.name!r}"
    else:
        return
    raise ConfigurationError(
        f"{home} is the node of {whose}; choose a directory for {invitation.name!r} with --dir"
    )


def _admitted(
    home: Path,
    invitation: Invitation,
    source: Source,
    listen: str | None,
    own: tuple[str | None, str | None],
    tell: Teller,
    *,
    other_size: bool,
) -> Startup:
    """Check the table, make a key, and ask until the founder has let it in; return what the node needs.

    `own` are the partner's URLs of the chain and of the anchors' chain, None where it has none.
    """
    from ledgerfed.membership.invitation import fingerprint, node_document
    from ledgerfed.membership.join_client import ask
    from ledgerfed.network.tls import TlsKey

    welcome = _patiently(partial(ask, invitation), tell)
    rpc, anchor_chain = _endpoints(welcome, *own)
    _check_table(source, welcome.decisions, tell, other_size=other_size)
    signer = own_signer(home)
    url = None if listen is None else peer_url(listen)
    node = Peer(signer.address, url, tls=TlsKey(signer).vouched)
    ask_to_join = partial(ask, invitation, node_document(node))
    decisions = _patiently(ask_to_join, tell).decisions
    shown = fingerprint(signer.address)
    tell("asked", f"asked to join {decisions.name!r} as {invitation.name!r}", name=invitation.name)
    tell("key", f"tell the founder that your key is {shown}", key=shown)
    _await_seat(ask_to_join, home, tell)
    links, news, ahead = Links(decisions.topology, decisions.degree), decisions.news_rows, decisions.horizon
    return Startup(rpc, listen, source, news, ahead, links, anchor_chain)


def _endpoints(welcome: Welcome, rpc: str | None, anchor_chain: str | None) -> tuple[str, str]:
    """Return the URLs of the chain and of the anchors' chain: the partner's own, else the founder's."""
    rpc, anchor_chain = rpc or welcome.chain_url, anchor_chain or welcome.anchor_url
    lacking = {} if rpc else {"the chain": "--rpc URL"}
    if welcome.decisions.anchor_every and not anchor_chain:
        lacking["the anchors' chain"] = "--anchor-chain URL"
    if lacking:
        raise ConfigurationError(
            f"the founder names no endpoint of {' or '.join(lacking)}; give your own with "
            f"{' '.join(lacking.values())}, or ask the founder to name a public one"
        )
    return rpc, anchor_chain


def _patiently(ask: Callable[[], Welcome], tell: Teller) -> Welcome:
    """Return the founder's answer, however long its node is away."""
    while True:
        try:
            return ask()
        except WaitTimeoutError as error:
            tell.once("waiting", f"{error}; asking again until it does")
            sleep(ASK_SECONDS)


def _check_table(source: Source, decisions: Decisions, tell: Teller, *, other_size: bool) -> None:
    """Hold the partner's table against what was decided, before anybody is asked for anything."""
    from ledgerfed.tables.member import read_member
    from ledgerfed.tables.profile import require_magnitude
    from ledgerfed.training.reading import usable

    rows = read_member(source, decisions.basis())
    tell_table(tell, rows, decisions.min_series)
    usable(rows, decisions.basis())  # a node that cannot read its rows would end after the founding
    if decisions.magnitude is not None and not other_size:
        try:
            require_magnitude(rows, decisions.magnitude)
        except InvalidValueError as error:
            raise InvalidValueError(f"{error} with --other-size") from error


def _await_seat(ask: Callable[[], Welcome], home: Path, tell: Teller) -> None:
    """Wait until the founder has approved the key and the chain lists it; keep the federation file."""
    from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
    from ledgerfed.membership.join_server import APPROVED

    while (welcome := _patiently(ask, tell)).federation is None:
        waits = "others to join" if welcome.state == APPROVED else "the founder's approval"
        tell.once("waiting", f"waiting for {waits}", state=welcome.state)
        sleep(ASK_SECONDS)
    write_federation_file(home / FOUNDED, welcome.federation)
