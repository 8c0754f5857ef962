"""Finds a pretrained timm network and runs it: a plain ResNet in numpy, any other through timm and PyTorch.

A network is a folder with config.json and model.safetensors. One that is named as on the Hugging Face Hub is
downloaded once. Neither file holds code, so a founder's choice of a network runs none on a member's machine.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np

from ledgerfed.data.modalities.file_table import optional
from ledgerfed.data.modalities.hub import sha256_of
from ledgerfed.data.modalities.imaging.network_folders import CONFIG, WEIGHTS, keep
from ledgerfed.data.modalities.imaging.resnet import BLOCKS, ResNet
from ledgerfed.data.safetensors import Singles, TensorTypeError, read_tensors
from ledgerfed.errors import ConfigurationError, InvalidValueError

Network = Callable[[Singles], Singles]
"""From a normalised image [size, size, 3] to its embedding."""


def description(network: str) -> dict[str, Any]:
    """Return the `architecture` of a network, and `size`, `mean` and `std` of its training images."""
    file = _file(network, CONFIG)
    try:
        config = json.loads(file.read_bytes())
        trained = config.get("pretrained_cfg", config)
        return {
            "architecture": config["architecture"],
            "size": trained["input_size"][-1],
            "mean": trained["mean"],
            "std": trained["std"],
        }
    except (OSError, ValueError, LookupError, TypeError, AttributeError) as error:
        raise InvalidValueError(
            f"{file} describes no network of timm ({error!r}); set network to one such as "
            "timm/resnet18.a1_in1k"
        ) from error


def weights_hash(network: str) -> str:
    """Return the SHA-256 of a network's model.safetensors, in hexadecimal."""
    file = _file(network, WEIGHTS)
    _tensors(file)
    return sha256_of(file)


def load(network: str, architecture: str, size: int) -> tuple[Network, int]:
    """Return a network for images of `size` by `size` pixels, and the length of its embeddings."""
    file = _file(network, WEIGHTS)
    weights = _tensors(file)
    try:
        run = ResNet(architecture, weights) if architecture in BLOCKS else _of_timm(architecture, weights)
        return run, len(run(np.zeros((size, size, 3), np.float32)))
    except (KeyError, ValueError, RuntimeError, AssertionError) as error:
        raise InvalidValueError(
            f"{file} does not run as {architecture} on images of {size} pixels "
            f"({' '.join(str(error).split())[:120]}); leave out architecture and size, or set another network"
        ) from error


def _of_timm(architecture: str, weights: dict[str, Singles]) -> Network:
    if not re.fullmatch(r"\w+", architecture, re.ASCII):  # timm takes "hf-hub:..." for a place to load from
        raise ValueError("that is no name of an architecture")
    timm, torch = (optional(module, f"the architecture {architecture}") for module in ("timm", "torch"))
    model = timm.create_model(architecture, pretrained=False, num_classes=0).eval()
    model.load_state_dict({name: torch.tensor(np.array(weights[name])) for name in model.state_dict()})

    def run(image: Singles) -> Singles:
        with torch.inference_mode():
            return np.asarray(model(torch.tensor(image).permute(2, 0, 1)[None])[0].numpy())

    return run


def _tensors(file: Path) -> dict[str, Singles]:
    try:
        return read_tensors(file)
    except TensorTypeError as error:
        raise ConfigurationError(f"{file}: {error}") from error
    except InvalidValueError as error:
        raise ConfigurationError(
            f"{file} holds no weights that ledgerfed can read ({error}); delete it, and get it again"
        ) from error


def _file(network: str, name: str) -> Path:
    """Return the path of a network's file, which is downloaded if need be."""
    return keep(network, "", (name,)).folder / name
