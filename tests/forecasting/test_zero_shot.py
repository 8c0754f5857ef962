"""A member's machine may have a pretrained model: where its weights come from, and what it adds."""

import hashlib
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import numpy as np
import pytest
from support.daily_series import NAMES, daily

from ledgerfed.errors import ConfigurationError
from ledgerfed.exchange.features import shared_columns
from ledgerfed.forecasting import zero_shot as pretrained
from ledgerfed.forecasting.plugins import NONE, AddedModels
from ledgerfed.forecasting.predict import forecast_all
from ledgerfed.membership.defaults import configuration
from ledgerfed.models.chronos import MEDIAN, QUANTILES, Chronos
from ledgerfed.series.frequency import DAY
from ledgerfed.tables.dataframe import read_series

WEIGHTS = Path(__file__).parent.parent / "models/chronos/model.safetensors"
BASIS = shared_columns("y", "", DAY, 100)
GENESIS = configuration("test", BASIS, 4).genesis_model()


@pytest.mark.parametrize("days", [100, 20])
def test_half_of_a_forecast_and_of_its_band_is_the_pretrained_models(days) -> None:
    """Also where a series is too short for a model of its own."""
    panel = read_series(daily(days, NAMES), 0).panels[0]
    model = Chronos.read(WEIGHTS)
    (own,), (both,) = (
        forecast_all([panel], BASIS, GENESIS, 7, (80,), None, given).found
        for given in (NONE, AddedModels(model))
    )
    said = model.forecast(panel.target, 7)
    ends = said[[QUANTILES.index(0.1), QUANTILES.index(0.9)]]
    np.testing.assert_allclose(both.mean, (own.mean + said[MEDIAN]) / 2, rtol=1e-3)
    np.testing.assert_allclose(both.alone, (own.alone + said[MEDIAN]) / 2, rtol=1e-3)
    np.testing.assert_allclose(both.bands[80], (np.array(own.bands[80]) + ends) / 2, rtol=1e-3)
    assert (both.parts[0].name, both.parts[0].weight) == ("chronos-2", 0.5)


class Hub(BaseHTTPRequestHandler):
    """Sends a file, from the byte on that is asked for, and breaks off once."""

    data, breaks_off = WEIGHTS.read_bytes(), True

    def do_GET(self) -> None:
        start = int(self.headers.get("Range", "bytes=0-").removeprefix("bytes=").removesuffix("-"))
        self.send_response(206 if start else 200)
        self.send_header("Content-Length", str(len(self.data) - start))
        self.end_headers()
        if type(self).breaks_off:
            type(self).breaks_off = False
            self.wfile.write(self.data[start : start + 50_000])
        else:
            self.wfile.write(self.data[start:])

    def log_message(self, *_: object) -> None:
        """Say nothing."""


@pytest.fixture
def hub(monkeypatch: pytest.MonkeyPatch):
    server = ThreadingHTTPServer(("127.0.0.1", 0), Hub)
    Thread(target=server.serve_forever).start()
    monkeypatch.setenv("HF_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
    monkeypatch.setattr(pretrained, "SHA256", hashlib.sha256(Hub.data).hexdigest())
    monkeypatch.setattr(Hub, "breaks_off", True)
    yield server
    server.shutdown()
    server.server_close()


@pytest.mark.integration
def test_a_download_goes_on_where_it_was_interrupted(hub, tmp_path, monkeypatch) -> None:
    file, seen = tmp_path / "cache/model", []
    monkeypatch.setenv(pretrained.VARIABLE, str(file))
    with pytest.raises(ConfigurationError, match="Run the command again to go on"):
        pretrained.fetch(file, seen.append)
    assert pretrained.installed() is None, "half a model is none"
    pretrained.fetch(file, seen.append)
    assert seen == sorted(seen)
    assert file.read_bytes() == Hub.data
    assert [path.name for path in file.parent.iterdir()] == ["model"]
    assert pretrained.installed() is not None


@pytest.mark.integration
def test_other_weights_than_the_published_ones_are_refused(hub, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(Hub, "breaks_off", False)
    monkeypatch.setattr(Hub, "data", Hub.data[:-1] + b"x")
    with pytest.raises(ConfigurationError, match="its SHA-256 is"):
        pretrained.fetch(tmp_path / "model", lambda _: None)
    with pytest.raises(ConfigurationError, match="its SHA-256 is"):
        pretrained.take(Path(__file__), tmp_path / "model")
    assert not list(tmp_path.iterdir())


def test_an_empty_variable_says_that_none_is_used(monkeypatch) -> None:
    monkeypatch.setenv(pretrained.VARIABLE, "")
    assert pretrained.installed() is None
