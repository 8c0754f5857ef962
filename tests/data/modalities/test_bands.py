"""Features of generated recordings: what they measure, what a case may see, and what bad files get."""

import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import soundfile
import wfdb
from support.risk.media_tables import cases, encoded, listed, named, notes

from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.encoder import Cases, Clock, Work
from ledgerfed.data.modalities.folder import folder_table
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.signals import band_windows
from ledgerfed.errors import ConfigurationError, InvalidValueError

RATE = 400
RMS = "channel 1.rms"


def noise(seconds: float, seed: int = 0, channels: int = 1) -> np.ndarray:
    return np.random.default_rng(seed).normal(0, 0.1, (round(seconds * RATE), channels))


def tone(hertz: float, seconds: float, rate: int = RATE) -> np.ndarray:
    return np.sin(2 * np.pi * hertz * np.arange(round(seconds * rate)) / rate)


def sound(path: Path, values: np.ndarray, rate: int = RATE) -> str:
    soundfile.write(path, values, rate, "FLOAT" if path.suffix == ".wav" else None)
    return path.name


def record(path: Path, values: np.ndarray, names: list[str], unit: str = "mV") -> str:
    count = len(names)
    wfdb.wrsamp(
        path.name, RATE, [unit] * count, names, values, fmt=["16"] * count, write_dir=str(path.parent)
    )
    return path.name


def test_a_tone_has_its_power_in_its_band_and_the_shape_of_a_sine(tmp_path) -> None:
    table = listed(tmp_path, ("a", sound(tmp_path / "a.flac", 0.2 + 0.5 * tone(30, 5))))
    found = named(encoded(table, cases("a"), edges=[5, 20, 40, 100])).iloc[0]
    sizes = np.exp(found[[f"channel 1.{name}" for name in ("20-40 Hz", "rms", "kurtosis", "crest")]])
    np.testing.assert_allclose(sizes, [0.125, 0.125**0.5, 1.5, 2**0.5], rtol=0.02)
    assert found[["channel 1.5-20 Hz", "channel 1.40-100 Hz"]].max() < found["channel 1.20-40 Hz"] - 8


def test_impulses_raise_kurtosis_crest_factor_and_skewness(tmp_path) -> None:
    worn = noise(5)
    worn[::100] += 0.9
    table = listed(
        tmp_path, ("a", sound(tmp_path / "a.wav", noise(5))), ("b", sound(tmp_path / "b.wav", worn))
    )
    found = named(encoded(table, cases("a", "b"))).filter(regex="kurtosis|crest|skewness")
    assert (found.iloc[1] > found.iloc[0] + 0.5).all()


@pytest.mark.slow_after_first
@pytest.mark.parametrize("rate", [11_025, 44_100])
def test_a_member_with_another_sample_rate_gets_the_same_features(tmp_path, rate) -> None:
    def machine(rate: int) -> np.ndarray:
        return sum(tone(hertz, 1, rate) * np.cos(hertz) for hertz in range(11, 3300, 13)) / 300

    founder = listed(tmp_path, ("a", sound(tmp_path / "a.wav", machine(8000), 8000)))
    other = listed(tmp_path, ("a", sound(tmp_path / "b.wav", machine(rate), rate)))
    by = settle("media", founder)
    np.testing.assert_allclose(
        encoded(other, cases("a"), by).values, encoded(founder, cases("a")).values, atol=0.1
    )


def test_bands_above_what_a_member_recorded_are_unknown(tmp_path) -> None:
    by = settle(
        "media", listed(tmp_path, ("a", sound(tmp_path / "a.wav", noise(5)))), {"edges": [5, 40, 150]}
    )
    found = encoded(listed(tmp_path, ("b", sound(tmp_path / "b.wav", noise(5), 100))), cases("b"), by)
    assert named(found).columns[np.isnan(found.values[0])].tolist() == ["channel 1.40-150 Hz"]
    assert "such as b.wav: sampled too slowly" in notes(found)


def test_wfdb_channels_are_matched_by_name_and_voltages_by_unit(tmp_path) -> None:
    leads = noise(5, channels=2) * [1, 5]
    by = settle("media", listed(tmp_path, ("a", record(tmp_path / "a", leads, ["II", "V1"]))))
    table = listed(
        tmp_path,
        ("a", "a.hea"),
        ("b", record(tmp_path / "b", 1000 * leads[:, ::-1], ["v1", "ii"], "uV") + ".dat"),
        ("c", record(tmp_path / "c", leads, ["II", "V5"])),
    )
    found = encoded(table, cases("a", "b", "c"), by)
    np.testing.assert_allclose(found.values[1], found.values[0], atol=0.01)
    assert named(found).iloc[2].isna().tolist() == [f.variable == "V1" for f in found.features]
    assert "such as c: without the channels V1" in notes(found)
    assert "the channels V5 are not used" in notes(found)
    with pytest.raises(InvalidValueError, match=r"has the channels 1, and no file has any .* II, V1; name"):
        encoded(listed(tmp_path, ("d", sound(tmp_path / "d.wav", noise(5)))), cases("d"), by)


