"""Moves a federation from an earlier contract to today's, and a member's directory along with it.

Rules:
- only a history that verifies is taken along (`consensus.succession` says what of it);
- nothing on the old contract changes, and no file changes before the new contract stands and was checked;
- a member's directory follows only after its own check of the link against the chain. It keeps the old
  federation file, index, documents and results.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import reduce
from pathlib import Path

from ledgerfed.audit.bundle import open_archive, write_bundle
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.consensus.succession import Fetch, Succession, require_succession, succession
from ledgerfed.errors import ConflictError, NotFoundError, VerificationError
from ledgerfed.files import write_whole
from ledgerfed.ledger.deployment import deploy
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.consent import TermsFile
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, peers_of, write_federation_file
from ledgerfed.membership.terms import MemberTerms
from ledgerfed.node.rounds.chain_reader import read_new
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.node.runtime.storage.directory import SEED_FILE
from ledgerfed.node.runtime.storage.shard_sources import ShardSources
from ledgerfed.node.runtime.storage.workspace import connect
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.store.workspace import Store
from ledgerfed.transport.peers_note import FILE as PEERS


def move(
    store: Store,
    ledger: LedgerGateway,
    files: Sequence[FederationFile],
    signer: Signer,
    tell: Callable[[str], None],
    *,
    stopped: bool = False,
) -> FederationFile:
    """Deploy the successor of the federation on `ledger`, and return its federation file.

    The first of `files` is the federation's; the others add names and URLs of members who joined later.
    `stopped`: the chain runs only for this call, so no block comes by itself and nobody can challenge.
    Raises:
        NotFoundError: the store lacks a document of the history.
        VerificationError: the history does not verify.
        ConflictError: the old federation went on meanwhile.
    """
    old = files[0]
    url = ledger.endpoint
    task_for(old.config).require_movable(old.config)
    state = _settled(ledger, old, tell, stopped=stopped)
    tell(f"verifying the {state.round - 1} rounds on the old contract")
    export(store, ledger, old)
    due = succession(state, store.blobs.get)
    config = due.config
    tell("deploying the new contract")
    made = deploy(
        url,
        signer,
        config,
        members=due.members,
        model=config.genesis_model().hash(),
        reputations=_first_reputations(config, due.members),
        owner=None if due.owner == VACANT else due.owner,
    )
    block = made.transaction.block_number
    successor = LedgerGateway.connect(url, made.federation.contract, chain_id=made.federation.chain_id)
    new = FederationFile(
        federation=made.federation,
        deployed_in=block,
        genesis_transcript=successor.transcript(block),
        configuration=config,
        members=peers_of(due.members, files),
    )
    try:
        require_link(url, old, new, store.blobs.get)
    except VerificationError as error:
        raise ConflictError(f"{error}; nothing was changed: stop the old nodes, and upgrade again") from error
    return new


def export(store: Store, ledger: LedgerGateway, old: FederationFile) -> Path:
    """Write and verify the audit bundle of the old federation; return where it lies in the directory."""
    path = store.directory / "bundles" / bundle_name(old)
    path.parent.mkdir(exist_ok=True)
    shards = ShardSources(store.directory, store.blobs)
    write_bundle(read_history(ledger, old.deployed_in, store.blobs.get, shards.get), path)
    verify_bundle(path, TrustInputs(old.genesis_transcript)).require_passed()
    return path


def bundle_name(old: FederationFile) -> str:
    """Return the name of a predecessor's audit bundle."""
    return f"predecessor-{old.federation.contract.hex()[:8]}.zip"


def continues(new: FederationFile, old: FederationFile) -> bool:
    """Return whether a federation file says that it is the successor of another."""
    link = new.config.predecessor
    return link is not None and link.federation == old.federation


