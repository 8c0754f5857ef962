"""Public data of machines and signals as `simulate_risk` takes them, with obvious features for other models.

A seed chooses the subsample and the test cases, which are always those of other units or of a later time.

The folder holds these files. None ships with ledgerfed, and the labels are their publishers' work.

engines: `cmapss/train_FD002.txt.gz`
    260 simulated engines that run to failure in six operating conditions: NASA C-MAPSS FD002 (Saxena, Goebel,
    Simon, Eklund 2008), from `data/` of github.com/oluies/tedsds. NASA's readme states no terms.
gas: `gas/batch1.dat` to `batch6.dat`, `batch8.dat`, `batch9.dat`
    16 chemical sensors over three years: UCI Gas Sensor Array Drift (Vergara, Vembu, Ayhan, Ryan, Homer,
    Huerta 2012), from `Dataset/` of github.com/miltongneto/Gas-Sensor-Array-Drift. UCI's description allows
    research only, and excludes commercial use.
pump: `skab/valve1/`, `skab/valve2/`, `skab/other/`
    34 experiments on a water circuit, with eight sensors: the Skoltech Anomaly Benchmark (Katser, Kozitsin
    2020), `data/` of github.com/waico/SKAB. The repository is under GPL-3.0.
steel: `steel/Faults.NNA`, `steel/Faults27x7_var`
    1,941 surface faults and the columns' names: UCI Steel Plates Faults (Semeion Research Center, Rome), from
    commit e3db5ab of github.com/Akshay9705/adapting-digital-tools-and-lean-six-sigma, without that copy's
    quotation marks. Semeion asks to be cited; the licence was not checked.
bearings: `cwru/1730_B_7_DE12.npz` and so on, for SPEEDS and BEARING_FAULTS
    Vibration at 12 kHz of bearings with seeded faults: Case Western Reserve University Bearing Data Center,
    from the folders in `Data/` of github.com/srigas/CWRU_Bearing_NumPy. That copy states no terms.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd
from scipy import signal, stats
from scipy.io import wavfile

from benchmarks.risk.risk_data import HORIZON
from ledgerfed.data.series.arrays import Floats

KEYS = ["unique_id", "ds"]
WINDOW = 30
"""The rows behind a log's obvious features."""
PUMP_FAULTS = {
    "inlet valve": [f"valve1/{k}" for k in range(16)],
    "outlet valve": [f"valve2/{k}" for k in range(4)],
    "leak": [f"other/{k}" for k in range(1, 5)],
    "imbalance": [f"other/{k}" for k in range(5, 10)],
    "water": [f"other/{k}" for k in range(10, 15)],
}
PUMP_SENSORS = {
    "vibration": ["Accelerometer1RMS", "Accelerometer2RMS"],
    "motor": ["Current", "Voltage", "Temperature"],
    "circuit": ["Pressure", "Thermocouple", "Volume Flow RateRMS"],
}
SPEEDS = (1730, 1750, 1772, 1797)
BEARING_FAULTS = (
    *(f"{place}_{size}_{end}" for place in ("B", "IR") for size in (7, 14, 21) for end in ("DE12", "FE")),
    *(f"OR@6_{size}_DE12" for size in (7, 14, 21)),
    "OR@6_7_FE",
)
"""The faults that were recorded at all four speeds."""
ACCELEROMETERS = {"drive_end": "DE", "fan_end": "FE"}
RATE, CLIP = 12_000, 1_200
"""Samples in a second, and in a clip."""


@dataclass(frozen=True, slots=True, eq=False)
class MachineSet:
    """Cases to train on and to test on, their modalities, and what makes a modality's obvious features.

    Cases have `unique_id`, `y`, `member`, `group` and, unless the modalities are attributes, `ds`. The cases
    of a group are not independent, so folds and bootstrap samples take whole groups.
    """

    train: pd.DataFrame
    test: pd.DataFrame
    modalities: Mapping[str, pd.DataFrame]
    encode: Callable[[pd.DataFrame, pd.DataFrame], Floats]

    def features(self, cases: pd.DataFrame) -> Floats:
        """Return the obvious features [cases, columns] of all modalities; no encoder of ledgerfed is used."""
        return np.hstack([self.encode(table, cases) for table in self.modalities.values()])


def columns(table: pd.DataFrame, cases: pd.DataFrame) -> Floats:
    """Return the attributes of each case's unit."""
    return table.set_index("unique_id").loc[cases.unique_id].to_numpy(float)


