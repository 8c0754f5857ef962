"""Names the sets of a round's messages that are complete at a node, so that it steps only when one more is.

Most messages change nothing that a member could act on: the fifth opening of sixteen is only stored. A
*milestone* is a set of messages that one of the node's roles waits for. The relayer of the round has none,
since it answers every message.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from ledgerfed.consensus import scheme_of
from ledgerfed.protocol.quorum import at_least, one_honest
from ledgerfed.protocol.transcript import Phase

if TYPE_CHECKING:
    from ledgerfed.node.rounds.context import NodeContext
    from ledgerfed.node.rounds.witnesses import Witnesses


def milestones(node: NodeContext, witnesses: Witnesses) -> Iterator[str]:
    """Yield the milestones that the node has reached in the present phase; it asks no peer."""
    phase, pool = node.chain.view.phase, node.inbox.pool
    if phase is Phase.OPEN:
        yield from _while_open(node)
        return
    # The trainer needs both to open its update.
    if pool.sealed is not None:
        yield "the sealed leaves"
    if node.index not in pool.openings and witnesses.confirm_seal():
        yield "confirmations of the seal"
    if node.chain.is_validator:
        yield from _while_sealed(node) if phase is Phase.SEALED else _while_scored(node)


def _while_open(node: NodeContext) -> Iterator[str]:
    view, leaves = node.chain.view, node.inbox.pool.leaves
    callers = at_least(node.chain.config.faults + 1, range(len(view.members)))
    # A member without new data joins a round that enough others have begun.
    if node.index not in leaves and callers.is_met(leaves):
        yield "leaves that call for a round"
    # A validator then waives the rest of the challenge window.
    if node.chain.is_validator and view.block < view.end and view.epoch.enough_updates.is_met(leaves):
        yield "enough leaves"


def _while_sealed(node: NodeContext) -> Iterator[str]:
    pool = node.inbox.pool
    if pool.sealed is None or node.index in pool.commitments:
        return
    others = pool.openings.keys() - {node.index}
    # A network's update is pulled in parts, which must begin as soon as it is opened.
    if others and scheme_of(node.chain.config).has_shards:
        yield f"{len(others)} openings"
    if pool.openings.keys() >= pool.effective_leaves().keys():
        yield "all openings"


def _while_scored(node: NodeContext) -> Iterator[str]:
    pool = node.inbox.pool
    if pool.scored is not None:
        yield "the anchored commitments"
    if node.index in pool.certificates:
        return
    for digest, _ in node.inbox.proposals.values():
        yield f"the proposal {digest.hex()}"
    # A validator signs a proposal that lacks scores once an honest one has signed it.
    if one_honest(node.chain.config.committee).is_met(pool.certificates):
        yield f"{len(pool.certificates)} signatures"
