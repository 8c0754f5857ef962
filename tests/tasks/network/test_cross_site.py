"""Cross-site evaluation on one machine, its verdicts, and the programs of its guide."""

import re
import warnings
from pathlib import Path

import numpy as np
import pytest
from support.network.labelled_sites import PersonalSite, Site

import ledgerfed as lf
from ledgerfed.tasks.network.cross_site.local import Score
from ledgerfed.tasks.network.cross_site.result import summarize
from ledgerfed.tasks.network.cross_site.verdicts import judge_sites

GUIDE = Path(__file__).parents[3] / "docs" / "tasks" / "networks.md"


def evaluate(*faults):
    sites = {"abcde"[seed]: Site(seed, fault) for seed, fault in enumerate(faults)}
    with warnings.catch_warnings(record=True) as heard:
        warnings.simplefilter("always")
        result = lf.cross_site_evaluation(sites)
    assert {*result.warnings, *result.notes} <= {str(warning.message) for warning in heard}
    return result


class Regression:
    """Fits a target around 30 by least squares; with a `stuck` slope and intercept, it returns those."""

    def __init__(self, seed, unit=1.0, stuck=None):
        self.x, noise = np.random.default_rng(seed).normal(size=(2, 400))
        self.y, self.stuck = unit * (30 + 3 * self.x + 3 * noise), stuck

    def get_parameters(self, config):
        return [np.zeros(2)]

    def fit(self, parameters, config):
        return [np.array(self.stuck or np.polyfit(self.x, self.y, 1), float)], len(self.y), {}

    def evaluate(self, parameters, config):
        outputs = np.polyval(parameters[0], self.x)
        return np.mean((outputs - self.y) ** 2), len(self.y), lf.scoring_metrics(outputs, self.y)


def guides_program_with(text):
    programs = re.findall(r"^```python\n(.*?)^```$", GUIDE.read_text("utf-8"), re.MULTILINE | re.DOTALL)
    (program,) = (program for program in programs if text in program)
    return program


def test_sites_with_other_event_rates_agree():
    result = lf.cross_site_evaluation([Site(seed, intercept=3.0 * (seed - 1)) for seed in range(3)])
    assert (result.verdicts, result.warnings, result.notes) == (dict.fromkeys("012", "agrees"), (), ())


def test_a_warning_has_the_site_its_agreement_and_what_to_check():
    result = evaluate("", "reversed", "", "")
    assert [*result.verdicts.values()] == ["agrees", "disagrees", "agrees", "agrees"]
    assert result.warnings == (
        "the model of 'b' points against the labels of 'a', 'c' and 'd' (agreement "
        f"{result.matrix().loc['b'].mean():.2f} on 1,200 rows); check the coding of labels, order of classes "
        "and order of inputs at 'b'",
    )


def test_a_cell_is_the_correlation_of_the_rows_model_with_the_columns_labels():
    trainer, evaluator = Site(0), Site(1, intercept=3.0)
    matrix = lf.cross_site_evaluation([trainer, evaluator]).matrix()
    (model,), _, _ = trainer.fit([trainer.starts[-1]], {})
    expected = np.corrcoef(1 / (1 + np.exp(-evaluator.x @ model)), evaluator.y)[0, 1]
    assert matrix.loc["0", "1"] == round(expected, 3) != matrix.loc["1", "0"]
    assert np.isnan(np.diag(matrix)).all()


def test_a_reversed_giant_among_three_casts_no_doubt_on_the_others():
    sites = [Site(0, "reversed", rows=5000), Site(1, rows=60), Site(2, rows=60)]
    with pytest.warns(UserWarning, match="model of '0'"):
        assert [*lf.cross_site_evaluation(sites).verdicts.values()] == ["disagrees", "agrees", "agrees"]


@pytest.mark.parametrize("camp", [1, 2])
def test_of_two_equal_camps_neither_is_blamed(camp):
    result = evaluate(*["", "reversed"] * camp)
    (warning,) = result.warnings
    assert {*result.verdicts.values()} == {"disputed"}
    assert "either side may be right" in warning
    assert all(repr(site) in warning for site in result.verdicts)


def test_a_smaller_camp_is_told_that_the_larger_may_be_wrong():
    result = evaluate("", "", "reversed", "reversed", "reversed")
    assert ["the larger group may be the wrong one" in line for line in result.warnings] == [True, True]


@pytest.mark.parametrize(
    ("thousandths", "verdict"),
    [(-101, "disagrees"), (-99, "not judged"), (99, "not judged"), (101, "agrees")],
)
def test_a_verdict_needs_two_standard_errors(thousandths, verdict):
    matrix = {"a": dict.fromkeys("bc", Score(thousandths, 200)), "b": {}, "c": {}}
    assert judge_sites(matrix) == {"a": verdict, "b": "not judged", "c": "not judged"}


@pytest.mark.parametrize("stuck", [(-1, 5), (3, 5), (6.5, 30)], ids=["artefact", "low mean", "too steep"])
def test_a_site_that_has_not_learnt_its_own_rows_is_not_judged(stuck):
    with pytest.warns(UserWarning, match="'2' could not be judged: .* beat a constant .*; standardise"):
        result = lf.cross_site_evaluation([Regression(0), Regression(1), Regression(2, stuck=stuck)])
    assert ([*result.verdicts.values()], result.warnings) == (["agrees", "agrees", "not judged"], ())


