"""The file in which a node keeps which certified rounds its chain must have, and which it gave up.

The node writes it. A command only sets `may_give_up`, and only while the node has stopped for `lacking`.
"""

from __future__ import annotations

import json
import time
from collections.abc import Collection
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import NewerStoreError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.store.site_record import GIVE_UP, note
from ledgerfed.store.study_folders import consortium_home

FILE: Final = "chain.final"
VERSION: Final = 1


@dataclass(frozen=True, slots=True, order=True)
class Certificate:
    """A certified round of a contract, with the hash of its outcome's `manifest`."""

    contract: bytes
    round: int
    manifest: bytes


@dataclass(frozen=True, slots=True, order=True)
class Decision:
    """A transaction that has changed more of a contract than a round (`runtime.chain.decisions`).

    Attributes:
        contract: the contract's address.
        block: the number of the block in which this site has it.
        what: its name for people, such as "the beginning of epoch 2".
        content: a hash that is the same on every branch which has the decision.
        transaction: the transaction's hash.
    """

    contract: bytes
    block: int
    what: str
    content: bytes
    transaction: bytes


type Lacking = Certificate | Decision
"""What a chain must not lack, once a site has seen it."""


@dataclass(frozen=True, slots=True)
class NewestRound:
    """The newest certified round that a node has read of one contract.

    Attributes:
        certificate: names the contract and the round.
        transcript: the contract's running hash after that certificate; it covers all earlier rounds.
        is_settled: the node has seen the challenge window end, in a block that no reorganisation reaches.
        deployed_in: the contract's first block.
        block: the number of a block whose chain has all that.
        block_hash: that block's hash.
    """

    certificate: Certificate
    transcript: bytes
    is_settled: bool
    deployed_in: int
    block: int
    block_hash: bytes


@dataclass(frozen=True, slots=True)
class GivenUp:
    """What a site's people gave up at a Unix `time`, as a sentence, and the certificates that are known."""

    time: int
    what: str
    certificates: tuple[Certificate, ...] = ()


@dataclass(frozen=True, slots=True)
class InvalidBlock:
    """The `number` of a block that came out different when it was executed, and the address of its `host`."""

    number: int
    host: bytes


@dataclass(frozen=True, slots=True)
class FinalRounds:
    """The content of the file.

    Attributes:
        newest: one for each contract on which the node has read a certificate.
        lacking: the certificates and decisions that the chain lacks; with any, the node has stopped.
        may_give_up: the site's people have decided to go on without those.
        given_up: all such decisions that took effect, oldest first.
        invalid_block: why the node has stopped, if the embedded chain has one.
    """

    newest: tuple[NewestRound, ...] = ()
    lacking: tuple[Lacking, ...] = ()
    may_give_up: bool = False
    given_up: tuple[GivenUp, ...] = ()
    invalid_block: InvalidBlock | None = None


def read_final_rounds(directory: Path) -> FinalRounds:
    """Return the file of a node's or a study's directory, which is empty if there is none.

    Raises:
        StoreError: it is damaged, or of a later release.
    """
    path = consortium_home(directory) / FILE
    try:
        document = json.loads(path.read_bytes())
        if document["version"] <= VERSION:
            return FinalRounds(
                newest=tuple(map(_newest_round, document["newest"])),
                lacking=tuple(map(_lacking, document["lacking"])),
                may_give_up=bool(document["may_give_up"]),
                given_up=tuple(map(_given_up, document["given_up"])),
                invalid_block=_invalid_block(document.get("invalid_block")),
            )
    except FileNotFoundError:
        return FinalRounds()
    except (OSError, ValueError, TypeError, KeyError) as error:
        raise StoreError(
            f"{path} cannot be read: {error}; if it is damaged, move it away, and the node notes the "
            "certified rounds again"
        ) from error
    raise NewerStoreError(
        f"{path} has version {document['version']}, and this program knows versions up to {VERSION}; "
        "upgrade ledgerfed"
    )


def write_final_rounds(home: Path, rounds: FinalRounds) -> None:
    """Store the file; it is on disk when this returns."""
    text = json.dumps({"version": VERSION, **asdict(rounds)}, default=bytes.hex, indent=1)
    write_whole(home / FILE, text.encode(), private=True)


def record_given_up(home: Path, what: str, certificates: Collection[Certificate] = ()) -> None:
    """Add a decision to the file, and to the site's record if it keeps one."""
    note(home, GIVE_UP, "", what=what)
    rounds = read_final_rounds(home)
    decision = GivenUp(int(time.time()), what, tuple(sorted(certificates)))
    write_final_rounds(home, replace(rounds, given_up=(*rounds.given_up, decision)))


def certificates_among(lacking: Collection[Lacking]) -> list[Certificate]:
    """Return the certificates, by contract and round."""
    return sorted(one for one in lacking if isinstance(one, Certificate))


def decisions_among(lacking: Collection[Lacking]) -> list[Decision]:
    """Return the decisions, by contract and block."""
    return sorted(one for one in lacking if isinstance(one, Decision))


def _certificate(fields: dict[str, Any]) -> Certificate:
    return Certificate(
        contract=bytes.fromhex(fields["contract"]),
        round=int(fields["round"]),
        manifest=bytes.fromhex(fields["manifest"]),
    )


def _lacking(fields: dict[str, Any]) -> Lacking:
    if "round" in fields:
        return _certificate(fields)
    return Decision(
        contract=bytes.fromhex(fields["contract"]),
        block=int(fields["block"]),
        what=str(fields["what"]),
        content=bytes.fromhex(fields["content"]),
        transaction=bytes.fromhex(fields["transaction"]),
    )


def _newest_round(fields: dict[str, Any]) -> NewestRound:
    return NewestRound(
        certificate=_certificate(fields["certificate"]),
        transcript=bytes.fromhex(fields["transcript"]),
        is_settled=bool(fields["is_settled"]),
        deployed_in=int(fields["deployed_in"]),
        block=int(fields["block"]),
        block_hash=bytes.fromhex(fields["block_hash"]),
    )


def _given_up(fields: dict[str, Any]) -> GivenUp:
    return GivenUp(int(fields["time"]), str(fields["what"]), tuple(map(_certificate, fields["certificates"])))


def _invalid_block(fields: dict[str, Any] | None) -> InvalidBlock | None:
    return None if fields is None else InvalidBlock(int(fields["number"]), bytes.fromhex(fields["host"]))
