"""`simulate_network(sizes=...)`: what counts of a claim, and what the result says of it."""

import numpy as np
import pytest
from support.network.networks import TinyClient

import ledgerfed as lf
from ledgerfed.errors import InvalidValueError

ROWS = {"a": 60, "b": 60, "c": 60, "big": 600}


class Counting(TinyClient):
    fits = 0

    def fit(self, parameters, config):
        self.fits += 1
        return super().fit(parameters, config)


class Broken(TinyClient):
    def fit(self, parameters, config):
        raise ZeroDivisionError


def clients():
    return {name: Counting(seed, rows) for seed, (name, rows) in enumerate(ROWS.items())}


def last_of(fed):
    return fed.verdicts().groupby("member").last().loc["big"]


def test_a_first_claim_counts_and_a_smaller_agreed_size_caps_it():
    fed = lf.simulate_network(clients(), 2)
    assert [*last_of(fed)[["claimed", "counted"]]] == [600, 600]
    (note,) = (one for one in fed.notes if "backdoor" in one)
    assert note.startswith("'big' has the agreed size 600: about 77 % of the examples, and up to 40 %")
    assert note.endswith("Members can cap it with a smaller size")
    capped = lf.simulate_network(clients(), 2, sizes={"big": 100})
    assert [*last_of(capped)[["claimed", "counted"]]] == [600, 100]


def test_claimed_sizes_are_the_named_ones_cost_no_further_fit_and_name_the_giant():
    own = clients()
    claimed = lf.simulate_network(own, 2, sizes="claimed")
    named = lf.simulate_network(clients(), 2, sizes={name: np.int64(rows) for name, rows in ROWS.items()})
    assert claimed.model_hash == named.model_hash
    assert [client.fits for client in own.values()] == [2] * 4
    assert last_of(claimed)["counted"] == 600
    (note,) = (one for one in claimed.notes if "backdoor" in one)
    assert note.startswith("'big' has the agreed size 600: about 77 % of the examples, and up to 40 %")
    assert 0.3 < last_of(claimed)["weight"] < 0.45


@pytest.mark.threat("W2")
def test_a_claim_counts_up_to_its_agreed_size():
    fed = lf.simulate_network(clients(), 1, sizes=dict.fromkeys(ROWS, 60))
    assert last_of(fed)["counted"] == 60
    assert any("60 of 600 examples counted, its agreed size" in note for note in fed.notes)


def test_a_client_that_fails_in_its_first_training_gets_no_size_and_is_reported():
    with pytest.warns(UserWarning, match="ZeroDivisionError"):
        fed = lf.simulate_network({**clients(), "broken": Broken()}, 1, sizes="claimed")
    assert not fed.verdicts().set_index("member").loc["broken", "earned"]


@pytest.mark.parametrize(
    ("sizes", "words"),
    [
        ("all", 'or is "claimed"'),
        (np.array([60, 60, 60, 600]), "sizes maps members"),
        ({"huge": 5}, "'huge', which is no member that trains; name some of a, b, c, big"),
        ({"big": 6e2}, "the size of 'big' is a number of training examples"),
        ({"big": True}, "got True"),
        ({"big": -1}, "got -1"),
        ({1: 5, "1": 6}, "twice"),
    ],
)
def test_sizes_without_a_meaning_are_refused_before_any_training(sizes, words):
    own = clients()
    with pytest.raises(InvalidValueError, match=words):
        lf.simulate_network(own, 1, sizes=sizes)
    assert not any(client.fits for client in own.values())
