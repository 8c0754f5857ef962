"""Charts show names as written, times on the local clock, and every forecast."""

import io
from dataclasses import replace

import numpy as np
import pytest
from matplotlib.backends.backend_agg import FigureCanvasAgg
from support.harness.generated_fonts import font_file, install_only

from ledgerfed.data.series import Panel
from ledgerfed.data.series.frequency import DAY, HOUR, Frequency, Rule
from ledgerfed.data.series.zones import Zone
from ledgerfed.tasks.forecast.model.result import Forecast
from ledgerfed.tasks.forecast.simulation.plots import draw

pytestmark = pytest.mark.filterwarnings("error::UserWarning")
DAILY = Frequency(DAY)


def series(name="north", h=3, frequency=DAILY, first="2025-01-01", zone=None):
    times = frequency.grid(np.array([first], "datetime64[s]"), np.arange(40))
    panel = Panel(name, frequency.period, times, np.full(40, 100.0), "y", "", rule=frequency.rule, zone=zone)
    ahead, mean = panel.instants(panel.grid(40 + np.arange(h))), np.full(h, 110.0)
    bands = {80: (mean - 8, mean + 8)}
    return panel, Forecast(name, times[-1], ahead, mean, mean, mean, bands, h, zone=zone, rule=frequency.rule)


def chart_of(panel, forecast):
    return draw([panel], [forecast], together=False).axes[0]


def colours(chart, *places):
    canvas = FigureCanvasAgg(chart.figure)
    canvas.draw()
    pixels = np.asarray(canvas.buffer_rgba())[::-1, :, :3]
    at = chart.transData.transform([(chart.convert_xunits(time), value) for time, value in places])
    return [tuple(pixels[round(y), round(x)].tolist()) for x, y in at]


def test_one_row_ahead_is_a_point_with_its_band():
    panel, forecast = series(h=1)
    point, band, beyond = colours(
        chart_of(panel, forecast), *((forecast.times[0], y) for y in (110, 116, 101))
    )
    assert point == (31, 119, 180)
    assert band[2] > band[0]
    assert beyond == (255, 255, 255)


def test_a_day_between_closed_days_is_a_point_and_the_closed_days_are_empty():
    panel, forecast = series(h=2)
    days = panel.grid(40 + np.arange(4))
    chart = chart_of(panel, replace(forecast, times=days[[1, 3]], closed=days[[0, 2]]))
    assert colours(chart, (days[1], 110), (days[2], 110)) == [(31, 119, 180), (255, 255, 255)]


@pytest.mark.parametrize(
    ("options", "now"),
    [
        ({"frequency": Frequency(HOUR), "zone": Zone("Asia/Tokyo")}, np.datetime64("2025-01-02T16")),
        ({"frequency": Frequency(HOUR), "zone": Zone("America/Denver")}, np.datetime64("2025-01-02T16")),
        ({"frequency": Frequency(1, Rule.MONTHS), "first": "2020-01-31"}, np.datetime64("2023-05-31")),
        ({"frequency": Frequency(12, Rule.MONTHS), "first": "1985-01-01"}, np.datetime64("2025-01-01")),
        ({"frequency": Frequency(1, Rule.STEPS), "first": 0}, 40),
    ],
)
def test_forecasts_follow_the_last_value_on_the_series_own_calendar(options, now):
    past, ahead = chart_of(*series(**options)).lines
    assert ahead.get_xdata()[0] == now
    assert len(past.get_xdata()) == 30
    assert past.get_xdata()[-1] < now


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("name", "shown"),
    [("Plan $5 to $10", "Plan $5 to $10"), ("Tier_$5_$10", "Tier_$5_$10"), ("\x1b[31mred", r"\x1b[31mred")],
)
def test_a_name_is_drawn_as_written(name, shown):
    from matplotlib import rc_context

    with rc_context({"svg.fonttype": "none"}):
        chart_of(*series(name)).figure.savefig(picture := io.StringIO(), format="svg")
    assert f">{shown}</text>" in picture.getvalue()


def test_a_name_in_another_script_is_drawn_with_an_installed_font(tmp_path, monkeypatch):
    install_only(monkeypatch, font_file(tmp_path / "Blocks.ttf", "東京駅"))
    chart = chart_of(*series("東京駅"))
    canvas = FigureCanvasAgg(chart.figure)
    canvas.draw()
    above = np.asarray(canvas.buffer_rgba())[::-1][round(chart.bbox.y1) + 2 :, : round(chart.bbox.x0) + 50, 0]
    assert chart.get_title("left") == "東京駅"
    assert (above < 50).sum() > 3 * 9 * 9  # three black squares
