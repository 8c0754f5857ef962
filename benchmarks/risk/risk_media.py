"""Risk federations from waveform files and from image files, through the public API with default settings.

    python benchmarks/risk/risk_media.py [--ecg FOLDER] [--images FOLDER] [--seeds 0 1 2 3 4] [--cache FOLDER]

A seed deals three groups each to ten members; every member is tested on all the other groups. Figures are
means over members and seeds, with the standard deviation over seeds. A deal in which too few members may send
an update is counted as refused. "federated" is a member's personal model, which has adapted to its own three
groups; "global" is what `predict` gives cases of no member, as the other groups are.

--ecg: the MIT-BIH Arrhythmia Database (Moody and Mark) as WFDB records. A group is a patient, without the
paced ones and with one record each. The cases are 300 beats of each patient, and the event is a ventricular
beat. A case is dated 0.36 s after its R peak, so neither the next beat nor the interval to it is used unless
it has come by then. The times of the beats are those of the reference annotations.

--images: the folder with labels.csv of the ELPV data set of solar cells (Buerhop-Lutz, Deitsch and others;
CC BY-NC-SA). The event is a certain defect; a quarter of those cells is kept, and all sound ones. The data
set names no modules, so a group is a run of 60 cells, or as many cells at random.
"""

from __future__ import annotations

import argparse
import os
import sys
import tempfile
import warnings
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.data.metrics import all_measures
from ledgerfed.errors import InvalidValueError

MEMBERS, GROUPS = 10, 3
MEASURES = ["auroc", "auprc", "log_loss"]
LEFT_OUT = ("102", "104", "107", "217", "202")
"""The paced records, and the second of one patient."""
BEATS, VENTRICULAR = list("NLRaVFJASEj/Qef"), ["V", "E"]
AFTER_THE_PEAK = 128 / 360


@dataclass(frozen=True, slots=True, eq=False)
class Scenario:
    """Outcomes with the column `group`, which is dealt out, and the modalities of all units."""

    name: str
    outcomes: pd.DataFrame
    modalities: Mapping[str, pd.DataFrame]

    def tables(self, outcomes: pd.DataFrame) -> dict[str, pd.DataFrame]:
        """Return the modalities of these outcomes' units."""
        return {name: t[t.unique_id.isin(outcomes.unique_id)] for name, t in self.modalities.items()}


def ecg(folder: Path) -> Iterator[Scenario]:
    """Yield the ventricular beats from the waveforms alone, and with a table of RR intervals."""
    import wfdb

    records = [file for file in sorted(folder.glob("[12]??.hea")) if file.stem not in LEFT_OUT]
    if len(records) <= MEMBERS * GROUPS:
        sys.exit(f"{folder} has {len(records)} usable records; give the folder with 100.hea to 234.hea")
    outcomes, rhythm = [], []
    for record in records:
        marks = wfdb.rdann(str(record.with_suffix("")), "atr")
        beats = pd.DataFrame({"unique_id": record.stem, "ds": marks.sample / marks.fs, "kind": marks.symbol})
        beats = beats[beats.kind.isin(BEATS)].reset_index(drop=True)
        intervals = beats.ds.diff()
        ratio = np.log(intervals / intervals.rolling(20).mean())
        rhythm.append(beats[["unique_id", "ds"]].assign(log_rr_ratio=ratio).dropna())
        drawn = np.random.default_rng(0).choice(np.arange(21, len(beats) - 3), 300, replace=False)
        cases = beats.iloc[np.sort(drawn)]
        y = cases.kind.isin(VENTRICULAR).astype(int)
        outcomes.append(cases[["unique_id"]].assign(ds=cases.ds + AFTER_THE_PEAK, y=y, group=record.stem))
    files = pd.DataFrame({"unique_id": [r.stem for r in records], "ds": 0.0, "path": list(map(str, records))})
    yield Scenario("ECG, waveforms", pd.concat(outcomes), {"ecg": files})
    yield Scenario(
        "ECG, waveforms and RR intervals", pd.concat(outcomes), {"ecg": files, "rhythm": pd.concat(rhythm)}
    )