@pytest.mark.parametrize("thousandths", [-600, 600])
def test_sites_with_an_unclear_agreement_of_their_own_are_no_evidence(thousandths):
    matrix = {site: dict.fromkeys("abc", Score(thousandths, 400)) | {site: Score(99, 400)} for site in "abc"}
    matrix["a"]["a"] = Score(600, 400)
    result = summarize(matrix, without_model={}, failures={})
    assert ({*result.verdicts.values()}, result.warnings) == ({"not judged"}, ())


@pytest.mark.parametrize("unit", [0.01, 100])
@pytest.mark.parametrize("verdicts", [["disagrees", "agrees", "agrees"], ["disputed", "disputed"]])
def test_a_target_in_another_unit_is_named(unit, verdicts):
    with pytest.warns(UserWarning, match="has another scale than"):
        result = lf.cross_site_evaluation([Regression(0, unit), *map(Regression, range(1, len(verdicts)))])
    assert [*result.verdicts.values()] == verdicts


@pytest.mark.slow
@pytest.mark.torch
@pytest.mark.parametrize(
    ("target", "said"),
    [
        (lambda x: (x > 99).long(), "only one class or value"),
        (lambda x: 0 * x + 36.6, "only one class or value"),
        (lambda x: x + 36.6, "does not clearly beat a constant"),
    ],
)
def test_a_torch_client_is_told_why_it_is_not_judged(target, said):
    import torch

    torch.manual_seed(0)
    clients = [lf.TorchClient(torch.nn.Linear(1, 1), (x, target(x))) for x in torch.randn(2, 400, 1)]
    with warnings.catch_warnings(action="ignore"):
        result = lf.cross_site_evaluation(clients)
    assert said in result.notes[0]
    assert ({*result.verdicts.values()}, result.warnings) == ({"not judged"}, ())


def test_clients_without_the_metric_get_one_line_with_the_call_and_nobody_passes():
    result = evaluate("no metric", "no metric", "no metric")
    assert {*result.verdicts.values()} == {"not judged"}
    assert repr(result).count("lf.scoring_metrics(") == 1
    assert result.matrix().isna().all(axis=None)


@pytest.mark.parametrize(
    ("fault", "said"),
    [
        ("fit fails", "'c' could not be judged: the client's fit raised ValueError"),
        ("evaluate fails", "missing at 'c': the client's evaluate raised ValueError"),
        ("percent", "the agreement 61, which is no correlation"),
        ("one class", "only one class or value"),
    ],
)
def test_a_site_that_fails_is_named_and_the_others_are_judged(fault, said):
    result = evaluate("", "", fault)
    assert said in result.notes[0]
    assert (result.verdicts["a"], result.verdicts["b"]) == ("agrees", "agrees")


def test_all_train_from_the_first_model_for_a_bounded_time_and_get_their_weights_back():
    sites, steps = [Site(0, rows=5000), Site(1, rows=400), Site(2, rows=20)], []
    before = [site.weights.copy() for site in sites]
    lf.cross_site_evaluation(sites, config={"own": 1}, on_progress=steps.append)
    assert [len(site.starts) for site in sites] == [5, 16, 200]
    assert steps[0] == "model 1 of 3, of '0': fit 1, 5,000 examples seen"
    for site, weights in zip(sites, before, strict=True):
        assert site.starts[0] == pytest.approx(before[0], abs=1e-6)
        assert (site.weights == weights).all()
        assert site.configs[0].items() >= {"own": 1, "cross_site": True, "scoring": True}.items()


@pytest.mark.parametrize(
    ("clients", "said"),
    [("app", "Flower app"), ([Site()], "got 1 clients"), ([Site(), PersonalSite()], "'1'.*personal layers")],
)
def test_what_cannot_be_evaluated_is_refused(clients, said):
    with pytest.raises(lf.LedgerFedError, match=said):
        lf.cross_site_evaluation(clients)


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_the_guides_control_run_finds_an_input_with_the_other_sign():
    def make_clients(sign):
        sites = {name: Site(seed, rows=800 if name == "a" else 400) for seed, name in enumerate("abc")}
        sites["a"].x[:, -1] *= sign
        return sites

    exec(guides_program_with("def control_run"), names := {"lf": lf})
    assert abs(names["control_run"](lambda: make_clients(1), "a")) < 0.01
    assert names["control_run"](lambda: make_clients(-1), "a") > 0.05


@pytest.mark.slow
@pytest.mark.torch
def test_the_guides_example_names_the_reversed_site_and_leaves_the_training_as_it_was():
    with pytest.warns(UserWarning, match="model of 'west'"):
        exec(guides_program_with("lf.cross_site_evaluation"), names := {})
    assert [*names["result"].verdicts.values()] == ["agrees", "agrees", "agrees", "disagrees"]
    used, fresh = [*names["clients"].values()][:3], [*map(names["make"], range(3))]
    with warnings.catch_warnings(action="ignore"):
        assert lf.simulate_network(used, 2).model_hash == lf.simulate_network(fresh, 2).model_hash
