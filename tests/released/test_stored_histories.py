"""Audit bundles that released commits wrote verify, each under the rules that decided it."""

import json
import random
from dataclasses import replace

import pytest
from released.archives import (
    RELEASES,
    WITH_HISTORIES,
    demo_bundle,
    files_of,
    histories,
    history_file,
    repacked,
)
from support.harness.node_processes import called
from support.histories.second_verifier import second_verifier

from ledgerfed.audit import steps
from ledgerfed.audit.report import Status
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.protocol import versions
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.versions import CONTRACT_1, CONTRACT_2

STORED = [(r, name[:-4]) for r in WITH_HISTORIES for name in sorted(histories(r)) if name.endswith(".zip")]
PLACES = 13


@pytest.mark.ci
@pytest.mark.parametrize(("release", "name"), STORED)
def test_a_stored_history_verifies_with_the_rounds_that_its_release_reported(release, name, tmp_path):
    report = verify_bundle(history_file(release, name, tmp_path))
    unproved = [PLACES] if release == "80fc69b" else []  # its bundles had no proofs of blocks
    assert [step.number for step in report.steps if step.status is not Status.PASS] == unproved
    then = json.loads(histories(release)[f"{name}.json"])
    now = report.document()["rounds"]
    assert [{key: new[key] for key in old} for old, new in zip(then, now, strict=True)] == then


@pytest.mark.parametrize(("release", "name"), STORED)
def test_the_second_verifier_accepts_it_too(release, name, tmp_path):
    said = list(second_verifier().verify(history_file(release, name, tmp_path)))
    assert ("PASS", "each model is what the certified weights make of the updates, bit for bit") in said


@pytest.mark.parametrize(
    ("release", "name", "rule", "step"),
    [
        ("80fc69b", "spoilt_round", "fair_turns", 6),
        ("80fc69b", "newcomer", "influence_grows", 11),
        ("80fc69b", "fault_heard_again", "voids_scores", 9),
        ("80fc69b", "long_force_window", "calls_name_history", 4),
        ("f92c6ee", "fault_in_a_spoilt_round", "fair_turns", 6),
        ("f92c6ee", "newcomer", "influence_grows", 11),
    ],
)
def test_it_fails_under_the_other_releases_rule(release, name, rule, step, tmp_path, monkeypatch):
    own = CONTRACT_1 if release == "80fc69b" else CONTRACT_2
    if hasattr(own, rule):
        monkeypatch.setattr(steps, "contract_of", lambda *_: replace(own, **{rule: not getattr(own, rule)}))
        monkeypatch.setattr(steps, "contract_code_hash", lambda config, _: CODE_HASH(config, own))
        monkeypatch.setattr(steps, "contract_source", str)
    else:
        swapped = replace(own.rules, **{rule: not getattr(own.rules, rule)})
        for module in ("consensus.round_input", "audit.round_checks"):
            monkeypatch.setattr(f"ledgerfed.{module}.rules_of", lambda *_: swapped)
    assert verify_bundle(history_file(release, name, tmp_path)).failure.number == step


CODE_HASH = steps.contract_code_hash


@pytest.fixture(params=RELEASES)
def bundle(request, tmp_path):
    path = tmp_path / "round-0003.zip"
    path.write_bytes(demo_bundle(request.param))
    return path


@pytest.mark.ci
def test_the_demonstrations_bundle_verifies_without_a_flag(bundle):
    ended = called("audit", "verify", str(bundle), "--json")
    assert (ended.code, len(ended.document["rounds"])) == (0, 3)


def test_a_changed_byte_is_refused(bundle):
    whole = bundle.read_bytes()
    for place in random.Random(0).sample(range(len(whole)), 60):
        bundle.write_bytes(whole[:place] + bytes([whole[place] ^ 1]) + whole[place + 1 :])
        assert not verify_bundle(bundle).passed, place


def test_a_changed_event_is_refused_though_the_digests_fit(bundle):
    chain = json.loads(files_of(bundle)["chain.json"])
    seal, other = next(e for e in chain["events"] if e["name"] == "Sealed"), chain["events"][5]["member"]
    assert seal["relayer"] != other
    seal["relayer"] = other  # the transcript does not hold it, only the rule of turns does
    failure = verify_bundle(repacked(bundle, {"chain.json": canonical_json(chain)})).failure
    assert (failure.number, "in the turn of" in failure.found) == (6, True)


def test_events_of_the_first_format_stand_in_the_order_of_their_logs(tmp_path):
    bundle = history_file("80fc69b", "rule_krum", tmp_path)
    chain = json.loads(files_of(bundle)["chain.json"])
    chain["events"][0]["log_index"] = 7
    assert "chain order" in verify_bundle(repacked(bundle, {"chain.json": canonical_json(chain)})).verdict


@pytest.mark.parametrize(
    "manifest", [{"format": versions.BUNDLE.named(versions.BUNDLE.version + 1)}, {"protocol": "LFR-3"}]
)
def test_a_bundle_of_a_later_release_asks_for_an_upgrade(bundle, manifest):
    ended = called("audit", "verify", str(repacked(bundle, {"sums.bin": b"?"}, **manifest)))
    assert (ended.code, "upgrade ledgerfed" in ended.out) == (3, True)


def test_later_rules_ask_for_an_upgrade(bundle):
    config = json.loads(files_of(bundle)["config.json"]) | {"rules": versions.RULES.version + 1, "task": "x"}
    report = verify_bundle(repacked(bundle, {"config.json": canonical_json(config)}))
    assert "upgrade ledgerfed" in report.verdict
