"""Under the newest rules, unlike and noisy members keep their names, and scoring stays cheap."""

import sys
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from support.network.networks import SignFlipper, TinyClient, tiny_clients, tiny_run

import ledgerfed as lf
from benchmarks.limits import exit_status
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.score import GATED, ONE

sys.path.append(str(Path(__file__).parents[4] / "benchmarks" / "network"))
from network_conformance import MOST_EVALUATIONS, MOST_LOG_LOSS, MOST_LOST, Measured, judged, under_ledgerfed
from network_conformance_members import Case, Member, Rows, merits

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def fedavg(case, rounds):
    clients, test = case.clients()
    model, found = clients[0].first, []
    for _ in range(rounds):
        trained, sizes, _ = zip(*(client.fit(model, {}) for client in clients), strict=True)
        model = [
            np.average(layer, axis=0, weights=sizes).astype(np.float32)
            for layer in zip(*trained, strict=True)
        ]
        found.append(model)
    return merits(found, test)


def test_skewed_members_get_fedavgs_result_without_a_rejection():
    case = Case("", "digits", 0, equal=6)
    found = under_ledgerfed(case, 12)
    assert found.points > fedavg(case, 12)[0] - MOST_LOST[False]
    assert (found.aborted, found.honest) == (0, 0)
    assert found.evaluations < MOST_EVALUATIONS


def test_a_sign_flip_beside_a_giant_is_rejected_and_nobody_else():
    found = under_ledgerfed(Case("", "digits", 0, "sign flip"), 12)
    assert (found.aborted, found.honest, found.outranked) == (0, 0, False)
    assert found.attackers > 50
    assert found.evaluations <= MOST_EVALUATIONS


class UnlikeRates:
    """Five generated sites. The first has half of the rows, and most of its cases are events."""

    def __init__(self, attack="", apart=2):
        self.attack, self.apart = attack, apart

    def clients(self):
        rng, sizes = np.random.default_rng(0), [1200, 300, 300, 300, 300]
        first = [a.astype("f4") for a in (rng.normal(0, 0.3, (12, 32)), np.zeros(32), *np.zeros((1, 32, 2)))]
        first.append(np.zeros(2, "f4"))
        x = rng.normal(size=(2, sum(sizes), 12)).astype("f4")
        odds = x[..., :3].sum(axis=2) / 2 + self.apart * np.repeat([1, -1, -1, -1, -1], sizes)
        y = (rng.logistic(size=odds.shape) < odds).astype(np.int64)
        parts = np.split(np.arange(sum(sizes)), np.cumsum(sizes)[:-1])
        sites = [Rows(x[0], y[0]).at(part) for part in parts]
        made = [Member(rows, first, [0, at], self.attack * (at == 0)) for at, rows in enumerate(sites)]
        return made, Rows(x[1], y[1])


def test_the_largest_site_with_another_event_rate_counts_as_under_fedavg():
    found = under_ledgerfed(UnlikeRates(), 15)
    assert found.log_loss < MOST_LOG_LOSS[False] * fedavg(UnlikeRates(), 15)[1]
    assert (found.aborted, found.honest) == (0, 0)


def test_only_with_a_plain_loss_a_note_names_that_site_and_both_remedies():
    assert not any("labels" in note for note in lf.simulate_network(UnlikeRates().clients()[0], 3).notes)
    notes = lf.simulate_network(UnlikeRates().clients()[0], 3, scoring_loss="plain").notes
    (note,) = (one for one in notes if "disagreed" in one)
    assert note.startswith("'0' is the largest member, and disagreed with the others in 3 of its updates")
    assert all(words in note for words in ("Check its labels", "scoring_metrics", "--exempt NAME"))


def test_under_rules_8_that_site_is_still_damped():
    def weight(rules):
        run = tiny_run(UnlikeRates().clients()[0], rules=rules)
        return np.median([run.play().verdicts[0].weight / ONE for _ in range(10)])

    assert weight(8) < 0.1 < 0.3 < weight(9)


def test_the_largest_site_is_rejected_if_it_reverses_its_updates():
    found = under_ledgerfed(UnlikeRates("sign flip", apart=0), 15)
    assert found.attackers > 50
    assert found.honest == 0


