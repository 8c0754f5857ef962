"""MFCCs of generated clips: what they add to band energies, and which federations have them."""

from dataclasses import replace

import numpy as np
import pytest
import soundfile
from support.risk.media_tables import cases, encoded, listed, named, notes

from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.errors import InvalidValueError

NOISE = np.random.default_rng(0).normal(0, 0.1, 4000)
FADING = NOISE * np.geomspace(1, 0.01, len(NOISE))


def clips(folder, rate=8000, **waves):
    for name, wave in waves.items():
        soundfile.write(folder / f"{name}.wav", wave, rate, "FLOAT")
    return listed(folder, *((name, f"{name}.wav") for name in waves))


def mfccs(folder, **waves):
    return named(encoded(clips(folder, **waves), cases(*waves), mfcc=13)).filter(like="mfcc")


def test_a_rising_tone_differs_from_a_falling_one(tmp_path):
    rising = np.sin(np.cumsum(np.linspace(0.2, 2.2, len(NOISE)))) + NOISE / 10
    up, down = mfccs(tmp_path, a=rising, b=rising[::-1])["channel 1.mfcc 1 delta mean"]
    assert up < -0.05 < 0.05 < down


def test_a_gain_moves_only_the_mean_of_coefficient_zero(tmp_path):
    moved = mfccs(tmp_path, a=NOISE, b=NOISE * 4).diff().iloc[1]
    np.testing.assert_allclose(moved, [np.log(16) * 26**0.5] + [0] * 51, atol=1e-6)


def test_lost_samples_do_not_count_and_flat_or_tiny_clips_are_unknown(tmp_path):
    lossy = np.r_[NOISE[:1500], np.full(1000, np.nan), NOISE[2500:]]
    found = mfccs(tmp_path, a=NOISE, b=lossy, c=NOISE * 0)
    np.testing.assert_allclose(found.iloc[1], found.iloc[0], atol=0.3)
    assert found.iloc[2].isna().all()
    for length in (100, 250):
        tiny = encoded(clips(tmp_path, a=NOISE[:length]), cases("a"), mfcc=1)
        assert named(tiny).isna().sum(axis=1).tolist() == [4]


def test_stored_settings_keep_their_features_also_in_a_successor_and_beside_a_cache(tmp_path):
    table, work = clips(tmp_path, a=FADING), Work(cache=tmp_path / "cache")
    new = settle("media", table)
    stored = replace(new, settings={key: value for key, value in new.settings.items() if key != "mfcc"})
    assert settle("media", table, stored.settings) == settle("media", table, {"mfcc": 0}) == stored
    before, after = (encoded(table, cases("a"), by, work).values for by in (stored, new))
    np.testing.assert_array_equal(before, after[:, :-52])


@pytest.mark.parametrize(
    ("rate", "wave"), [(8000, NOISE), (4000, FADING), (48000, FADING), (8000, np.c_[FADING, FADING, FADING])]
)
def test_steady_or_slow_signals_snippets_and_arrays_of_sensors_get_none_by_default(tmp_path, rate, wave):
    assert "mfcc" not in settle("media", clips(tmp_path, rate, a=wave)).settings


def test_a_member_that_samples_too_slowly_has_none_and_is_told(tmp_path):
    by = settle("media", clips(tmp_path, a=FADING))
    found = encoded(clips(tmp_path, 4000, b=NOISE), cases("b"), by)
    assert named(found).filter(like="mfcc").isna().all(axis=None)
    assert "the MFCCs are unknown" in notes(found)


@pytest.mark.parametrize(("rate", "count"), [(8000, 27), (8000, -1), (8000, True), (400, 13)])
def test_a_number_that_cannot_be_computed_is_refused(tmp_path, rate, count):
    with pytest.raises(InvalidValueError, match="mfcc"):
        settle("media", clips(tmp_path, rate, a=NOISE), {"mfcc": count})
