"""Random walks over all calls and states of the contract: they look for what nobody has thought of."""

from checked_play import ADDRESSES, KEYS, NODES, OUTSIDER
from deployed_ledger import OWNER
from faults import SUBJECTS
from hypothesis import HealthCheck, settings
from hypothesis import Phase as Stage
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    precondition,
    rule,
    run_state_machine_as_test,
)
from played_rounds import CHALLENGER, leaf_of

from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Fault, Force, Seal

OWNERS = (OWNER, CHALLENGER, ADDRESSES[0])
STATEMENTS = (Fault.TWO_LEAVES, Fault.TWO_RECEIPTS, Fault.TWO_COMMITMENTS)

# Mostly the present round, sometimes one before or after it; mostly one block on, sometimes a long silence.
offsets = st.sampled_from([0, 0, 0, 0, 0, 0, 1, -1])
steps = st.sampled_from([0, 1, 1, 1, 2, 3, 4, 7])
people = st.integers(0, len(KEYS) - 1)
relayers = st.one_of(st.none(), st.none(), people)  # None is whoever has the turn
mostly_all = st.one_of(st.none(), st.none(), st.lists(people, max_size=5))
rarely = st.sampled_from([False] * 5 + [True])
leaves = st.integers(1, 5).map(leaf_of)
lies = st.sampled_from([0, 0, 0, 1, -1])


@st.composite
def changes(draw, model):
    """A change for a federation: mostly one that can be applied."""
    count = len(model.members)
    present = [i for i, address in enumerate(model.members) if address != VACANT]
    committee = draw(st.sets(st.sampled_from([*present, *present, count, count + 1]), min_size=1, max_size=6))
    fresh = st.sampled_from([a for a in ADDRESSES if a not in model.nodes] or [VACANT])
    addresses = st.one_of(fresh, fresh, st.just(VACANT), st.sampled_from(ADDRESSES))
    indices = draw(st.sets(st.integers(0, count + 1), max_size=3))
    entries = {index: draw(addresses) for index in sorted(indices)}
    return Change(
        keccak(b"configuration %d" % model.epoch),
        draw(st.integers(1, 4)),
        tuple(sorted(committee)),
        tuple(entries),
        tuple(entries.values()),
    )


def in_phase(phase):
    return precondition(lambda self: self.play.model.phase is phase)


def after_a_seal(self):
    return self.play.tree is not None and self.play.model.disputable_round(self.play.block) is not None


