"""Each site checks the last model on its own rows; that only warns."""

import warnings

import numpy as np
import pytest
from support.network.labelled_sites import Site

import ledgerfed as lf
from ledgerfed.tasks.network.cross_site.last_model import last_model_warnings, unchecked_notes
from ledgerfed.tasks.network.cross_site.local import Gap, Score


def warned(clients, rounds=4, **keywords):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        fed = lf.simulate_network(clients, rounds, **keywords)
    return fed, [str(one.message) for one in caught]


def test_honest_sites_hear_nothing_of_it():
    fed, said = warned([Site(seed) for seed in range(4)])
    assert not [line for line in (*said, *fed.notes) if "last model" in line]


def test_a_small_site_with_reversed_labels_is_named_alone():
    clients = {"a": Site(0), "b": Site(1), "c": Site(2), "small": Site(3, "reversed", rows=60)}
    fed, said = warned(clients)
    (warning,) = [line for line in said if "last model" in line]
    assert warning.startswith("the last model does not work at 'small'")
    assert warning in fed.notes


def test_a_model_that_ends_below_chance_is_warned_of():
    _, said = warned([Site(seed, "climbs") for seed in range(4)])
    assert any("no better than a guess at 4 of 4 sites" in line for line in said)


def test_sites_without_a_score_are_named_unless_no_client_has_the_metric():
    fed, _ = warned([Site(0), Site(1), Site(2, "no metric"), Site(3, "evaluate fails")])
    assert sum("the last model was not checked at" in note for note in fed.notes) == 2
    fed, _ = warned([Site(seed, "no metric") for seed in range(4)])
    assert not [note for note in fed.notes if "last model" in note]


def test_sampling_error_alone_seldom_names_a_site():
    rng, rows = np.random.default_rng(0), (30, 60, 120, 250, 500)
    studies = (
        {f"s{n}": Score(round(1000 * (0.3 + 0.9 * rng.normal() / n**0.5)), n) for n in rows}
        for _ in range(500)
    )
    assert sum(bool([*last_model_warnings(scores)]) for scores in studies) <= 5


def test_outputs_that_give_no_agreement_get_a_note_and_no_warning():
    scores = dict.fromkeys("abc", Score(gap=Gap.UNDEFINED))
    (note,) = unchecked_notes(scores)
    assert ([*last_model_warnings(scores)], "not checked at a, b, c" in note) == ([], True)


class WithoutValidation(Site):
    lacks_validation = True


def test_a_client_without_validation_is_warned_of_before_it_trains():
    clients = {"north": Site(0), "south": WithoutValidation(1), "east": Site(2)}
    with warnings.catch_warnings(action="error"), pytest.raises(UserWarning, match=r"at south, .*validation"):
        lf.simulate_network(clients, 1)
    assert not clients["north"].starts


class Failing(Site):
    def evaluate(self, parameters, config):
        raise ValueError("no held-out rows")


@pytest.mark.slow
def test_a_failing_evaluate_is_reported_in_a_workspace(tmp_path):
    clients = {"a": Site(0), "b": Site(1), "c": Site(2), "d": Site(3), "broken": Failing(4)}
    _, said = warned(clients, 2, workspace=tmp_path / "study")
    assert any("'broken'" in line and "no held-out rows" in line for line in said)


@pytest.mark.slow
@pytest.mark.ci
@pytest.mark.torch
def test_a_torch_client_under_dp_sgd_leaves_its_training_rows_out():
    import torch

    class Noisy(torch.optim.SGD):
        noise_multiplier = 1.0

    x = torch.randn(60, 2)
    y = (x.sum(1) > 0).long()
    config = {"cross_site": True, "last_model": True, "scoring": True}
    for optimizer, rows in ((None, 60), (Noisy, 20)):
        client = lf.TorchClient(
            torch.nn.Linear(2, 2), (x[:40], y[:40]), (x[40:], y[40:]), optimizer=optimizer
        )
        _, examples, metrics = client.evaluate(client.get_parameters(), config)
        assert (examples, "agreement" in metrics, client.lacks_validation) == (rows, rows == 60, False)
    assert lf.TorchClient(torch.nn.Linear(2, 2), (x, y)).lacks_validation
