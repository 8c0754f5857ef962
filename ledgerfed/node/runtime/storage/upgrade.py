"""The steps of an upgrade of one directory: move its federation to today's contract, or follow it there."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, ConflictError
from ledgerfed.files import write_whole
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import FederationFile, read_federation_file, write_federation_file
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage
from ledgerfed.node.runtime.storage import moving
from ledgerfed.node.runtime.storage.directory import (
    KEY,
    PASSWORD,
    SEED_FILE,
    held,
    own_signer,
    require_founded,
)
from ledgerfed.node.runtime.storage.first_directory import FIRST_LOCK, first_lock
from ledgerfed.node.runtime.storage.workspace import chain_of
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import NEWEST_CONTRACT
from ledgerfed.store.chain_place import OWN_CHAIN
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.store.workspace import open_store

DEFAULT_FEDERATION: Final = Path("federation.json")


@dataclass(frozen=True, slots=True)
class Upgraded:
    """The federation that a directory belongs to after an upgrade, and whether it has `moved` there.

    `path` is the members' federation file, if there is one. `bundle` holds the old history, if this upgrade
    deployed the new contract; then `kept` is the old file at `path`, and a copy of the bundle lies beside it.
    Where the members had no such file, `path` is a new one beside `bundle`.
    """

    file: FederationFile
    moved: bool
    path: Path | None = None
    bundle: Path | None = None
    kept: Path | None = None


def upgrade_directory(
    directory: Path,
    rpc: str | None,
    federation: Path | None,
    following: Sequence[Path],
    payer: Callable[[], Signer | None],
    tell: Callable[[str], None],
) -> Upgraded:
    """Bring a directory to today's contract; `payer` is asked for a key only if one has to be deployed.

    If it has none, the member's own key pays, but only for one member, so that no two deploy by mistake.

    Raises:
        ConfigurationError: the node runs, or `federation` is another federation's file.
        ConflictError: the member has a part in a study that is not over.
        VerificationError: the old history, or the link to it, does not verify.
    """
    directory = consortium_home(directory)
    old = require_founded(directory, rpc)
    path, given = _given(federation, old, directory)
    later = [read_federation_file(name) for name in following]
    with ExitStack() as stack:
        stack.enter_context(held(directory))
        if (directory / FIRST_LOCK).exists():
            stack.enter_context(first_lock(directory))
        url = stack.enter_context(chain_of(directory, rpc))
        store = stack.enter_context(open_store(directory))
        place = old.federation
        is_demo = demo_seed(directory) is not None
        ledger = LedgerGateway.connect(url, place.contract, chain_id=place.chain_id, mine_on_demand=is_demo)
        if ledger.contract == NEWEST_CONTRACT:
            return Upgraded(old, moved=False)
        require_no_open_study(directory)
        new = given
        bundle = kept = None
        if not moving.continues(given, old):
            signer = payer() or _own_payer(directory, old, ledger)
            stopped = rpc is None and not is_demo and (directory / OWN_CHAIN).exists()
            new = moving.move(store, ledger, [old, given, *later], signer, tell, stopped=stopped)
            bundle = moving.export(store, ledger, old)
            if path is not None:
                write_whole(path.with_name(bundle.name), bundle.read_bytes())
                kept = moving.keep_original(path, old)
            elif not is_demo:
                path = bundle.with_name(f"federation-{new.federation.contract.hex()[:8]}.json")
            if path is not None:
                write_federation_file(path, new)
        moving.follow(store, url, old, new, path)
    return Upgraded(new, moved=True, path=path, bundle=bundle, kept=kept)


def require_no_open_study(directory: Path) -> None:
    """Raise ConflictError if a member has a part in a study, or is asked for one.

    Its documents are signed for the present contract, and nodes on the next one would refuse them.
    """
    records = StudyBook(directory).read().values()
    if not records:
        return
    member = own_signer(directory).address
    remedies = []
    for record in records:
        is_offered = record.stage is Stage.PROPOSED and record.stance_of(member) is Stance.APPROVE
        if record.runs_at(member):
            remedies.append(f"`ledgerfed study close {record.name}` (or `leave`)")
        elif is_offered or record.waits_for(member):
            verb = "close" if member == record.proposal.author else "decline"
            remedies.append(f"`ledgerfed study {verb} {record.name}`")
    if remedies:
        raise ConflictError(
            "studies are signed for the federation's present contract, and cannot move to another; nothing "
            f"was changed. End them first while the nodes run: {', '.join(remedies)}. Their results stay"
        )


def _own_payer(directory: Path, old: FederationFile, ledger: LedgerGateway) -> Signer:
    """Return the directory's key if it is the owner's, or without an owner among the members the first's."""
    signer = own_signer(directory)
    owner = ledger.owner()
    members = [member for member in ledger.members() if any(member)]
    chosen = owner if owner in members else members[0]
    if signer.address != chosen:
        name = dict(zip(old.addresses, old.names, strict=True)).get(chosen, to_hex(chosen))
        raise ConfigurationError(
            f"{name!r} moves this federation; name the file that its `ledgerfed upgrade` writes with "
            f"--federation. To move it yourself: --keystore {directory / KEY} --password-file "
            f"{directory / PASSWORD}"
        )
    return signer


def _given(path: Path | None, old: FederationFile, directory: Path) -> tuple[Path | None, FederationFile]:
    """Return the members' federation file and what it says; without one, the directory's own stands in.

    Raises:
        ConfigurationError: the file that was named is another federation's.
    """
    if path is None and (demo_seed(directory) is not None or not DEFAULT_FEDERATION.exists()):
        return None, old
    if path is None and DEFAULT_FEDERATION.resolve().parent == directory.resolve():
        return None, old  # in a directory of the first release, this name is its record
    path = path or DEFAULT_FEDERATION
    given = read_federation_file(path)
    is_related = moving.continues(given, old) or moving.continues(old, given)
    if given.federation != old.federation and not is_related:
        raise ConfigurationError(
            f"{path} is for the federation {to_hex(given.federation.contract)}, {directory} for "
            f"{to_hex(old.federation.contract)}; name the right ones with --federation and --dir"
        )
    return path, given


def demo_seed(directory: Path) -> int | None:
    """Return the seed of a demonstration's keys; None for any other directory."""
    mark = directory / SEED_FILE
    word = mark.read_bytes().partition(b" ")[0] if mark.is_file() else b""
    return int(word) if word.isdigit() else None
