"""Measures risk models on real sound beside MFCC features: python -m benchmarks.risk.audio FOLDER.

Each class in turn is the event. The pooled models need scikit-learn, which no locked environment has.
The folder holds these files; the labels are their publishers' work.

digits: `fsdd/recordings/`
    Ten spoken digits at 8 kHz: the Free Spoken Digit Dataset (CC BY-SA 4.0), from
    github.com/Jakobovski/free-spoken-digit-dataset.
surroundings: `esc10/001 - Dog bark/` and so on
    Ten environmental sounds, in 400 clips of five seconds: ESC-10 (Piczak 2015), from
    github.com/karolpiczak/ESC-10, whose README has its terms.
"""

from __future__ import annotations

import argparse
import sys
import warnings
from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np
import pandas as pd
import soundfile
from scipy import fft, signal
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.data.series.arrays import Floats


def digits(folder: Path, first: int = 0) -> pd.DataFrame:
    """Return 15 takes of each digit by six speakers, who are the members; the first five takes test."""
    return pd.DataFrame(
        {"path": str(path), "kind": digit, "member": speaker, "is_test": int(take) < first + 5}
        for path in sorted(folder.glob("fsdd/recordings/*.wav"))
        for digit, speaker, take in [path.stem.split("_")]
        if first <= int(take) < first + 15
    )


def surroundings(folder: Path) -> pd.DataFrame:
    """Return the publisher's folds 1 to 3 as members; folds 4 and 5, of other source recordings, test."""
    return pd.DataFrame(
        {"path": str(path), "kind": path.parent.name, "member": path.name[0], "is_test": path.name[0] > "3"}
        for path in sorted(folder.glob("esc10/*/*.ogg"))
    )


SETS = {"digits": digits, "surroundings": surroundings}


def reference_mfcc(path: str) -> Floats:
    """Return means and standard deviations of 13 MFCCs and of their differences, without ledgerfed's code."""
    samples, rate = soundfile.read(path, always_2d=True)
    frame = round(0.032 * rate)
    hertz, _, power = signal.spectrogram(samples[:, 0], rate, "hann", frame, frame - rate // 100)
    mels = np.log1p(hertz / 700)
    centres, step = np.linspace(0, mels[-1], 28, retstep=True)
    filters = np.maximum(1 - np.abs(mels - centres[1:-1, None]) / step, 0)
    cepstra = fft.dct(np.log(filters @ power * rate + 1e-10), axis=0)[:13]
    both = np.vstack([cepstra[:, 1:], np.diff(cepstra)])
    return np.concatenate([both.mean(1), both.std(1)])


def pooled(X: Floats, y: Floats, is_test: pd.Series) -> float:
    """Return the test AUROC of a logistic regression on all members' cases."""
    model = make_pipeline(SimpleImputer(), StandardScaler(), LogisticRegression(max_iter=1000))
    return auroc(y[is_test], model.fit(X[~is_test], y[~is_test]).decision_function(X[is_test]))


def measured(
    clips: pd.DataFrame, cache: Path, modes: Sequence[str], mfcc: int | None = None
) -> Iterator[dict[str, float]]:
    """Yield for each class the AUROC of the global model in these privacy modes, and of pooled fits."""
    encoders = None if mfcc is None else {"sound": {"mfcc": mfcc}}
    clips = clips.assign(unique_id=clips.index)
    reference, is_test = np.array([*map(reference_mfcc, clips.path)]), clips.is_test
    sound, own = {"sound": clips[["unique_id", "path"]]}, None
    for kind in clips.kind.unique():
        y, row = (clips.kind == kind).to_numpy(float), {}
        outcomes = clips[["unique_id", "member"]].assign(y=y)[~is_test]
        for mode in modes:
            fed = lf.simulate_risk(outcomes, sound, privacy=mode, encoders=encoders, cache=cache)
            row[mode] = auroc(y[is_test], fed.predict(clips[["unique_id"]][is_test]).risk.to_numpy())
        if own is None:
            own = fed.features(clips[["unique_id"]]).filter(like="channel").to_numpy(float)
        yield row | {"pooled": pooled(own, y, is_test), "pooled MFCC": pooled(reference, y, is_test)}


def main() -> None:
    """Print the mean and the worst AUROC over each set's classes."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--sets", nargs="+", choices=SETS, default=[*SETS])
    parser.add_argument("--privacy", nargs="+", default=["open", "secure-sum"])
    parser.add_argument("--mfcc", type=int, help="the encoder's number of MFCCs, in place of its default")
    asked = parser.parse_args()
    warnings.simplefilter("ignore", UserWarning)
    for name in asked.sets:
        clips = SETS[name](asked.folder.resolve())
        rows = measured(clips, asked.folder / "encodings", asked.privacy, asked.mfcc)
        sys.stdout.write(f"{name}\n{pd.DataFrame(rows).agg(['mean', 'min']).round(3)}\n")


if __name__ == "__main__":
    main()
