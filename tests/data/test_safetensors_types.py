"""The types of safetensors that numpy lacks."""

import json

import numpy as np
import pytest

from ledgerfed.data.modalities.imaging import image_network
from ledgerfed.data.safetensors import read_stored, read_tensors
from ledgerfed.errors import ConfigurationError
from ledgerfed.tasks.network.clients.public_set import read_public


def write(folder, kind: str, shape: list[int], data: bytes):
    header = json.dumps({"x": {"dtype": kind, "shape": shape, "data_offsets": [0, len(data)]}}).encode()
    (folder / "model.safetensors").write_bytes(len(header).to_bytes(8, "little") + header + data)
    return folder / "model.safetensors"


@pytest.mark.parametrize("read", [read_tensors, read_stored])
def test_bf16_becomes_the_same_numbers_in_float32(tmp_path, read) -> None:
    bits = np.array([0x3F80, 0xC049, 0x0001, 0x7F7F, 0xFF80, 0x7FC0], "<u2")
    found = read(write(tmp_path, "BF16", [2, 3], bits.tobytes()))["x"]
    assert found.dtype == np.float32
    np.testing.assert_array_equal(found, [[1, -3.140625, 2.0**-133], [255 * 2.0**120, -np.inf, np.nan]])
    assert read(write(tmp_path, "BF16", [], bits[:1].tobytes()))["x"] == 1
    assert read(write(tmp_path, "BF16", [0, 2], b""))["x"].shape == (0, 2)


@pytest.mark.parametrize("kind", ["F8_E4M3", "F8_E5M2", "F4", "C64"])
def test_another_type_is_named_and_the_file_is_not_called_damaged(tmp_path, kind) -> None:
    file = write(tmp_path, kind, [8], bytes(8))
    for read in (lambda: image_network.weights_hash(str(tmp_path)), lambda: read_public(file)):
        with pytest.raises(
            ConfigurationError, match=f"safetensors: the tensor 'x' has the type '{kind}'.*F32, F16 or BF16$"
        ):
            read()
