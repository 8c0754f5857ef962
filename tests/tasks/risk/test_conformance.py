"""The quick part of the conformance suite, on generated data, and that each of its checks can fail."""

from dataclasses import replace

import numpy as np
import pytest

from benchmarks.limits import exit_status
from benchmarks.risk import drift
from benchmarks.risk.conformance import fits, generated
from benchmarks.risk.conformance.catalogue import RULE_SETS
from benchmarks.risk.conformance.checks import Check, beside_lightgbm, checks, collected
from benchmarks.risk.conformance.command import judged, main
from benchmarks.risk.conformance.layouts import LAYOUTS, laid_out
from benchmarks.risk.conformance.measures import measures, plausible_lead
from benchmarks.risk.conformance.record import Record, recorded
from benchmarks.risk.conformance.verdict import failures

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

SEED = 10
KNOWN_MISSES = {
    "disjoint/hospitals, secure: mean risk": -0.1263,
    "one-complete/complete, secure: mean risk": -0.1106,
    "one-complete/hospitals, secure: mean risk": -0.1184,
}
"""Those of the generated data here; a test fails if one grows, or holds."""
GOOD = {"auroc": 0.8, "personal": 0.8, "log_loss": 0.3, "r2": 0.2, "slope": 1, "ratio": 1, "counted": 1}
GOOD |= {"within": 0.8}
GOOD |= {"rounds": 20, "converged": 1, "over_alone": 0, "over_single": 0, "over_scikit_learn": 1}
MODELS = [mode + part for mode in fits.MODES for part in ("", ", rules", ", own kind")]
HARMS = {
    "open: AUROC": (fits.LOGISTIC, {"auroc": 0.821}),
    "open: log loss": ("open", {"r2": 0.14}),
    "open: mean risk": ("open", {"ratio": 0.89}),
    "open: calibration slope": ("open", {"slope": np.nan}),
    "open: converges": ("open", {"converged": 0}),
    "secure: personal beside alone": ("secure", {"over_alone": -0.001}),
    "secure: beside one modality": ("secure", {"over_single": -0.001}),
    "secure: beside open": ("open", {"auroc": 0.821}),
    "secure: beside own kind": ("secure", {"auroc": 0.789}),
    "secure: personal beside own kind": ("secure", {"personal": 0.789}),
    "secure: cases that count": ("secure", {"counted": 0.49}),
    "secure: rules beside none": ("secure, rules", {"auroc": 0.784}),
    "secure: rounds to spare with rules": ("secure, rules", {"rounds": 21}),
    "local, few cases: beside scikit-learn": (fits.LOCAL[0], {"over_scikit_learn": 1.011}),
}


@pytest.fixture
def record(tmp_path):
    return Record(tmp_path, tmp_path)


def made_up(harmed=None, harm=None):
    models = (fits.LOGISTIC, fits.LIGHTGBM, *fits.LOCAL, *MODELS)
    return collected("set", [GOOD | {"model": one} | (harm if one == harmed else {}) for one in models])


@pytest.mark.slow_after_first
@pytest.mark.parametrize("layout", LAYOUTS)
def test_no_kind_of_member_loses_by_the_others(layout, record):
    data = laid_out(generated.stays(SEED), LAYOUTS[layout], SEED)
    rows = fits.by_kind(replace(data, test=data.test[:600]), record, LAYOUTS[layout])
    assert judged([collected(layout, rows)], KNOWN_MISSES) == 0


def test_members_with_unlike_event_rates_are_held_to_the_pooled_model(record):
    rows = fits.defaults(generated.referrals(SEED), record)
    assert judged([collected("referrals", rows)], KNOWN_MISSES) == 0


def test_the_command_holds_the_defaults_to_pooled_logistic_regression(tmp_path, capsys):
    code = main([str(tmp_path), "missing-values", "--seeds", str(SEED)])
    printed = capsys.readouterr().out
    assert code == 0, printed
    assert "| missing-values | ." in printed
    assert printed.endswith("9 of 9 checks hold; known misses: 0; failures: 0\n")


@pytest.mark.slow_after_first
@pytest.mark.parametrize("mode", fits.MODES)
def test_a_log_without_a_horizon_is_ranked_as_by_the_pooled_model(mode, record):
    data = generated.late_faults(SEED)
    ours = fits.federated(data, record, mode).risks[fits.GLOBAL]
    pooled = fits.reference(fits.pooled_logistic, data, record)
    assert measures(data.test, ours)["auroc"] >= measures(data.test, pooled)["auroc"] - 0.02


@pytest.mark.slow
def test_rules_find_an_interaction_as_pooled_trees_do(record):
    data = generated.interaction(SEED)
    assert failures([*beside_lightgbm([collected("set", fits.with_rules(data, record))["set"]])], {}) == []


@pytest.mark.parametrize("name", HARMS)
def test_each_check_enters_the_exit_code(name, capsys):
    assert judged([made_up(*HARMS[name])], {}) == 1
    assert f'MISS "set, {name}"' in capsys.readouterr().out


def test_no_check_is_left_untried():
    claims = {check.name.partition(": ")[2] for check in checks("set", made_up()["set"])}
    assert claims == {name.partition(": ")[2] for name in HARMS}


@pytest.mark.parametrize(("lightgbm", "code"), [(0.824, 0), (0.826, 1)])
def test_the_mean_of_the_sets_with_rules_enters_the_exit_code(lightgbm, code):
    assert judged([dict.fromkeys(RULE_SETS, made_up(fits.LIGHTGBM, {"within": lightgbm})["set"])], {}) == code


def test_a_refusal_fails_the_run(tmp_path, monkeypatch, capsys):
    monkeypatch.setitem(fits.MODES, "open", "no such mode")
    assert main([str(tmp_path), "referrals"]) == 1
    assert "REFUSED referrals" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("value", "words"), [(-0.03, []), (-0.04, ["WORSE"]), (np.nan, ["WORSE"]), (-0.01, ["MENDED"])]
)
def test_a_known_miss_passes_only_as_it_is_listed(value, words):
    assert [line.split()[0] for line in failures([Check("a", value, -0.02)], {"a": -0.03})] == words


@pytest.mark.parametrize(("name", "listed"), drift.KNOWN_MISSES.items())
def test_a_known_miss_of_the_warning_of_drift_fails_once_its_power_falls(name, listed):
    for power, status in ((listed, 0), (listed - 0.01, 1)):
        assert exit_status([drift.check_of(*name.split(", "), power)], drift.KNOWN_MISSES) == status


def test_a_clearly_worse_model_has_no_plausible_lead():
    test = generated.referrals(SEED, 100).test
    assert plausible_lead(test, np.full(len(test), 0.5), test.y.to_numpy(float)) == pytest.approx(-0.5)


def test_a_fit_is_repeated_only_for_other_inputs(tmp_path):
    data = generated.referrals(SEED, 20)
    other = replace(data, modalities={"table": data.modalities["table"].assign(marker=0)})
    inputs = [(data, "open"), (data, "open"), (data, "secure"), (other, "open")]
    fit = iter(range(4)).__next__
    assert [recorded(tmp_path, *one, fit) for one in inputs] == [0, 0, 1, 2]
