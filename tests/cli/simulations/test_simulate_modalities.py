"""`ledgerfed simulate` forecasts with modalities from files."""

import json

from support.forecast.observed import sensed
from typer.testing import CliRunner

from ledgerfed.cli.app import app
from ledgerfed.errors import ConfigurationError


def test_a_modality_is_used_a_column_is_ignored_and_no_input_is_overwritten(tmp_path):
    df, plant = sensed(80, "a"), tmp_path / "plant.csv"
    df.to_csv(tmp_path / "sales.csv", index=False)
    df[["ds", "sensor"]].to_csv(plant, index=False)
    command = ["simulate", str(tmp_path / "sales.csv"), "--horizon", "1", "--modality", f"plant={plant}"]
    found = json.loads(CliRunner().invoke(app, [*command, "--ignore", "sensor", "--json"]).stdout)
    assert "observed: plant/sensor.mean (1 row before)" in found["notes"]
    assert found["errors"][0]["alone"] < 2
    refused = CliRunner().invoke(app, [*command, "-o", str(plant)])
    assert isinstance(refused.exception, ConfigurationError)
    assert plant.read_text().startswith("ds,sensor")
