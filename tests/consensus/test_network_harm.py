"""The gates of a network whose validators score by a refitted loss; the data are generated."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.network.networks import TinyClient, probabilities, tiny_run

import ledgerfed as lf
from ledgerfed.consensus.vector.doubts import Doubt
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.network.basis import REFITTED, Training
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.results.network.harm import doubt_notes, harm_warnings
from ledgerfed.tasks.network.clients.clients import ClientLearner
from ledgerfed.tasks.network.clients.harm_scores import Trial, due_trials, harm_score
from ledgerfed.tasks.network.clients.learner import Evaluated
from ledgerfed.tasks.network.clients.task import NetworkTask


class Site(TinyClient):
    evaluations = 0

    def evaluate(self, parameters, config):
        self.evaluations += 1
        loss, examples, _ = super().evaluate(parameters, config)
        return loss, examples, lf.scoring_metrics(np.log(probabilities(parameters, self.X)), self.y)


def sites(count=5, *, wrong=False, kind=Site):
    """Return sites of which the first has half of the rows."""
    clients = [kind(0, rows=60 * (count - 1), steps=6), *map(kind, range(1, count))]
    if wrong:
        clients[0].y = (clients[0].y + 1) % 3
    return clients


def refitted_run(clients, **training):
    return tiny_run(clients, rules=10, rule="mean", training=Training(scoring_loss=REFITTED, **training))


def play_with(run, harms, *, said_by=range(99)):
    """Play a round in which the validators `said_by` find these harms by member, and none finds more."""

    def scores(index, given, held):
        said = {author: round(-ONE * harm) for author, harm in harms.items() if index in said_by}
        said[index] = GATED
        return tuple(said.get(at, GATED) if at in held else NOT_HELD for at in range(given.config.capacity))

    run.scores = scores
    return run.play()


def rejected(outcome):
    return [verdict.index for verdict in outcome.verdicts if verdict.reason is Reason.LOW_SCORE]


def measures(outcome, index):
    return dict(outcome.verdicts[index].measures)


@pytest.mark.threat("W1")
@pytest.mark.parametrize("count", [3, 4, 7])
def test_the_largest_site_with_wrong_labels_is_rejected_named_and_ends_with_the_lowest_reputation(count):
    with pytest.warns(UserWarning, match="'0' raised the other members' loss .* Check its labels") as said:
        fed = lf.simulate_network(sites(count, wrong=True), 8)
    last = fed.verdicts().query("round == 8")
    _, misfit = said
    assert "the last model does not work at '0'" in str(misfit.message)
    assert last.rejected.tolist() == [True] + [False] * (count - 1)
    assert last.reputation.argmin() == 0
    assert fed.evaluate().loss[1:].max() < 0.5
    assert fed.manifests()[-1].aggregation.rule == "mean"


def test_that_site_stays_rejected_when_the_others_have_converged():
    clients = sites(wrong=True)
    for client in clients:
        client.steps *= 10
    run = refitted_run(clients)
    outcomes = [run.play() for _ in range(40)]
    assert measures(outcomes[-1], 0)["clipping"] < ONE // 4
    assert all(rejected(outcome) == [0] for outcome in outcomes[3:])
    assert measures(outcomes[-1], 0)["harm"] > ONE // 10


def test_a_site_whose_updates_are_clipped_to_nothing_is_told_to_check_its_learning_rate():
    clients = sites(4)
    clients[3].rate = 200
    with pytest.warns(UserWarning, match="'3' sent updates about .* times too long .* learning rate"):
        lf.simulate_network(clients, 4)


@pytest.mark.parametrize(("factor", "may_drift"), [(1, True), (100, False)])
def test_a_far_too_long_update_is_no_drift(monkeypatch, factor, may_drift):
    clients, trials = sites(4), []
    clients[0].rate *= factor
    monkeypatch.setattr(
        "ledgerfed.tasks.network.clients.task.due_trials",
        lambda *given: trials.extend(due_trials(*given)) or [],
    )
    run = refitted_run(clients)
    run.play(), run.play()
    assert {trial.may_drift for trial in trials if trial.candidate.index == 0} == {may_drift}


@pytest.mark.parametrize(("top_k", "may_drift"), [(ONE, True), (ONE // 2, False)])
def test_a_sparse_update_against_the_others_is_no_drift(monkeypatch, top_k, may_drift):
    trials, against = [], Doubt(is_reversed=True, is_long=False, is_large=False, climbed=0)
    clients = "ledgerfed.tasks.network.clients"
    monkeypatch.setattr(f"{clients}.harm_scores.doubts", lambda *_: dict.fromkeys(range(4), against))
    monkeypatch.setattr(f"{clients}.task.due_trials", lambda *given: trials.extend(due_trials(*given)) or [])
    refitted_run(sites(4), top_k=top_k).play()
    assert {trial.may_drift for trial in trials} == {may_drift}


def test_rules_9_still_admit_that_site():
    run = tiny_run(sites(wrong=True), rules=9)
    assert all(run.play().verdicts[0].weight > ONE // 5 for _ in range(8))


class Flipper(Site):
    """A site that sends the opposite of its update from the round `start` on."""

    start, trained_rounds = 1, 0

    def fit(self, parameters, config):
        self.trained_rounds += 1
        trained, examples, metrics = super().fit(parameters, config)
        if self.trained_rounds >= self.start:
            trained = [2 * old - new for old, new in zip(parameters, trained, strict=True)]
        return trained, examples, metrics


def play_beside_a_flipper(place, start):
    """Return the outcomes of seven sites' three rounds from the first flip on."""
    clients = [(Flipper if seed == place else Site)(seed) for seed in range(7)]
    clients[place].start = start
    run = refitted_run(clients)
    return [run.play() for _ in range(start + 2)][-3:]


