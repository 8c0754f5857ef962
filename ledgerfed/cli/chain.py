"""`ledgerfed chain`: set up a chain that the members run together, and test an endpoint."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.chain_move import move
from ledgerfed.cli.output import emit, say
from ledgerfed.errors import ConfigurationError

if TYPE_CHECKING:
    from ledgerfed.node.runtime.chain.validator_files import ChainFiles

chain_app = typer.Typer(no_args_is_help=True, help="Set up, test or move the federation's chain.")
Folder = Annotated[Path, typer.Option("--output", "-o", help="The validator's folder.", file_okay=False)]
DEFAULT_FOLDER = Path("besu")
chain_app.command()(move)


@chain_app.command()
def key(
    address: Annotated[
        str | None, typer.Argument(help="IP or IP:PORT at which others reach your validator, if you run one.")
    ] = None,
    folder: Folder = DEFAULT_FOLDER,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Make your Besu validator's key, and print its line.

    Without an address, the line is only your account: you run no validator. The line holds no secret; every
    member with a validator needs all lines for `ledgerfed chain init`.

    Example: ledgerfed chain key 192.0.2.7
    """
    from ledgerfed.membership.besu import Place
    from ledgerfed.node.runtime.chain.validator_files import own_validator
    from ledgerfed.node.runtime.storage.directory import own_signer
    from ledgerfed.protocol.hashing import to_hex
    from ledgerfed.store.study_folders import consortium_home
    from ledgerfed.store.validator_note import ValidatorNote, write_validator_note

    if address is None:
        line, node_url = to_hex(own_signer(directory).address), None
    else:
        place = Place.from_text(address)
        validator = own_validator(folder, own_signer(directory).address, place)
        line, node_url = validator.to_text(), place.node_url
        write_validator_note(consortium_home(directory), ValidatorNote(validator.address, node_url))
        _open_to_validator(folder)
        say(f"from its next start, your node listens at {node_url}; open that port to all members")
    emit({"line": line, "node_url": node_url}, as_json=as_json, lines=[line])


@chain_app.command()
def init(
    lines: Annotated[list[str], typer.Argument(help="Each member's line, from `ledgerfed chain key`.")],
    later: Annotated[
        list[str] | None,
        typer.Option(
            help="A line for a running chain, the oldest first. It replaces one with its key or IP and port."
        ),
    ] = None,
    folder: Folder = DEFAULT_FOLDER,
    chain_id: Annotated[
        int | None, typer.Option(min=1, max=(1 << 52), help="Default: ten digits that follow from the keys.")
    ] = None,
    block_time: Annotated[int, typer.Option(min=1, max=60, help="Seconds between blocks.")] = 2,
    as_json: options.AsJson = False,
    remove: Annotated[
        list[str] | None, typer.Option(help="The account or line of a member to take off the allowlists.")
    ] = None,
    image: Annotated[
        str | None, typer.Option(help="Besu's image. Default: that of compose.yaml, at first Besu 26.8.0.")
    ] = None,
) -> None:
    """Write the files of a Besu QBFT chain.

    They are the genesis, the allowlists, Besu's settings and a compose file. The same lines give every member
    the same files. Run again, it keeps the chain's genesis and the settings that you have edited.

    Example: ledgerfed chain init $(cat lines)
    """
    from ledgerfed.membership import besu
    from ledgerfed.node.runtime.chain.validator_files import own_image, write_chain_files
    from ledgerfed.protocol.hashing import keccak, to_hex
    from ledgerfed.protocol.quorum import faults_among

    validators, first_accounts = besu.read_lines(lines)
    others, later_accounts = besu.read_lines(later or ())
    accounts, removed = first_accounts + later_accounts, remove or ()
    chain_id, image = chain_id or besu.own_chain_id(validators), own_image(folder) if image is None else image
    files = besu.chain_files(
        validators, others, chain_id, block_time, removed=removed, image=image, accounts=accounts
    )
    written = write_chain_files(folder, files)
    _open_to_validator(folder, *files, *written.names)
    nodes, alone = besu.allowed_lists(validators, others, removed, accounts)
    allowed = {one.address for one in nodes}
    absent = [to_hex(one.address) for one in validators if one.address not in allowed]
    spare = max(0, faults_among(len(validators)) - len(absent))
    digest = keccak(written.genesis).hex()[:16]
    said = [
        f"wrote {', '.join(written.names)} into {folder}",
        *_changes(written, is_usual_genesis=written.genesis == files[besu.GENESIS].encode()),
        f"chain id {chain_id}, {len(validators)} validators of which {spare} may fail, "
        f"and {len(alone)} {'member' if len(alone) == 1 else 'members'} without a validator",
        *(
            f"validator {address} is not allowed, and counts as failed until the others have voted it out "
            "(qbft_proposeValidatorVote); do that before you restart"
            for address in absent
        ),
        f"every member must see this hash of the genesis file: {digest}",
        f"start it with `docker compose up -d --force-recreate` in {folder}, then "
        f"`ledgerfed chain check {besu.RPC_URL}`",
    ]
    about = {
        "chain_id": chain_id,
        "validators": len(validators),
        "members_without_validator": len(alone),
        "genesis": digest,
        "files": [str(folder / name) for name in files],
        "edited": [str(folder / name) for name in written.edited],
        "genesis_replaced": written.has_replaced_genesis,
        "no_longer_allowed": written.dropped,
        "validators_not_allowed": absent,
    }
    emit(about, as_json=as_json, lines=said)


