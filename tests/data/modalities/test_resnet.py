"""ResNet in numpy, against what timm computes from the same generated weights (`make test-timm`)."""

import json
from pathlib import Path

import numpy as np
import pytest
from support.risk.image_networks import IMAGE, generated_weights, write_network

from ledgerfed.data.modalities.imaging.resnet import ResNet
from ledgerfed.data.safetensors import read_tensors

OF_TIMM = json.loads((Path(__file__).parents[2] / "vectors/resnet.json").read_text())


@pytest.mark.parametrize("architecture", OF_TIMM)
def test_the_embedding_is_that_of_timm(architecture) -> None:
    found = ResNet(architecture, generated_weights(architecture))(IMAGE)
    assert found.dtype == np.float32
    np.testing.assert_allclose(found, OF_TIMM[architecture], rtol=1e-3, atol=1e-4)


def test_weights_of_half_precision_and_counters_are_read_as_float32(tmp_path) -> None:
    write_network(
        tmp_path, "any", {"count": np.array(7, np.int64), "half": np.array([[0.5, -2]], np.float16)}
    )
    found = read_tensors(tmp_path / "model.safetensors")
    assert {name: (v.dtype, v.tolist()) for name, v in found.items()} == {
        "count": (np.float32, 7.0),
        "half": (np.float32, [[0.5, -2.0]]),
    }