def not_admitted(outcome):
    return [verdict.index for verdict in outcome.verdicts if not verdict.admitted]


@pytest.mark.parametrize("place", range(7))
def test_a_sign_flip_is_rejected_from_the_first_round_whatever_the_lot(place):
    assert [not_admitted(outcome) for outcome in play_beside_a_flipper(place, start=1)] == [[place]] * 3


@pytest.mark.parametrize("place", range(7))
def test_a_sign_flip_that_begins_later_is_scored_at_once_and_rejected_when_its_harm_adds_up(place):
    first, *later = play_beside_a_flipper(place, start=3)
    assert first.verdicts[place].score < -ONE // 50
    assert [not_admitted(outcome) for outcome in later] == [[place]] * 2


def test_the_second_sign_flipper_of_four_sites_stays_in_and_its_warning_says_why():
    clients = [Site(0), Flipper(1), Site(2, rows=120), Flipper(3)]
    for client in clients:
        client.rate = 0.01  # too little harm for V8
    run = refitted_run(clients)
    warnings = harm_warnings([run.play() for _ in range(12)], str)
    (rejected_flipper,) = not_admitted(run.last)
    assert {warning.index: "It is not kept out" in warning.text for warning in warnings} == {
        flipper: flipper != rejected_flipper for flipper in (1, 3)
    }
    assert all("point against the others', or up the loss" in warning.text for warning in warnings)


def test_decoys_that_point_against_the_others_leave_the_lot_a_place(monkeypatch):
    against = {
        index: Doubt(is_reversed=index > 4, is_long=False, is_large=False, climbed=0) for index in range(7)
    }
    monkeypatch.setattr("ledgerfed.tasks.network.clients.harm_scores.doubts", lambda *_: against)
    run = refitted_run(sites(7, wrong=True))
    outcomes = [run.play() for _ in range(4)]
    assert all(any(outcome.verdicts[decoy].score is not None for decoy in (5, 6)) for outcome in outcomes)
    assert rejected(outcomes[-1]) == [0]


def test_of_two_sites_neither_is_rejected_and_the_warning_says_so():
    with pytest.warns(UserWarning, match="0 of its updates were rejected"):
        fed = lf.simulate_network(sites(2, wrong=True), 6)
    assert not fed.verdicts().rejected.any()


