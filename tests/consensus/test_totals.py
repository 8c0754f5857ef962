"""The scheme `sum`: quantities, the replay of a plan, and a round's decision in both modes."""

from dataclasses import replace
from fractions import Fraction
from random import Random

import pytest
from support.histories.plan_walk import PLAN, STAKES, PlanWalk, plan_config
from support.histories.second_verifier import second_verifier

from ledgerfed.consensus import decide
from ledgerfed.consensus.scheme import rules_for_open_updates
from ledgerfed.consensus.secagg.terms import MAX_RADIUS
from ledgerfed.consensus.secure.entries import examine
from ledgerfed.consensus.secure.roster import roster_of
from ledgerfed.consensus.summed_round import examined, open_receipts
from ledgerfed.consensus.totals.plan import blocking_leavers, replay, standing
from ledgerfed.consensus.totals.quantities import MAX_VOTE, blocks_of, decode, limbs_of, scale_of
from ledgerfed.errors import InvalidValueError, RoundAbortedError
from ledgerfed.protocol.entry import Block, is_within
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, ScoreVector
from ledgerfed.protocol.totals import KINDS, MAX_SIZE, Answered, DeclaredSize, Quantity, progress_of

OPEN = plan_config(hidden=False)
both_modes = pytest.mark.parametrize("hidden", [False, True], ids=["open", "hidden"])


def scored(walk, **sealed):
    walk.seal(**{"absent": walk.idle()} | sealed)
    walk.score()
    return walk.given()


def test_the_bounds_of_a_member_follow_from_its_size_and_votes():
    quantities = [
        Quantity("count", 3, 2),
        Quantity("flag", 4, 5),
        Quantity("real", 2, 100),
        Quantity("pull", 2),
    ]
    assert blocks_of(quantities, size=4, largest=256, votes=[3]) == (
        Block(3, 8),
        Block(4, 3 << 20),
        Block(2, (400 << 15) + 3),
        Block(2, 2 << 22),
        *[Block(1, 3 << 12)] * 2,
    )
    for votes in ([], [1, 1], [0], [MAX_VOTE + 1]):
        with pytest.raises(InvalidValueError):
            blocks_of(quantities, size=4, largest=256, votes=votes)


def test_a_flag_is_raised_from_its_threshold_on_and_always_without_one():
    quantities = [Quantity("flag", 3, 5), Quantity("flag", 2, 0), Quantity("count", 1), Quantity("pull", 1)]
    found = decode(quantities, [4, 5, -9, -1, 0, 7, -2048], largest=4)
    assert found == ((0, 1, 0), (1, 1), (7,), (-1 << 63,))
    with pytest.raises(InvalidValueError, match="7 integers, and the total has 1"):
        decode(quantities, [1], largest=4)


@pytest.mark.parametrize("seed", range(40))
def test_real_numbers_at_their_bound_are_admitted_and_add_up_to_53_bits(seed):
    random = Random(seed)
    sizes = [random.choice([1, 4, 777, MAX_SIZE]) for _ in range(5)]
    quantity = Quantity(
        "real", random.choice([1, 4, 225]), random.randrange(1, 1 << random.choice([2, 20, 53]))
    )
    largest, root = max(sizes), int(quantity.size**0.5)
    unit = Fraction(2) ** scale_of(quantity, largest)
    true = [[Fraction(random.choice([-1, 1]) * quantity.bound * m, root)] * quantity.size for m in sizes]
    sent = [limbs_of([round(value * unit) for value in values]) for values in true]
    for size, values in zip(sizes, sent, strict=True):
        blocks = blocks_of([quantity], size=size, largest=largest, votes=())
        assert is_within(blocks, values)
        assert max(block.radius for block in blocks) <= MAX_RADIUS
    (found,) = decode([quantity], [*map(sum, zip(*sent, strict=True))], largest=largest)
    error = Fraction(found[0], 1 << 64) - sum(values[0] for values in true)
    assert abs(error) <= Fraction(len(sizes) * quantity.bound * largest, 1 << 53)


@pytest.mark.parametrize("seed", range(20))
def test_the_second_verifier_has_the_same_bounds_and_totals(seed):
    random, second = Random(seed), second_verifier()
    bounds = {"count": 1 << 10, "flag": 3, "real": 1 << random.randrange(1, 53), "pull": 2}
    quantities = [Quantity(k, random.randint(1, 9), random.randrange(k != "flag", bounds[k])) for k in KINDS]
    largest = random.randint(1, MAX_SIZE)
    size, votes, told = random.randint(1, largest), [random.randint(1, 9)], [q.document() for q in quantities]
    blocks = blocks_of(quantities, size=size, largest=largest, votes=votes)
    assert second.member_blocks(told, size, largest, votes) == [(one.size, one.radius) for one in blocks]
    total = [random.randint(-3, 3) for block in blocks for _ in range(block.size)]
    ours = decode(quantities, total, largest=largest)
    assert second.read_totals(told, iter(total), largest) == [*map(list, ours)]


def test_a_fixed_plan_asks_for_its_sums_in_turn_and_refuses_others():
    first = Answered((1, 2, 3, 0, 9), ((),) * 5)
    assert replay(OPEN, ()).quantities == PLAN.sums[0]
    after = replay(OPEN, (first,))
    assert [(ask.step, ask.numbers, ask.quantities) for ask in after.asks] == [
        ("fixed", ("1",), PLAN.sums[1])
    ]
    with pytest.raises(InvalidValueError, match="votes"):
        replay(OPEN, (first, Answered((0,) * 6, ((),) * 5)))
    done = first, Answered((0,) * 6, ((1,),) * 5), Answered((4,), ((),) * 5)
    assert (replay(OPEN, done).asks, replay(OPEN, done).tables) == ((), ({},))
    with pytest.raises(InvalidValueError, match="more sums than the plan asks for"):
        replay(OPEN, (*done, first))


