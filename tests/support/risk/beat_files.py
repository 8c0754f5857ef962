"""Generated recordings with a pulse in each second; an event is a pulse that is wide and inverted."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pandas as pd
import soundfile

SECONDS = 64


def patients(folder: Path, site: str, count=3, *, rate=240, channels=2, share=0.2):
    """Write a site's recordings; return its outcomes, with a case at each second, and its table of files."""
    folder.mkdir(parents=True, exist_ok=True)
    outcomes, files, t = [], [], np.arange(rate) / rate - 0.6
    for unit in (f"{site}-{number}" for number in range(count)):
        rng = np.random.default_rng([*unit.encode()])
        y = rng.random(SECONDS) < share
        pulses = np.where(y[:, None], -np.exp(-((t / 0.06) ** 2)), np.exp(-((t / 0.02) ** 2))).reshape(-1, 1)
        samples = rng.uniform(0.2, 0.5) * (pulses + 0.05 * rng.normal(size=(len(pulses), channels)))
        soundfile.write(folder / f"{unit}.wav", samples, rate)
        cases = pd.DataFrame({"unique_id": unit, "ds": np.arange(SECONDS) + 1.0, "y": y.astype(int)})
        outcomes.append(cases[5:])
        files.append((unit, 0.0, str(folder / f"{unit}.wav")))
    return pd.concat(outcomes, ignore_index=True), pd.DataFrame(files, columns=["unique_id", "ds", "path"])


SITES = {"north": {}, "south": {"rate": 160}, "east": {"channels": 1}, "west": {"share": 0}}
"""Members with another sample rate, without a channel, and without events."""


def all_sites(folder: Path):
    """Return the outcomes of all SITES with the column `member`, and their table of files."""
    made = {site: patients(folder, site, **unlike) for site, unlike in SITES.items()}
    outcomes = pd.concat([own.assign(member=site) for site, (own, _) in made.items()], ignore_index=True)
    return outcomes, pd.concat([files for _, files in made.values()], ignore_index=True)
