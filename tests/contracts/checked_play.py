"""A deployed RoundLedger beside `contract_model`: both get the same calls, and must agree after each."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace

from agreement import (
    require_a_sound_history,
    require_same_nodes,
    require_same_progress,
    require_same_terms,
)
from contract_model import Model
from deployed_ledger import OWNER, Ledger
from faults import (
    SUBJECTS,
    Proof,
    broken_receipt,
    doubled_index,
    scored_outcome,
    two_certificates,
    two_statements,
    wrong_median,
)
from played_rounds import SCORE_ROOT, History, as_tuple, leaf_of
from support.chain.chains import node_key, stranger

from ledgerfed.protocol.change import Change
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.merkle import build_tree
from ledgerfed.protocol.score import lower_median
from ledgerfed.protocol.signature import address_of, sign_digest
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Certify, Fault, Force, Seal, tail_of
from ledgerfed.protocol.typed_data import certificate_digest, change_digest, owner_digest

NODES, COMMITTEE, DEPTH = 7, (0, 1, 3, 4, 6), 4
TERMS = {"windows": (6, 4, 5, 4, 6), "min_updates": 2, "depth": DEPTH}
HEARD = (3, -1, 7, 2)

# Keys of everybody: the members by registry index, five who may join, and an outsider.
KEYS = (*(node_key(index) for index in range(NODES + 5)), stranger(b"outsider"))
ADDRESSES = tuple(address_of(key) for key in KEYS)
OUTSIDER = len(KEYS) - 1

# Calls that change neither the registry nor what the owner decides.
OF_A_ROUND = frozenset({"seal", "seal_leaves", "scores", "certify", "abort"})


def _signed(digest: bytes, signing: Sequence[int]) -> bytes:
    return b"".join(sign_digest(KEYS[who], digest) for who in signing)


class CheckedPlay(History):
    """A federation of seven nodes, five of them on the committee.

    People are places in KEYS. Each method sends one call in the present block, whether the rules allow it or
    not, and returns whether it was accepted; contract and model must say the same. `accepted` names the calls
    that were, `refusal` is why the last call was not. The number of a round is given as its distance from the
    current one; a call that names the history names another one if that is not 0.
    """

    def __init__(self, deploy: Callable[..., Ledger], leaves_on_chain: bool = False) -> None:
        ledger = deploy(nodes=NODES, committee=COMMITTEE, leaves_on_chain=leaves_on_chain, **TERMS)
        self.model = Model(
            t=ledger.view("transcript"),
            end=ledger.genesis.block,
            members=list(ledger.members),
            committee=COMMITTEE,
            leaves_on_chain=leaves_on_chain,
            owner=OWNER,
            config_hash=ledger.config_hash,
            **TERMS,
        )
        super().__init__(ledger, self.model.steps, self.model.transcripts)
        self.keys = dict(enumerate(KEYS))
        self.sealed_in = EMPTY  # the hash of the block of the last seal
        self.certified = []  # (place in the history, what was certified)
        self.accepted: set[str] = set()
        self.refusal: str | None = None

    @property
    def block(self) -> int:
        """The number of the block that the next call stands in."""
        return self.ledger.evm.block

    @property
    def round(self) -> int:
        """The current round."""
        return self.model.round

    @property
    def committee(self) -> tuple[int, ...]:
        """Who sits on it, by seat."""
        return tuple(ADDRESSES.index(self.model.members[index]) for index in self.model.committee)

    @property
    def standing(self) -> tuple[int, ...]:
        """Who sits on the committee and was not removed."""
        return tuple(who for seat, who in enumerate(self.committee) if seat not in self.model.removed)

    @property
    def sealer(self) -> int:
        """Who has sealed the last round."""
        return self.committee[self.model.sealer]

    def compare_everything(self) -> None:
        """Compare also what the calls of a round leave as it is."""
        require_a_sound_history(self.model)
        require_same_progress(self.ledger, self.model)
        require_same_terms(self.ledger, self.model)
        require_same_nodes(self.ledger, self.model, ADDRESSES)

    def wait(self, blocks: int) -> None:
        """Let blocks pass."""
        self.ledger.evm.block += blocks

    def wait_for_the_end(self, blocks: int = 0) -> None:
        """Go to the end of the window, or `blocks` further, unless that has passed."""
        self.ledger.evm.block = max(self.block, self.model.end + blocks)

    # rounds

    def seal(
        self, sender: int | None = None, offset: int = 0, count: int = 3, other_way: bool = False
    ) -> bool:
        """Seal `count` leaves at even indices; `other_way` than the federation does it."""
        address, t = self._relayer(sender), self._named(offset)
        held = {index: leaf_of(index % 8) for index in range(0, min(2 * count, 16), 2)}
        tree = build_tree(held, DEPTH)
        on_chain = self.model.leaves_on_chain != other_way
        allowed = self.model.seal(address, self.block, t, tree.root, len(held), on_chain)
        if allowed:
            self.tree = tree
        name, arguments = "seal", (tree.root, len(held))
        if on_chain:
            name, arguments = "seal_leaves", ([held.get(index, EMPTY) for index in range(max(held) + 1)],)
        self._send(allowed, name, t, *arguments, sender=address)
        if allowed:
            self.sealed_in = self.ledger.evm.block_hash(self.block - 1)
        return allowed

    def force(self, sender: int, leaf: bytes = leaf_of(1), offset: int = 0) -> bool:
        """Force a leaf."""
        address, block = ADDRESSES[sender], keccak(self.sealed_in) if offset else self.sealed_in
        allowed = self.model.force(address, self.block, offset == 0, leaf)
        return self._send(allowed, "force", block, leaf, sender=address)

    def scores(self, sender: int | None = None, offset: int = 0) -> bool:
        """Anchor score commitments."""
        address, t = self._relayer(sender), self._named(offset)
        allowed = self.model.scores(address, self.block, t, SCORE_ROOT)
        return self._send(allowed, "scores", t, SCORE_ROOT, sender=address)

    def certify(self, signers: Sequence[int] | None = None, lie: int = 0, offset: int = 0) -> bool:
        """Certify an outcome with a median that is `lie` too high; all who stand sign if nobody is named."""
        number, scored = self.round + offset, scored_outcome(2, lower_median(HEARD) + lie, HEARD, DEPTH)
        signing = self.standing if signers is None else signers
        digest = certificate_digest(
            self.ledger.federation, number, Certify(max(number, 1), *scored.outcome).after(self.t)
        )
        signatures = _signed(digest, signing)
        place = len(self.steps)
        addresses = [ADDRESSES[who] for who in signing]
        allowed = self.model.certify(self.block, number, scored.outcome, addresses)
        if allowed:
            self.certified.append((place, scored))
        return self._send(allowed, "certify", number, *scored.outcome, signatures)

    def abort(self, offset: int = 0) -> bool:
        """Give the round up."""
        number = self.round + offset
        return self._send(self.model.abort(self.block, number), "abort", number)

    def go_on(self, lie: int = 0) -> bool:
        """What honest nodes do next, in the first block that allows it."""
        model = self.model
        if model.phase is Phase.SCORED:
            return self.certify(lie=lie)
        self.wait_for_the_end(1)
        if model.phase is Phase.OPEN and model.is_due(self.block):
            return self.open_epoch()
        return self.seal() if model.phase is Phase.OPEN else self.scores()

    # challenges

    def challenge_statements(
        self, fault: Fault, culprit: int, offset: int = 0, subjects: Sequence[bytes] = SUBJECTS
    ) -> bool:
        """Show two statements that somebody has signed for one place."""
        proof = two_statements(self, fault, culprit, max(1, self.round + offset), subjects=subjects)
        return self._accuse(proof, culprit, holds=subjects[0] != subjects[1])

    def challenge_certificates(self, culprit: int, offset: int = 0, same: bool = False) -> bool:
        """Show two outcomes of one round that somebody has signed, or the `same` one twice."""
        outcomes = [tuple(keccak(b"%d %d" % (part, i and not same)) for part in range(3)) for i in (0, 1)]
        proof = two_certificates(self, culprit, max(1, self.round + offset), outcomes=outcomes)
        return self._accuse(proof, culprit, holds=not same)

    def challenge_receipt(
        self, signer: int | None = None, index: int = 1, broken: bool = True, whole: bool = True
    ) -> bool:
        """Show a receipt of the sealer if nobody is named; the tail lacks what came last if not `whole`."""
        author, place = self.sealer if signer is None else signer, self.last(Seal)
        receipted = keccak(b"receipted") if broken else self.tree.levels[0][index]
        since = self.steps[place + 1 :]
        proof = broken_receipt(self, index, receipted, author).but(
            tail=tail_of(since if whole else since[:-1])
        )
        holds = (
            broken
            and (whole or not since)
            and self.model.disputable_round(self.block) == self.steps[place].round
            and self.model.seat(ADDRESSES[author]) == self.model.sealer
        )
        return self._accuse(proof, author, holds)

    def challenge_doubled(self, index: int, leaf: bytes, signer: int | None = None) -> bool:
        """Show a leaf for a registry index, signed by its node if nobody else is named."""
        place, member = self.last(Seal), self.model.members[index]
        author = ADDRESSES.index(member) if signer is None else signer
        forced = {step.index: step.leaf for step in self.steps[place:] if isinstance(step, Force)}
        proof = doubled_index(self, index, leaf, forced.get(index, EMPTY), signer=author)
        holds = (
            forced.get(index, leaf) != leaf
            and self.model.disputable_round(self.block) == self.steps[place].round
            and ADDRESSES[author] == member
        )
        return self._accuse(proof, author, holds)

    def challenge_median(self, back: int = 1) -> bool:
        """Contest the median of the last certificate, or of one before."""
        model, (place, scored) = self.model, self.certified[-back]
        since = self.steps[place + 1 :]
        signers = sum(1 << seat for seat in model.signers)
        proof = wrong_median(self, scored, signers).but(
            scored_at=self.transcripts[place], tail=tail_of(since)
        )
        allowed = (
            model.contestable(self.block)
            and scored.median != lower_median(HEARD)
            and not any(isinstance(step, Certify) for step in since)
        )
        if allowed:
            model.remove_signers(self.block, self.steps[place].round, scored.leaf)
        return self._bring(allowed, proof)

    # epochs and the owner

    def propose(self, change: Change, sender: bytes | None = None) -> bool:
        """Announce a change, as the owner if nobody else is named."""
        address = self.model.owner if sender is None else sender
        possible = change if self.model.changed(change) is not None else None
        return self._send(
            self.model.propose(address, self.block, possible), "propose", as_tuple(change), sender=address
        )

    def propose_by_quorum(self, change: Change, signers: Sequence[int] | None = None, used: int = 0) -> bool:
        """Announce a change that all who stand have signed if nobody is named, `used` decisions ago."""
        model, signing = self.model, self.standing if signers is None else signers
        nonce = abs(model.change_nonce - used)
        digest = change_digest(self.ledger.federation, model.epoch, nonce, change.hash())
        possible = change if model.changed(change) is not None and nonce == model.change_nonce else None
        allowed = model.propose_by_quorum(self.block, possible, [ADDRESSES[who] for who in signing])
        return self._send(allowed, "propose_by_quorum", as_tuple(change), _signed(digest, signing))

    def replace_owner(self, successor: bytes, signers: Sequence[int] | None = None, used: int = 0) -> bool:
        """Choose an owner, as `propose_by_quorum` announces."""
        model, signing = self.model, self.standing if signers is None else signers
        nonce = abs(model.owner_nonce - used)
        digest = owner_digest(
            self.ledger.federation, model.epoch, nonce, successor if any(successor) else OWNER
        )
        allowed = nonce == model.owner_nonce and model.replace_owner(
            successor, [ADDRESSES[w] for w in signing]
        )
        return self._send(allowed, "replace_owner", successor, _signed(digest, signing))

    def open_epoch(self, change: Change | None = None) -> bool:
        """Open the epoch that was announced, or another."""
        opening = change or self.model.proposal or Change(keccak(b"never announced"), 1, (0,))
        return self._send(self.model.open_epoch(self.block, opening), "open_epoch", as_tuple(opening))

    def propose_owner(self, sender: bytes, successor: bytes) -> bool:
        """Name who may take over."""
        allowed = self.model.propose_owner(sender, successor)
        return self._send(allowed, "propose_owner", successor, sender=sender)

    def accept_ownership(self, sender: bytes) -> bool:
        """Take over."""
        return self._send(self.model.accept_ownership(sender), "accept_ownership", sender=sender)

    def _named(self, offset: int) -> bytes:
        return keccak(self.t) if offset else self.t

    def _relayer(self, sender: int | None) -> bytes:
        return self.model.relayer(self.block) if sender is None else ADDRESSES[sender]

    def _accuse(self, proof: Proof, culprit: int, holds: bool) -> bool:
        """Bring a proof against one node, which `holds` if that node can be removed at all."""
        dispute, address = proof.dispute, ADDRESSES[culprit]
        if address in self.model.nodes:
            dispute = replace(dispute, culprits=self.model.nodes[address].index)
        allowed = holds and self.model.remove(
            self.block, dispute.round, dispute.fault, address, dispute.proof
        )
        return self._bring(allowed, replace(proof, dispute=dispute))

    def _bring(self, allowed: bool, proof: Proof) -> bool:
        return self._send(allowed, proof.call, *proof.arguments.values())

    def _send(
        self, allowed: bool, name: str, *arguments: object, sender: bytes = ADDRESSES[OUTSIDER]
    ) -> bool:
        """Send what the model has allowed or forbidden."""
        self.refusal = self.ledger.refusal(name, *arguments, sender=sender)
        if allowed:
            assert self.refusal is None, f"{name} was refused: {self.refusal}"
            self.accepted.add(name)
        else:
            assert self.refusal, f"{name} was accepted, or refused without words"
            assert not self.refusal.startswith("no reason"), f"{name} reverts without a reason"
        require_same_progress(self.ledger, self.model)
        if allowed and name not in OF_A_ROUND:
            self.compare_everything()
        return allowed
