"""The released calls that chose between tasks while founding still do, through today's tasks."""

from dataclasses import replace
from importlib import import_module
from pathlib import Path

import pytest
from support.federations.founding_settings import DECISIONS
from support.forecast.daily_series import daily

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.runtime.progress import CallbackReporter
from ledgerfed.tables.source import Source

pytestmark = pytest.mark.filterwarnings("ignore::FutureWarning")
SILENT = CallbackReporter(lambda _: None)


def released(path):
    module, _, name = path.rpartition(".")
    return getattr(import_module(f"ledgerfed.{module}"), name)


@pytest.fixture(autouse=True)
def in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_decisions_take_their_fields_in_the_released_order():
    series = "wards", "pulse", "bpm", 86_400, (), (), 200, 7, 86_400
    with pytest.warns(FutureWarning, match="by position"):
        forecast = released("membership.settings.Decisions")(*series, 5, 32, 3, closed=True)
    assert (forecast.unit, forecast.members, forecast.most, forecast.min_series) == ("bpm", 5, 32, 3)
    assert isinstance(forecast, released("membership.settings.Terms"))
    risk = released("membership.risk_settings.RiskDecisions")("wards", "dead", 6, None, 16, "ring")
    assert (risk.target, risk.members, risk.most, risk.topology) == ("dead", 6, 16, "ring")
    plan = released("membership.network_settings.NetworkPlan")(bits=8)
    network = released("membership.network_settings.NetworkDecisions")("digits", 4, plan, None, 50)
    assert (network.plan.bits, network.commit_seconds, replace(network, most=8).most) == (8, 50, 8)
    for one in (forecast, risk, network):
        assert isinstance(one, released("membership.network_settings.AnyDecisions"))
        assert released("membership.network_settings.decisions_class")(one.document()) is type(one)
    assert released("membership.network_settings.task_of")(DECISIONS.configuration(4, 1.0)) == "forecast"


def test_settings_for_forecasts_are_written_from_a_table():
    daily(names=("north",)).to_csv("north.csv", index=False)
    written = released("runtime.init.write_settings")(
        Path("f.toml"), Source("north.csv"), None, 5, family="ar"
    )
    founder = read_founder(Path("f.toml"))
    assert (founder.decisions, founder.family) == (written.founder.decisions, "ar")
    assert (founder.task, founder.product, founder.decisions.members) == ("forecast", "forecast", 5)


def test_the_source_of_outcomes_has_no_option_of_series():
    checked_source, source = released("membership.table_options.checked_source"), Source("a.csv", freq="D")
    assert checked_source(source) is source
    with pytest.raises(ConfigurationError, match="no use for freq"):
        checked_source(source, of_risk=True)


def test_a_client_is_read_from_the_keys_of_own():
    own_client, file = released("membership.network_lines.own_client"), Path("f.toml").absolute()
    assert own_client({}, (), file, None) is None
    assert own_client({"client": "clients:make"}, (), file, "network").client == "clients:make"
    with pytest.raises(InvalidValueError, match="names your client"):
        own_client({}, (), file, "network")


@pytest.mark.ci
@pytest.mark.integration
def test_a_network_is_proposed_settled_and_trained(tmp_path):
    source = f"import sys\nsys.path.insert(0, {str(Path(__file__).parents[1])!r})\n"
    Path("clients.py").write_text(source + "from support.network.node_clients import TinyClient\n")
    client = OwnClient("clients.py:TinyClient", options={"seed": 0})
    wanted = released("runtime.init_options.Wanted")(client=client)
    released("runtime.network_init.write_network_settings")(Path("f.toml"), Source(""), None, 4, wanted, None)
    founder = read_founder(Path("f.toml"))
    founder = released("runtime.network_founding.settled")(tmp_path, founder, founder.decisions, SILENT)
    basis, data = founder.decisions.basis, released("runtime.member.MemberData")(Source(""))
    assert released("runtime.network_founding.tried")(founder, SILENT).basis.tensors == basis.tensors
    with released("runtime.own_learners.learners_of")(
        tmp_path, "x", basis, founder.client, data, SILENT
    ) as made:
        assert made.trainer is not made.scorer
