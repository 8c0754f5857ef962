"""Programs that build on the command line's released modules keep working."""

from importlib import import_module
from inspect import signature

import pytest
import typer
from typer.testing import CliRunner

from ledgerfed.cli import options
from ledgerfed.cli.up import up
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.own_client import OwnClient


@pytest.mark.filterwarnings("ignore:ledgerfed.cli.network_options is deprecated")
def test_a_command_is_built_of_the_released_flags():
    network, app, found = import_module("ledgerfed.cli.network_options"), typer.Typer(), []

    @app.command()
    def train(client: network.Client = None, pairs: network.Options = None, sql: options.Query = None):
        found.extend([network.own_client(client, None, 5, pairs, ["a=b"], None), sql])

    CliRunner().invoke(app, ["--client", "c.py:make", "--option", "epochs=2", "--sql", "SELECT 1"])
    assert found == [OwnClient("c.py:make", None, 5, {"epochs": 2}, {"a": "b"}), "SELECT 1"]
    assert [options.listed(urls) for urls in (["a", "b"], "a", [], None)] == ["a,b", "a", None, None]


def test_a_command_takes_its_released_arguments_by_position_and_by_name():
    with pytest.raises(ConfigurationError, match=r"belong to --simulate; otherwise edit f\.toml"):
        up("f.toml", None, "node", None, 1.0, None, None, "riders")
    with pytest.raises(ConfigurationError, match="--simulate trains no network"):
        up(simulate="a.csv", option=["epochs=2"])


RELEASED_ORDER = {
    "config:config_propose": (
        "following directory rpc as_json rule top_k bits gossip_steps stale_rounds stale_discount "
    ),
    "init:init": (
        "table target time series query keep_unusual name members file as_json task modality horizon "
        "publish_units freq agg timezone country sheet family privacy epsilon client python time_limit "
        "option config public rule top_k bits gossip_steps "
    ),
    "join:join": (
        "invitation data target time series query keep_unusual family directory listen peers rpc "
        "other_size rounds poll page as_json anchor_chain table modality freq agg timezone country sheet "
        "client python time_limit option config public "
    ),
    "up:up": (
        "file rpc directory rounds poll following simulate target time series keep_unusual page as_json "
        "public_rpc anchor_chain freq agg timezone country sheet family private listen client python "
        "time_limit option config public "
    ),
}


@pytest.mark.parametrize("command", RELEASED_ORDER)
def test_later_flags_come_after_the_released_ones(command):
    module, name = command.split(":")
    released = RELEASED_ORDER[command].split()
    parameters = signature(getattr(import_module(f"ledgerfed.cli.{module}"), name)).parameters
    assert [*parameters][: len(released)] == released
