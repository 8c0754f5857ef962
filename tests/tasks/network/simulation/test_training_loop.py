"""Schedules, `on_round`, `patience` and `fraction` in a simulated network federation."""

from itertools import pairwise

import numpy as np
import pytest
from support.histories.second_verifier import verify_bundle
from support.network.loop_clients import Overshooting, schedule
from support.network.networks import accuracy, tiny_clients
from support.network.sized_clients import Counting, Refitting

import ledgerfed as lf
from ledgerfed.data.safetensors import read_stored
from ledgerfed.errors import FitError, InvalidValueError, NotFoundError
from ledgerfed.protocol.manifest import Reason

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def overshooting(bests=(2, 2, 2, 2), **keywords):
    return [Overshooting(seed, best, **keywords) for seed, best in enumerate(bests)]


def certified(fed):
    return [manifest.round for manifest in fed.manifests()]


def test_a_config_function_counts_models_and_is_called_once_for_each():
    clients, asked = overshooting(fails_in=(2,)), []

    def config(number):
        asked.append(number)
        return schedule(number)

    fed = lf.simulate_network(clients, 4, config=config, proximal_mu=0.5)
    fed.evaluate()
    assert (certified(fed), asked) == ([1, 3, 4], [1, 2, 3])
    got = [(one["number"], one["server_round"], one["proximal_mu"]) for one in clients[3].fits]
    assert got == [(number, number, 0.5) for number in (1, 2, 2, 3)]


def test_a_config_of_keys_keeps_the_numbers_of_the_ledger():
    clients = overshooting(fails_in=(2,))
    lf.simulate_network(clients, 3, config={"lr": 1})
    assert clients[0].fits == [{"lr": 1, "server_round": n, "current_round": n} for n in (1, 2, 3)]
    assert {type(one["server_round"]) for one in clients[0].fits} == {int}


@pytest.mark.parametrize(
    ("config", "error", "words"),
    [
        (lambda _: None, FitError, "returned None for round 1; return a dict"),
        (lambda number: {"lr": 1 / (number - 1)}, FitError, "config function raised ZeroDivisionError"),
        (dict, FitError, "config function raised TypeError"),
        ("lr=1", InvalidValueError, "config is a dict, or a function"),
    ],
)
def test_a_config_that_cannot_be_used_fails_before_anybody_trains(config, error, words):
    clients = overshooting()
    with pytest.raises(error, match=words):
        lf.simulate_network(clients, config=config)
    assert not clients[0].fits


@pytest.mark.parametrize(
    ("answer", "rounds"),
    [
        (True, 1),
        (np.float32(1) > 0, 1),
        *((other, 2) for other in (np.False_, 1, "yes", [0], np.ones(2, bool))),
    ],
)
def test_on_round_stops_the_run_by_true_and_by_nothing_else(answer, rounds):
    fed = lf.simulate_network(tiny_clients(), 2, on_round=lambda *_: answer)
    assert len(certified(fed)) == rounds
    assert ("on_round stopped the run after round 1" in fed.notes) == (rounds == 1)


def test_patience_stops_when_most_members_have_stalled_and_keeps_the_median_members_best(tmp_path):
    seen = {}
    fed = lf.simulate_network(overshooting((1, 2, 3, 50)), 20, patience=2, on_round=seen.__setitem__)
    assert (certified(fed)[-1], fed.best_round) == (6, 3)
    assert any("round 3 was best" in note for note in fed.notes)
    assert all(map(np.array_equal, fed.parameters(best=True), seen[3]))
    assert all(map(np.array_equal, fed.parameters(), seen[6]))
    fed.save(tmp_path / "best.safetensors", best=True)
    assert np.array_equal(read_stored(tmp_path / "best.safetensors")["1"], seen[3][1])


def test_half_of_the_members_stop_nothing_and_no_round_is_then_the_best():
    fed = lf.simulate_network(overshooting((1, 1, 50, 50)), 5, patience=1)
    assert (len(certified(fed)), fed.best_round) == (5, None)
    with pytest.raises(NotFoundError, match="did not stop early"):
        fed.parameters(best=True)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("options", [{"top_k": 0.3}, {"gossip_steps": 1}])
