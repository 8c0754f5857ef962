"""The steps of an upgrade of one directory: move its federation to today's contract, or follow it there."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.federation_file import FederationFile, read_federation_file, write_federation_file
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import NEWEST_CONTRACT
from ledgerfed.runtime import moving
from ledgerfed.runtime.directory import SEED_FILE, held, require_founded
from ledgerfed.runtime.first_directory import FIRST_LOCK, first_lock
from ledgerfed.runtime.workspace import chain_of
from ledgerfed.store import open_store

DEFAULT_FEDERATION: Final = Path("federation.json")


@dataclass(frozen=True, slots=True)
class Upgraded:
    """The federation that a directory belongs to after an upgrade, and whether it has `moved` there.

    `path` is the members' federation file, if there is one. `bundle` holds the old history, if this upgrade
    deployed the new contract; then `kept` is the old file at `path`, and a copy of the bundle lies beside it.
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
    payer: Callable[[], Signer],
    tell: Callable[[str], None],
) -> Upgraded:
    """Bring a directory to today's contract; `payer` is asked for a key only if one has to be deployed.

    Raises:
        ConfigurationError: the node runs, or `federation` is another federation's file.
        VerificationError: the old history, or the link to it, does not verify.
    """
    old = require_founded(directory, rpc)
    path, given = _given(federation, old, directory)
    later = [read_federation_file(name) for name in following]
    with ExitStack() as stack:
        stack.enter_context(held(directory))
        if (directory / FIRST_LOCK).exists():
            stack.enter_context(first_lock(directory))
        url, store = stack.enter_context(chain_of(directory, rpc)), stack.enter_context(open_store(directory))
        place, is_demo = old.federation, demo_seed(directory) is not None
        ledger = LedgerGateway.connect(url, place.contract, chain_id=place.chain_id, mine_on_demand=is_demo)
        if ledger.contract == NEWEST_CONTRACT:
            return Upgraded(old, moved=False)
        new, bundle, kept = given, None, None
        if not moving.continues(given, old):
            new = moving.move(store, ledger, [old, given, *later], payer(), tell)
            bundle = moving.export(store, ledger, old)
            if path is not None:
                write_whole(path.with_name(bundle.name), bundle.read_bytes())
                kept = moving.keep_original(path, old)
                write_federation_file(path, new)
        moving.follow(store, url, old, new, path)
    return Upgraded(new, moved=True, path=path, bundle=bundle, kept=kept)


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
    if (
        given.federation != old.federation
        and not moving.continues(given, old)
        and not moving.continues(old, given)
    ):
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
