"""Runs five of Flower's examples under Flower and under ledgerfed, and compares the models that they save.

    make bench-flower FLOWER_REPOSITORY=/path/to/flower

No line of an example changes. `flower_stand_ins/` replaces the libraries that download its data, and seeds
its calls, so both runs have the same first weights, data and batches. It prints Markdown, and progress to
stderr. docs/measurements/networks.md has the method.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
import warnings
from collections.abc import Iterator, Mapping, Sequence
from contextlib import chdir, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final
from unittest import mock

import flower_examples_data as data
import numpy as np

import ledgerfed as lf
from ledgerfed.protocol.score import ONE

HERE: Final = Path(__file__).resolve().parent
MEMBERS: Final = 4
MODEL: Final = "google/bert_uncased_L-2_H-128_A-2"
"""BERT-Tiny from its authors; the example names a converted copy of it."""
DOWNLOAD: Final = f"""
from huggingface_hub import snapshot_download
print(snapshot_download({MODEL!r}, allow_patterns=["*.json", "*.txt", "*.safetensors"]))
"""
TEST_ROWS_IN_ROUNDS: Final = 500
"""What a ServerApp evaluates after each round, which changes no model. The last model gets all test rows."""
QUIET: Final = {
    "FLWR_TELEMETRY_ENABLED": "0",
    "FLWR_DISABLE_UPDATE_CHECK": "1",
    "WANDB_MODE": "disabled",
    "WANDB_ERROR_REPORTING": "false",
    "HF_HUB_DISABLE_TELEMETRY": "1",
    "TOKENIZERS_PARALLELISM": "false",
    "OMP_NUM_THREADS": "1",
    "CUDA_VISIBLE_DEVICES": "",
}


@dataclass(frozen=True, slots=True)
class Example:
    """An example's folder, which asks for `dataset` and gets `rows` training rows of `splits`."""

    name: str
    dataset: str = ""
    splits: data.Splits | None = None
    rows: int | None = None
    run_config: Mapping[str, Any] = field(default_factory=dict)
    needs_older_flower: bool = False


# Every member trains in every round: Flower and ledgerfed would draw different ones.
EXAMPLES: Final = (
    Example("quickstart-numpy"),
    Example("quickstart-sklearn", "hitorilabs/iris", data.iris),
    Example(
        "quickstart-pytorch", "uoft-cs/cifar10", data.fashion_mnist_as_cifar, 12_000, {"learning-rate": 0.01}
    ),
    Example(
        "quickstart-huggingface",
        "stanfordnlp/imdb",
        data.review_sentences,
        4000,
        {"model-name": MODEL, "fraction-train": 1.0},
    ),
    Example(
        "advanced-pytorch",
        "zalando-datasets/fashion_mnist",
        data.fashion_mnist,
        4000,
        {"fraction-train": 1.0},
        needs_older_flower=True,
    ),
)


@dataclass(frozen=True, slots=True)
class Bench:
    """One example's copy in `scratch`; `python` has Flower, and the folder `older` an earlier version."""

    example: Example
    scratch: Path
    python: Path
    older: Path
    run_config: Mapping[str, Any]

    @property
    def app(self) -> Path:
        return self.scratch / self.example.name

    def environment(self, seed: int) -> dict[str, str]:
        paths = [HERE / "flower_stand_ins", *[self.older] * self.example.needs_older_flower]
        own = {"EXAMPLES_DATA": str(self.scratch / "data"), "EXAMPLES_SEED": str(seed)}
        return {**QUIET, **own, "PYTHONPATH": os.pathsep.join(map(str, paths))}

    def call(self, *arguments: object, seed: int = 0, cwd: Path | None = None) -> str:
        """Return the last line that Flower's interpreter prints; SystemExit: it fails."""
        done = subprocess.run(
            [self.python, *map(str, arguments)],
            env=os.environ | self.environment(seed),
            cwd=cwd or self.scratch,
            capture_output=True,
            text=True,
            check=False,
        )
        if done.returncode:
            raise SystemExit(f"{done.stderr[-4000:]}\n{self.example.name} failed under {self.python}")
        return done.stdout.strip().rpartition("\n")[2]

    def under_flower(self, seed: int, run: Path) -> None:
        script = HERE / "flower_examples_runtime.py"
        self.call(script, self.app, MEMBERS, json.dumps(self.run_config), seed=seed, cwd=run)

    def under_ledgerfed(self, seed: int, run: Path) -> tuple[int, int, int]:
        """Return how many updates were not admitted, how many were clipped, and how many were due."""
        environment = mock.patch.dict(os.environ, self.environment(seed))
        with chdir(run), environment, warnings.catch_warnings(record=True) as heard, held_back(run / "log"):
            warnings.simplefilter("always")
            fed = lf.simulate_network(
                self.app, members=MEMBERS, run_config=self.run_config, python=self.python
            )
        for warning in heard:
            tell(f"  {warning.message}")
        admitted = [verdict for one in fed.manifests() for verdict in one.verdicts if verdict.admitted]
        due = MEMBERS * fed.manifests()[-1].round
        return due - len(admitted), sum(dict(one.measures)["clipping"] < ONE for one in admitted), due