def _open_to_validator(folder: Path, *names: str) -> None:
    from ledgerfed.node.runtime.chain.validator_user import open_to_validator

    if told := open_to_validator(folder, names):
        say(told)


def _changes(written: ChainFiles, *, is_usual_genesis: bool) -> Iterator[str]:
    """Yield what became of the files that were there."""
    from ledgerfed.node.runtime.chain.validator_files import NEW

    for name in written.edited:
        yield f"kept {name}, which you have edited; nothing in {name}{NEW} applies until you copy it over"
    if written.has_kept_bonsai:
        yield "the settings stay those for a Bonsai database, since Besu cannot change a database's format"
    if written.has_replaced_genesis:
        yield "replaced genesis.json, which was that of another chain; no blocks are stored here"
    elif not is_usual_genesis:
        yield "kept genesis.json, which differs from a new one; a later member copies it before `chain init`"
    yield from (f"no longer allowed: {entry}" for entry in written.dropped)


@chain_app.command()
def check(
    url: Annotated[str, typer.Argument(help="The endpoint; several are separated by commas.")],
    members: Annotated[int, typer.Option(min=2, max=1000, help="How many members will found.")] = 4,
    as_json: options.AsJson = False,
) -> None:
    """Test an endpoint before anything is paid.

    It sends no transaction. The exit code is 2 if no federation could run there.

    Example: ledgerfed chain check http://127.0.0.1:8545
    """
    from ledgerfed.ledger.endpoint import endpoints, require_endpoint
    from ledgerfed.ledger.fitness import Grade, findings
    from ledgerfed.ledger.rpc import JsonRpc
    from ledgerfed.node.runtime.founding import trial_payload

    chains, payload = [*map(JsonRpc, endpoints(require_endpoint(url)))], trial_payload(members)
    checks = [(chain.shown, finding) for chain in chains for finding in findings(chain, payload)]
    failed = [f"{finding.check} at {shown}" for shown, finding in checks if finding.grade is Grade.FAILS]
    if len({finding.detail.partition(",")[0] for _, finding in checks if finding.check == "chain"}) > 1:
        failed.append("the endpoints have different chain ids")
    lines = []
    for shown, finding in checks:
        if finding.check == "chain":
            lines.append(shown)
        lines.append(f"  {finding.grade:<8} {finding.check:<14} {finding.detail}")
    document = {
        "fit": not failed,
        "checks": [{"endpoint": shown, **asdict(finding)} for shown, finding in checks],
    }
    emit(document, as_json=as_json, lines=lines)
    if failed:
        raise ConfigurationError(f"no federation can run there: {', '.join(failed)}; the checks say why")