@pytest.mark.ci
def test_both_modes_certify_the_exact_totals_and_the_members_votes():
    found = []
    for hidden in (False, True):
        walk = PlanWalk(
            plan_config(hidden=hidden, stakes=(*STAKES[:2], DeclaredSize(0), *STAKES[2:], DeclaredSize(0)))
        )
        while walk.progress.asks:
            outcome = decide(scored(walk))
            assert walk.certify() == outcome.manifest()
            total = tuple(map(sum, zip(*(one.values for one in walk.sent.values()), strict=True)))
            assert progress_of(outcome.model).sums[-1].total == total
            assert [verdict.weight for verdict in outcome.verdicts] == [ONE, ONE, 0, ONE, ONE, ONE, 0]
        found.append(walk.standing.model)
    assert found[0] == found[1]
    assert progress_of(found[0]).sizes == (64, 4, 0, 256, 64, 16)
    assert progress_of(found[0]).sums[1].declared == ((1,), (2,), (), (4,), (5,), (6,))


@pytest.mark.parametrize(
    ("lie", "reason"),
    [
        (lambda entry: replace(entry, n_samples=3), Reason.TOO_FEW_SAMPLES),
        (lambda entry: replace(entry, votes=(1,)), Reason.UNDECODABLE),
        (lambda entry: replace(entry, public=entry.public[:-1]), Reason.UNDECODABLE),
        (lambda entry: replace(entry, public=entry.public + bytes(4)), Reason.UNDECODABLE),
        (lambda entry: replace(entry, public=b"\5" + bytes(19)), Reason.OUT_OF_RANGE),
        (lambda entry: replace(entry, terms=bytes(32)), Reason.WRONG_BASE),
    ],
)
def test_one_refused_open_entry_aborts_the_round(lie, reason):
    walk = PlanWalk(OPEN)
    walk.entry_lie = lambda node, entry: lie(entry) if node == 1 else entry
    given = scored(walk)
    assert open_receipts(given, {0, 1, 2, 4}) == (ONE, GATED, ONE, NOT_HELD, ONE, *[NOT_HELD] * 3)
    with pytest.raises(RoundAbortedError, match=f"node 1 .*{reason}.*needs the whole roster"):
        decide(given)


@both_modes
def test_an_entry_of_a_member_of_size_zero_is_not_in_the_sum(hidden):
    walk = PlanWalk(plan_config(hidden=hidden, stakes=(*STAKES[:4], DeclaredSize(0))))
    outcome = decide(scored(walk, absent=(), refused={4: Reason.OFF_ROSTER}))
    assert any(walk.sent[4].values)
    assert (outcome.sums.roster, outcome.verdicts[4].reason) == ((0, 1, 2, 3), Reason.OFF_ROSTER)


@pytest.mark.slow_after_first
@pytest.mark.ci
@both_modes
def test_a_proven_fault_is_charged_and_the_member_stays_in_every_sum(hidden):
    walk = PlanWalk(plan_config(hidden=hidden))
    walk.dispute(4)
    outcome = decide(scored(walk))
    assert outcome.verdicts[4].admitted
    assert outcome.reputations[4].validator.b >= 16 * ONE
    assert walk.certify() == outcome.manifest()
    assert decide(scored(walk)).verdicts[4].admitted


@pytest.mark.slow_after_first
@pytest.mark.ci
@both_modes
def test_a_finished_plan_certifies_nothing_more(hidden):
    walk = PlanWalk(plan_config(hidden=hidden)).finish()
    with pytest.raises(RoundAbortedError, match="asks for no sum"):
        decide(scored(walk))


def test_holders_choose_the_whole_roster_or_none():
    config = plan_config(hidden=True, stakes=(*STAKES, DeclaredSize(0)))

    def roster(*held):
        scores = tuple(ONE if index in held else NOT_HELD for index in range(8))
        return roster_of(config, [ScoreVector(1, seat, scores, bytes(32)) for seat in range(3)])

    assert roster(0, 1, 2, 3, 4) == (0, 1, 2, 3, 4)
    assert roster(0, 1, 2, 3) == roster(0, 1, 2, 3, 5) == ()


def test_a_fixed_roster_is_never_examined_under_common_bounds():
    walk = PlanWalk(OPEN)
    given = scored(walk)
    assert examined(given, range(5)).refused == {}
    with pytest.raises(InvalidValueError, match="their own bounds"):
        examine(given, walk.terms, range(5))
    with pytest.raises(InvalidValueError, match="judges no single update"):
        rules_for_open_updates(OPEN)


@pytest.mark.parametrize(
    ("sums", "leavers", "blocking", "kept", "goes_on"),
    [
        (0, (0,), (), 0, True),
        (1, (3,), (), 0, True),
        (1, (0,), (0,), 1, False),
        (1, (3, 4), (4,), 1, False),
        (3, (0,), (), 3, False),
        (3, (3,), (), 3, False),
    ],
)
def test_a_plan_begins_again_only_if_unfinished_and_its_leavers_allow_it(
    sums, leavers, blocking, kept, goes_on
):
    walk = PlanWalk(OPEN)
    for _ in range(sums):
        walk.run_sum()
    for member in leavers:
        walk.remove(member)
    assert blocking_leavers(walk.standing.config, walk.standing.model) == blocking
    assert (len(walk.progress.sums), bool(walk.progress.asks)) == (kept, goes_on)


def test_a_member_that_joins_later_changes_nothing():
    walk = PlanWalk(OPEN)
    walk.run_sum()
    assert standing(replace(OPEN, roster=(*STAKES, DeclaredSize(0))), walk.standing.model) == walk.progress
