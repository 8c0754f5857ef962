"""The decision on a network's round, played by tiny clients on generated data."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.network.networks import (
    FEATURES,
    LabelFlipper,
    SignFlipper,
    TinyClient,
    accuracy,
    tiny_clients,
    tiny_federation,
    tiny_run,
)

from ledgerfed.consensus import needed_shards, shard_limit
from ledgerfed.consensus.aggregation.differences import decode_difference, encode_difference
from ledgerfed.consensus.aggregation.shards import decode_shard
from ledgerfed.consensus.reputation import influence
from ledgerfed.consensus.vector.direction import BAD_NAME
from ledgerfed.errors import InvalidValueError, NotFoundError, RoundAbortedError
from ledgerfed.node.training.self_check import NOWHERE
from ledgerfed.protocol.commitment import make_leaf
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Conduct, Manifest, Reason
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.reputation import Evidence
from ledgerfed.protocol.rule import NETWORK_RULES, Aggregation
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.tasks.network.clients.vectors import read_model
from ledgerfed.tasks.network.defaults import network_config, network_resized

ADMITTED = [Reason.ADMITTED] * 3


class Altered:
    """A member that changes its honest task's `update`, or its `scores`."""

    def __init__(self, task, update=None, scores=None):
        self.task, self.change, self.lie = task, update, scores

    def update(self, start):
        made = self.task.update(start)
        return made if self.change is None else self.change(made)

    def scores(self, index, given, held):
        said = self.task.scores(index, given, held)
        return said if self.lie is None else tuple(map(self.lie, said))


class Away(TinyClient):
    def fit(self, parameters, config):
        raise RuntimeError("switched off")


class Blind(TinyClient):
    def evaluate(self, parameters, config):
        raise RuntimeError("no test data")


def altered(run, index=3, **changes):
    run.tasks[index] = Altered(run.tasks[index], **changes)
    return run


def lowest(score):
    return score if score in (GATED, NOT_HELD) else -ONE


def reasons(outcome):
    return [verdict.reason for verdict in outcome.verdicts]


def values(run, shards, decode):
    spans = run.config.network.spans
    return np.concatenate([decode(run.store.get(d), len(s)) for d, s in zip(shards, spans, strict=True)])


def with_values(run, update, change):
    changed = change(values(run, update.shards, decode_difference))
    parts = (encode_difference(changed[s.start : s.stop]) for s in run.config.network.spans)
    return replace(update, shards=tuple(map(run.store.put, parts)))


def vector(run):
    return read_model(run.config.network, run.models[-1], run.store.get)


@pytest.mark.parametrize("rule", NETWORK_RULES)
def test_every_rule_learns_and_the_manifest_alone_gives_the_model(rule):
    run, sent = tiny_run(tiny_clients(5), rule=rule), []
    for index in range(5):
        altered(run, index, update=lambda update: sent.append(update) or update)
    outcome = run.play()
    assert outcome.aggregation == Aggregation(rule, 0 if rule == "mean" else 1)
    assert Manifest.from_bytes(outcome.manifest().to_bytes()) == outcome.manifest()
    weights = np.array([[verdict.weight / ONE] for verdict in outcome.verdicts])
    scaled = weights * [values(run, update.shards, decode_difference) for update in sent]
    by_coordinate = {"median": np.median(scaled, 0), "trimmed-mean": np.sort(scaled, 0)[1:-1].mean(0)}
    expected = np.rint(by_coordinate.get(rule, scaled.sum(0)))
    assert np.array_equal(values(run, outcome.model.shards[:2], decode_shard), expected)
    assert accuracy(vector(run)) > 0.8


