"""Generated recordings with dropouts: what is found, what is left alone, and what the features then are."""

from dataclasses import replace

import numpy as np
import pytest
import soundfile
from scipy.signal import lfilter
from support.risk.media_tables import cases, encoded, listed, named, notes

from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.modalities.signals.dropouts import lost_samples
from ledgerfed.data.modalities.signals.raw_windows import raw_windows, window_of
from ledgerfed.data.modalities.signals.waveform import waveform_features
from ledgerfed.errors import InvalidValueError

T = np.arange(1200)
NOISE = np.random.default_rng(0).normal(size=(24, len(T)))
PULSES = np.round(135 + lfilter([1], [1, -0.9], NOISE), 2)
PULSE, RUNNING = PULSES[0], (T < 500) | (T > 900)
PHASES = T / 300 % 1
WAVES = ((0.2, 0.02, 0.15), (0.37, 0.008, -0.1), (0.4, 0.01, 1), (0.43, 0.008, -0.2), (0.65, 0.035, 0.3))
ECG = sum(height * np.exp(-(((PHASES - at) / width) ** 2) / 2) for at, width, height in WAVES)


def gaps(length, share, seed=1):
    if length == "one":
        return (T >= 200) & (200 + share * len(T) > T)
    return np.repeat(np.random.default_rng(seed).random(len(T) // length) < share, length)


def held(x, lost):
    return x[np.maximum.accumulate(np.where(lost, 0, T))]


def quantised(x, step):
    return np.round(x / step) * step


def written(folder, **signals):
    for name, values in signals.items():
        soundfile.write(folder / f"{name}.wav", values, 4, "DOUBLE")
    return listed(folder, *((name, f"{name}.wav") for name in signals))


@pytest.mark.parametrize("fill", [0, 255, -1, np.nan])
@pytest.mark.parametrize("lost", [gaps(1, 0.01), gaps(1, 0.6), gaps(20, 0.15), gaps("one", 0.6)])
def test_exactly_the_samples_with_a_fill_value_are_lost(fill, lost):
    traces = np.where(lost, fill, [PULSE, quantised(PULSE / 3, 1)])
    assert (lost_samples(traces, 4) == lost).all()


def test_a_single_zero_and_several_kinds_in_one_recording_are_found():
    assert np.flatnonzero(lost_samples(np.where(T == 7, 0, PULSE)[None], 4)).tolist() == [7]
    mixed = held(PULSE, (T > 100) & (T < 150))
    mixed[300:400], mixed[400:420], mixed[700] = 0, 255, np.nan
    assert np.flatnonzero(lost_samples(mixed[None], 4)).tolist() == [*range(100, 150), *range(300, 420), 700]


@pytest.mark.parametrize(
    ("signal", "lost"),
    [
        (PULSE, gaps(10, 0.15)),
        (PULSE, gaps(20, 0.6)),
        (quantised(PULSE, 1), gaps("one", 0.1)),
        (NOISE[0], gaps("one", 0.6)),
        (np.sin(T / 9), gaps(20, 0.15)),
    ],
)
def test_a_held_value_is_lost(signal, lost):
    found = lost_samples(held(signal, lost)[None], 4)[0]
    assert found[lost].mean() > 0.95
    assert found[~lost].mean() < 0.05


@pytest.mark.parametrize(
    "signals",
    [
        pytest.param(quantised(70 + lfilter([0.1], [1, -0.999], NOISE), 1), id="slow and quantised"),
        pytest.param(quantised(37 + np.sin(T / 90) + 0.01 * NOISE, 0.1), id="slow peaks"),
        pytest.param(np.repeat(quantised(PULSES[:, :150], 1), 8, axis=1), id="updated every 2 seconds"),
        pytest.param(quantised(ECG + 0.01 * NOISE, 0.005), id="ECG"),
        pytest.param(quantised(ECG - 0.3 + 0.002 * NOISE, 0.005), id="quiet ECG"),
        pytest.param(quantised(ECG + 2, 0.005), id="ECG without noise"),
        pytest.param(quantised(NOISE, 0.5), id="vibration"),
        pytest.param(NOISE * RUNNING, id="digital silence"),
        pytest.param(9.81 + NOISE * RUNNING, id="at rest under gravity"),
        pytest.param(np.clip(abs(T - 700) / 20 - 10, 0, 1) * (1450 + NOISE), id="runs down and up"),
        pytest.param(0 * T, id="off"),
        pytest.param(5 * (T % 100 < 30), id="square wave"),
        pytest.param(T % 50, id="sawtooth"),
        pytest.param(np.clip(3 * np.sin(T / 20) + 0.1 * NOISE, -1, 1), id="clipped"),
        pytest.param(np.where(T % 100, 0.05 * NOISE, 1), id="impulses"),
    ],
)
def test_what_was_measured_is_not_lost(signals):
    assert not lost_samples(np.atleast_2d(signals).astype(float), 400).any()


@pytest.mark.slow_after_first
@pytest.mark.parametrize(("length", "share"), [(20, 0.15), (20, 0.6), (1, 0.6), ("one", 0.6)])
def test_the_share_that_is_lost_shifts_neither_spread_nor_band_powers(length, share):
    edges, lost = [0.05, 0.2, 0.6, 1.6], np.array([gaps(length, share, seed) for seed in range(8)])
    found = waveform_features(np.where(lost, 0, PULSES[:8]), 4, 4, edges, lost)
    shifts = (found - waveform_features(PULSES[:8], 4, 4, edges)).mean(axis=0)
    assert (np.abs(shifts[:5]) < [0.25, 0.25, 0.25, 0.08, 0.15]).all()


def test_the_note_says_how_much_which_channel_lost_and_other_channels_stay(tmp_path):
    both = PULSES[:2].T
    holed = np.column_stack([both[:, 0], np.where(gaps("one", 0.25), 0, both[:, 1])])
    found = encoded(written(tmp_path, clean=both, holed=holed), cases("clean", "holed"))
    first = named(found).filter(like="channel 1")
    assert first.iloc[0].equals(first.iloc[1])
    assert np.ptp(named(found)["channel 2.rms"]) < 0.1
    assert "1 of 2 files, such as holed.wav: samples are missing" in notes(found)
    assert "in the channels 2: 25% on average, and 25% in holed.wav; dropouts" in notes(found)


def test_a_recording_that_is_lost_or_nearly_so_is_unknown(tmp_path):
    signals = {"zeros": 0 * PULSE, "missing": np.nan * PULSE, "nearly": np.where(T < 1100, 0, PULSE)}
    found = encoded(written(tmp_path, **signals), cases(*signals))
    assert not found.present.any()
    assert (
        "3 of 3 files, such as zeros.wav: a channel is flat in a case's window, or lacks over 80%"
        in notes(found)
    )
    assert "100% in missing.wav" in notes(found)


def test_clean_recordings_and_earlier_federations_keep_their_features(tmp_path):
    lost = gaps(20, 0.15)
    table = written(tmp_path, clean=PULSE, zeros=np.where(lost, 0, PULSE), gaps=np.where(lost, np.nan, PULSE))
    asked, work, new = cases("clean", "zeros", "gaps"), Work(tmp_path / "cache"), settle("media", table)
    earlier = replace(new, settings={key: one for key, one in new.settings.items() if key != "dropouts"})
    now, before = (encoded(table, asked, by, work) for by in (new, earlier))
    np.testing.assert_array_equal(now.values[0], before.values[0])
    np.testing.assert_array_equal(now.values[1], now.values[2])
    assert named(before)["channel 1.rms"][1] > named(now)["channel 1.rms"][1] + 2
    assert before.present.tolist() == [True, True, False]
    np.testing.assert_array_equal(encoded(table, asked, dropouts=False).values, before.values)
    with pytest.raises(InvalidValueError, match="'dropouts' takes true or false"):
        settle("media", table, {"dropouts": "zero"})

    now, before = (raw_windows(by, window_of(by), table, asked, work)[:, 0] for by in (new, earlier))
    valid = ~lost[-now.shape[1] :]
    np.testing.assert_array_equal(now[0], before[0])
    assert np.abs(now[1] - now[0])[valid].max() < 0.25 < np.abs(before[1] - before[0])[valid].mean()
