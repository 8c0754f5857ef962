"""Finds a pretrained timm network and runs it: a plain ResNet in numpy, any other through timm and PyTorch.

A network is a folder with config.json and model.safetensors. One that is named as on the Hugging Face Hub is
downloaded once. Neither file holds code, so a founder's choice of a network runs none on a member's machine.
"""

from __future__ import annotations

import hashlib
import json
import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.modalities.file_table import optional
from ledgerfed.modalities.hub import download, user_cache
from ledgerfed.models.resnet import BLOCKS, ResNet
from ledgerfed.models.safetensors import Singles, read_tensors

VARIABLE: Final = "LEDGERFED_NETWORKS"
"""The environment variable with the folder that keeps networks by name; by default in the user's cache."""
_NAME: Final = re.compile(r"\w[\w.-]*/\w[\w.-]*", re.ASCII)

Network = Callable[[Singles], Singles]
"""From a normalised image [size, size, 3] to its embedding."""


def description(network: str) -> dict[str, Any]:
    """Return the `architecture` of a network, and `size`, `mean` and `std` of its training images."""
    file = _file(network, "config.json")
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
    file = _file(network, "model.safetensors")
    _tensors(file)
    with file.open("rb") as data:
        return hashlib.file_digest(data, "sha256").hexdigest()


def load(network: str, architecture: str, size: int) -> tuple[Network, int]:
    """Return a network for images of `size` by `size` pixels, and the length of its embeddings."""
    file = _file(network, "model.safetensors")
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
    except InvalidValueError as error:
        raise ConfigurationError(
            f"{file} holds no weights that ledgerfed can read ({error}); delete it, and get it again"
        ) from error


def _file(network: str, name: str) -> Path:
    """Return the path of a network's file, which is downloaded if need be."""
    given = Path(os.path.expanduser(network), name)
    if os.path.isfile(given):
        return given
    if not _NAME.fullmatch(network):
        raise InvalidValueError(
            f"the network {network!r} is no folder with a {name}; give one, or a name such as "
            "timm/resnet18.a1_in1k"
        )
    from filelock import FileLock

    file = Path(os.environ.get(VARIABLE) or user_cache() / "networks", network, name)
    if file.is_file():
        return file
    try:
        file.parent.mkdir(parents=True, exist_ok=True)
        with FileLock(file.with_suffix(".lock")):  # the nodes of one machine share the folder
            if not file.is_file():
                remedy = f"Check the name and try again, or download the file elsewhere to {file}"
                download(network, "main", name, file.with_suffix(".part"), lambda _: None, remedy)
                file.with_suffix(".part").replace(file)
    except OSError as error:
        raise ConfigurationError(
            f"cannot keep {network} in {file.parent}: {error.strerror}; set {VARIABLE} to another folder"
        ) from error
    return file