def follow(store: Store, url: str, old: FederationFile, new: FederationFile, given: Path | None) -> None:
    """Let a directory belong to the successor of its federation, whose file came from the path `given`.

    Documents that the member missed are taken from the predecessor's bundle beside that file.
    Raises:
        VerificationError: the chain does not show it to be the successor.
        NotFoundError: a document for that check is missing.
    """
    task = task_for(old.config)
    beside = None if given is None else given.with_name(bundle_name(old))

    def fetch(digest: bytes) -> bytes:
        if not store.blobs.has(digest) and beside is not None and beside.exists():
            history = open_archive(beside).history()
            for data in (history.config, *history.blobs.values()):
                store.blobs.put(data)
        if not store.blobs.has(digest):
            raise NotFoundError(
                f"{store.directory} lacks the document {to_hex(digest)} of the old federation; put "
                f"{bundle_name(old)}, which `ledgerfed upgrade` wrote, beside the new federation file"
            )
        return store.blobs.get(digest)

    require_link(url, old, new, fetch)
    if not (store.directory / SEED_FILE).exists():  # a demonstration's workspace is no member's
        _keep_terms(store.directory, connect(url, old), old, fetch)
    for document in (new.config.to_bytes(), encode_model(new.config.genesis_model())):
        store.blobs.put(document)
    keep_original(store.directory / FOUNDED, old)
    task.set_aside(store.directory, old.federation.contract.hex()[:8])
    (store.directory / PEERS).unlink(missing_ok=True)  # its rounds are those of the old contract
    write_federation_file(store.directory / FOUNDED, new)


def _keep_terms(home: Path, ledger: LedgerGateway, old: FederationFile, fetch: Fetch) -> None:
    """Record the old federation's first terms, if the member has none: the successor shows only its last."""
    founding = reduce(apply, ledger.read_events(old.deployed_in, old.deployed_in), _unread(ledger, old))
    first = FederationConfig.from_bytes(fetch(founding.configs[0]))
    TermsFile(home).join(MemberTerms.of(first).stricter(MemberTerms.of(old.config)))


def keep_original(path: Path, old: FederationFile) -> Path:
    """Copy the old federation's file to a name with its contract's address, and return that."""
    kept = path.with_name(f"{path.stem}-{old.federation.contract.hex()[:8]}{path.suffix}")
    write_whole(kept, path.read_bytes())
    return kept


def require_link(url: str, old: FederationFile, new: FederationFile, fetch: Fetch) -> None:
    """Check on the chain that `new` was deployed as the successor of `old`; VerificationError: it was not."""
    before, after = connect(url, old), connect(url, new)
    deployment = after.read_events(new.deployed_in, new.deployed_in)
    state = reduce(apply, deployment, _unread(after, new))
    try:
        if not _is_deployed_as(state, new):
            raise VerificationError("its contract was deployed with other values than its file names")
        events = before.read_events(old.deployed_in, new.deployed_in)
        deployed = Succession(new.config, new.addresses, state.owner)
        require_succession(deployed, new.deployed_in, _unread(before, old), events, fetch)
    except VerificationError as error:
        address = to_hex(new.federation.contract)
        raise VerificationError(f"the federation {address} is no successor: {error}") from error


def _is_deployed_as(state: FederationState, file: FederationFile) -> bool:
    """Return whether the state after a contract's deployment has the values that a federation file names."""
    first, config = state.genesis, file.config
    return (
        first is not None
        and first.config_hash == config.hash()
        and state.epochs[0].members == file.addresses
        and first.model == config.genesis_model().hash()
        and first.reputations == _first_reputations(config, file.addresses)
        and first.transcript == file.genesis_transcript
    )


def _first_reputations(config: FederationConfig, members: Sequence[bytes]) -> bytes:
    return reputation_tree(config.genesis_reputations(len(members)), config.depth).root


def _settled(
    ledger: LedgerGateway, file: FederationFile, tell: Callable[[str], None], *, stopped: bool
) -> FederationState:
    """Return the federation's state once no challenge can overturn its last certificate."""
    state = unread = _unread(ledger, file)
    while True:
        state, _ = read_new(ledger, state, unread)
        if stopped or state.contestable(state.block + 1) is None:
            return state
        tell(f"waiting for block {state.end}: until then, round {state.round - 1} can be challenged")
        ledger.wait_for_block(state.end)


def _unread(ledger: LedgerGateway, file: FederationFile) -> FederationState:
    return FederationState(file.federation, block=file.deployed_in - 1, contract=ledger.contract)
