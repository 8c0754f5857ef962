"""A certified model as a safetensors file."""

from __future__ import annotations

from types import SimpleNamespace

import numpy as np
import pytest

from ledgerfed.data.safetensors import read_metadata, read_stored
from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.model import vector_model
from ledgerfed.protocol.network.basis import DTYPES
from ledgerfed.protocol.network.vector import no_shards
from ledgerfed.tasks.network.clients.clients import found
from ledgerfed.tasks.network.clients.export import safetensors_pieces, write_safetensors

ARRAYS = {
    "größe": np.array(-3),
    "empty": np.zeros((0, 4), np.float32),
    "weight": np.arange(-10, 11, dtype=np.float32).reshape(3, 7) / 8,
    **{dtype: np.array([0, 1, 100]).astype(dtype) for dtype in DTYPES},
}


def genesis():
    client = SimpleNamespace(get_parameters=lambda config: list(ARRAYS.values()), parameter_names=ARRAYS)
    basis, shards = found(client, builtin="{}", shard_size=8)
    model = vector_model(bytes(32), 0, basis.size, basis.initial)
    return basis, model, {keccak(shard): shard for shard in shards}.__getitem__


def listed(arrays):
    return {name: (array.dtype, array.shape, array.tolist()) for name, array in arrays.items()}


def test_the_file_has_every_tensor_in_its_type_with_hash_and_round(tmp_path):
    basis, model, read = genesis()
    write_safetensors(tmp_path / "w", basis, model, read, round_number=4)
    data = (tmp_path / "w").read_bytes()
    assert listed(read_stored(tmp_path / "w")) == listed(ARRAYS)
    assert read_metadata(tmp_path / "w") == {
        "builtin": "{}",
        "model_hash": to_hex(model.hash()),
        "round": "4",
    }
    assert data == b"".join(safetensors_pieces(basis, model, read, round_number=4))


def test_a_missing_shard_leaves_the_old_file_and_a_missing_folder_is_one_line(tmp_path):
    basis, model, read = genesis()
    (tmp_path / "w").write_text("old")
    with pytest.raises(NotFoundError):
        write_safetensors(tmp_path / "w", basis, model, no_shards)
    assert [file.read_text() for file in tmp_path.iterdir()] == ["old"]
    with pytest.raises(StoreError, match="cannot be written: No such file"):
        write_safetensors(tmp_path / "none" / "w", basis, model, read)


@pytest.mark.slow
@pytest.mark.torch
def test_the_safetensors_library_reads_it(tmp_path):
    from safetensors import safe_open
    from safetensors.numpy import load_file
    from safetensors.torch import load_file as load_torch

    write_safetensors(tmp_path / "w", *genesis(), round_number=4)
    assert listed(load_file(tmp_path / "w")) == listed(ARRAYS)
    assert listed({name: one.numpy() for name, one in load_torch(tmp_path / "w").items()}) == listed(ARRAYS)
    with safe_open(tmp_path / "w", "numpy") as file:
        assert file.metadata()["round"] == "4"