def test_three_updates_still_meet_a_rule_that_tolerates_one():
    outcome = tiny_run([*tiny_clients(3), Away(3)], rule="multi-krum").play()
    assert outcome.aggregation.hostile == 1
    assert outcome.model.contributors == 2


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("W1")
@pytest.mark.parametrize("attacker", [SignFlipper, LabelFlipper])
@pytest.mark.parametrize("third", [TinyClient, Away])
def test_a_byzantine_member_of_four_is_refused_though_it_lies_and_an_honest_one_is_away(attacker, third):
    run = altered(tiny_run([*tiny_clients(2), third(2), attacker(3)]), scores=lowest)
    if third is Away:
        altered(run, 2, scores=lambda _: NOT_HELD)
    for outcome in [run.play() for _ in range(5)][1:]:
        assert reasons(outcome)[:2] == ADMITTED[:2]
        assert reasons(outcome)[3] in (Reason.REVERSED, Reason.LOW_SCORE)
    assert influence(run.reputations[3]) < influence(run.reputations[0]) == ONE
    assert accuracy(vector(run)) > 0.85


@pytest.mark.ci
@pytest.mark.parametrize(("same_test_set", "rounds"), [(False, 50), (True, 3)])
def test_members_with_unlike_data_keep_their_names(same_test_set, rounds):
    shares = [(0.8, 0.1, 0.1), (0.1, 0.8, 0.1), (0.1, 0.1, 0.8), (0.5, 0.5, 0)]
    clients = [TinyClient(seed, shares=own) for seed, own in enumerate(shares)]
    if same_test_set:
        for client in clients:
            client.evaluate = TinyClient(9).evaluate
    run = tiny_run(clients)
    for _ in range(rounds):
        outcome = run.play()
        assert all(verdict.admitted for verdict in outcome.verdicts)
        assert {(scorer.conduct, scorer.voice) for scorer in outcome.scorers} == {(Conduct.HEARD, 2)}
    at_first = run.config.genesis_reputation.trainer.value
    assert min(min(r.trainer.value, r.validator.value) for r in run.reputations) > at_first


@pytest.mark.threat("W1")
@pytest.mark.parametrize(("bad", "reason"), [(BAD_NAME, Reason.REVERSED), (BAD_NAME - 1, Reason.ADMITTED)])
@pytest.mark.parametrize("step_memory", [0, 8])
def test_near_convergence_only_an_author_with_a_bad_name_is_refused_for_its_direction(
    bad, reason, step_memory
):
    class Drifting(Blind):
        """After round 1, in which the others' values all rise, `steps` of 2000 rise."""

        def get_parameters(self, config):
            return [np.zeros(2000, np.float32)]

        def fit(self, parameters, config):
            rng = np.random.default_rng(self.y)
            at_first = 2000 if self.steps > 1000 else 900
            rising = rng.permutation(2000) < (at_first if config["server_round"] == 1 else self.steps)
            return [parameters[0] + np.where(rising, 1, -1) * rng.uniform(1, 2)], 1, {}

    clients = [Drifting(seed, steps=steps) for seed, steps in enumerate((1100, 1100, 1100, 980))]
    run = tiny_run(clients, shard_size=1024, limits={"step_memory": step_memory})
    run.play()
    run.reputations = (*run.reputations[:3], replace(run.reputations[3], trainer=Evidence(0, bad)))
    assert reasons(run.play()) == [*ADMITTED, reason]


