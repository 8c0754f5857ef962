"""Measures CPU time and peak memory from raw ICU tables to predictions, and for ten times the stays.

    python benchmarks/risk/risk_cost.py FOLDER

The first case reads the files of all 8,000 stays, trains on 2,000 and predicts 4,000. The second has ten
copies of all that under new ids, with noise on each value. Each runs in a process of its own.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
from pathlib import Path

import numpy as np
import pandas as pd

from benchmarks.risk import risk_data as data

PROGRAM = """
import sys, time
from pathlib import Path
import ledgerfed as lf
folder = Path(sys.argv[1])
tables = {name: folder / f"{name}.parquet" for name in ("vitals", "labs", "bedside", "patients")}
fed = lf.simulate_risk(folder / "train.parquet", tables, "member", privacy="open")
fed.predict(folder / "test.parquet", tables)
peak = [line.split()[1] for line in open("/proc/self/status") if line.startswith("VmHWM")]
print(time.process_time(), peak[0])
"""


def cost(scenario: data.Scenario, copies: int) -> tuple[float, float]:
    """Return the seconds of CPU and the gigabytes of the whole process."""
    rng, members = np.random.default_rng(0), scenario.train.member.unique()
    test = scenario.test.drop(columns="y").assign(member=np.resize(members, len(scenario.test)))
    with tempfile.TemporaryDirectory() as folder:
        for name, table in {**scenario.modalities, "train": scenario.train, "test": test}.items():
            whole = pd.concat(table.assign(unique_id=table.unique_id + 1_000_000 * k) for k in range(copies))
            if copies > 1 and "value" in whole:
                whole["value"] *= rng.normal(1, 0.02, len(whole))
            whole.to_parquet(f"{folder}/{name}.parquet", index=False)
        done = subprocess.run([sys.executable, "-c", PROGRAM, folder], check=True, stdout=subprocess.PIPE)
    seconds, kilobytes = map(float, done.stdout.split())
    return seconds, kilobytes / 2**20


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    icu = data.icu(parser.parse_args().folder, 0)
    (seconds, size), (more_seconds, larger) = cost(icu, 1), cost(icu, 10)
    said = f"20 x 100 stays: {seconds:.1f} s of CPU, {size:.2f} GB; ten times the stays: "
    print(f"{said}{more_seconds / seconds:.1f} times the CPU, {larger / size:.1f} times the memory")  # noqa: T201
