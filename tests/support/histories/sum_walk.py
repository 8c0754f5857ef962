"""A federation that opens only sums, without a chain: real dealings of generated numbers.

Its committee certifies whatever it is told, without verifying it.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import replace
from functools import cache
from math import isqrt
from random import Random

from ledgerfed.consensus import RoundInput
from ledgerfed.consensus.secagg import Dealing, Terms, add_shares, deal, open_sum
from ledgerfed.consensus.secagg.pedersen import POINT_BYTES
from ledgerfed.consensus.secure.outcome import VerifiedSum
from ledgerfed.consensus.secure.rules import OpenedTotal
from ledgerfed.consensus.summed_round import batch_terms, conclude
from ledgerfed.data.regression import Basis
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import Entry
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.manifest import Manifest, Outcome, Reason
from ledgerfed.protocol.opened_sum import OpenedSum, Part, RosterVote, part_digest, roster_digest, roster_hash
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, ScoreVector
from ledgerfed.tasks.risk.defaults import risk_configuration
from support.histories.audited_federation import Walk, make_config
from support.histories.risk_walk import NAMES, risk_basis

CASES = 20


def of_risks(privacy: SecureSum = SecureSum(shared_units=True)) -> FederationConfig:  # noqa: B008
    """Return the configuration of five clinics, whose lactate has only a range if units are to be summed."""
    basis = risk_basis()
    lactate, *others = basis.columns
    basis = replace(
        basis, columns=(replace(lactate, centre="4", scale="4", coarse=privacy.shared_units), *others)
    )
    config = risk_configuration("five clinics", basis, len(NAMES))
    windows = Windows(commit=4, force=2, score=4, certify=4, challenge=2)
    return with_privacy(replace(config, committee=(0, 1, 2, 3), windows=windows), privacy)


def of_forecasts() -> FederationConfig:
    basis = Basis("visits", "1/day", 86_400, (1, 7), intercept=True)
    config = replace(make_config(), basis=canonical_json(basis.document()))
    return with_privacy(config, SecureSum())


class SumWalk(Walk):
    """Five members, of whom four hold shares.

    The lies: `entry_lie` changes what a member sends, `sum_lie` what the committee says that it has opened.
    `stale` members deal nothing new, and `roster_signers` sign in place of all holders. `false_holders` sign
    a false share of the sum, and `double_signers` a second roster.
    """

    entry_lie: Callable[[int, Entry], Entry] = staticmethod(lambda node, entry: entry)
    sum_lie: Callable[[OpenedSum], OpenedSum] = staticmethod(lambda opened: opened)
    stale: Collection[int] = ()
    roster_signers: Collection[int] = ()
    false_holders: Collection[int] = ()
    double_signers: Collection[int] = ()

    def __init__(self, config: FederationConfig | None = None) -> None:
        super().__init__(config or of_risks(), nodes=len(NAMES))
        self.dealt: dict[int, tuple[Entry, Dealing]] = {}
        self.secrets: list[bytes] = []

    @property
    def last(self) -> Manifest | None:
        return (
            Manifest.from_bytes(self.blobs[self.now.certified[-1].manifest]) if self.now.certified else None
        )

    @property
    def terms(self) -> Terms:
        now, said = self.now, self.standing
        batch = now.batch_of(now.round)
        return batch_terms(said.config, self.federation, batch, now.epoch.holders, said.model, self.last)

    def values(self, node: int, terms: Terms) -> list[int]:
        """Return a member's numbers, within the bounds."""
        random = Random(f"{self.now.batch_of(self.now.round)} {node}")
        limits = [block.radius // isqrt(4 * block.size) for block in terms.blocks for _ in range(block.size)]
        first, *others = (random.randint(-most, most) for most in limits)
        return [abs(first), *others]  # in the totals: most have the first feature

    def update(self, node: int, round_number: int) -> Entry:
        if node not in self.stale:
            terms = self.terms
            dealing = deal(terms, node, self.values(node, terms), keccak(word(node)))
            entry = Entry(self.standing.model.hash(), CASES + node, terms.hash(), (), dealing.public)
            self.dealt[node] = entry, dealing
            self.secrets += dealing.shares
        return self.entry_lie(node, self.dealt[node][0])

    def _vector(self, validator: int) -> ScoreVector:
        made = super()._vector(validator)
        return replace(made, scores=tuple(s if s in (NOT_HELD, GATED) else ONE for s in made.scores))

    def _evidence(self) -> RoundEvidence:
        evidence, terms, committee = super()._evidence(), self.terms, self.now.committee
        shown = [(o.index, o.update_hash) for o in evidence.openings if o.index not in self.standing.refused]
        roster, name = tuple(index for index, _ in shown), roster_hash(shown)
        parts = {
            seat: add_shares(terms, (self.dealt[index][1].shares[seat] for index in roster))
            for seat in range(len(committee))
        }

        def vote(holder: int, signed: bytes) -> RosterVote:
            digest = roster_digest(self.federation, terms.hash(), signed)
            return RosterVote(holder, signed, self._sign(holder, digest))

        def false_part(holder: int) -> Part:
            share = self.part_of(holder, parts)
            return Part(
                holder, share, self._sign(holder, part_digest(self.federation, terms.hash(), name, share))
            )

        opened = OpenedSum(
            roster,
            tuple(vote(holder, name) for holder in self.roster_signers or committee),
            *open_sum(terms, parts),
            tuple(vote(holder, roster_hash(shown[1:])) for holder in self.double_signers),
            tuple(map(false_part, self.false_holders)),
        )
        return replace(evidence, opened=self.sum_lie(opened))

    def part_of(self, holder: int, parts: Mapping[int, bytes]) -> bytes:
        """Return what a holder that is accused has signed: the part of another seat."""
        return parts[(self.now.committee.index(holder) + 1) % len(parts)]

    def _outcome(self, evidence: RoundEvidence) -> Outcome:
        now, said, opened = self.now, self.standing, evidence.opened
        known = said.config, said.model, said.reputations, evidence, {}, (), now.faulted
        given = RoundInput(*known, batch=now.batch_of(now.round), last=self.last)
        cases = tuple(o.n_samples for o in evidence.openings if o.index in opened.roster)
        votes = tuple(self.dealt[index][0].votes for index in opened.roster)
        accused = frozenset(item.index for item in (*opened.double_votes, *opened.false_parts))
        commitments = tuple(self.dealt[index][0].public[:POINT_BYTES] for index in opened.roster)
        summed = OpenedTotal(opened.total, len(cases), cases, votes, opened.roster, commitments)
        refused = {**said.refused, **dict.fromkeys(now.faulted, Reason.FAULT)}
        return conclude(given, VerifiedSum(opened.roster, summed, refused, accused))


def with_false_proof(culprit: int) -> Callable[[int, Entry], Entry]:
    """Return the lie of a member that changes the last answer of its proof."""

    def lie(node: int, entry: Entry) -> Entry:
        return replace(entry, public=entry.public[:-1] + bytes([entry.public[-1] ^ (node == culprit)]))

    return lie


@cache
def eventful_sums() -> SumWalk:
    """Return six rounds, about which nothing can change any more.

    1: all take part. 2: aborted after the seal, which passes its batch on. 3: member 4 is off the roster, and
    holder 3 does not sign it. 4: aborted after the receipts, which gives its batch up. 5: member 4 signs a
    false proof, holder 1 a false share, and holder 2 two rosters. 6: member 4 is in quarantine.
    """
    walk = SumWalk()
    walk.run_round()
    walk.seal()
    walk.abort()
    walk.roster_signers = (0, 1, 2)
    walk.run_round(refused={4: Reason.OFF_ROSTER})
    walk.seal()
    walk.score()
    walk.abort()
    walk.roster_signers, walk.false_holders, walk.double_signers = (), (1,), (2,)
    walk.entry_lie = with_false_proof(4)
    walk.run_round(refused={4: Reason.FALSE_PROOF})
    walk.false_holders = walk.double_signers = ()
    walk.run_round(refused={4: Reason.QUARANTINED})
    walk.mine(walk.config.windows.challenge + 1)
    return walk
