"""All simulations take the same arguments and give the same tables, wherever a task has the concept."""

import inspect

import pytest
from support.forecast.daily_series import NAMES, daily
from support.network.networks import tiny_clients
from support.risk.risk_sites import sites

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import generated
from ledgerfed.errors import InvalidValueError

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")

SHARED = {"byzantine", "workspace", "privacy", "member_col", "rounds", "on_progress"}
LACKING = {
    "simulate": set(),
    "simulate_risk": {"rounds"},
    "simulate_statistics": {"byzantine", "rounds"},
    "simulate_network": {"privacy", "member_col"},
    "simulate_linked": {"byzantine", "workspace", "privacy", "rounds"},
    "simulate_risk_transformer": {"workspace", "privacy"},
}
TORCH = [pytest.mark.slow, pytest.mark.torch]


def forecast(**options):
    return lf.simulate(daily(90, NAMES[:4]), 1, family="ar", rounds=1, **{"privacy": "open", **options})


def risk(**options):
    return lf.simulate_risk(*sites(), member_col="site", nonlinear=False, **{"privacy": "open", **options})


def statistics(**options):
    return lf.simulate_statistics(generated([60] * 4), member_col="hospital", **options).describe("age")


def network(**options):
    return lf.simulate_network(dict(zip("abcd", tiny_clients(), strict=True)), rounds=2, **options)


def forecast_transformer(**options):
    return lf.simulate(daily(300, NAMES[:4]), 3, client="transformer", rounds=2, **options)


def risk_transformer(**options):
    return lf.simulate_risk_transformer(*sites(), member_col="site", rounds=2, **options)


@pytest.mark.parametrize("name", [name for name in dir(lf) if name.startswith("simulate")])
def test_every_simulation_takes_the_shared_arguments_of_its_task(name):
    assert SHARED - inspect.signature(getattr(lf, name)).parameters.keys() == LACKING[name]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("simulate", "byzantine"),
    [
        (forecast, {NAMES[1]: "sign flip"}),
        (risk, {"s1": "label flip"}),
        (statistics, {}),
        (network, {"d": "sign flip"}),
        pytest.param(forecast_transformer, {NAMES[1]: "sign flip"}, marks=TORCH),
        pytest.param(risk_transformer, {"s1": "sign flip"}, marks=TORCH),
    ],
)
def test_every_result_has_the_same_tables_and_curbs_the_byzantine_member(simulate, byzantine):
    told = []
    fed = simulate(on_progress=told.append, **({"byzantine": byzantine} if byzantine else {}))
    verdicts, rounds = fed.verdicts(), fed.rounds()

    assert {*verdicts} >= {"round", "member", "verdict", "reason", "weight", "rejected", "why"}
    assert {*rounds} >= {"round", "admitted", "rejected", "model"}
    assert verdicts["member"].tolist() == [*fed.members] * len(rounds)
    out = verdicts[verdicts["rejected"]]
    assert {*out["member"]} == {*byzantine} == {*rounds["rejected"]} - {""}
    weights = verdicts.groupby("member")["weight"].mean()
    assert all(weights[name] < weights.drop(name).min() / 2 for name in byzantine)
    assert (out["verdict"] == (out["reason"] if simulate is network else "rejected")).all()
    assert (out["reason"].str.match(r"V\d:") & (out["weight"] == 0) & (out["why"] != "")).all()
    admitted = verdicts[verdicts["verdict"] == "admitted"]
    assert admitted.groupby("round").size().tolist() == rounds["admitted"].tolist()
    assert rounds["model"].iloc[-1] == fed.model_hash
    assert isinstance(fed.notes, tuple)
    assert sum(step.startswith("round ") for step in told) >= len(rounds)


@pytest.mark.parametrize(
    ("simulate", "options", "named"),
    [
        *((one, {"workspace": True}, "workspace.*True") for one in (forecast, risk, statistics, network)),
        *((one, {"workspace": __file__}, "workspace.*got '") for one in (forecast, statistics, network)),
        *((one, {"byzantine": ["d"]}, r"byzantine.*\['d'\]") for one in (forecast, risk, network)),
        (network, {"byzantine": {"z": "sign flip"}}, "'z'.*a, b, c, d"),
        (network, {"byzantine": {"d": "magic"}}, "'magic'.*'sign flip'"),
    ],
)
def test_a_bad_argument_is_named_with_its_value(simulate, options, named):
    with pytest.raises(InvalidValueError, match=named):
        simulate(**options)


@pytest.mark.slow
def test_forecast_errors_come_in_the_long_form_of_risks_with_the_fields_names():
    fed = forecast()
    wide, long = (
        fed.compare().set_index("unique_id"),
        fed.compare(long=True).set_index(["model", "unique_id"]),
    )
    for model, column in {"naive": "naive", "local": "alone", "federated": "together"}.items():
        assert long.loc[model, "rmse"].to_dict() == wide[column].to_dict()
    assert long["gain"].dropna()["federated"].to_dict() == wide["gain"].to_dict()
    legend = {text.get_text() for text in fed.plot(level=90).legends[0].texts}
    assert legend == {"observed", "90 % prediction interval", "federated", "local"}


def test_one_member_has_empty_tables_with_the_same_columns():
    fed = lf.simulate(daily(90, NAMES[:1]), 1, family="ar", privacy="open")
    assert fed.verdicts().query("rejected")[["member", "why"]].empty
    assert fed.rounds()[["round", "model"]].empty
