"""The founder's node: it runs the chain, founds the federation, and lets partners in."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, WaitTimeoutError, shown_url
from ledgerfed.forecasting.named_fit import require_family
from ledgerfed.ledger.anchors import found_anchors
from ledgerfed.ledger.chain import block_number, read_header
from ledgerfed.ledger.deployment import deploy
from ledgerfed.ledger.endpoint import for_partners
from ledgerfed.ledger.funding import fund, is_development, unpaid
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.epochs import Seating
from ledgerfed.membership.federation_file import (
    FOUNDED,
    FederationFile,
    read_federation_file,
    write_federation_file,
)
from ledgerfed.membership.invitation import fingerprint
from ledgerfed.membership.invitees import GuestBook
from ledgerfed.membership.join_server import Host, reception, require_silent
from ledgerfed.membership.risk_settings import RiskDecisions
from ledgerfed.membership.settings import Terms
from ledgerfed.membership.settings_file import Founder, public_url, read_founder
from ledgerfed.network import Peer
from ledgerfed.network.peer import peer_url
from ledgerfed.network.tls import TlsKey
from ledgerfed.network.web_server import listen
from ledgerfed.protocol.anchor import AnchorPlace
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.runtime.control import Control, Pause
from ledgerfed.runtime.directory import BLOCK_SECONDS, bound, founded, own_signer, startup_of
from ledgerfed.runtime.forecast_founding import told_founder
from ledgerfed.runtime.inputs import require_table_spared
from ledgerfed.runtime.node import Run, await_chain, run_node
from ledgerfed.runtime.progress import Reporter
from ledgerfed.store.chain_place import OWN_CHAIN

IDLE_SECONDS: Final = 15.0
"""Between two blocks while nobody sends a transaction. Nodes read their tables every ten blocks, so they find
new rows within minutes then."""
NODE_PORT, CHAIN_PORT = 1, 2
"""How far after the partners' door the founder's node and its chain listen."""
LOOK_SECONDS: Final = 0.5
TIMED_BLOCKS: Final = 3
STILL_SECONDS: Final = 120.0


def run_founder(
    home: Path,
    decided: Path,
    by_url: str | None,
    run: Run,
    control: Control,
    *,
    keep_unusual: bool,
    public_rpc: str | None = None,
) -> None:
    """Run the chain, found the federation with the partners that are approved, and run the own node.

    `by_url` is the founder's own endpoint; `public_rpc` replaces the setting of that name.
    Raises:
        Stopped: `control.stop` ended it before its last round.
    """
    founder, tell, pause = read_founder(decided), control.tell, control.pause
    public = founder.public_rpc if public_rpc is None else public_url("--public-rpc", public_rpc)
    require_table_spared(home, founder.source.place, *founder.places.values())
    require_family(founder.family)  # before anybody joins, say if there is none of that name
    founder = _checked(
        home, replace(founder, source=replace(founder.source, keep_unusual=keep_unusual)), tell
    )
    decisions = founder.decisions
    signer, book, file = own_signer(home), GuestBook(home), founded(home)
    if file is not None:  # before a copy of the chain runs beside the chain
        require_silent(founder.url, file.federation, signer.address)
    with ExitStack() as stack:
        chain = (
            _own_chain(home, founder, signer, control) if by_url is None else nullcontext((by_url, by_url))
        )
        rpc, reached = stack.enter_context(chain)
        told = for_partners(reached, public) if by_url is not None or public is not None else reached
        host = Host(signer, book, decisions, told, partial(founded, home), founder.public_anchor_chain)
        _tell_withheld(host, rpc, tell)
        stack.enter_context(reception(host, bound(founder.host), founder.port))
        if file is None:
            await_chain(rpc, tell, pause=pause)
            guests = _await_partners(book, decisions.members - 1, tell, pause)
            pace = BLOCK_SECONDS if by_url is None else _block_seconds(JsonRpc(rpc), pause)
            found(home, founder, rpc, pace, guests, tell, pause)
        startup = startup_of(decisions, rpc, founder.at(NODE_PORT), founder.source, founder.links)
        startup = replace(startup, family=founder.family, modalities=founder.places)
        duties = partial(_let_in, home, book, rpc)
        run_node(home, startup, run, control, duties)


def _checked(home: Path, founder: Founder, tell: Reporter) -> Founder:
    """Say what the founder's files hold; return its settings with the encodings, or the risk basis."""
    decisions, file = founder.decisions, founded(home)
    if file is not None and (file.config.risk is None) == isinstance(decisions, RiskDecisions):
        raise ConfigurationError(
            f"{home} belongs to {file.config.name!r}, which has another task than the settings name; choose "
            "another directory with --dir"
        )
    if not isinstance(decisions, RiskDecisions):
        return told_founder(home, founder, decisions, tell)
    from ledgerfed.runtime.cohort_files import told_files
    from ledgerfed.runtime.risk_founding import settled_basis

    basis = settled_basis(home, founder, tell)
    if file is None:  # a node that cannot read its files would end after the founding
        told_files(home, founder.source, founder.places, basis, tell)
    return replace(founder, decisions=replace(decisions, basis=basis))


def _tell_withheld(host: Host, rpc: str, tell: Reporter) -> None:
    """Say of which chains partners are told no URL, and what they need then."""
    for own, told, flag, setting in (
        (rpc, host.chain_url, "--rpc", "--public-rpc"),
        (host.decisions.anchor_chain, host.anchor_url, "--anchor-chain", "`public_anchor_chain` in [own]"),
    ):
        if own and not told:
            tell(
                "endpoint",
                f"partners are not told your URL of {shown_url(own)}, which may hold a key: each gives its "
                f"own with `join {flag}`, unless you name a public one with {setting}",
            )


