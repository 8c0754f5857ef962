"""Holds the image networks to timm's own results: `make test-timm`.

It downloads two published networks. With --write, it renews the embeddings in tests/vectors/resnet.json.
"""

import json
import sys
import tempfile
from pathlib import Path

import numpy as np
import timm
import torch
from support.risk.image_networks import CHANNELS, IMAGE, generated_weights, write_network

from ledgerfed.data.modalities.imaging import image_network

VECTORS = Path(__file__).parents[2] / "vectors/resnet.json"


def embedded(model: torch.nn.Module, image: np.ndarray) -> np.ndarray:
    with torch.inference_mode():
        return model.eval()(torch.tensor(image).permute(2, 0, 1)[None])[0].numpy()


def check(network: str, model: torch.nn.Module) -> None:
    described = image_network.description(network)
    run, length = image_network.load(network, described["architecture"], described["size"])
    image = np.random.default_rng(0).normal(size=(described["size"], described["size"], 3)).astype(np.float32)
    theirs = embedded(model, image)
    difference = np.abs(run(image) - theirs).max() / np.abs(theirs).max()
    sys.stdout.write(f"{described['architecture']}: {length} values, relative difference {difference:.1e}\n")
    assert difference < 1e-4


def narrow(architecture: str) -> list[float]:
    model = timm.create_model(architecture, channels=CHANNELS, num_classes=0)
    model.load_state_dict({name: torch.tensor(w) for name, w in generated_weights(architecture).items()})
    return [float(f"{value:.6g}") for value in embedded(model, IMAGE)]


def main() -> None:
    for network in ("timm/resnet18.a1_in1k", "timm/resnet50.a1_in1k"):
        check(network, timm.create_model(f"hf-hub:{network}", pretrained=True, num_classes=0))
    for architecture in ("mobilenetv3_small_050", "vit_tiny_patch16_224"):
        model = timm.create_model(architecture)
        with tempfile.TemporaryDirectory() as folder:
            weights = {name: values.numpy() for name, values in model.state_dict().items()}
            write_network(Path(folder), architecture, weights, 224)
            model.reset_classifier(0)
            check(folder, model)
    found = {architecture: narrow(architecture) for architecture in ("resnet18", "resnet50")}
    if "--write" in sys.argv:
        VECTORS.write_text(json.dumps(found) + "\n")
    for architecture, kept in json.loads(VECTORS.read_text()).items():
        np.testing.assert_allclose(found[architecture], kept, rtol=1e-3, atol=1e-4)


if __name__ == "__main__":
    main()
