"""The samples that a network gets of a recording."""

from __future__ import annotations

import numpy as np
import pytest
import soundfile
from support.risk.media_tables import cases, listed

from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.modalities.signals.raw_windows import Window, raw_windows, window_of


def written(folder, rate=360, channels=2, gain=0.3, spoiled_from=70):
    """Return the table of a generated recording of 70 seconds, which is loud noise from some second on."""
    t = np.arange(70 * rate) / rate
    samples = gain * np.column_stack([np.sin(7 * t) * np.sin(23 * t), np.cos(31 * t)])[:, :channels]
    samples[spoiled_from * rate :] = np.random.default_rng(0).uniform(
        -1, 1, samples[spoiled_from * rate :].shape
    )
    folder.mkdir(exist_ok=True)
    soundfile.write(folder / "a.wav", samples, rate, "FLOAT")
    return listed(folder, ("a", 0, "a.wav"))


@pytest.fixture
def cut(tmp_path):
    encoding = settle("media", written(tmp_path / "founder"))
    assert window_of(encoding) == Window("media", 2, 240, 3)

    def windows(*asked, cache=None, **unlike):
        table = written(tmp_path / "member", **unlike)
        return raw_windows(encoding, window_of(encoding), table, cases(*asked), Work(cache))

    return windows


@pytest.mark.parametrize("rate", [360, 250])
def test_no_sample_from_the_time_of_a_case_on_reaches_its_window(cut, rate):
    clean, spoiled = (cut(("a", 30), ("a", 30.1), rate=rate, spoiled_from=second) for second in (70, 30))
    assert np.array_equal(clean[0], spoiled[0])
    assert np.abs(clean[1] - spoiled[1]).max() > 0.5


@pytest.mark.parametrize("unlike", [{"rate": 100}, {"rate": 1000}, {"gain": 0.001}])
def test_another_sample_rate_or_gain_gives_nearly_the_same_window(cut, unlike):
    usual, other = cut(("a", 30)), cut(("a", 30), **unlike)
    assert np.sqrt(np.mean(usual**2, axis=2)) == pytest.approx(1)
    assert np.sqrt(np.mean((usual - other) ** 2)) < 0.25  # the last sample at 100 Hz is 7 ms older


def test_what_was_not_recorded_is_zero(cut):
    early, before, stranger = cut(("a", 1), ("a", -5), ("b", 30), channels=1)
    assert early[0, 120:].all()
    assert not any(part.any() for part in (early[0, :120], early[1], before, stranger))


def test_a_cache_gives_the_same_windows(cut, tmp_path):
    asked = ("a", 30), ("a", 9), ("a", 30)
    assert np.array_equal(cut(*asked, cache=tmp_path / "cache"), cut(*asked))
    assert len([*(tmp_path / "cache").iterdir()]) == 1
