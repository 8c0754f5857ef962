"""Who trains under `fraction`, and when a network's training is finished."""

from collections import Counter
from dataclasses import replace

import pytest
from support.network.networks import TinyClient, tiny_clients, tiny_federation, tiny_run

from ledgerfed.consensus.draw import drawn
from ledgerfed.consensus.finish import finish_of
from ledgerfed.consensus.gates import decoded
from ledgerfed.errors import RoundAbortedError
from ledgerfed.node.training.self_check import NOWHERE
from ledgerfed.protocol.commitment import make_leaf
from ledgerfed.protocol.manifest import Reason, Verdict
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.reputation import NEWCOMER
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.network.clients.early_stopping import has_stalled

HALF = Training(fraction=ONE // 2)


@pytest.fixture(scope="module")
def config():
    return replace(tiny_federation(tiny_clients(10), training=HALF)[0], min_updates=3)


@pytest.fixture(scope="module")
def manifest():
    return tiny_run().play().manifest()


def among_ten(manifest, verdicts=None, **fields):
    """Return a manifest of ten admitted members, but for these `verdicts` by index."""
    given = tuple((verdicts or {}).get(index, Verdict(index, Reason.ADMITTED)) for index in range(10))
    return replace(manifest, **{"verdicts": given, "reputations": manifest.reputations[:1] * 10, **fields})


class Off(TinyClient):
    def fit(self, parameters, config):
        raise OSError("switched off")


def test_each_round_draws_its_share_anew_and_everybody_equally_often(config, manifest):
    last = among_ten(manifest)
    draws = [drawn(config, number, 10, replace(last, round=number - 1)) for number in range(2, 402)]
    assert {len(one) for one in draws} == {5}
    assert len({*draws}) > 150
    often = Counter(index for one in draws for index in one)
    assert 160 < min(often[index] for index in range(10)) <= max(often.values()) < 240


def test_the_draw_does_not_depend_on_anything_that_a_proposer_can_vary(config, manifest):
    last = among_ten(manifest)
    other = replace(last, evidence=b"\x01" * 32, model=b"\x02" * 32)
    assert drawn(config, 2, 10, last) == drawn(config, 2, 10, other)


def test_a_small_fraction_is_raised_to_min_updates_and_each_abort_doubles_the_draw(config):
    tiny = replace(config, training=Training(fraction=1))
    assert [len(drawn(tiny, number, 10, None)) for number in (1, 2, 3, 1000)] == [3, 6, 10, 10]


@pytest.mark.parametrize("kind", ["absent", "refused", "still absent", "without influence"])
def test_an_unreliable_member_takes_nobodys_place_and_still_gets_its_turns(config, manifest, kind):
    verdict = {
        "absent": Verdict(0, Reason.ABSENT),
        "refused": Verdict(0, Reason.REVERSED),
        "still absent": Verdict(0, Reason.NOT_DRAWN, measures=(("lapsed", 1),)),
        "without influence": Verdict(0, Reason.ADMITTED),
    }[kind]
    last = among_ten(manifest, {0: verdict})
    if kind == "without influence":
        last = replace(last, reputations=(NEWCOMER, *last.reputations[1:]))
    draws = [drawn(config, number, 10, replace(last, round=number - 1)) for number in range(2, 42)]
    assert {len(one - {0}) for one in draws} == {5}
    assert 10 < sum(0 in one for one in draws) < 30


def test_an_update_of_a_member_that_is_not_drawn_counts_for_nothing_and_costs_it_nothing():
    honest, pushing = tiny_run(training=HALF), tiny_run(training=HALF)
    pushing.trainers = lambda: [0, 1, 2, 3]
    outcome, pushed = honest.play(), pushing.play()
    (out,) = {0, 1, 2, 3} - drawn(honest.config, 1, 4, None)
    assert (pushed.model, pushed.verdicts) == (outcome.model, outcome.verdicts)
    assert outcome.verdicts[out] == Verdict(out, Reason.NOT_DRAWN)
    assert outcome.reputations[out].trainer == honest.config.genesis_reputation.trainer
    assert outcome.scorers[out].voice > 0


def test_a_member_that_is_switched_off_aborts_one_round_at_most():
    run = tiny_run([*tiny_clients(3), Off(3)], training=HALF)
    outcomes = [run.play() for _ in range(12)]
    assert sum(isinstance(one, RoundAbortedError) for one in outcomes) == 1
    assert {one.verdicts[3].reason for one in outcomes[-4:]} <= {Reason.ABSENT, Reason.NOT_DRAWN}


def test_the_rules_of_earlier_networks_cannot_decode_the_bit_for_early_stopping():
    run = tiny_run()
    run.round = 1
    update = replace(run.tasks[0].update(run.start(0, (), run.models[0])), has_stalled=True)
    made = make_leaf(NOWHERE, 1, 0, update, run.salt(0))
    earlier = replace(run.config, rules=None, gates=replace(run.config.gates, step_memory=0))
    assert decoded(run.config, made.opening, made.payload).update == update
    assert decoded(earlier, made.opening, made.payload).reason is Reason.UNDECODABLE


@pytest.mark.parametrize(
    ("stalled", "absent", "patience", "is_finished"),
    [
        (5, 0, 2, False),
        (6, 0, 2, True),
        (5, 1, 2, True),
        (3, 7, 2, False),
        (6, 0, 3, False),
        (6, 0, 0, False),
    ],
)
def test_more_than_half_and_more_than_f_stop_a_training_until_patience_is_raised(
    config, manifest, stalled, absent, patience, is_finished
):
    verdicts = {
        index: Verdict(index, Reason.ADMITTED, measures=(("stalled", 2),)) for index in range(stalled)
    }
    verdicts |= {index: Verdict(index, Reason.ABSENT) for index in range(10 - absent, 10)}
    agreed = replace(config, training=Training(patience=patience))
    finish = finish_of(agreed, [1, 2, 4, 6, 7], among_ten(manifest, verdicts))
    assert (finish and (finish.round, finish.best_round)) == ((7, 2) if is_finished else None)


def test_only_certified_rounds_count_towards_the_number_of_rounds(config):
    agreed = replace(config, training=Training(rounds=3))
    assert finish_of(agreed, [1, 5], None) is None
    assert finish_of(agreed, [1, 5, 6], None).words == "it has its 3 certified rounds"


@pytest.mark.parametrize(
    ("losses", "said"),
    [
        ({1: 3.0, 2: 1.0, 5: 1.0, 6: 2.0}, True),
        ({1: 3.0, 2: 2.0, 5: 1.0, 6: 2.0}, False),
        ({2: 1.0, 6: float("inf")}, True),
        ({1: 1.0, 2: 2.0, 5: 3.0}, False),
        ({6: 9.0}, False),
        ({1: float("nan"), 2: 3.0, 5: 2.0, 6: 1.0}, False),
        (dict.fromkeys((1, 2, 5, 6), float("nan")), False),
    ],
)
def test_a_member_has_stalled_if_the_last_certified_models_bring_no_lower_loss(losses, said):
    assert has_stalled(losses, [1, 2, 5, 6], patience=2) is said