def test_nothing_after_a_case_changes_its_features_nor_do_other_cases(tmp_path) -> None:
    one, other = noise(90), noise(90)
    other[round(40.25 * RATE) :] += 0.9
    table = listed(
        tmp_path, ("a", 1000, sound(tmp_path / "a.wav", one)), ("b", 1000, sound(tmp_path / "b.wav", other))
    )
    by = settle("media", table, {"history": 10})
    found = encoded(table, cases(("a", 1040.25), ("b", 1040.25), ("a", 1040.26), ("b", 1040.26)), by).values
    assert np.isfinite(found).all()
    np.testing.assert_array_equal(found[0], found[1])
    assert not np.allclose(found[2], found[3], atol=0.1)
    among_others = encoded(table, cases(("a", 1080), ("a", 1040.25), ("a", 1005), ("a", 1035)), by).values
    np.testing.assert_allclose(among_others[1], found[0], atol=1e-9)


def test_a_long_recording_is_compared_with_its_own_past_whatever_its_gain(tmp_path) -> None:
    signal = 0.1 * tone(30, 90)
    signal[70 * RATE : 71 * RATE] *= 4
    table = listed(
        tmp_path, ("a", 0, sound(tmp_path / "a.wav", signal)), ("b", 0, sound(tmp_path / "b.wav", signal / 9))
    )
    found = encoded(table, cases(("a", 71), ("b", 71), ("a", 80), ("a", 2)))
    np.testing.assert_allclose(named(found)[f"{RMS} change"], [np.log(4), np.log(4), 0, np.nan], atol=0.01)
    assert "fewer than 3 windows before its own" in notes(found)


@pytest.fixture
def clips(tmp_path):
    """Clips at 100 and 200, each quiet for 5 s and then loud; the second has twice the gain."""
    clip = np.concatenate([0.01 * tone(30, 5), 0.4 * tone(30, 5)])
    rows = [("a", 100 * k, sound(tmp_path / f"{k}.wav", k * clip)) for k in (1, 2)]
    return listed(tmp_path, *rows)


def amplitudes(found) -> list[float]:
    return np.nan_to_num(np.exp(named(found)[RMS]) * 2**0.5).round(2).tolist()


@pytest.mark.parametrize(
    ("dated", "times", "seen"),
    [
        ("auto", (50, 100, 150, 200), [0, 0.28, 0.28, 0.57]),
        ("auto", (100, 104, 200), [0, 0.01, 0.57]),
        ("start", (100, 104, 200, 200.001, 210), [0, 0.01, 0.28, 0.28, 0.57]),
        ("end", (99.9, 100, 104, 200), [0, 0.28, 0.28, 0.57]),
    ],
)
def test_a_case_uses_what_is_known_of_the_newest_clip(clips, dated, times, seen) -> None:
    found = encoded(clips, cases(*(("a", time) for time in times)), dated=dated)
    assert amplitudes(found) == seen
    assert found.present.tolist() == [bool(amplitude) for amplitude in seen]
    assert ("taken to be complete" in notes(found)) == (dated == "auto")


def test_clips_with_dates_are_used_by_the_cases_of_the_same_date(tmp_path) -> None:
    frame = pd.DataFrame({"unique_id": ["007"], "ds": pd.to_datetime(["2026-01-02"])})
    table = read_modality("sound", frame.assign(clip=tmp_path / sound(tmp_path / "a.wav", 0.5 * tone(30, 2))))
    asked = Cases(np.array(["007"] * 2, object), table.times[0] + np.array([-1.0, 0.0]), Clock.DATES)
    assert amplitudes(encoded(table, asked)) == [0, 0.5]


def test_a_long_recording_at_the_time_of_its_case_needs_a_decision(tmp_path) -> None:
    table = listed(
        tmp_path, ("a", 7, sound(tmp_path / "a.wav", np.r_[0.5 * tone(30, 50), np.zeros(50 * RATE)]))
    )
    with pytest.raises(InvalidValueError, match=r'a\.wav of .a. is longer than 60 seconds .* dated = "end"'):
        encoded(table, cases(("a", 7)))
    assert amplitudes(encoded(table, cases(("a", 7)), dated="end")) == [0.35]
    assert amplitudes(encoded(table, cases(("a", 7), ("a", 20), ("a", 30)))) == [0, 0.5, 0.5]


def test_gaps_silence_short_clips_and_empty_cells_are_noted(tmp_path) -> None:
    bridged, holed = noise(5), noise(5)
    bridged[500:505], holed[100:1900] = np.nan, np.nan
    signals = {"whole": noise(5), "bridged": bridged, "holed": holed, "flat": 0 * noise(5) + 0.3}
    rows = [(name, sound(tmp_path / f"{name}.wav", values)) for name, values in signals.items()]
    table = listed(tmp_path, *rows, ("short", sound(tmp_path / "short.wav", noise(0.1))), ("none", None))
    found = encoded(table, cases(*signals, "short", "none"))
    assert found.present.tolist() == [True, True, False, False, False, False]
    assert named(found)[RMS][1] == pytest.approx(named(found)[RMS][0], abs=0.02)
    for said in (
        "2 of 5 files, such as bridged.wav: samples are missing",
        "2 of 5 files, such as holed.wav: a channel is flat",
        "such as short.wav: not used, since they are shorter",
        "no path in file, such as that of 'none'",
    ):
        assert said in notes(found)


