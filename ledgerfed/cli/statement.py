"""`ledgerfed statement`: what a member says and signs about purpose, data, people and limits."""

from __future__ import annotations

import json
import textwrap
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from math import isnan
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError, VerificationError
from ledgerfed.files import read_toml, require_spared, write_whole
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded, require_home
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.statement import ANSWERS, OPTIONAL, MemberStatement, digest_of, require_answers
from ledgerfed.protocol.task import FORECAST, IMPLIED, RISK

if TYPE_CHECKING:
    from ledgerfed.audit.statements import StatementSummary
    from ledgerfed.tasks.risk.member import RiskMember


statement_app = typer.Typer(
    no_args_is_help=True, help="Sign or check a member's statement of purpose and data."
)


@statement_app.command("template")
def template(as_json: options.AsJson = False) -> None:
    """Print a statement to fill in.

    Example: ledgerfed statement template > statement.toml
    """
    text = Path(__file__).with_name("statement_template.toml").read_text("utf-8")
    emit({"template": text}, as_json=as_json, lines=text.splitlines())


@statement_app.command("sign")
def sign(
    file: Annotated[Path, typer.Argument(help="The template with your answers.", dir_okay=False)],
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Sign your answers with the member's key.

    Your node binds them to the ledger with its next update. Whoever gets an audit report reads them.

    Example: ledgerfed statement sign statement.toml --dir ledgerfed-node
    """
    from ledgerfed.node.runtime.storage.member_record import STATEMENT

    path = directory / STATEMENT
    require_spared([file], [path], "keep your answers under another name")
    answers, founded = read_answers(file), require_founded(directory)
    answers["accuracy"] = answers["accuracy"] or _measured(directory)
    require_home(directory)  # else a new key would be made
    signer = own_signer(directory)
    index = next((i for i, peer in enumerate(founded.members) if peer.address == signer.address), None)
    if index is None:
        raise ConfigurationError(f"0x{signer.address.hex()} is the key of no member of this federation")
    signature = signer.sign_digest(digest_of(founded.federation, index, answers))
    statement = MemberStatement(founded.federation, index, answers, signature)
    write_whole(path, statement.to_bytes())
    lines = [
        f"on accuracy it says: {answers['accuracy'] or _why_unmeasured(founded.config.task_name)}",
        f"signed for {founded.names[index]}: {path}",
        "your node binds it to the ledger with its next update; `ledgerfed statement show` says when",
    ]
    emit({"statement": str(path), "member": index}, as_json=as_json, lines=lines)


@statement_app.command("check")
def check(
    file: Annotated[
        Path, typer.Argument(help="A signed statement, by `sign` or `audit report`.", dir_okay=False)
    ],
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    members: options.Members = None,
    as_json: options.AsJson = False,
) -> None:
    """Check which member signed a statement.

    The exit code is 3 if no member did. Without a node, give the members' addresses.

    Example: ledgerfed statement check statement.json --dir ledgerfed-node
    """
    federation, known = _members(directory, members)
    if file.suffix == ".jsonl":
        _check_provenance(file, dict(known), as_json=as_json)
        return
    statement = _read(file)
    place = statement.federation
    if federation is None and statement.index >= len(known):
        raise VerificationError(
            f"{file} is the statement of member {statement.index}, counted from 0, and --members has "
            f"{len(known)}: give the addresses of all members, in the federation's order"
        )
    if federation not in (None, place) or statement.index >= len(known):
        raise VerificationError(f"{file} is the statement of a member of another federation")
    address, name = known[statement.index]
    statement.require_signed_by(address)
    document = {
        "member": statement.index,
        "name": name,
        "federation": place.document(),
        "answers": dict(statement.answers),
    }
    lines = [
        f"signed with the key of {name}",
        f"for the federation with the contract {to_hex(place.contract)} on chain {place.chain_id}",
        *_told(statement.answers),
    ]
    emit(document, as_json=as_json, lines=lines)


def _members(directory: Path, given: str | None) -> tuple[Federation | None, list[tuple[bytes, str]]]:
    """Return the federation, None if only addresses are given, and each member's address and name."""
    if given is not None:
        return None, [(address, to_hex(address)) for address in options.addresses_in(given)]
    try:
        founded = require_founded(directory)
    except NotFoundError as error:
        raise NotFoundError(f"{error}, or the members' addresses with --members") from error
    addresses = (member.address for member in founded.members)
    return founded.federation, list(zip(addresses, founded.names, strict=True))


def _check_provenance(file: Path, names: Mapping[bytes, str], *, as_json: bool) -> None:
    """Say which member has signed where a shared model comes from."""
    from ledgerfed.report.provenance import opened

    address, statement = opened(_bytes_of(file))
    if address not in names:
        raise VerificationError(f"{file} is signed with 0x{address.hex()}, the key of no member")
    try:
        said = json.loads(statement)
        models = [f"  {model['name']}: SHA-256 {model['digest']['sha256']}" for model in said["subject"]]
    except (ValueError, KeyError, TypeError) as error:
        raise VerificationError(f"{names[address]} has signed {file}, but it is about no model") from error
    lines = [f"signed with the key of {names[address]}", *models]
    emit({"name": names[address], "statement": said}, as_json=as_json, lines=lines)


@statement_app.command("show")
def show(
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    rpc: Annotated[str | None, typer.Option(help="The chain's JSON-RPC URL; default: the last one.")] = None,
    as_json: options.AsJson = False,
) -> None:
    """Show the members' statements, and since when they hold.

    Example: ledgerfed statement show --dir ledgerfed-node
    """
    from ledgerfed.audit.statements import statements_in
    from ledgerfed.node.runtime.storage.audit_export import read_directory
    from ledgerfed.node.runtime.storage.member_record import STATEMENT
    from ledgerfed.store.names import read_names

    found, names = statements_in(read_directory(directory, rpc)), read_names(directory)
    own = _read(directory / STATEMENT) if (directory / STATEMENT).exists() else None
    waiting = own is not None and own not in [entry.statement for entry in found]
    document = {"statements": [entry.document() for entry in found], "waiting": waiting}
    emit(document, as_json=as_json, lines=_listed(found, names, waiting=waiting))


def read_answers(file: Path) -> dict[str, str]:
    """Return the answers that a person has written into a template."""
    remedy = f"make one with: ledgerfed statement template > {shell_words(file)}"
    written = dict.fromkeys(OPTIONAL, "") | read_toml(file, remedy)
    if unknown := written.keys() - ANSWERS.keys():
        raise InvalidValueError(f"{file}: {', '.join(sorted(unknown))} is no question of the template")
    plain = {key: " ".join(text.split()) if isinstance(text, str) else text for key, text in written.items()}
    answers = {key: plain.get(key, "") for key in ANSWERS}
    require_answers(answers)
    return answers


def _measured(directory: Path) -> str:
    """Return how good a node's forecasts or risks were, in a sentence; empty if it has none or too few."""
    from ledgerfed.node.runtime.results import open_member
    from ledgerfed.tasks.forecast.member import Member
    from ledgerfed.tasks.forecast.model.accuracy import accuracy_in_words
    from ledgerfed.tasks.products import product_in
    from ledgerfed.tasks.risk.member import RiskMember

    if product_in(directory) not in (None, FORECAST, RISK):
        return ""
    try:
        member = open_member(directory)
        if isinstance(member, RiskMember):
            return _of_risks(member)
        return accuracy_in_words(member.accuracy()) if isinstance(member, Member) else ""
    except NotFoundError:  # no node has had a round here
        return ""


def _why_unmeasured(task: str) -> str:
    if task in IMPLIED:
        return "nothing, since too few predictions have met their truth; sign again later"
    return f"nothing, since ledgerfed does not measure the task {task!r}; answer `accuracy` yourself"


def _of_risks(member: RiskMember) -> str:
    """Return the measures of a member's comparison; empty if they would rest on too few events."""
    from ledgerfed.tasks.risk.model.privacy.disclosure import shortage

    if shortage(member.cohort(), member.basis):
        return ""
    local, federated = member.compare().to_dict("records")
    low, high = federated["gain-lo-95"], federated["gain-hi-95"]
    gain = f" The gain in log loss is {low:z.0f} to {high:z.0f} % at 95 % confidence."
    weighted = " The figures are weighted for censoring." if member.basis.horizon else ""
    by_time = federated.get("auroc_time_alone")
    baseline = "" if by_time is None else f" Elapsed time alone has an AUROC of {by_time:.2f}."
    return (
        f"On {federated['cases']} held-out cases with {federated['events']} events, the personal model "
        f"has an AUROC of {federated['auroc']:.2f} and a log loss of {federated['log_loss']:.3f}; the "
        f"member's local model has {local['auroc']:.2f} and {local['log_loss']:.3f}."
        f"{'' if isnan(low) else gain}{baseline}{weighted}"
    )


def _read(file: Path) -> MemberStatement:
    try:
        return MemberStatement.from_bytes(_bytes_of(file))
    except InvalidValueError as error:
        raise InvalidValueError(f"{file} is no signed statement: {error}") from error


def _bytes_of(file: Path) -> bytes:
    try:
        return file.read_bytes()
    except OSError as error:
        raise NotFoundError(f"there is no statement at {file}: {error.strerror}") from error


def _listed(found: Sequence[StatementSummary], names: Sequence[str], *, waiting: bool) -> Iterator[str]:
    if waiting:
        yield "your newest statement is signed; the ledger binds it with your node's next update"
    if not found:
        yield "the ledger binds no statement yet"
    for entry in found:
        index = entry.statement.index
        name = names[index] if index < len(names) else f"member {index}"
        since = datetime.fromtimestamp(entry.since, UTC).strftime("%Y-%m-%d %H:%M UTC")
        later = "" if entry.is_last else "; it has signed another since"
        yield f"{name}, on the ledger since {since}{later}:"
        yield from _told(entry.statement.answers)


def _told(answers: Mapping[str, str]) -> Iterator[str]:
    for key, title in ANSWERS.items():
        if answers.get(key):
            yield f"  {title.replace('forecasts', 'predictions')}:"  # a statement does not name its task
            yield from textwrap.wrap(answers[key], 96, initial_indent="    ", subsequent_indent="    ")
