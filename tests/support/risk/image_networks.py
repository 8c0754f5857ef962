"""Narrow ResNets with generated weights, as folders like those that timm publishes."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np

from ledgerfed.data.modalities.imaging.resnet import BLOCKS

CHANNELS = (4, 4, 6, 8)
IMAGE = np.sin(np.arange(45 * 45 * 3) ** 1.3).reshape(45, 45, 3).astype(np.float32)


def generated_weights(architecture: str, seed: int = 0) -> dict[str, np.ndarray]:
    """Return the weights of an architecture with `CHANNELS` in its stages, under timm's names."""
    rng, weights = np.random.RandomState(seed), {}  # this generator's stream never changes

    def layer(convolution: str, norm: str, before: int, after: int, size: int) -> None:
        weights[f"{convolution}.weight"] = rng.normal(0, 1 / size / before**0.5, (after, before, size, size))
        for part, low in (("weight", 0.5), ("bias", -0.3), ("running_mean", -0.5), ("running_var", 0.5)):
            weights[f"{norm}.{part}"] = rng.uniform(low, low + 1, after)

    layer("conv1", "bn1", 3, before := 64, 7)
    for stage, (blocks, inner) in enumerate(zip(BLOCKS[architecture], CHANNELS, strict=True), 1):
        shapes = [(inner, 3)] * 2 if architecture == "resnet18" else [(inner, 1), (inner, 3), (4 * inner, 1)]
        for name in (f"layer{stage}.{at}" for at in range(blocks)):
            if name.endswith(".0"):
                layer(f"{name}.downsample.0", f"{name}.downsample.1", before, shapes[-1][0], 1)
            for k, (after, size) in enumerate(shapes, 1):
                layer(f"{name}.conv{k}", f"{name}.bn{k}", before, after, size)
                before = after
    return {name: values.astype("<f4") for name, values in weights.items()}


def write_network(folder: Path, architecture: str, weights: dict[str, np.ndarray], size: int = 32) -> Path:
    """Write config.json and model.safetensors; return the folder."""
    listed, data = {}, bytearray()
    for name, values in weights.items():
        start = len(data)
        data += values.tobytes()
        kind = {"float32": "F32", "float16": "F16", "int64": "I64"}[values.dtype.name]
        listed[name] = {"dtype": kind, "shape": values.shape, "data_offsets": [start, len(data)]}
    header = json.dumps(listed).encode()
    header += b" " * (-len(header) % 8)
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "model.safetensors").write_bytes(len(header).to_bytes(8, "little") + header + data)
    trained = {"input_size": [3, size, size], "mean": [0.485, 0.456, 0.406], "std": [0.229, 0.224, 0.225]}
    (folder / "config.json").write_text(json.dumps({"architecture": architecture, "pretrained_cfg": trained}))
    return folder