def test_a_recording_without_a_start_is_noted_if_cases_have_times(tmp_path) -> None:
    table = listed(tmp_path, ("a", sound(tmp_path / "a.wav", noise(5))))
    assert "give the file's start as ds" in notes(encoded(table, cases(("a", 1), ("a", 2))))


@pytest.mark.parametrize(
    ("name", "damaged", "keep", "said"),
    [
        ("x.wav", "x.wav", None, "is not there; correct the path"),
        ("x.wav", "x.wav", 0, "is empty; copy"),
        ("x.wav", "x.wav", 10, "cannot be read as a recording"),
        ("x.wav", "x.wav", 3000, "it is truncated to"),
        ("x.flac", "x.flac", 2000, "may be truncated"),
        ("x.hea", "x.dat", 3000, "may be truncated"),
        ("x.hea", "x.dat", None, "lacks its signal file; put x.dat"),
        ("x.dat", "x.hea", None, "has no WFDB header; put x.hea"),
        ("x.hea", "x.hea", 1, "cannot be read as a WFDB record"),
    ],
)
def test_a_damaged_recording_gets_one_line(tmp_path, name, damaged, keep, said) -> None:
    if name.endswith((".hea", ".dat")):
        record(tmp_path / "x", noise(5), ["II"])
    else:
        sound(tmp_path / name, noise(5))
    file = tmp_path / damaged
    file.unlink() if keep is None else file.write_bytes(file.read_bytes()[:keep])
    with pytest.raises(InvalidValueError, match=rf"^\S*files.csv: \S*{name} of 'a' .*{said}[^\n]*$"):
        encoded(listed(tmp_path, ("a", name)), cases("a"))


@pytest.mark.parametrize(
    ("chosen", "said"),
    [
        ({"dated": "middle"}, "'dated' takes"),
        ({"seconds": 0}, "seconds is a duration above zero"),
        ({"seconds": "1 ms"}, "'seconds' takes 0.04 to"),
        ({"seconds": 2, "history": 3}, "'history' takes 0, or 6 to"),
        ({"edges": [10, 500]}, "rising frequencies up to 200 Hz"),
        ({"edges": [0, 50]}, "above zero"),
        ({"edges": [5, 50], "bands": 3}, "beside edges"),
        ({"channels": ["V1"]}, "some of 1"),
        ({"column": "sound"}, "has no column 'sound'"),
        ({"window": 1}, "no setting 'window'"),
    ],
)
def test_a_malformed_setting_is_refused(clips, chosen, said) -> None:
    with pytest.raises(InvalidValueError, match=said):
        settle("media", clips, chosen)


def test_settled_settings_settle_to_themselves(clips) -> None:
    by = settle("media", clips, {"seconds": 0.7, "bands": 5, "rate": 333.3})
    assert by.settings["history"] == "210"
    assert settle("media", clips, by.settings) == by


def test_a_missing_library_is_named_with_its_install_command(clips, monkeypatch) -> None:
    monkeypatch.setitem(sys.modules, "soundfile", None)
    with pytest.raises(ConfigurationError, match=r"1\.wav needs soundfile: pip install soundfile$"):
        settle("media", clips)


def test_cached_windows_are_not_computed_again_and_progress_is_told(clips, tmp_path, monkeypatch) -> None:
    told = []
    work, asked = Work(tmp_path / "cache", lambda *step: told.append(step[1:])), cases(("a", 150), ("a", 250))
    first = encoded(clips, asked, work=work)
    assert told == [(0, 2), (1, 2), (2, 2)]
    assert amplitudes(encoded(clips, asked, work=work, seconds=2)) == [0.4, 0.8]
    monkeypatch.delattr(band_windows, "waveform_features")
    np.testing.assert_array_equal(encoded(clips, asked, work=work).values, first.values)


def test_a_folder_becomes_a_table_of_its_recordings_by_their_names(tmp_path) -> None:
    with pytest.raises(InvalidValueError, match="holds no recordings or images"):
        folder_table(tmp_path, "id")
    sound(tmp_path / "007.wav", noise(1))
    record(tmp_path / "100", noise(1), ["II"])
    (tmp_path / "README").touch()
    frame, (note,) = folder_table(tmp_path, "id")
    assert frame.to_dict("list") == {"id": ["007", "100"], "path": ["007.wav", "100.hea"]}
    assert "left out 1 other file, such as README" in note
    table = read_modality("sound", tmp_path)
    assert (table.units.tolist(), table.folder, table.notes) == (["007", "100"], tmp_path, (note,))
