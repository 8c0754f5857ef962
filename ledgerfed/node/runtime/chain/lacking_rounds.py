"""Says what the chain lacks, or which block is invalid, and what a site's people can do."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path

from ledgerfed.display.shell import shell_words
from ledgerfed.display.wording import Wording
from ledgerfed.membership.federation_file import name_of
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.chain.embedded import known_place
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.proposals.roles import own_address
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.chain_place import CHAIN_COPY
from ledgerfed.store.final_rounds import InvalidBlock, Lacking, certificates_among, decisions_among


def lacking_in_words(home: Path, lacking: Collection[Lacking]) -> str:
    """Return such a text as "rounds 7 to 9 of 'sepsis'"; a contract without a name here has its address."""
    file = require_founded(home)
    names = {file.federation.contract: repr(file.config.name)}
    for record in StudyBook(home).read().values():
        if record.start is not None:
            names[record.start.start.contract] = repr(record.name)
    parts, certificates = [], certificates_among(lacking)
    for contract in sorted({certificate.contract for certificate in certificates}):
        numbers = [certificate.round for certificate in certificates if certificate.contract == contract]
        first, last = min(numbers), max(numbers)
        which = f"round {last}" if first == last else f"rounds {first} to {last}"
        parts.append(f"{which} of {names.get(contract, to_hex(contract))}")
    for decision in decisions_among(lacking):
        name = names.get(decision.contract, to_hex(decision.contract))
        parts.append(f"{decision.what} of {name}")
    return " and ".join(parts)


def lack_in_words(home: Path, lacking: Collection[Lacking]) -> str:
    """Return the sentences that say why a node has stopped."""
    held_as = "has seen on it" if decisions_among(lacking) else "has as certified"
    rounds = f"{lacking_in_words(home, lacking)}, which this site {held_as}"
    if (host := _host_name(home)) is None:
        return f"The chain at this node's endpoint lacks {rounds}. This node signs nothing in any study."
    return f"The chain of {host} lacks {rounds}. This node keeps its copy, and signs nothing in any study."


def remedy_for_lack(home: Path, lacking: Collection[Lacking]) -> Wording:
    """Return what brings the rounds or decisions back, and how to go on without them."""
    host = _host_name(home)
    own = name_of(require_founded(home), own_address(home))
    give_up_command = shell_words("ledgerfed", "chain", "move", host or own, "--without", own)
    if not certificates_among(lacking):
        return _remedy_for_decisions(host, is_own=own == host, give_up_command=give_up_command)
    if host is None:
        return Wording(
            "If the endpoint only lags, the node goes on by itself. Otherwise ask who runs the chain to "
            "bring the blocks back, or name an endpoint that has them with `ledgerfed up --rpc URL`. Only if "
            f"they are lost everywhere, keep this site's bundles as proof, and run `{give_up_command}` here: "
            "this site then loses these rounds and their results for good.",
            "Tell your IT and the other sites.",
            is_for_it=True,
        )
    give_up = (
        f"export a bundle as proof, and run `{give_up_command}` here: this site then loses these rounds and "
        "their results for good."
    )
    if own == host:
        return Wording(
            f"Start the other members' nodes: this one takes the blocks back from their copies by itself. If "
            f"no member has the rounds, {give_up}",
            "It takes them back from the other sites by itself. If this lasts, tell your IT.",
            is_for_it=True,
        )
    return Wording(
        f"Ask {host} to restart its node, with the newest ledgerfed; it then takes the rounds back. If it "
        f"does not, the members can vote for another host with `ledgerfed chain move NAME`. Only if the "
        f"others have gone on with another history, and you agree to follow it, {give_up}",
        f"{host} takes them back by itself. If this lasts, tell your IT and the other sites.",
        is_for_it=True,
    )


def _remedy_for_decisions(host: str | None, *, is_own: bool, give_up_command: str) -> Wording:
    steps = ["This node sends that again by itself, as soon as the contract takes it."]
    if not is_own:
        steps.append(
            f"If this lasts, {host} has rewritten the chain or cannot take that back: vote for another host "
            "with `ledgerfed chain move NAME`."
        )
    steps.append(
        "Only if you and the other members agree to go on without it, export a bundle as proof, and run "
        f"`{give_up_command}` here. Then check the owner and the members in `ledgerfed status`, and make the "
        "change again."
    )
    plain = "It sends that again by itself. If this lasts, tell your IT and the other sites."
    return Wording(" ".join(steps), plain, is_for_it=True)


def invalid_block_in_words(home: Path, invalid: InvalidBlock) -> str:
    """Return the sentences that name the host of an invalid block."""
    host = name_of(require_founded(home), invalid.host)
    return (
        f"The host {host} has handed out an invalid block {invalid.number}: executing it gives another "
        "result. This node keeps its copy, and signs nothing in any study."
    )


def remedy_for_invalid_block(home: Path) -> Wording:
    """Return how the members get away from such a host."""
    return Wording(
        "Tell the other members, and vote for another host with `ledgerfed chain move NAME`; this node keeps "
        "running for that. If only this site finds such a block, its copy may be damaged: move "
        f"{home / CHAIN_COPY} away, and restart the node.",
        "Tell your IT and the other sites: they can vote for another host.",
        is_for_it=True,
    )


def host_of(home: Path) -> bytes:
    """Return the address of the member that runs the embedded chain; empty on any other chain."""
    place = known_place(home, require_founded(home))
    return b"" if place is None else place.host


def _host_name(home: Path) -> str | None:
    host = host_of(home)
    return name_of(require_founded(home), host) if host else None
