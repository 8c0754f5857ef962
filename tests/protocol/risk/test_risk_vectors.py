"""The pinned bytes of rules 4 and 7 are what docs/protocol/newton.md says, computed here a second time."""

from __future__ import annotations

import json
import struct
from fractions import Fraction

import pytest
from support.histories.second_verifier import second_verifier

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.newton import decode_newton

ONE = 1 << 16


def raw(text: str) -> bytes:
    return bytes.fromhex(text[2:])


def test_a_payload_is_its_summary_before_its_information(pinned, golden):
    second = second_verifier()
    for index, row in enumerate(pinned("newton")["payloads"]):
        summary = row["summary"].encode()
        payload = b"LFN1" + struct.pack("<H", len(summary)) + summary + raw(row["information"])
        assert (payload, second.H(payload)) == (raw(row["payload"]), raw(row["update_hash"]))
        assert second.canonical(json.loads(summary)) == summary
        opening = golden.risk_round().evidence.openings[index]
        assert decode_newton(payload, opening) == golden.newton_update(index)


def test_the_configuration_names_rules_4_and_holds_the_basis(pinned):
    vector, second = pinned("newton"), second_verifier()
    basis, config = (vector[name]["text"].encode() for name in ("basis", "configuration"))
    assert [second.H(basis), second.H(config)] == [raw(vector[n]["hash"]) for n in ("basis", "configuration")]
    told = json.loads(config)
    assert (told["rules"], told["exchange"], second.canonical(told["basis"])) == (4, "newton", basis)
    assert FederationConfig.from_bytes(config).risk == RiskBasis.from_bytes(basis)


def test_verdicts_weights_and_votes_of_the_decided_round_follow_the_page(pinned, golden):
    manifest = json.loads(pinned("risk_round")["manifest"])
    verdicts, fit = manifest["verdicts"], manifest["fit"]
    refusals = ["V8:contradicts", "V5:too-few-events", "V5:inconsistent-information"]
    assert [verdict["reason"] for verdict in verdicts] == ["admitted"] * 4 + refusals
    influence, median_cases = 3 * ONE // 4, 110  # three good rounds of four; the five that pass V1 to V6
    cap = 2 * ONE * median_cases // 900
    weights = [influence, influence, cap * influence >> 16, influence // 2, 0, 0, 0]
    assert [verdict["weight"] for verdict in verdicts] == weights
    assert (fit["ridge"], fit["design_effect"]) == ([2 * ONE, 7 * ONE], ONE + 1000)
    assert verdicts[6]["measures"]["information"] == int(Fraction(50, Fraction(60 * 2, 4)) * ONE)
    assert Manifest.from_bytes(pinned("risk_round")["manifest"].encode()).fit.cases == 1230


def test_under_rules_7_a_large_claim_counts_up_to_the_common_limit(pinned):
    verdicts = json.loads(pinned("risk_round_7")["manifest"])["verdicts"]
    cases, influence = [verdict["measures"]["samples"] for verdict in verdicts[:5]], 3 * ONE // 4
    usual = [min(ONE, 2 * ONE * 110 // n) * influence >> 16 for n in cases]
    limit = 4 * sum(map(int.__mul__, usual, cases)) // influence - (sum(cases) - 9000)
    full = [influence, influence, ONE * limit // 9000 * influence >> 16, influence, influence]
    assert [verdict["weight"] for verdict in verdicts[:5]] == [*full[:3], influence // 2, 0]
    assert second_verifier().full_weights(cases, [influence] * 5, usual) == full
    assert usual[2] < full[2] < influence


@pytest.mark.parametrize("name", ["risk_round", "risk_round_7"])
def test_the_second_verifier_finds_the_model_and_fit_of_the_decided_round(pinned, name):
    vector, second = pinned(name), second_verifier()
    config, evidence, manifest = (
        second.document(vector[name].encode()) for name in ("configuration", "evidence", "manifest")
    )
    blobs = {second.H(blob): blob for blob in map(raw, (vector["base_model"], *vector["payloads"]))}
    openings = {item["index"]: item for item in evidence["openings"]}
    found = second.newton_step({}, config, manifest, openings, blobs)
    assert found == (second.H(raw(vector["model"])), manifest["fit"])
    assert manifest["fit"]["step"] > ONE // 100
