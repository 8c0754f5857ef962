"""REST routes for Merkle proofs, which anyone can check against the chain without trusting this server.

The contract holds two kinds of Merkle roots that concern a single member. In both trees, a member's position
is its index in the contract's registry:

- a round is sealed with the root of the members' leaves. A position without a commitment holds EMPTY, so the
  same path proves inclusion or exclusion;
- a round's certificate has the root of the members' reputations, each with its update's score in that round.

A route builds the tree again from the round's documents, in a `view`, one snapshot of this server's index.
`reply` stores the answer once the round can no longer change, and calls `build` only if it has none. The
routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from fastapi import APIRouter
from fastapi.responses import Response

from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import EMPTY, to_hex
from ledgerfed.protocol.merkle import PositionalTree, build_tree, verify_inclusion
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.store.reading import last_reputation_round, read_reputations, unfinished_rounds
from ledgerfed.store.records import RoundRecord
from ledgerfed_api import present
from ledgerfed_api.replies import reply, reply_live
from ledgerfed_api.routes.parameters import DeskOf, FederationId, NodeQuery, RoundQuery
from ledgerfed_api.schemas import LeafProof, ReputationProof
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}/proofs", tags=["proofs"])
# Each answer carries one of these recipes as `verify_with`, so that a client needs no other document.
_WALK = (
    "node = leaf; for level k and sibling s: node = keccak256(0x01 || s || node) if bit k of the index is 1, "
    "else keccak256(0x01 || node || s); the last node is the root. "
)
_LEAF = _WALK + "The root stands in the Sealed event of the round."
_REPUTATION = _WALK + (
    "leaf = keccak256(0x00 || 'LF1R' || index || a || b || va || vb || quarantined_until || result), each "
    "number as 32 bytes big-endian; result = keccak256(0x02 || 'LF1M' || score || heard), the score as "
    "int256 and each score heard as int32, big-endian, or 32 zero bytes without a score. The root stands in "
    "the Certified event of the round (Genesis for round 0)."
)


@router.get("/inclusion", response_model=LeafProof, summary="That a node's leaf was sealed")
def get_inclusion_proof(
    desk: DeskOf, federation: FederationId, round_id: RoundQuery, node: NodeQuery
) -> Response:
    """A leaf that the node forced in stands in no tree, but in a Forced event: see the audit trail."""
    with desk.look(federation) as view:
        record = view.round(round_id)

        def build() -> LeafProof:
            proof = _prove_leaf(view, record, node)
            if proof.kind == "exclusion":
                raise NotFoundError(
                    f"no leaf of node {node} was sealed in round {record.number}; ask for exclusion"
                )
            return proof

        return reply(view, record, round_id, f"inclusion/{node}", build)


@router.get("/exclusion", response_model=LeafProof, summary="That no leaf of a node was sealed")
def get_exclusion_proof(
    desk: DeskOf, federation: FederationId, round_id: RoundQuery, node: NodeQuery
) -> Response:
    """EMPTY stands at the node's index; nobody knows a preimage of it."""
    with desk.look(federation) as view:
        record = view.round(round_id)

        def build() -> LeafProof:
            proof = _prove_leaf(view, record, node)
            if proof.kind == "inclusion":
                raise NotFoundError(
                    f"a leaf of node {node} was sealed in round {record.number}; ask for inclusion"
                )
            return proof

        return reply(view, record, round_id, f"exclusion/{node}", build)


@router.get("/reputation", response_model=ReputationProof, summary="What reputation a node had after a round")
def get_reputation_proof(
    desk: DeskOf, federation: FederationId, round_id: RoundQuery, node: NodeQuery
) -> Response:
    """An aborted round changes no reputation, one under way not yet: the proof is of the round before."""
    with desk.look(federation) as view:
        requested = view.round(round_id)
        # The newest round up to the requested one of which the index has reputations.
        number = last_reputation_round(view.connection, view.id, requested.number)
        # A round in between whose documents are not indexed yet may have changed the reputation.
        unindexed = [unfinished.number for unfinished in unfinished_rounds(view.connection, view.id)]
        if number is None or any(number < later <= requested.number for later in unindexed):
            raise NotFoundError(f"no reputation is known after round {requested.number}; see its documents")
        record = view.round(str(number))

        def build() -> ReputationProof:
            return _prove_reputation(view, record, node)

        if not view.is_final(requested):  # it may yet be certified, and the proof would then be its own
            return reply_live(build())
        return reply(view, record, round_id, f"reputation/{node}", build)


def _prove_leaf(view: View, record: RoundRecord, node: int) -> LeafProof:
    """Return the path from a member's position to the sealed root, whether a leaf or EMPTY stands there."""
    if record.evidence is None or record.root is None:
        raise NotFoundError(f"the evidence of round {record.number} is not here; see its phase")
    depth = view.begun().depth  # the trees' height, which the deployment has fixed
    if node >= 1 << depth:
        raise NotFoundError(f"the tree has {1 << depth} positions, there is no position {node}")
    evidence = RoundEvidence.from_bytes(view.store.blobs.get(record.evidence))
    leaves = {signed.index: signed.leaf for signed in evidence.leaves}
    leaf = leaves.get(node, EMPTY)
    siblings = _list_siblings(build_tree(leaves, depth), record.root, leaves, node)
    return LeafProof(
        kind="exclusion" if leaf == EMPTY else "inclusion",
        round=record.number,
        node=node,
        leaf=to_hex(leaf),
        depth=depth,
        siblings=siblings,
        root=to_hex(record.root),
        transcript=to_hex(record.transcript),
        verify_with=_LEAF,
        meta=view.meta(record),
    )


def _prove_reputation(view: View, record: RoundRecord, node: int) -> ReputationProof:
    """Return the path from a member's reputation to the root of a certified round, or of genesis."""
    reputation_records = read_reputations(view.connection, view.id, record.number)
    if node >= len(reputation_records) or record.reputation_root is None:
        raise NotFoundError(
            f"node {node} is not registered; the federation has {len(reputation_records)} nodes"
        )
    manifest = view.decided(record)  # the round's certified outcome, with a verdict for each member
    if manifest is None and record.number > 0:
        raise NotFoundError(f"the manifest of round {record.number} is not here; ask again later")

    # A leaf also binds the member's `result`, the hash of its update's scores. Genesis, round 0, has none.
    reputations = [row.reputation for row in reputation_records]
    own_verdict = None if manifest is None else manifest.verdicts[node]
    results = (
        [EMPTY] * len(reputations) if manifest is None else [verdict.result for verdict in manifest.verdicts]
    )
    leaves = {index: reputation.leaf(index, results[index]) for index, reputation in enumerate(reputations)}
    depth = view.begun().depth
    tree = reputation_tree(reputations, depth, results)
    return ReputationProof(
        kind="reputation",
        round=record.number,
        node=node,
        reputation=present.reputation(reputation_records[node]),
        **present.score_fields(own_verdict),
        result=to_hex(results[node]),
        leaf=to_hex(leaves[node]),
        depth=depth,
        siblings=_list_siblings(tree, record.reputation_root, leaves, node),
        root=to_hex(record.reputation_root),
        transcript=to_hex(record.transcript),
        verify_with=_REPUTATION,
        meta=view.meta(record),
    )


def _list_siblings(tree: PositionalTree, root: bytes, leaves: dict[int, bytes], node: int) -> list[str]:
    """Return the path, checked against the root on chain: a damaged row must not become a wrong proof."""
    proof = tree.proof(node)
    verify_inclusion(root, leaves.get(node, EMPTY), node, proof, tree.depth)
    return [to_hex(sibling) for sibling in proof]