def test_an_exempt_site_keeps_its_weight_and_is_still_warned_of():
    with pytest.warns(UserWarning, match="'0' raised .* 0 of its updates were rejected, and . entered"):
        fed = lf.simulate_network(sites(wrong=True), 6, exempt=[0])
    assert fed.verdicts().query("member == '0'").weight.min() > 0.2


@pytest.mark.filterwarnings("ignore::UserWarning")
def test_with_a_plain_loss_only_an_exemption_spares_the_largest_site_and_its_note_names_both_remedies():
    checked = lf.simulate_network(sites(wrong=True, kind=TinyClient), 8)
    exempt = lf.simulate_network(sites(wrong=True, kind=TinyClient), 8, exempt=[0])
    assert checked.manifests()[-1].verdicts[0].weight == 0 < exempt.manifests()[-1].verdicts[0].weight
    (note,) = (note for note in checked.notes if note.startswith("'0' is the largest"))
    assert "scoring_metrics" in note
    assert "exempt=[NAME]" in note


def test_one_client_without_the_metric_makes_the_loss_plain_and_is_named():
    fed = lf.simulate_network([*sites(3), TinyClient(3)], 1)
    assert fed.manifests()[-1].aggregation.rule == "centered-clipping"
    assert any(note.startswith("the client of '3' returns no refitted_loss") for note in fed.notes)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"exempt": "0"}, "exempt is a list of members"),
        ({"exempt": ["north"]}, "exempt names 'north', which is no member"),
        ({"scoring_loss": "fitted"}, 'scoring_loss is "refitted" or "plain", got \'fitted\''),
        ({"scoring_loss": "refitted"}, "the client of '0' returns no refitted_loss; let its"),
    ],
)
def test_a_wrong_argument_is_refused_with_a_remedy(arguments, message):
    with pytest.raises(InvalidValueError, match=message):
        lf.simulate_network(sites(kind=TinyClient), 1, **arguments)


@pytest.mark.parametrize("training", [Training(scoring_loss=REFITTED), Training(exempt=(0,))])
def test_an_earlier_federation_cannot_take_the_new_settings(training):
    with pytest.raises(InvalidValueError, match="needs rules 10"):
        tiny_run(rules=9, training=training)


def test_one_ruinous_round_rejects_until_the_mean_is_down_to_zero():
    run = refitted_run(sites())
    outcomes = [play_with(run, {0: harm}) for harm in [1] + [-1] * 7]
    assert [measures(outcome, 0)["harm"] for outcome in outcomes[:3]] == [2620, 1801, 1187]
    assert [rejected(outcome) for outcome in outcomes] == [[0]] * 6 + [[]] * 2


def test_good_rounds_buy_no_ruinous_one_and_harm_below_the_limit_passes():
    run = refitted_run(sites())
    assert not any(rejected(play_with(run, {0: -1, 1: 0.019})) for _ in range(12))
    assert rejected(play_with(run, {0: 0.2})) == [0]


def test_a_harmful_member_does_not_clear_its_record_by_staying_away():
    clients = sites()
    run = refitted_run(clients)
    play_with(run, {0: 1})
    clients[0].fit = lambda *_: 1 / 0
    assert play_with(run, {}).verdicts[0].reason is Reason.ABSENT
    del clients[0].fit
    assert rejected(play_with(run, {})) == [0]


@pytest.mark.threat("W5")
@pytest.mark.parametrize(("count", "liars"), [(3, [1]), (4, [1]), (7, [1, 2])])
def test_byzantine_validators_alone_reject_nothing(count, liars):
    outcome = play_with(refitted_run(sites(count)), {0: 1}, said_by=liars)
    assert (rejected(outcome), outcome.verdicts[0].score) == ([], None)


def test_one_silent_validator_of_four_does_not_blind_the_gate():
    assert rejected(play_with(refitted_run(sites(4)), {0: 1}, said_by=[1, 2])) == [0]