def window_statistics(log: pd.DataFrame, cases: pd.DataFrame) -> Floats:
    """Return each variable's last value, mean, standard deviation and slope over WINDOW rows up to a case."""
    parts = []
    for _, rows in log.groupby("unique_id"):
        values = rows.set_index(KEYS)
        times = pd.Series(rows.ds.to_numpy(float), values.index)
        recent = values.rolling(WINDOW, min_periods=2)
        slope = recent.cov(times).div(times.rolling(WINDOW, min_periods=2).var(), axis=0)
        parts.append(pd.concat([values, recent.mean(), recent.std(), slope], axis=1))
    return pd.concat(parts).loc[pd.MultiIndex.from_frame(cases[KEYS])].to_numpy(float)


def vibration_statistics(clips: pd.DataFrame, cases: pd.DataFrame) -> Floats:
    """Return the logarithms of each clip's RMS, kurtosis, crest factor and power in 16 equal bands."""
    waves = np.array([wavfile.read(path)[1] for path in cases[KEYS].merge(clips, how="left").path], float)
    waves -= waves.mean(1, keepdims=True)
    rms = waves.std(1)
    bands = signal.welch(waves, nperseg=256)[1][:, 1:].reshape(len(waves), 16, -1).sum(2)
    return np.log(np.c_[rms, stats.kurtosis(waves, 1, fisher=False), np.abs(waves).max(1) / rms, bands])


def engines(folder: Path, seed: int) -> MachineSet:
    """Return 8 random operators of 9 engines in six operating conditions: failure within 30 cycles.

    Every fifth cycle from cycle 20 on is a case, and three engines of each operator are its test.
    """
    rng = np.random.default_rng(seed)
    settings, sensors = ["altitude", "mach", "throttle"], [f"s{k}" for k in range(1, 22)]
    rows = pd.read_csv(folder / "cmapss/train_FD002.txt.gz", sep=r"\s+", names=[*KEYS, *settings, *sensors])
    chosen = rng.choice(rows.unique_id.unique(), 72, replace=False)
    rows = rows[rows.unique_id.isin(chosen)]
    cases = rows[KEYS].assign(
        y=(rows.groupby("unique_id").ds.transform("max") - rows.ds <= HORIZON).astype(int),
        member=rows.unique_id.map({engine: f"operator {k % 8}" for k, engine in enumerate(chosen)}),
        group=rows.unique_id,
    )
    cases = cases[(cases.ds >= 20) & (cases.ds % 5 == 0)]
    tables = {"settings": rows[[*KEYS, *settings]], "sensors": rows[[*KEYS, *sensors]]}
    return MachineSet(*_by_group(cases, rng), tables, window_statistics)


def gas(folder: Path, seed: int) -> MachineSet:
    """Return the first six periods of a drifting sensor array as members: whether the gas is of class 1.

    Each has 150 measurements at most, of 128 columns. The test is 480 of periods 8 and 9, dealt at random.
    """
    rng = np.random.default_rng(seed)
    periods = {k: gas_batch(folder / f"gas/batch{k}.dat") for k in (1, 2, 3, 4, 5, 6, 8, 9)}
    early = [periods[k].sample(frac=1, random_state=rng)[:150].assign(member=k) for k in range(1, 7)]
    late = pd.concat([periods[8], periods[9]]).sample(480, random_state=rng)
    rows = pd.concat([*early, late.assign(member=np.arange(len(late)) % 6 + 1)], ignore_index=True)
    cases = pd.DataFrame({"unique_id": rows.index, "y": (rows.gas == 1).astype(int), "group": rows.index})
    cases = cases.assign(member=rows.member.map("period {}".format))
    rows = rows.rename_axis("unique_id")
    tables = {name: rows.filter(like=name).reset_index() for name in ("steady", "transient")}
    return MachineSet(cases[: -len(late)], cases[-len(late) :], tables, columns)


def pump(folder: Path, seed: int) -> MachineSet:
    """Return five members, each with the experiments of one kind of fault: whether the fault is present.

    Every fifteenth row is a case. Most faults begin ten minutes into their experiment, so a random part of up
    to eight minutes is cut from each start; the time since the start still tells something.
    """
    rng = np.random.default_rng(seed)
    rows = pd.concat(
        pd.read_csv(folder / f"skab/{name}.csv", sep=";", parse_dates=["datetime"]).assign(
            unique_id=name, member=fault
        )
        for fault, names in PUMP_FAULTS.items()
        for name in names
    )
    rows = rows.drop_duplicates("datetime").reset_index(drop=True)  # some files begin with another's end
    starts = {
        name: own.datetime.iloc[rng.integers(np.clip(own.anomaly.argmax() - 2 * WINDOW, 1, 480))]
        for name, own in rows.groupby("unique_id")
    }
    rows = rows.assign(ds=(rows.datetime - rows.unique_id.map(starts)).dt.total_seconds()).query("ds >= 0")
    number = rows.groupby("unique_id").cumcount()
    cases = rows[[*KEYS, "member"]].assign(y=rows.anomaly.astype(int), group=rows.unique_id)
    cases = cases[(number >= WINDOW) & (number % 15 == 0)]
    tables = {name: rows[[*KEYS, *sensors]] for name, sensors in PUMP_SENSORS.items()}
    return MachineSet(*_by_group(cases, rng), tables, window_statistics)