def test_the_suite_fails_on_the_loss_under_an_attack():
    cases = [Case("", "digits", seed, "sign flip") for seed in (0, 1)]
    runs = [Measured(80, 0.5, 0, 0, 90, False, 2)] * 2
    statuses = [
        exit_status(judged(cases, runs, np.array([theirs] * 2)), {})
        for theirs in ([80, 0.5], [85, 0.5], [80, 0.4])
    ]
    assert statuses == [0, 1, 1]


def with_noise(client, length):
    once = client.fit

    def fit(parameters, config):
        trained, examples, _ = once(parameters, config)
        spread = np.concatenate(
            [(new - old).ravel() for new, old in zip(trained, parameters, strict=True)]
        ).std()
        return [one + length * spread * client.rng.normal(size=one.shape) for one in trained], examples, {}

    client.fit = fit
    return client


def test_a_noisy_member_loses_weight_and_no_reputation():
    clients, _ = Case("", "digits", 0, equal=6).clients()
    fed = lf.simulate_network([*clients[:5], with_noise(clients[5], 10)], 10)
    noisy = fed.verdicts().query("member == '5'")
    assert noisy.weight.mean() < 0.05
    assert noisy.reputation.is_monotonic_increasing
    assert not any("V7" in note for note in fed.notes)


def test_a_run_in_which_noise_blinds_the_direction_gate_says_so():
    clients, _ = Case("", "digits", 0, equal=5).clients()
    fed = lf.simulate_network([with_noise(client, 10) for client in clients], 6)
    assert any(note.startswith("in none of 6 rounds did the updates agree") for note in fed.notes)


def test_two_against_two_abort_no_round_and_did_under_rules_7():
    def aborted(rules):
        opposed = [type("Gentle", (SignFlipper,), {"factor": 0.5})(seed) for seed in (2, 3)]
        run = tiny_run([*tiny_clients(2), *opposed], rules=rules)
        return sum(isinstance(run.play(), Exception) for _ in range(8))

    assert (aborted(8), aborted(7)) == (0, 7)


def measures(outcome, index):
    return dict(outcome.verdicts[index].measures)


def test_a_later_larger_claim_counts_only_as_the_first_also_after_an_absence():
    clients = tiny_clients(5)
    run, once = tiny_run(clients, rules=8), clients[4].fit
    run.play()
    clients[4].fit = lambda *_: 1 / 0
    assert run.play().verdicts[4].reason is Reason.ABSENT
    clients[4].fit = lambda *given: (once(*given)[0], 900, {})
    assert [measures(run.play(), 4)[name] for name in ("samples", "counted")] == [900, 60]


def test_an_incredible_first_claim_is_no_size():
    clients = tiny_clients(5)
    once = clients[4].fit
    clients[4].fit = lambda *given: (once(*given)[0], 10**9, {})
    found = measures(tiny_run(clients, rules=8).play(), 4)
    assert (found["size"], found["credible"], found["counted"]) == (0, 0, 120)


def test_of_two_giants_the_one_that_is_not_scored_gets_no_longer_update():
    giants = [TinyClient(seed, rows=2000, steps=30) for seed in (5, 6)]
    run = tiny_run([*tiny_clients(5), *giants], rules=8)
    outcome = run.play()
    by_score = {outcome.verdicts[index].score is None: measures(outcome, index) for index in (5, 6)}
    assert (by_score[False]["clipping"], by_score[False]["counted"]) == (ONE, 2000)
    assert by_score[True]["clipping"] < ONE


@pytest.mark.parametrize("members", [3, 4, 7])
def test_faulty_validators_cannot_score_down_an_update_that_the_others_leave_unscored(members):
    run = tiny_run(tiny_clients(members), rules=8)
    honest, liars = run.scores, range(1, 1 + max(1, (members - 1) // 3))

    def scores(index, given, held):
        said = honest(index, given, held)
        return (-ONE if index in liars else GATED, *said[1:])

    run.scores = scores
    for _ in range(3):
        outcome = run.play()
        assert outcome.verdicts[0].admitted
        assert "last_score" not in measures(outcome, 0)


def test_members_that_are_not_drawn_keep_their_first_claims():
    run = tiny_run(tiny_clients(8), rules=8, training=replace(Training(), fraction=ONE // 2))
    last = [run.play() for _ in range(8)][-1]
    assert any(verdict.reason is Reason.NOT_DRAWN for verdict in last.verdicts)
    assert {measures(last, index).get("first_claim") for index in range(8)} == {60}