@contextmanager
def _own_chain(home: Path, founder: Founder, signer: Signer, control: Control) -> Iterator[tuple[str, str]]:
    """Run the chain; yield its URL for this node, and for partners.

    If it has lost blocks, the members give them back before it makes a new one.
    """
    from chain_devnet import DevnetServer
    from ledgerfed.runtime.chain_recovery import bring_back

    port = founder.port + CHAIN_PORT
    listen(bound(founder.host), port, "change `address` in the founders' file").close()  # the chain says less
    bring_back(home, founder.at(NODE_PORT), founder.links, signer, control.tell, control.pause)
    chain = DevnetServer(
        home / OWN_CHAIN,
        bound(founder.host),
        port,
        block_time=BLOCK_SECONDS,
        idle_time=IDLE_SECONDS,
        clock=lambda: int(time.time()),
        guarded=True,
        durable=True,
    )
    with chain:
        yield f"http://127.0.0.1:{port}", f"http://{founder.at(CHAIN_PORT)}"


def _let_in(
    home: Path, book: GuestBook, rpc: str, ledger: LedgerGateway, signer: Signer
) -> Callable[[], None]:
    """Return what the founder does after each look at the chain: it lets in who was approved meanwhile."""
    if ledger.owner() != signer.address:  # closed, or handed on
        return lambda: None
    chain, file = JsonRpc(rpc), read_federation_file(home / FOUNDED)
    keep = partial(write_federation_file, home / FOUNDED)
    pay = partial(fund, chain) if is_development(chain) else lambda _: None
    return Seating(book, ledger, signer, file, keep, pay).look


def _await_partners(book: GuestBook, wanted: int, tell: Reporter, pause: Pause) -> list[Peer]:
    """Return the first `wanted` approved partners, as they were invited, once there are so many."""
    while True:
        guests = book.read()
        approved = [replace(g.node, name=name) for name, g in guests.items() if g.approved and g.node]
        remedy = "; `ledgerfed invite NAME` invites one" if len(guests) < wanted else ""
        tell.once("partners", f"{len(approved)} partners are approved, {wanted} are needed{remedy}")
        for name, guest in guests.items():
            if guest.address and not guest.approved:
                key, remedy = fingerprint(guest.address), f"`ledgerfed approve {name}` lets it in"
                tell.once("partners", f"{name} asks to join, its key is {key}; {remedy}")
        if len(approved) >= wanted:
            return approved[:wanted]
        pause(LOOK_SECONDS)


def found(
    home: Path,
    founder: Founder,
    rpc: str,
    pace: float,
    guests: Sequence[Peer],
    tell: Reporter,
    pause: Pause = time.sleep,
) -> None:
    """Deploy the contract, and write the federation file into the founder's directory.

    `pace` is the chain's time between blocks in seconds.
    """
    signer, chain, decisions = own_signer(home), JsonRpc(rpc), founder.decisions
    url = peer_url(founder.at(NODE_PORT))
    members = (Peer(signer.address, url, founder.member, TlsKey(signer).vouched), *guests)
    config = decisions.configuration(len(members), pace)
    addresses = tuple(peer.address for peer in members)
    if is_development(chain):
        fund(chain, addresses)
    _await_money(chain, members, tell, pause)
    config = replace(config, anchors=_found_anchors(decisions, signer, members, tell, pause))
    reputations = reputation_tree((config.genesis_reputation,) * len(members), config.depth)
    model, owner = config.genesis_model().hash(), None if decisions.closed else signer.address
    made = deploy(rpc, signer, config, addresses, model, reputations.root, owner=owner)
    ledger = LedgerGateway.connect(rpc, made.federation.contract, chain_id=made.federation.chain_id)
    block = made.transaction.block_number
    file = FederationFile(made.federation, block, ledger.transcript(block), config, members)
    write_federation_file(home / FOUNDED, file)
    contract = f"0x{made.federation.contract.hex()}"
    said = f"founded {config.name!r} with {len(members)} members: contract {contract}"
    tell("founded", said, contract=contract, gas=made.transaction.gas_used)


def _found_anchors(
    decisions: Terms, signer: Signer, members: Sequence[Peer], tell: Reporter, pause: Pause
) -> AnchorPlace | None:
    """Create the contract for the anchors if there are to be any; the founder must be able to pay there."""
    if not decisions.anchor_every:
        return None
    chain = JsonRpc(decisions.anchor_chain)
    if is_development(chain):
        fund(chain, [peer.address for peer in members])
    _await_money(chain, members[:1], tell, pause)
    return found_anchors(decisions.anchor_chain, signer, decisions.anchor_every)


def _await_money(chain: JsonRpc, members: Sequence[Peer], tell: Reporter, pause: Pause) -> None:
    """Return once every member owns something to pay its transactions with."""
    names = {peer.address: peer.name for peer in members}
    while poor := unpaid(chain, [peer.address for peer in members]):
        who = ", ".join(f"{names[address]} (0x{address.hex()})" for address in poor)
        tell.once("unpaid", f"waiting until these accounts can pay for transactions on {chain.shown}: {who}")
        pause(LOOK_SECONDS)


def _block_seconds(chain: JsonRpc, pause: Pause) -> float:
    """Return the usual time between the newest blocks of a chain."""
    deadline = time.monotonic() + STILL_SECONDS
    while (newest := block_number(chain)) < TIMED_BLOCKS:
        if time.monotonic() > deadline:
            raise WaitTimeoutError(
                f"{chain.shown} made no block for {STILL_SECONDS:g} s; a development chain needs a block time"
            )
        pause(LOOK_SECONDS)
    first = max(1, newest - 50)
    spent = read_header(chain, newest).timestamp - read_header(chain, first).timestamp
    return max(spent / (newest - first), 0.05)
