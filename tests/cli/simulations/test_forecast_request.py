"""The commands and `lf.simulate` ask for the same simulation when they are told the same."""

from dataclasses import fields

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.errors import NotFoundError
from ledgerfed.tasks.forecast.simulation import trained_federation

FLAGS = """--horizon 3 --series shop --time day --target sales --member-col firm --ignore staff --keep-unusual
    --freq D --agg sum --timezone Europe/Berlin --country DE --season 5 --family a=theta --jobs 1"""
KEYWORDS = {
    **{"id_col": "shop", "time_col": "day", "target_col": "sales", "member_col": "firm", "ignore": "staff"},
    **{"freq": "D", "agg": "sum", "timezone": "Europe/Berlin", "country": "DE", "season": "5"},
    **{"keep_unusual": True, "family": {"a": "theta"}},
}


@pytest.fixture
def requests(monkeypatch):
    """The requests that were made, as mappings without their frame; none is read or trained."""
    made = []

    def read_members(request, _):
        made.append({one.name: getattr(request, one.name) for one in fields(request) if one.name != "df"})
        raise NotFoundError("stopped before reading")

    monkeypatch.setattr(trained_federation, "read_members", read_members)
    return made


@pytest.mark.parametrize(
    ("command", "flags", "keywords"),
    [
        ("simulate", "", {}),
        (
            "simulate",
            "--rounds 3 --privacy secure-sum --byzantine b=x",
            {"rounds": 3, "privacy": "secure-sum", "byzantine": {"b": "x"}},
        ),
        ("compare", "--privacy secure-sum", {"privacy": "secure-sum"}),
        ("models", "", {}),
    ],
)
def test_a_command_makes_the_request_that_python_makes(requests, tmp_path, command, flags, keywords):
    days = pd.date_range("2024-01-01", periods=20)
    df = pd.concat(
        pd.DataFrame({"firm": firm, "shop": shop, "day": days, "sales": np.arange(20.0), "staff": 3})
        for firm, shop in ("an", "as", "be")
    )
    df.to_csv(tmp_path / "shops.csv", index=False)
    shared = FLAGS.replace("--series", "--series-col") if command == "models" else FLAGS

    ended = called(command, str(tmp_path / "shops.csv"), *shared.split(), *flags.split())
    assert "stopped before reading" in ended.err
    with pytest.raises(NotFoundError, match="stopped before reading"):
        lf.simulate(df, np.int64(3), **KEYWORDS, **keywords)

    of_command, of_python = requests
    assert of_command == of_python
    assert type(of_python["horizon"]) is int