def steel(folder: Path, seed: int) -> MachineSet:
    """Return five ranges of thickness as members: whether a plate's surface fault is a bump.

    The file names no plates, so faults with the same steel, thickness and conveyer length are one group.
    """
    names = (folder / "steel/Faults27x7_var").read_text().split()
    rows = pd.read_csv(folder / "steel/Faults.NNA", sep=r"\s+", names=names).rename_axis("unique_id")
    ranges = ["40", "50 to 60", "69 to 70", "80 to 90", "100 to 300"]
    cases = pd.DataFrame(
        {
            "y": rows.Bumps,
            "member": pd.cut(rows.Steel_Plate_Thickness, [0, 40, 60, 70, 90, 300], labels=ranges).astype(str),
            "group": rows.groupby(
                ["TypeOfSteel_A300", "Steel_Plate_Thickness", "Length_of_Conveyer"]
            ).ngroup(),
        }
    )
    tables = {"fault": rows[names[:27]].reset_index()}
    return MachineSet(*_by_group(cases.reset_index(), np.random.default_rng(seed)), tables, columns)


def bearings(folder: Path, seed: int) -> MachineSet:
    """Return a motor's four loads as members: whether a clip of 0.1 s is of a fault in an inner race.

    A member trains on ten clips from the first six seconds of each of 11 recordings, and is tested on ten
    from the next four seconds of five others. The same bearings ran at all loads, so a test bearing is new to
    its member, but seldom to the federation. The clips are written to `cwru/clips/`.
    """
    rng = np.random.default_rng(seed)
    recordings = pd.DataFrame(
        {"unique_id": f"{speed}_{fault}", "y": int(fault.startswith("IR")), "member": f"{speed} rpm"}
        for speed in SPEEDS
        for fault in BEARING_FAULTS
    )
    early, late = _by_group(recordings.assign(group=recordings.unique_id), rng)
    train, test = _with_clips(early, range(1, 61), rng), _with_clips(late, range(61, 101), rng)
    keys = pd.concat([train, test], ignore_index=True)[KEYS]
    tables = {name: _clip_files(folder, keys, channel) for name, channel in ACCELEROMETERS.items()}
    return MachineSet(train, test, tables, vibration_statistics)


def _by_group(cases: pd.DataFrame, rng: np.random.Generator) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Return training and test cases; the test is a third of each member's groups with and without events."""
    groups = cases.groupby("group").agg(member=("member", "first"), event=("y", "max"))
    held = groups.groupby(["member", "event"]).sample(frac=1 / 3, random_state=rng).index
    return cases[~cases.group.isin(held)], cases[cases.group.isin(held)]


def gas_batch(path: Path) -> pd.DataFrame:
    """Return a file's rows; each of 16 sensors has two features of its steady state and six of transients."""
    lines = [line.split() for line in path.read_text().splitlines()]
    names = [f"s{s}_{'steady' if k < 2 else 'transient'}{k}" for s in range(1, 17) for k in range(8)]
    values = np.array([[float(cell.partition(":")[2]) for cell in line[1:]] for line in lines])
    return pd.DataFrame(np.c_[[int(line[0]) for line in lines], values], columns=["gas", *names])


def _with_clips(recordings: pd.DataFrame, numbers: Sequence[int], rng: np.random.Generator) -> pd.DataFrame:
    """Return ten cases of each recording, at the ends of clips with these numbers, in seconds."""
    ends = [np.sort(rng.choice(numbers, 10, replace=False)) * CLIP / RATE for _ in range(len(recordings))]
    return recordings.assign(ds=ends).explode("ds", ignore_index=True).astype({"ds": float})


def _clip_files(folder: Path, keys: pd.DataFrame, channel: str) -> pd.DataFrame:
    """Return a modality of WAV files with the clips that end at the cases' times; write those it lacks."""
    home = folder.resolve() / "cwru/clips"
    home.mkdir(exist_ok=True)
    paths = {}
    for name, own in keys.groupby("unique_id"):
        with np.load(folder / f"cwru/{name}.npz") as recording:
            wave = recording[channel].ravel().astype(np.float32)
        for row, seconds in own.ds.items():
            end = round(seconds * RATE)
            paths[row] = home / f"{name}_{channel}_{end}.wav"
            if not paths[row].exists():
                wavfile.write(paths[row], RATE, wave[end - CLIP : end])
    return keys.assign(path=pd.Series(paths).astype(str))


SETS: dict[str, Callable[[Path, int], MachineSet]] = {
    "engines": engines,
    "gas": gas,
    "pump": pump,
    "steel": steel,
    "bearings": bearings,
}