@pytest.mark.parametrize(("count", "expected"), [(2, []), (3, [2]), (4, [3]), (7, [4, 5, 6])])
def test_if_all_are_harmful_the_worst_minority_is_rejected_and_no_round_aborts(count, expected):
    run = refitted_run([*map(Site, range(count))])
    harms = {index: 0.14 + index / 400 for index in range(count)}
    outcomes = [play_with(run, harms) for _ in range(14)]
    assert rejected(outcomes[-1]) == expected
    assert all(2 * len(rejected(outcome)) < count for outcome in outcomes)


def test_slight_harm_by_several_members_rejects_nobody_and_is_called_overfitting():
    run = refitted_run(sites())
    assert not any(rejected(play_with(run, {1: 0.015, 2: 0.01})) for _ in range(8))
    assert "(1, 2). The model may overfit: set `patience`" in next(doubt_notes([run.last], str))


def test_two_harmful_members_of_five_do_not_excuse_each_other():
    run = refitted_run(sites())
    outcomes = [play_with(run, {0: harm, 1: harm}) for harm in [-0.05] + [0.06] * 4]
    assert rejected(outcomes[-1]) == [0, 1]


class Regression:
    """A linear model of a percentage near 30, recorded in some `unit`."""

    def __init__(self, seed, rows, unit=1):
        rng = np.random.default_rng(seed)
        self.x = np.c_[np.ones(rows), rng.normal(size=(rows, 2))]
        self.y = unit * (self.x @ [30, 0.3, -0.3] + rng.normal(size=rows))

    def get_parameters(self, config):
        return [np.zeros(3, np.float32)]

    def fit(self, parameters, config):
        slope = self.x.T @ (self.x @ parameters[0] - self.y) / len(self.y)
        return [parameters[0] - slope / 2], len(self.y), {}

    def evaluate(self, parameters, config):
        outputs = self.x @ parameters[0]
        return np.mean((outputs - self.y) ** 2), len(self.y), lf.scoring_metrics(outputs, self.y)


@pytest.mark.filterwarnings("ignore:.*V6")
def test_a_largest_site_with_its_target_in_another_unit_is_rejected_and_named():
    clients = [Regression(0, 600, unit=0.01), *(Regression(seed, 300) for seed in (1, 2, 3))]
    with pytest.warns(UserWarning, match="'0' raised .* its target's unit"):
        fed = lf.simulate_network(clients, 14)
    assert fed.evaluate().loss[1:].max() < 1.5


def sloped(seed, rows, slope):
    client = Regression(seed, rows)
    client.y = client.x @ [0, slope, -slope] + np.random.default_rng([seed, 1]).normal(size=rows)
    return client


def test_an_honest_largest_site_with_stronger_effects_is_never_rejected():
    fed = lf.simulate_network([sloped(0, 600, 1.7), *(sloped(seed, 300, 1) for seed in (1, 2, 3))], 20)
    assert not fed.verdicts().rejected.any()
    assert 8 * measures(fed.manifests()[-1], 0)["harm"] > ONE // 50  # in full, it would be rejected


def test_a_largest_site_that_pulls_back_to_the_first_model_gets_no_discount():
    clients = [sloped(0, 600, 1), *(sloped(seed, 300, 1) for seed in (1, 2, 3))]
    fit = clients[0].fit
    clients[0].fit = lambda _, config: fit(clients[0].get_parameters({}), config)
    with pytest.warns(UserWarning, match="'0' raised .* train from the parameters that it gets"):
        fed = lf.simulate_network(clients, 11)
    assert fed.evaluate().loss[1:].max() < 1.2


def test_a_restarted_validator_gives_the_same_scores_with_no_more_evaluations():
    clients = sites(7, wrong=True)
    run = refitted_run(clients)
    run.play()
    restarted = NetworkTask(run.config, ClientLearner(clients[6], run.config.network), run.store)
    scores, missed = run.scores, []

    def compare(index, given, held):
        said = scores(index, given, held)
        if index == 6:
            clients[6].evaluations = 0
            again = restarted.scores(index, given, held)
            missed.extend(new for new, old in zip(again, said, strict=True) if new != old)
            assert 2 <= clients[6].evaluations <= 3
        return said

    run.scores = compare
    for _ in range(4):
        run.play()
    assert missed in ([], [GATED])