@contextmanager
def held_back(log: Path) -> Iterator[None]:
    """Let what the app's worker prints go to a file, and show its end only after a failure."""
    terminal = os.dup(2)
    try:
        with log.open("wb") as file:
            os.dup2(file.fileno(), 2)
            yield
    except Exception:
        os.write(terminal, log.read_bytes()[-4000:])
        raise
    finally:
        os.dup2(terminal, 2)
        os.close(terminal)


def tell(line: str) -> None:
    sys.stderr.write(f"{line}\n")


def measured(bench: Bench, fashion_mnist: Path, seeds: Sequence[int]) -> str:
    """Return an example's row of the table."""
    example, runs, counts = bench.example, [], []
    files = bench.scratch / "data" / example.dataset
    packages = Path(bench.call("-c", "import sysconfig; print(sysconfig.get_path('purelib'))"))
    splits = None if example.splits is None else example.splits(data.Sources(fashion_mnist, packages))
    for seed in seeds:
        if splits is not None:
            data.write_split(files / "train.npz", splits[0], example.rows, seed)
            data.write_split(files / "test.npz", splits[1], TEST_ROWS_IN_ROUNDS)
        theirs, ours = (Path(tempfile.mkdtemp(dir=bench.scratch)) for _ in range(2))
        began = time.monotonic()
        tell(f"{example.name}, seed {seed}: Flower")
        bench.under_flower(seed, theirs)
        tell(f"{example.name}, seed {seed}: ledgerfed (Flower took {time.monotonic() - began:.0f} s)")
        counts.append(bench.under_ledgerfed(seed, ours))
        runs += theirs, ours
    if splits is not None:
        data.write_split(files / "test.npz", splits[1])
    tell(f"{example.name}: scoring {len(runs)} models")
    scores = bench.call(HERE / "flower_examples_scores.py", bench.app, json.dumps(bench.run_config), *runs)
    flower, ledgerfed = np.reshape(json.loads(scores), (-1, 2)).T
    version = bench.call("-c", "import flwr; print(flwr.__version__)")
    digits = 3 if splits is None else 1
    each = (", ".join(f"{score:.{digits}f}" for score in one) for one in (flower, ledgerfed))
    difference = f"{(ledgerfed - flower).mean():+.{digits}f}"
    cells = example.name, version, *each, difference, " / ".join(map(str, np.sum(counts, axis=0)))
    return f"| {' | '.join(cells)} |"


def table(given: argparse.Namespace, examples: Path) -> Iterator[str]:
    yield "| example | flwr | Flower | ledgerfed | mean difference | updates not admitted / clipped / all |"
    yield "|---|---|---|---|---|---|"
    for example in EXAMPLES:
        if example.name in given.examples:
            with tempfile.TemporaryDirectory() as scratch:
                config = dict(example.run_config)
                bench = Bench(example, Path(scratch), given.python.absolute(), given.older.absolute(), config)
                shutil.copytree(examples / example.name, bench.app)
                if "model-name" in config:  # as a folder, since each call of the app would ask the hub again
                    config["model-name"] = bench.call("-c", DOWNLOAD)
                yield measured(bench, given.fashion_mnist, given.seeds)


def main() -> None:
    names = [example.name for example in EXAMPLES]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("repository", type=Path, help="a checkout of Flower's repository, or its examples")
    parser.add_argument("--python", type=Path, required=True, help="has Flower and what the examples need")
    parser.add_argument("--older", type=Path, required=True, help="a folder with flwr 1.27 and wandb")
    parser.add_argument("--fashion-mnist", type=Path, default=Path("/usr/share/datasets/fashion-mnist"))
    parser.add_argument("--examples", nargs="+", choices=names, default=names, metavar="NAME")
    parser.add_argument("--seeds", nargs="+", type=int, default=[0, 1, 2])
    given = parser.parse_args()
    examples = given.repository / "examples" if (given.repository / "examples").is_dir() else given.repository
    for name in given.examples:
        if not (examples / name / "pyproject.toml").is_file():
            parser.error(f"{examples} has no {name}; name a checkout of https://github.com/adap/flower")
    needs_images = any("pytorch" in name for name in given.examples)
    if needs_images and not (given.fashion_mnist / "train-images-idx3-ubyte.gz").is_file():
        remedy = "install Debian's dataset-fashion-mnist, or name its four files' folder with --fashion-mnist"
        parser.error(f"{given.fashion_mnist} has no Fashion-MNIST; {remedy}")
    for line in table(given, examples):
        sys.stdout.write(f"{line}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
