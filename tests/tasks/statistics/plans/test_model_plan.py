"""A plan cannot show other risks or patients as those of its certified model."""

import tomllib
from base64 import b64encode

import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.risk.basis import Column, RiskBasis
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.sdk.drafting.plan_reading import read_plan
from ledgerfed.sdk.drafting.plan_writing import merge_plan, write_plan
from ledgerfed.tasks.statistics.plans.model_plan import CLUSTER, INPUTS, model_columns, model_validation
from ledgerfed.tasks.statistics.plans.planning import make_plan, require_derivable
from ledgerfed.tasks.statistics.plans.successor import as_written


def certified(weights=b"weights", horizon="30 days"):
    basis = RiskBasis("y", (Encoding("labs", "static", {}),), (Column("labs", "x", "0", "1"),), horizon)
    federation = Federation(1, b"\1" * 20)
    manifest = {"model": to_hex(keccak(weights)), "round": 3, **federation.document()}
    return CertifiedModel(
        study="stroke",
        federation=federation,
        round=3,
        hash=keccak(weights),
        configuration=canonical_json({"basis": basis.document()}).decode(),
        manifest=canonical_json(manifest).decode(),
        encoded=b64encode(weights).decode(),
    )


def plan_of(model, keys=(), columns=(), inputs=()):
    analyses = [INPUTS | dict(inputs), model_validation(model.basis, dict(keys))]
    return make_plan(
        analyses, model_columns(model.basis) | dict(columns), risk_model=model, cluster_col=CLUSTER
    )


@pytest.mark.parametrize("length", [1, 254, 255, 256])
def test_the_models_bytes_come_back(length):
    assert certified(bytes(range(length))).model_bytes == bytes(range(length))


@pytest.mark.parametrize("horizon", ["", "30 days", "0.3", "48h", "1h 30min"])
def test_a_site_and_a_successor_take_the_plan_of_any_horizon(horizon):
    plan = plan_of(certified(horizon=horizon))
    require_derivable(plan)
    assert as_written(plan).finished() == plan


def test_the_form_of_a_draft_keeps_the_model_and_its_columns():
    plan = plan_of(certified())
    choices = read_plan(tomllib.loads(as_written(plan).text()), None)
    assert merge_plan(write_plan(choices, None), None).finished() == plan


@pytest.mark.parametrize(
    "change",
    [
        {"keys": {"trained": None}},
        {"keys": {"horizon": 10}},
        {"columns": {"in_training": {"expression": "y * 0", "range": [0, 1]}}},
        {"columns": {"model_risk": {"expression": "y / 2", "range": [0, 1]}}},
        {"inputs": {"subset": "y == 1"}},
    ],
)
def test_a_changed_plan_is_refused(change):
    with pytest.raises(InvalidValueError, match="keep what"):
        plan_of(certified(), **change)