@pytest.mark.parametrize("claim", [500_000, 10**9])
def test_a_huge_claim_protects_no_wrong_labels_and_costs_the_others_nothing(claim):
    clients = sites(wrong=True)
    fit = clients[0].fit
    clients[0].fit = lambda *given: (fit(*given)[0], claim, {})
    run = refitted_run(clients)
    assert [rejected(run.play()) for _ in range(8)][-3:] == [[0]] * 3


def test_members_can_change_the_loss_between_rounds():
    run = refitted_run(sites(wrong=True))
    for loss in ("refitted", "plain", "plain", "refitted", "refitted", "refitted"):
        run.config = replace(run.config, training=Training(scoring_loss=loss))
        outcome = run.play()
        assert ("harm" in measures(outcome, 0)) == (loss == REFITTED)
    assert rejected(outcome) == [0]


def test_a_warning_ends_some_rounds_after_the_harm():
    run, manifests = refitted_run(sites()), []
    for harm in [1] + [-1] * 24:
        play_with(run, {0: harm})
        manifests.append(run.last)
    assert [warning.rounds for warning in harm_warnings(manifests[:4], str)] == [(1, 2, 3, 4)]
    assert "(up to round 6), with a mean harm of up to 4.0%" in harm_warnings(manifests[:24], str)[0].text
    assert "among them its newest" in harm_warnings(manifests[:24], str)[0].text
    assert harm_warnings(manifests, str) == ()


def test_harm_below_the_limit_gets_a_note_if_it_is_the_largest_sites():
    run = refitted_run(sites())
    for _ in range(3):
        play_with(run, {0: 0.015})
    (note,) = doubt_notes([run.last], str)
    assert note.startswith("0 is the largest member, and raises the others' loss: its harm is 0.9%")


@pytest.mark.parametrize(
    ("first", "loss", "refitted", "harm"),
    [
        pytest.param(1.0, 0.9, 0.4, 0.0, id="another event rate"),
        pytest.param(1.0, 0.53, 0.42, 0.08, id="wrong labels"),
        pytest.param(0.01, 0.53, 0.42, 0.16, id="a pretrained first model"),
        pytest.param(900.0, 0.53, 0.42, 0.04, id="a target far from zero"),
        pytest.param(1.0, 0.53, np.nan, 0.12, id="no refitted loss"),
        pytest.param(1.0, 2.42, 0.4, 0.08, id="an offset beyond any event rate"),
        pytest.param(1.0, 1e300, 1e300, 0.25, id="a huge loss"),
        pytest.param(1.0, np.inf, 0.4, 1.0, id="no finite loss"),
    ],
)
def test_harm_is_the_smaller_rise_over_the_share_and_the_first_loss(first, loss, refitted, harm):
    before = Evaluated(0.5, 10, {"refitted_loss": 0.4, "null_loss": 0.5})
    after = Evaluated(loss, 10, {"refitted_loss": refitted})
    assert harm_score(Evaluated(first, 10, {}), before, after, Trial(None, 0.25, 1, 0)) == round(-ONE * harm)


@pytest.mark.parametrize(
    ("before", "after", "may_drift", "harm"),
    [
        pytest.param(0.6, 0.57, True, 0.01, id="drift"),
        pytest.param(0.6, 0.545, True, 0.04, id="a little more than drift"),
        pytest.param(0.6, 0.5, True, 0.08, id="wrong labels"),
        pytest.param(-0.4, -0.4, True, 0.08, id="a model that is reversed already"),
        pytest.param(0.6, np.nan, True, 0.08, id="constant outputs"),
        pytest.param(0.6, 0.57, False, 0.08, id="a harmful member"),
    ],
)
def test_harm_counts_an_eighth_while_the_update_keeps_the_agreement(before, after, may_drift, harm):
    evaluations = [
        Evaluated(loss, 10, {"agreement": r}) for loss, r in [(1, 0), (0.5, before), (0.52, after)]
    ]
    assert harm_score(*evaluations, Trial(None, 0.25, clipping=1, may_drift=may_drift)) == round(-ONE * harm)