@pytest.mark.parametrize(("shift", "is_free"), [(ONE // 3, True), (7 * ONE // 8, False)])
def test_a_validator_may_score_far_from_the_others_but_not_at_the_limit(shift, is_free):
    run = altered(tiny_run(), scores=lambda score: score if score in (GATED, NOT_HELD) else score - shift)
    assert (run.play().scorers[3].deviation == 0) is is_free


@pytest.mark.threat("W2")
def test_a_long_update_is_refused_if_it_harms_and_clipped_if_nobody_can_tell():
    def longer(run):
        along = np.arange(run.config.width) % FEATURES == 0
        return altered(run, update=lambda u: with_values(run, u, lambda v: np.where(along, 1 << 24, 0)))

    assert reasons(longer(tiny_run()).play()) == [*ADMITTED, Reason.LOW_SCORE]
    blind = longer(tiny_run([Blind(seed) for seed in range(4)], rule="mean"))
    *honest, long = blind.play().verdicts
    counted = long.weight * dict(long.measures)["norm"]
    assert 0 < counted <= 2 * max(v.weight * dict(v.measures)["norm"] for v in honest)


@pytest.mark.threat("W2")
def test_claimed_examples_count_up_to_twice_the_usual_number():
    run = altered(tiny_run(rule="mean"), update=lambda update: replace(update, n_samples=10**9))
    assert [verdict.weight for verdict in run.play().verdicts] == [ONE // 5] * 3 + [2 * ONE // 5]


@pytest.mark.threat("W3")
@pytest.mark.parametrize(
    ("change", "reason"),
    [
        (lambda run, u: replace(u, shards=(u.shards[0], run.store.put(b"no shard"))), Reason.UNDECODABLE),
        (lambda run, u: replace(u, shards=u.shards[::-1]), Reason.UNDECODABLE),
        (lambda run, u: replace(u, shards=(u.shards[0], run.store.put(bytes(999)))), Reason.WITHHELD),
        (lambda run, u: replace(u, shards=(bytes(32),) * 1024), Reason.WRONG_SCHEMA),
        (lambda run, u: replace(u, width=28, shards=(bytes(32),) * 2), Reason.WRONG_SCHEMA),
        (lambda run, u: replace(u, base_model=bytes(32)), Reason.WRONG_BASE),
        (lambda run, u: replace(u, n_samples=0), Reason.TOO_FEW_SAMPLES),
        (lambda run, u: with_values(run, u, lambda v: 0 * v + (1 << 40)), Reason.OUT_OF_RANGE),
        (lambda run, u: with_values(run, u, lambda v: 0 * v), Reason.BASE_COPY),
    ],
)
def test_a_malformed_update_costs_only_its_author(change, reason):
    run = tiny_run()
    assert reasons(altered(run, update=lambda u: change(run, u)).play()) == [*ADMITTED, reason]


@pytest.mark.threat("W3")
def test_nobody_needs_the_shards_of_a_payload_that_is_refused_by_its_head():
    run = tiny_run()
    update = run.tasks[0].update(replace(run.start(0, (), run.models[0]), round=1))
    for sent, needed in ((update, update.shards), (replace(update, shards=update.shards * 2), ())):
        made = make_leaf(NOWHERE, 1, 0, sent, bytes(32))
        assert needed_shards(run.config, made.opening, made.payload) == needed
        assert needed_shards(run.config, made.opening, made.payload[:-1]) == ()
    assert max(map(len, run.store.held.values())) <= shard_limit(run.config) == 101


def test_a_shard_that_is_missing_here_is_no_verdict_on_its_author():
    with pytest.raises(NotFoundError):
        altered(tiny_run(), update=lambda u: replace(u, shards=(u.shards[0], bytes(32)))).play()


@pytest.mark.threat("W4")
def test_an_update_does_not_count_again_as_a_stale_one_and_no_old_shard_of_others_is_read():
    run, first = tiny_run(), []
    altered(run, update=lambda update: first.append(update) or first[0])
    run.play()
    kept = {*first[0].shards, *run.models[0].shards, *run.models[1].shards}
    run.store.held = {digest: data for digest, data in run.store.held.items() if digest in kept}
    outcome = run.play()
    assert reasons(outcome) == [*ADMITTED, Reason.COPY]
    assert dict(outcome.verdicts[3].measures)["copy_of"] == 3


@pytest.mark.threat("W4")
@pytest.mark.parametrize(("gossip_steps", "copies"), [(0, 1), (1, 0)])
def test_equal_updates_of_one_round_count_once_unless_members_gossip(gossip_steps, copies):
    run = tiny_run([*tiny_clients(3), TinyClient(0)], training=Training(gossip_steps=gossip_steps))
    assert reasons(run.play()).count(Reason.COPY) == copies


def test_a_late_update_is_discounted_for_each_model_until_it_is_too_old():
    clients = tiny_clients()
    run = tiny_run(clients, rule="mean", limits={"stale_rounds": 2, "stale_discount": ONE // 2})
    slow = run.tasks[3]

    def late(start):
        clients[3].rate *= 0.8
        return type(slow).update(slow, replace(start, base=run.models[0]))

    slow.update = late
    verdicts = [run.play().verdicts for _ in range(4)]
    assert [round(v[0].weight / v[3].weight) for v in verdicts[:3]] == [1, 2, 4]
    assert verdicts[3][3].reason is Reason.WRONG_BASE


@pytest.mark.parametrize("blind", [1, 2, 4])
def test_validators_whose_clients_fail_cost_nobody_anything(blind):
    run = tiny_run([(Blind if seed < blind else TinyClient)(seed) for seed in range(4)])
    outcome, usual = run.play(), tiny_run().play()
    assert outcome.model == usual.model
    assert [r.trainer for r in outcome.reputations] == [r.trainer for r in usual.reputations]
    assert {scorer.conduct for scorer in outcome.scorers} == {Conduct.HEARD}
    assert "no test data" in run.tasks[0].scoring_failure


@pytest.mark.threat("W5")
def test_a_lying_validator_refuses_nothing_even_if_it_alone_gives_scores():
    run = altered(tiny_run([Blind(0), Blind(1), Blind(2), TinyClient(3)]), scores=lowest)
    assert all(verdict.admitted for verdict in run.play().verdicts)


@pytest.mark.threat("W5")
def test_an_update_that_makes_the_validators_clients_fail_is_refused():
    class Fragile(TinyClient):
        def evaluate(self, parameters, config):
            if parameters[1][0] == 2**-7:
                raise FloatingPointError("a negative variance")
            return super().evaluate(parameters, config)

    run = tiny_run([Fragile(seed) for seed in range(4)])
    altered(run, update=lambda u: with_values(run, u, lambda v: np.where(np.arange(27) == 24, 1 << 13, 0)))
    assert reasons(run.play()) == [*ADMITTED, Reason.LOW_SCORE]


def test_a_round_with_too_few_updates_aborts_and_says_what_became_of_the_others():
    error = tiny_run([TinyClient(0), TinyClient(0), TinyClient(0), Away(3)]).play()
    assert isinstance(error, RoundAbortedError)
    assert "1 updates passed the gates, 3 are needed (2 V6:copy, 1 absent)" in str(error)


def test_a_round_aborts_if_validators_refuse_most_updates():
    run = tiny_run()
    for index in range(4):
        altered(run, index, scores=lowest)
    assert "no more than half of the influence (4 V8:low-score)" in str(run.play())


def test_an_epoch_may_change_rule_and_training():
    config = tiny_federation()[0]
    after = replace(config, aggregation=Aggregation("multi-krum"), training=Training(ONE // 4, 16, 2))
    config.require_successor(after)
    assert FederationConfig.from_bytes(after.to_bytes()) == after
    assert network_resized(after, tuple(range(4)), 4) == after


@pytest.mark.parametrize(
    ("public", "options", "message"),
    [
        (None, {"rule": "fedavg"}, "no rule 'fedavg'; name one of centered-clipping"),
        (None, {"rule": "median", "training": Training(top_k=ONE // 2)}, "set top_k to 1"),
        (b"\x01" * 32, {"training": Training(top_k=ONE // 2)}, "leave out top_k"),
        (b"\x01" * 32, {"training": Training(gossip_steps=1)}, "do not gossip"),
    ],
)
def test_a_configuration_that_cannot_work_is_refused_with_a_remedy(public, options, message):
    basis = replace(tiny_federation()[0].network, public=public)
    with pytest.raises(InvalidValueError, match=message):
        network_config("tiny", basis, 4, **options)
