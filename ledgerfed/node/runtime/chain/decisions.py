"""What another branch of the embedded chain may not take back, besides certificates (ADR 81).

A *decision* is a transaction that has made a contract log anything but a step of a round. That covers its
founding, its ownership, votes, epochs and removals for a fault, and whatever a later contract adds.

Rules:
1. A branch has a contract's decisions if they are its first ones, in the same order. So a host can neither
   leave one out, nor put one of its own in front, such as an owner's change before its renunciation.
2. A decision is the same in another block or round, and with other signers. Only a founding is bound to its
   block, which the federation file or the study's start names.
3. A member gives back the first decision that a contract lacks, as soon as the contract would take it. It
   sends the signed transaction again. If that one's nonce is used, it makes the same call itself; anybody may
   send a quorum's votes, or a proof.
4. It gives nothing back to a contract that has decided otherwise meanwhile. That could not restore the order,
   and a member that is the owner there would sign what another owner has chosen.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from itertools import groupby
from typing import TYPE_CHECKING, Final

from chain_devnet.block import decode_block
from chain_devnet.store import StoredLog
from ledgerfed.ledger.abi import decode
from ledgerfed.ledger.artifact import event_layouts
from ledgerfed.ledger.fees import present_fees
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.rpc_errors import RpcError
from ledgerfed.ledger.transactions import call_request, next_nonce, sign
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.document import plain
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay import events
from ledgerfed.store.final_rounds import Decision

if TYPE_CHECKING:
    from chain_devnet.transaction import Transaction
    from ledgerfed.node.runtime.chain.executed_copy import ExecutedCopy

_STEPS_OF_ROUNDS: Final = (events.Sealed, events.Forced, events.Scored, events.Aborted, events.Certified)
"""All that a branch may lose; `chain.finality` keeps the certificates by their own rules."""
_OF_ONE_BRANCH: Final = ("round", "transcript", "signatures", "proof", "contested")
"""The fields of events that rule 2 leaves out."""
_IN_WORDS: Final = {
    events.Genesis: "the start",
    events.EpochProposed: "the announcement of epoch {epoch}",
    events.EpochOpened: "the beginning of epoch {epoch}",
    events.OwnershipProposed: "the owner's offer",
    events.OwnershipTransferred: "the change of the owner",
    events.Disputed: "a removal for a proven fault",
}
"""A transaction is named by the first of these events that it has."""


def decisions_from(first: int, copy: ExecutedCopy, contracts: Collection[bytes]) -> tuple[Decision, ...]:
    """Return the decisions of some contracts from a block on, in the chain's order."""
    topics = [topic for topic, layout in event_layouts().items() if layout.event not in _STEPS_OF_ROUNDS]
    logs = copy.logs_from(first, contracts, topics) if contracts else ()
    by_transaction = groupby(logs, key=lambda stored: (stored.tx_hash, stored.log.address))
    return tuple(_decision_of(list(its_logs)) for _, its_logs in by_transaction)


def lacking_decisions(held: Sequence[Decision], told: Sequence[Decision]) -> list[Decision]:
    """Return those of the `held` decisions that a branch with the `told` ones lacks (rule 1)."""
    lacking: list[Decision] = []
    for contract in dict.fromkeys(decision.contract for decision in held):
        own = [decision for decision in held if decision.contract == contract]
        others = [decision.content for decision in told if decision.contract == contract]
        for position, decision in enumerate(own):
            if others[position : position + 1] != [decision.content]:
                lacking += own[position:]
                break
    return lacking


def next_decisions(held: Sequence[Decision], told: Sequence[Decision]) -> list[Decision]:
    """Return the first decision that each contract lacks, unless another has taken its place (rule 4)."""
    lacking = lacking_decisions(held, told)
    shared = Counter(decision.contract for decision in held if decision not in lacking)
    made = Counter(decision.contract for decision in told)
    first_of_contract = {decision.contract: decision for decision in reversed(lacking)}
    return [first for contract, first in first_of_contract.items() if made[contract] == shared[contract]]


def to_give_back(
    decisions: Sequence[Decision], blocks: Sequence[bytes], branch: ExecutedCopy, signer: Signer
) -> Iterator[bytes]:
    """Yield the signed transactions that bring the `next_decisions` back (rule 3).

    `blocks` are those that the copy had after the fork, and `branch` is the copy on trial.
    """
    dropped = [transaction for raw in blocks for transaction in decode_block(raw)[1]]
    for decision in decisions:
        sent = next(transaction for transaction in dropped if transaction.hash == decision.transaction)
        if sent.to is None:  # a contract in another block is not the one that the start names
            continue

        # The sender's earlier transactions must use their nonces up first.
        nonce = next_nonce(branch, sent.sender, "latest")
        of_sender = [transaction for transaction in dropped if transaction.sender == sent.sender]
        in_order = [transaction for transaction in of_sender if nonce <= transaction.nonce <= sent.nonce]
        has_deployment = any(transaction.to is None for transaction in in_order)
        if in_order and not has_deployment:
            if _would_succeed(branch, sent.sender, sent):
                yield from (transaction.raw for transaction in in_order)
        elif _would_succeed(branch, signer.address, sent):
            nonce, fees = next_nonce(branch, signer.address, "latest"), present_fees(branch, signer.address)
            yield sign(signer, branch.chain_id, nonce, sent.gas, sent.to, sent.data, fees)


def _would_succeed(branch: ExecutedCopy, sender: bytes, sent: Transaction) -> bool:
    try:
        branch.call("eth_call", call_request(sender, sent.to, sent.data), "latest")
    except RpcError:  # such as an epoch that is not due yet; the node names what stays lacking
        return False
    return True


def _decision_of(logs: Sequence[StoredLog]) -> Decision:
    """Return the decision that a transaction's logs of one contract stand for (rule 2)."""
    fields_by_event = {}
    content: list[object] = []
    for stored in logs:
        layout = event_layouts()[stored.log.topics[0]]
        fields = layout.read(stored.log.topics, stored.log.data, decode)
        lasting = {name: plain(value) for name, value in fields.items() if name not in _OF_ONE_BRANCH}
        content.append([layout.event.__name__, lasting])
        fields_by_event[layout.event] = fields
    if events.Genesis in fields_by_event:
        content.append(logs[0].block_number)
    event = next(event for event in _IN_WORDS if event in fields_by_event)
    return Decision(
        contract=logs[0].log.address,
        block=logs[0].block_number,
        what=_IN_WORDS[event].format_map(fields_by_event[event]),
        content=keccak(canonical_json({"events": content})),
        transaction=logs[0].tx_hash,
    )
