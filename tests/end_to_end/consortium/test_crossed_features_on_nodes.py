"""Draws of the forecasts' features as studies of four node processes, with the answers of their REST API."""

import pandas as pd
import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from ledgerfed_api.readers import EVERYTHING, admit
from support.federations.consortium import NAMES, running
from support.forecast.crossed_features import HORIZON, draw, require_right

import ledgerfed as lf

pytestmark = [pytest.mark.integration, pytest.mark.timeout(900)]

ALL = {"members": 4, "young": False}
DRAWS = [
    pytest.param(
        0,
        {"freq": "h", "zone": "Europe/Rome", "driver": "modality", "privacy": "secure-sum", "lacking": 2},
        marks=pytest.mark.ci,
    ),
    pytest.param(1, {"freq": "MS", "driver": "known ahead", "privacy": "open"}, marks=pytest.mark.slow),
    pytest.param(2, {"freq": "15min", "driver": "finer modality", "young": True}, marks=pytest.mark.slow),
    pytest.param(3, {"freq": "D", "driver": "modality of all", "zone": "UTC"}, marks=pytest.mark.slow),
]


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with running(tmp_path_factory.mktemp("crossed")) as sites:
        yield sites


def write_files(drawn, member, folder):
    """Return the arguments that name a member's files. Its table has a third of bad rows besides."""
    own = drawn.table[drawn.table.unique_id == member].assign(Quality="Good")
    bad = own[own.y.notna()][::3].assign(y=0.0, Quality="Bad")
    pd.concat([own, bad]).dropna(axis=1, how="all").to_csv(table := folder / f"{member}.csv", index=False)
    words = [table, "--where", "Quality == 'Good'", *(["--timezone", drawn.zone] if drawn.zone else [])]
    weather = drawn.weather
    if weather is not None and "unique_id" in weather:
        weather = weather[weather.unique_id == member]
    if weather is not None and len(weather):
        weather.to_csv(file := folder / f"{member}-weather.csv", index=False)
        words += ["--modality", f"weather={file}"]
    return words


@pytest.mark.parametrize(("seed", "fixed"), DRAWS)
def test_every_member_gets_a_forecast_that_uses_its_driver(nodes, tmp_path, seed, fixed):
    drawn, study = draw(seed, **ALL | fixed), f"draw-{seed}"
    members = dict(zip(NAMES, drawn.members, strict=True))
    founder, *partners = NAMES
    terms = "--target", "y", "--privacy", drawn.privacy, "--purpose", "Plan"
    nodes.done(founder, "study", "propose", study, *write_files(drawn, members[founder], tmp_path), *terms)
    for name in partners:
        nodes.nodes[name].expect(lambda line: line.get("study") == study or study in line.get("detail", ""))
        nodes.done(name, "study", "approve", study, *write_files(drawn, members[name], tmp_path), "--yes")
    for name in NAMES:
        nodes.hear(name, "forecast", study)

    made = [lf.open(nodes.home(name), study=study).forecast(HORIZON, level=[80]) for name in NAMES]
    require_right(drawn, pd.concat(made))

    home = nodes.home(founder)
    key = {"Authorization": f"Bearer {admit(home, f'planner-{seed}', EVERYTHING)}"}
    with TestClient(create_app(Settings(workspace=home)), "http://localhost", headers=key) as client:
        answer = client.get(f"/studies/{study}/v1/forecasts")
    assert answer.is_success, answer.text
    first = answer.json()["items"][0]
    last_known = drawn.table[(drawn.table.unique_id == members[founder]) & drawn.table.y.notna()].ds.max()
    has_clock = drawn.freq in ("h", "15min")
    expected = last_known if has_clock else last_known.tz_localize(None)
    assert first["cutoff"] == expected.isoformat(timespec="milliseconds")
