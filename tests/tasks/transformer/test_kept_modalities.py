"""A Transformer's successor keeps the modalities that its proposer lacks; describing it needs no PyTorch."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.settings_file import read_study_settings, write_founder
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.proposal import Request
from ledgerfed.node.runtime.storage.member_record import MemberData
from ledgerfed.tasks.forecast.founding import with_encodings
from ledgerfed.tasks.transformer.founding import EARLIER, linear_basis, transformer_founder, used_places
from ledgerfed.tasks.transformer.inputs import inputs_for


def described(task, modality, **options):
    """Return the Transformer that a member with one modality proposes, by way of its settings' file."""
    file, tell = Path(f"{modality}.toml"), CallbackReporter(lambda _: None)
    request = Request(
        file=file,
        source=Source("y.csv"),
        name="s",
        members=4,
        modalities={modality: f"{modality}.csv"},
        client=OwnClient("transformer"),
        options={"inputs": task, **options},
    )
    founder, encodings = transformer_founder(request)
    write_founder(file, founder, encodings=encodings, of_study=True)
    founder = read_study_settings(file, "s", 4, 4)
    linear = founder.inputs if task == "risk" else with_encodings(founder, founder.inputs)
    builtin = inputs_for(task).describe(Path(), replace(founder, decisions=linear), tell)
    inputs_for(task).check(Path(), builtin, MemberData(founder.source, modalities=used_places(founder)), tell)
    return builtin


@pytest.mark.slow
@pytest.mark.parametrize("task", ["risk", "forecast"])
def test_the_successor_has_both_modalities(task, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    a, b, noise = np.random.default_rng(0).normal(size=(3, 300))
    if task == "risk":
        keys, y, options = {"unique_id": range(300)}, (noise > 0).astype(int), {"publish_units": True}
    else:
        keys, y, options = {"ds": pd.date_range("2024", periods=300)}, 99 + 9 * np.roll(a + b, 1) + noise, {}
    for name, values in {"y": y, "labs": a, "vitals": b}.items():
        pd.DataFrame({**keys, name: values}).to_csv(f"{name}.csv", index=False)
    first = described(task, "labs", **options)
    second = linear_basis(described(task, "vitals", **options, **{EARLIER: first}))
    assert {one.name for one in second.encodings} == {"labs", "vitals"}
    assert linear_basis(first).encodings[0] in second.encodings