def solar_cells(folder: Path) -> Iterator[Scenario]:
    """Yield the defects of solar cells, from their electroluminescence images."""
    cells = pd.read_csv(folder / "labels.csv", sep=r"\s+", names=["unique_id", "y", "kind"])
    cells = cells[(cells.y == 0) | ((cells.y == 1) & (np.random.default_rng(0).random(len(cells)) < 0.25))]
    files = cells[["unique_id"]].assign(path=[str(folder / name) for name in cells.unique_id])
    yield Scenario("solar cells", cells[["unique_id", "y"]].assign(group=cells.index // 60), {"image": files})
    mixed = np.random.default_rng(0).permutation(cells.index // 60)
    yield Scenario(
        "solar cells, dealt at random", cells[["unique_id", "y"]].assign(group=mixed), {"image": files}
    )


def dealt(scenario: Scenario, seed: int) -> tuple[pd.DataFrame, pd.DataFrame]:
    """Return the members' outcomes with the column `site`, and those of all other groups without it."""
    groups = np.random.default_rng(seed).permutation(np.unique(scenario.outcomes.group))
    sites = {group: f"site {at // GROUPS}" for at, group in enumerate(groups[: MEMBERS * GROUPS])}
    every = scenario.outcomes.assign(site=scenario.outcomes.group.map(sites)).drop(columns="group")
    train = every[every.site.notna()].sort_values("site", kind="stable")
    return train, every[every.site.isna()].drop(columns="site")


def measured(scenario: Scenario, seed: int, cache: Path) -> pd.DataFrame | None:
    """Return the measures of each member's models for one deal; None if the federation is refused."""
    (train, test), tables = dealt(scenario, seed), scenario.tables
    with warnings.catch_warnings(action="ignore"):  # of members with too few events, which is the scenario
        try:
            fed = lf.simulate_risk(
                train, modalities=tables(train), member_col="site", cache=cache, privacy="open", min_units=2
            )
        except InvalidValueError as error:
            sys.stderr.write(f"{scenario.name}, seed {seed}: {error}\n")
            return None
        found = fed.compare(test, modalities=tables(test))
        risk = fed.predict(test, modalities=tables(test)).risk.to_numpy()
    whole = found[found.model == "local"].assign(model="global", **all_measures(test.y.to_numpy(float), risk))
    sys.stderr.write(f"{scenario.name}, seed {seed}: {fed!r}\n")
    return pd.concat([found, whole]).assign(seed=seed)


def report(name: str, deals: Sequence[pd.DataFrame | None]) -> str:
    """Return the table of a scenario."""
    trained = [deal for deal in deals if deal is not None]
    heading = f"## {name}: {len(deals) - len(trained)} of {len(deals)} deals refused"
    if not trained:
        return f"{heading}\n\n"
    found = pd.concat(trained)
    by_seed = found.groupby(["model", "seed"], sort=False)[MEASURES].mean()
    table = by_seed.groupby("model", sort=False).agg(lambda v: f"{v.mean():.3f} ({v.std(ddof=0):.3f})")
    auroc = found.pivot(index=["seed", "member"], columns="model", values="auroc")
    gain = auroc.federated - auroc.local
    seeds = " ".join(f"{value:.3f}" for value in by_seed.auroc["federated"])
    return (
        f"{heading}\n{table.to_string()}\nfederated AUROC by seed: {seeds}\n"
        f"above local: {gain.mean():.3f}; members that gain: {(gain > 0).mean():.0%}\n\n"
    )


def main(arguments: Sequence[str] | None = None) -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--ecg", type=Path)
    parser.add_argument("--images", type=Path)
    parser.add_argument("--seeds", type=int, nargs="+", default=range(5))
    parser.add_argument("--cache", type=Path, help="keeps the encodings for another run")
    given = parser.parse_args(arguments)
    if not given.ecg and not given.images:
        parser.error("give --ecg, --images or both")
    scenarios = [*(ecg(given.ecg) if given.ecg else ()), *(solar_cells(given.images) if given.images else ())]
    with tempfile.TemporaryDirectory() as scratch:
        for scenario in scenarios:
            deals = [measured(scenario, seed, given.cache or Path(scratch)) for seed in given.seeds]
            sys.stdout.write(report(scenario.name, deals))
            sys.stdout.flush()


if __name__ == "__main__":
    main()
