"""Scores the models that Flower's examples saved, under Flower's interpreter, for `flower_examples.py`.

    python flower_examples_scores.py FOLDER RUN_CONFIG_AS_JSON RUN_DIRECTORY...

It prints a JSON list with each run's accuracy in % on the test split, by the example's own code.
"""

from __future__ import annotations

import json
import sys
from pathlib import Path

import numpy as np
from datasets import load_dataset


def quickstart_pytorch(run: Path, config: dict) -> float:
    from pytorchexample import task

    return 100 * task.test(_loaded(task.Net(), run), task.load_centralized_dataset(), "cpu")[1]


def advanced_pytorch(run: Path, config: dict) -> float:
    from pytorch_example import task

    test = load_dataset("zalando-datasets/fashion_mnist", "test").with_transform(task.apply_eval_transforms)
    return 100 * task.test(_loaded(task.Net(), run), task.DataLoader(test, 256), "cpu")[1]


def quickstart_huggingface(run: Path, config: dict) -> float:
    from huggingface_example import task

    tokenizer = task.AutoTokenizer.from_pretrained(config["model-name"])
    test = load_dataset("stanfordnlp/imdb", "test").map(lambda rows: tokenizer(rows["text"]), batched=True)
    collate = task.DataCollatorWithPadding(tokenizer)
    batches = task.DataLoader(test.remove_columns("text"), 64, collate_fn=collate)
    return 100 * task.test_fn(_loaded(task.get_model(config["model-name"]), run), batches, "cpu")[1]


def quickstart_sklearn(run: Path, config: dict) -> float:
    import joblib
    from sklearnexample import task

    test = load_dataset("hitorilabs/iris", "test").with_format("pandas")[:]
    return 100 * joblib.load(run / "logreg_model.pkl").score(test[task.FEATURES].to_numpy(), test["species"])


def quickstart_numpy(run: Path, config: dict) -> float:
    """Return the model's one value: this example adds random numbers to it, and has no accuracy."""
    with np.load(run / "final_model.npz") as file:
        return file["arr_0"].item()


def _loaded(net, run: Path):
    import torch

    net.load_state_dict(torch.load(run / "final_model.pt"))
    return net


if __name__ == "__main__":
    folder, config, *runs = sys.argv[1:]
    sys.path.insert(0, folder)
    score = globals()[Path(folder).name.replace("-", "_")]
    sys.stdout.write(json.dumps([score(Path(run), json.loads(config)) for run in runs]))