class Walk(RuleBasedStateMachine):
    """A walk; `begin` gives its CheckedPlay."""

    begin = None

    @initialize(leaves_on_chain=st.booleans())
    def start(self, leaves_on_chain):
        self.play = type(self).begin(leaves_on_chain=leaves_on_chain)

    # blocks

    @rule(step=steps)
    def wait(self, step):
        self.play.wait(step)

    @rule()
    def wait_for_the_end(self):
        self.play.wait_for_the_end()

    # rounds

    @in_phase(Phase.OPEN)
    @rule(sender=relayers, offset=offsets, count=st.sampled_from([1, 2, 3, 3, 16]), other_way=rarely)
    def seal(self, sender, offset, count, other_way):
        self.play.seal(sender, offset, count, other_way)

    @in_phase(Phase.SEALED)
    @rule(sender=st.integers(0, NODES - 1) | people, leaf=leaves, offset=offsets)
    def force(self, sender, leaf, offset):
        self.play.force(sender, leaf, offset)

    @in_phase(Phase.SEALED)
    @rule(sender=relayers, offset=offsets)
    def scores(self, sender, offset):
        self.play.scores(sender, offset)

    @in_phase(Phase.SCORED)
    @rule(signers=st.lists(people, max_size=5), offset=offsets)
    def certify_by_somebody(self, signers, offset):
        self.play.certify(signers, offset=offset)

    @in_phase(Phase.SCORED)
    @rule(data=st.data(), lie=lies)
    def certify_by_members(self, data, lie):
        """Mostly enough of them, sometimes removed ones."""
        committee = self.play.committee
        least = min(len(committee), self.play.model.quorum)
        seats = data.draw(st.sets(st.sampled_from(range(len(committee))), min_size=least))
        self.play.certify([committee[seat] for seat in sorted(seats)], lie)

    @rule(offset=offsets)
    def abort(self, offset):
        self.play.abort(offset)

    @rule(times=st.integers(1, 4), lie=st.sampled_from([0, 0, 1]))
    def go_on(self, times, lie):
        """Without this a walk hardly ever gets past a seal."""
        for _ in range(times):
            self.play.go_on(lie)

    @rule(data=st.data())
    def out_of_place(self, data):
        """Any call, whatever the phase: the other rules ask for theirs."""
        play, somebody = self.play, data.draw(people)
        calls = [
            play.seal,
            lambda: play.force(somebody),
            play.scores,
            lambda: play.certify(play.committee),
            play.open_epoch,
        ]
        if play.tree is not None:
            calls += [play.challenge_receipt, lambda: play.challenge_doubled(5, leaf_of(1), somebody)]
        if play.certified:
            calls.append(play.challenge_median)
        data.draw(st.sampled_from(calls))()

    # challenges

    @rule(
        fault=st.sampled_from(STATEMENTS),
        culprit=people,
        offset=st.sampled_from([0, 0, -1, -1, -1, -2, 1]),
        same=rarely,
    )
    def challenge_statements(self, fault, culprit, offset, same):
        self.play.challenge_statements(fault, culprit, offset, SUBJECTS[:1] * 2 if same else SUBJECTS)

    @rule(culprit=people, offset=st.sampled_from([0, 0, -1, -1, 1]), same=rarely)
    def challenge_certificates(self, culprit, offset, same):
        self.play.challenge_certificates(culprit, offset, same)

    @precondition(lambda self: self.play.model.contestable(self.play.block))
    @rule(culprit=people)
    def contest(self, culprit):
        self.play.challenge_statements(Fault.TWO_LEAVES, culprit, -1)

    @precondition(after_a_seal)
    @rule(signer=st.none() | people, index=st.integers(0, 5), broken=st.booleans(), stale=rarely)
    def challenge_receipt(self, signer, index, broken, stale):
        self.play.challenge_receipt(signer, index, broken, whole=not stale)

    @precondition(after_a_seal)
    @rule(data=st.data(), leaf=leaves, somebody=people, of_another=rarely)
    def challenge_doubled(self, data, leaf, somebody, of_another):
        """Mostly a node that has forced a leaf."""
        play = self.play
        forced = [step.index for step in play.steps[play.last(Seal) :] if isinstance(step, Force)]
        index = data.draw(st.sampled_from([*forced, *forced, *forced, 5]))
        has_left = play.model.members[index] == VACANT
        play.challenge_doubled(index, leaf, somebody if of_another or has_left else None)

    @precondition(lambda self: self.play.certified and self.play.model.contestable(self.play.block))
    @rule()
    def challenge_median(self):
        self.play.challenge_median()

    @precondition(lambda self: len(self.play.certified) > 1)
    @rule()
    def challenge_the_median_of_the_certificate_before(self):
        self.play.challenge_median(back=2)

    # epochs and the owner

    @precondition(lambda self: not self.play.model.is_due(self.play.block))
    @rule(data=st.data(), outsider=rarely)
    def propose(self, data, outsider):
        change = data.draw(changes(self.play.model))
        self.play.propose(change, ADDRESSES[OUTSIDER] if outsider else None)

    @precondition(lambda self: self.play.model.is_due(self.play.block))
    @rule(other=rarely)
    def open_epoch(self, other):
        self.play.open_epoch(Change(keccak(b"never announced"), 1, (0,)) if other else None)

    @rule(sender=st.sampled_from(OWNERS), successor=st.sampled_from([*OWNERS, VACANT]), accepts=st.booleans())
    def hand_over(self, sender, successor, accepts):
        if accepts:
            self.play.accept_ownership(sender)
        else:
            self.play.propose_owner(sender, successor)

    @rule(data=st.data(), signers=mostly_all, used=offsets)
    def propose_by_quorum(self, data, signers, used):
        self.play.propose_by_quorum(data.draw(changes(self.play.model)), signers, used)

    @rule(successor=st.sampled_from([*OWNERS, VACANT]), signers=mostly_all, used=offsets)
    def replace_owner(self, successor, signers, used):
        self.play.replace_owner(successor, signers, used)

    def teardown(self):
        self.play.compare_everything()


def walk_at_random(begin, walks, length):
    """Walk at random through the federations that `begin(leaves_on_chain=False)` gives."""
    run_state_machine_as_test(
        type("Walk", (Walk,), {"begin": staticmethod(begin)}),
        settings=settings(
            max_examples=walks,
            stateful_step_count=length,
            suppress_health_check=list(HealthCheck),
            phases=[Stage.generate],  # to shorten a walk that fails takes longer than to read it
        ),
    )