def test_only_the_drawn_train_and_the_model_learns_without_a_note_on_the_others(options):
    fed = lf.simulate_network(tiny_clients(6), 6, fraction=0.5, **options)
    verdicts = fed.verdicts()
    assert verdicts["verdict"].value_counts().to_dict() == {"admitted": 18, "not-drawn": 18}
    assert not verdicts[verdicts["verdict"] == "not-drawn"]["bytes"].any()
    assert accuracy(np.concatenate([array.ravel() for array in fed.parameters()])) > 0.85
    assert not [note for note in fed.notes if "rejected" in note or "skipped" in note]


@pytest.mark.parametrize(("members", "who"), [(2, "all 2"), (3, "2 of the 3"), (4, "3 of the 4")])
def test_a_fraction_below_min_updates_is_raised_with_a_warning(members, who):
    with pytest.warns(UserWarning, match=f"so it is raised, and {who} train"):
        fed = lf.simulate_network(tiny_clients(members), 2, fraction=0.1)
    assert certified(fed) == [1, 2]


@pytest.mark.parametrize(
    "given", [{"fraction": 0}, {"fraction": 2}, {"fraction": True}, {"patience": -1}, {"patience": 1.5}]
)
def test_a_value_without_meaning_is_refused_by_name(given):
    with pytest.raises(InvalidValueError, match=f"^{next(iter(given))} is a"):
        lf.simulate_network(tiny_clients(), **given)


@pytest.mark.slow
@pytest.mark.integration
def test_a_workspace_draws_aborts_and_stops_as_the_memory_does_and_both_verifiers_agree(tmp_path):
    from support.harness.node_processes import called

    def run(**keywords):
        clients = [*overshooting((2, 2, 2)), Overshooting(3, fails_in=range(99))]
        return lf.simulate_network(
            clients, 20, patience=1, fraction=0.75, config=schedule, **keywords
        ), clients

    (memory, ours), (chain, theirs) = run(), run(workspace=tmp_path / "chain")
    assert len(certified(memory)) < certified(memory)[-1] < 20
    assert (certified(chain), chain.model_hash) == (certified(memory), memory.model_hash)
    assert chain.best_round == memory.best_round is not None
    assert all(map(np.array_equal, chain.parameters(best=True), memory.parameters(best=True)))
    assert theirs[0].fits[-1] == ours[0].fits[-1]
    bundle = tmp_path / "bundle.zip"
    assert called("audit", "export", "--dir", str(tmp_path / "chain"), "-o", str(bundle)).code == 0
    assert verify_bundle(bundle).failure is None


@pytest.mark.ci
@pytest.mark.integration
@pytest.mark.parametrize(
    ("client", "repeated"),
    [(Counting, {"first_claim"}), (Refitting, {"first_claim", "harm", "harmful", "waited"})],
    ids=["plain loss", "refitted loss"],
)
def test_both_verifiers_know_what_a_member_keeps_while_it_is_not_drawn(tmp_path, client, repeated):
    from support.harness.node_processes import called

    fed = lf.simulate_network([*map(client, range(4))], 5, fraction=0.75, workspace=tmp_path / "chain")
    after_a_score = [
        verdict
        for earlier, later in pairwise(fed.manifests())
        for before, verdict in zip(earlier.verdicts, later.verdicts, strict=True)
        if verdict.reason is Reason.NOT_DRAWN and "waited" in dict(before.measures)
    ]
    assert {name for verdict in after_a_score for name, _ in verdict.measures} == repeated
    bundle = tmp_path / "bundle.zip"
    assert called("audit", "export", "--dir", str(tmp_path / "chain"), "-o", str(bundle)).code == 0
    assert verify_bundle(bundle).failure is None


@pytest.mark.slow
@pytest.mark.integration
def test_on_round_stops_a_run_in_a_workspace(tmp_path):
    fed = lf.simulate_network(tiny_clients(), 9, workspace=tmp_path / "chain", on_round=lambda n, _: n == 2)
    assert certified(fed) == [1, 2]
