"""The audit of a network federation: shards in a bundle, the replay of its models, reports and weights."""

from __future__ import annotations

import hashlib
import json
import os
import re
import struct
import subprocess
import sys
import threading
import tracemalloc
import zipfile
from dataclasses import replace
from xml.etree import ElementTree

import numpy as np
import pytest
from support.harness.node_processes import called
from support.histories.network_walk import BATCHES, FLIPS, LATE, NAMES, NetworkWalk, genesis_of, trained_walk
from support.histories.second_verifier import refusal, verify_bundle
from support.network.network_nodes import network_nodes
from support.network.networks import accuracy

from chain_devnet import DevnetServer
from ledgerfed.audit import bundle as bundles
from ledgerfed.audit.bundle import MANIFEST, SHARDS, encode_archive, open_archive, write_bundle
from ledgerfed.audit.networks import NO_EVALUATION, NO_GOSSIP, NO_STUDENTS, NO_TRAINING
from ledgerfed.audit.shards import Shards
from ledgerfed.audit.verify import verify_bundle as verify_alone
from ledgerfed.consensus.aggregation.differences import encode_difference
from ledgerfed.consensus.aggregation.shards import decode_shard, encode_shard
from ledgerfed.errors import NotFoundError, VerificationError
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.model import decode_model, encode_model
from ledgerfed.protocol.network.basis import Tensor, Training
from ledgerfed.protocol.network.vector import no_shards
from ledgerfed.protocol.predecessor import Predecessor
from ledgerfed.protocol.rule import NETWORK_RULES, Rule
from ledgerfed.protocol.score import ONE
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.prose import sentence
from ledgerfed.report.provenance import lineage, model_provenance

OF_FORECASTS = re.compile(r"forecast|\blags?\b|drift|series", re.IGNORECASE)


@pytest.fixture(scope="module")
def walk():
    return trained_walk()


@pytest.fixture(scope="module")
def history(walk):
    return walk.history()


@pytest.fixture(scope="module")
def bundle(history, tmp_path_factory):
    path = tmp_path_factory.mktemp("network") / "bundle.zip"
    write_bundle(history, path)
    return path


@pytest.fixture(scope="module")
def report(bundle):
    return verify_bundle(bundle)


def files_of(bundle):
    with zipfile.ZipFile(bundle) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def failure(report):
    return report.failure.number, report.failure.found


def test_every_model_is_computed_again_from_a_bundle_that_has_only_the_first(walk, history, report):
    last = walk.standing.model
    assert report.passed
    assert report.steps[10].found == "3 decisions under rules 7 with every shard of their models, bit for bit"
    assert not {*last.shards} & {*history.shards, *history.blobs}
    assert report.weights.shards == {digest: walk.blobs[digest] for digest in last.shards}


def test_what_is_written_is_read_back_and_is_an_ordinary_zip(history, bundle, report):
    assert open_archive(bundle).history() == history
    assert report.digest == hashlib.sha256(bundle.read_bytes()).digest()
    assert json.loads(files_of(bundle)[MANIFEST])["format"] == "ledgerfed-audit-bundle-3"


def test_another_task_keeps_the_format_that_earlier_releases_read(walked, tmp_path):
    write_bundle(walked.history(), tmp_path / "bundle.zip")
    files = files_of(tmp_path / "bundle.zip")
    assert json.loads(files[MANIFEST])["format"] == "ledgerfed-audit-bundle-2"
    (tmp_path / "more.zip").write_bytes(encode_archive(files | {SHARDS + keccak(b"").hex(): b""}))
    assert "has no place" in verify_bundle(tmp_path / "more.zip").verdict


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("rule", NETWORK_RULES)
def test_both_verifiers_replay_every_rule(verify, rule):
    walk = NetworkWalk(rule=rule)
    walk.run_round()
    walk.run_round(absent=[1])
    assert verify(walk.history()).weights.model == walk.standing.model


def test_both_verifiers_saturate_a_float16_tensor(verify):
    walk = NetworkWalk(rule=Rule.MEAN, limits={"norm_bound": 1 << 40})
    honest = walk.difference
    walk.difference = lambda node, number: honest(node, number) << 26
    walk.run_round()
    weights = verify(walk.history()).weights
    first, last = (
        decode_shard(weights.read(d), len(s))
        for d, s in zip(weights.model.shards[:2], walk.basis.spans, strict=True)
    )
    assert abs(first).max() > abs(last[-5:]).max() == 65504 << 20


def test_a_successor_begins_with_the_shards_that_it_took_over(walk, report, verify):
    reputations = (walk.config.genesis_reputation,) * len(NAMES)
    link = Predecessor(
        walk.federation, walk.now.transcript, 4, encode_model(report.weights.model), reputations
    )
    successor = NetworkWalk((walk.basis, report.weights.shards.values()), predecessor=link)
    successor.run_round()
    history = successor.history()
    assert not {*walk.basis.initial} & {*history.shards}
    assert verify(history).weights.model == successor.standing.model


def test_an_epoch_may_change_rule_and_compression(verify):
    walk = NetworkWalk(rule=Rule.MEDIAN, training=Training(gossip_steps=2))
    walk.propose(walk.change(aggregation=replace(walk.config.aggregation, rule="mean"), training=Training()))
    walk.run_round()
    walk.open_epoch()
    walk.run_round()
    found = verify(walk.history())
    assert "aggregation rule: median; later: mean" in found.lines()
    assert NO_GOSSIP in found.notes


@pytest.mark.parametrize("node", [None, 0, FLIPS], ids=["genesis", "admitted", "refused"])
def test_a_missing_shard_is_named_with_its_update(walk, history, verify, node):
    lost = walk.basis.initial[1] if node is None else keccak(walk.shards(node, 3)[1])
    found = verify(replace(history, shards={d: data for d, data in history.shards.items() if d != lost}))
    whose = "the genesis model" if node is None else f"the update of node {node} in round 3"
    remedy = "if it continues bundles of moved rounds, name each with --earlier"
    assert failure(found) == (8, f"the shard 0x{lost.hex()} of {whose} is not in the bundle; {remedy}")
    assert (found.network, found.weights) == (None, None)


def test_a_stray_shard_is_refused_even_if_it_is_a_certified_models(walk, history, verify):
    stray = walk.standing.model.shards[0]
    number, found = failure(verify(replace(history, shards={**history.shards, stray: walk.blobs[stray]})))
    assert number == 8
    assert found.startswith(f"the shard 0x{stray.hex()} belongs neither")


@pytest.mark.parametrize(("renamed", "step"), [(False, 1), (True, 8)])
def test_a_changed_shard_is_refused_under_either_name(walk, bundle, tmp_path, renamed, step):
    files, name = files_of(bundle), keccak(walk.shards(0, 1)[0]).hex()
    forged = encode_difference(2 * walk.difference(0, 1)[:16])
    del files[SHARDS + name]
    files[SHARDS + (keccak(forged).hex() if renamed else name)] = forged
    (tmp_path / "forged.zip").write_bytes(encode_archive(files))
    number, found = failure(verify_bundle(tmp_path / "forged.zip"))
    assert (number, name in found) == (step, True)


def test_a_bundle_without_any_shard_is_refused_in_either_format(history, bundle, verify, tmp_path):
    files = {name: data for name, data in files_of(bundle).items() if not name.startswith(SHARDS)}
    (tmp_path / "less.zip").write_bytes(encode_archive(files))
    assert failure(verify_bundle(tmp_path / "less.zip"))[0] == 1
    assert failure(verify(replace(history, shards={})))[0] == 8


@pytest.mark.parametrize(("size", "passes"), [(9, True), (9999, False)], ids=["malformed", "too large"])
def test_a_malformed_shard_costs_its_author_and_one_that_nobody_holds_fails(verify, size, passes):
    walk = NetworkWalk()
    honest = walk.shards
    walk.shards = lambda node, number: [bytes(size)] * 2 if node == FLIPS else honest(node, number)
    walk.run_round()
    found = verify(walk.history())
    assert found.rounds[0].rejected == ((FLIPS, "V4:undecodable"),)
    assert found.passed if passes else failure(found)[0] == 8


def reweighted(walk, outcome):
    heaviest = max(outcome.verdicts, key=lambda verdict: verdict.weight)
    verdicts = (replace(v, weight=v.weight // 2) if v is heaviest else v for v in outcome.verdicts)
    return replace(outcome, verdicts=tuple(verdicts))


def remodelled(walk, outcome):
    values = decode_shard(outcome.shards[0], 16)
    values[3] += 1
    shards = (keccak(encode_shard(values)), *outcome.model.shards[1:])
    return replace(outcome, model=replace(outcome.model, shards=shards))


def renamed(walk, outcome):
    return replace(outcome, aggregation=replace(outcome.aggregation, rule="median"))


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("lie", "told"), [(reweighted, "the verdict on node"), (remodelled, "model"), (renamed, "aggregation")]
)
def test_a_quorum_cannot_certify_another_weight_model_or_rule(verify, tmp_path, lie, told):
    walk = NetworkWalk()
    walk.run_round()
    walk.run_round(outcome_lie=lambda outcome: lie(walk, outcome))
    found = verify(walk.history())
    assert found.failure.number == 11
    assert found.failure.found.startswith(f"round 2: {told}")
    assert found.weights is None
    assert "round 2" in str(refusal(tmp_path / "bundle.zip"))
    assert "What is trained" not in report_page(found)


def test_a_quorum_cannot_decide_by_another_rule_under_the_right_name(verify):
    walk = NetworkWalk(rule=Rule.MEDIAN)
    walk.decides_by = replace(walk.config, aggregation=replace(walk.config.aggregation, rule="mean"))
    walk.run_round(outcome_lie=lambda outcome: renamed(walk, outcome))
    assert verify(walk.history()).failure.number == 11


def test_an_export_that_lacks_a_shard_or_gets_a_wrong_one_leaves_the_old_bundle(history, tmp_path):
    (path := tmp_path / "bundle.zip").write_bytes(b"old")
    for read, error in ((no_shards, NotFoundError), (lambda _: b"other", VerificationError)):
        with pytest.raises(error, match=min(history.shards).hex()):
            write_bundle(replace(history, shards=Shards(history.shards, read)), path)
    assert (os.listdir(tmp_path), path.read_bytes()) == (["bundle.zip"], b"old")


def test_a_bundle_that_changes_after_it_was_opened_gives_no_shard(history, tmp_path):
    write_bundle(history, path := tmp_path / "bundle.zip")
    shards = open_archive(path).history().shards
    path.write_bytes(bytes(path.stat().st_size))
    with pytest.raises(VerificationError, match="has changed while it was read"):
        shards[min(shards)]


@pytest.mark.ci
def test_shards_count_for_no_limit_and_are_never_held_together(history, tmp_path, monkeypatch):
    def made(number):
        return number.to_bytes(2) * (1 << 16)

    numbers, told = {keccak(made(number)): number for number in range(128)}, []
    many = replace(history, shards=Shards(numbers, lambda digest: made(numbers[digest])))
    monkeypatch.setattr(bundles, "MAX_BUNDLE_BYTES", 1 << 20)
    tracemalloc.start()
    try:
        digest = write_bundle(many, tmp_path / "bundle.zip", lambda *counts: told.append(counts))
        assert open_archive(tmp_path / "bundle.zip").digest == digest
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert told[::127] == [(1, 128), (128, 128)]
    assert 4 * peak < (tmp_path / "bundle.zip").stat().st_size


def test_a_bundle_beyond_the_limits_of_a_plain_zip_verifies(history, verify, tmp_path, monkeypatch):
    monkeypatch.setattr(zipfile, "ZIP64_LIMIT", 1 << 15)
    assert verify(history).passed
    assert b"PK\x06\x06" in (tmp_path / "bundle.zip").read_bytes()[-200:]


@pytest.mark.skipif(os.name == "nt", reason="Windows has no such pipes")
def test_a_pipe_may_bring_a_bundle_without_shards(walked, bundle, tmp_path):
    write_bundle(walked.history(), tmp_path / "plain.zip")
    os.mkfifo(pipe := tmp_path / "pipe")
    for source, said in ((tmp_path / "plain.zip", "VERIFIED"), (bundle, "save it as a file")):
        writer = threading.Thread(target=pipe.write_bytes, args=(source.read_bytes(),))
        writer.start()
        assert said in verify_alone(pipe).verdict
        writer.join()


def read_safetensors(data):
    """Return the tensors of a file, by the format's description alone."""
    (size,) = struct.unpack_from("<Q", data)
    header, kinds = json.loads(data[8 : 8 + size]), {"F32": "<f4", "F16": "<f2", "I64": "<i8"}
    return {
        name: np.frombuffer(data[8 + size :][slice(*one["data_offsets"])], kinds[one["dtype"]]).reshape(
            one["shape"]
        )
        for name, one in header.items()
        if name != "__metadata__"
    }


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(("asked", "number"), [((), 4), (("--round", "0"), 0), (("--round", "3"), 3)])
def test_the_auditor_writes_the_weights_of_any_round(walk, bundle, tmp_path, asked, number):
    path = tmp_path / "model.safetensors"
    ended = called("audit", "verify", str(bundle), "--weights", str(path), *asked, "--json")
    assert (ended.code, ended.document["weights"]) == (0, {"file": str(path), "round": number})
    digest = walk.now.certificate(number).model if number else walk.now.genesis.model
    first = decode_shard(walk.blobs[decode_model(walk.blobs[digest]).shards[0]], 16)
    tensors = read_safetensors(path.read_bytes())
    assert tensors["layer.weight"].reshape(-1)[:16].tolist() == (first / 2**20).tolist()
    assert (tensors["<i>batches</i>"], tensors["layer.bias"].dtype) == (BATCHES, np.float16)


@pytest.mark.parametrize(
    ("asked", "code", "said"),
    [
        (
            "--weights {}/m.safetensors --round 2",
            4,
            "no certified round 2; the last model before it is that of --round 1",
        ),
        ("--weights {}/m.safetensors --round 99", 4, "that of --round 4"),
        ("--weights {}/m.safetensors --genesis 0x" + "11" * 32, 3, "REJECTED at step 5"),
        ("--weights {}/m.safetensors --block 0x" + "11" * 32, 3, "REJECTED at step 13"),
        ("--weights {}/m.pt", 2, "end in .safetensors"),
        ("--weights {}/none/m.safetensors", 2, "there is no folder"),
        ("--round 1", 2, "add --weights"),
    ],
)
def test_no_weights_are_written_unless_all_holds(bundle, tmp_path, asked, code, said):
    ended = called("audit", "verify", str(bundle), *(word.format(tmp_path) for word in asked.split()))
    assert (ended.code, os.listdir(tmp_path)) == (code, [])
    assert said in ended.out + ended.err


def test_another_task_has_no_weights(walked, tmp_path):
    write_bundle(walked.history(), path := tmp_path / "bundle.zip")
    ended = called("audit", "verify", str(path), "--weights", str(tmp_path / "m.safetensors"))
    assert (ended.code, "trains no network" in ended.err) == (2, True)


def test_json_says_what_was_trained_and_sent(walk, report):
    network = json.loads(json.dumps(report.document(), allow_nan=False))["network"]
    assert network["tensors"][1] == {
        "name": "<i>batches</i>",
        "shape": [],
        "dtype": "int64",
        "trained": False,
    }
    sent = [8 + 2 * 32 + sum(map(len, walk.shards(node, r))) for r in (1, 3, 4) for node in range(4)]
    assert [update["bytes"] for update in network["updates"]] == sent
    assert (network["sent_bytes"], network["float32_bytes"]) == (sum(sent), 12 * 30 * 4)
    stale = [(u["round"], u["node"], u["discount"]) for u in network["updates"] if u["staleness"]]
    assert stale == [(3, LATE, 0.5), (4, LATE, 0.5)]
    assert network["not_covered"] == [NO_TRAINING, NO_EVALUATION]
    assert {NO_TRAINING, NO_EVALUATION} < {*report.notes}


def test_the_page_says_it_too_and_names_who_was_refused(report, monkeypatch):
    page = report_page(report, NAMES)
    root = ElementTree.fromstring(page)
    rows = [["".join(cell.itertext()) for cell in row] for row in root.iter("tr")]
    assert ["layer.weight", "4 × 6", "float32", "24"] in rows
    assert ["<i>batches</i>", "scalar", "int64, keeps the founder's values", "1"] in rows
    text = " ".join("".join(root.itertext()).split())
    for words in (
        *map(sentence, (NO_TRAINING, NO_EVALUATION)),
        "rejected: Flipper (in ",
        "against 1,440 in float32",
    ):
        assert words in text
    assert "Slow, in rounds 3 to 4: 1 model late, discounted by the factor 0.5" in text
    assert (root.find(".//i"), root.find(".//b")) == (None, None)
    monkeypatch.setattr("reportlab.rl_config.pageCompression", 0)
    assert b"(layer.weight)" in pdf_of(page)


PUBLIC = hashlib.sha256(b"a public data set").digest()


@pytest.mark.parametrize(
    ("options", "said"),
    [
        ({"training": Training(top_k=ONE // 20, gossip_steps=4)}, (NO_GOSSIP, "the largest 5 %", "4 steps")),
        (
            {"genesis": genesis_of((Tensor("predictions", (10, 3)),), public=PUBLIC)},
            (NO_STUDENTS, PUBLIC.hex()),
        ),
    ],
    ids=["gossip", "distillation"],
)
def test_gossip_and_distillation_are_named_as_not_covered(verify, options, said):
    found = verify(NetworkWalk(**options).history())
    for text in (report_page(found).replace("&#39;", "'"), "\n".join(found.lines())):
        for words in (*said, "No update has"):
            assert words.lower() in text.lower()


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("chosen", [(), ("--round", "1")])
def test_the_exported_weights_of_the_last_round_are_a_subject_of_the_provenance(bundle, tmp_path, chosen):
    last, statement = tmp_path / "last.safetensors", tmp_path / "model.intoto.json"
    assert called("audit", "verify", str(bundle), "--weights", str(last)).code == 0
    options = ("--report", str(statement), "--weights", str(tmp_path / "chosen.safetensors"), *chosen)
    assert called("audit", "verify", str(bundle), *options).code == 0
    digest = {"sha256": hashlib.sha256(last.read_bytes()).hexdigest()}
    assert json.loads(statement.read_bytes())["subject"][1:] == [
        {"name": "weights.safetensors", "digest": digest}
    ]


def test_no_report_speaks_of_forecasts(history, report):
    provenance = model_provenance(report, history.blobs)
    assert json.loads(provenance)["subject"][0]["digest"]["keccak256"] == report.weights.model.hash().hex()
    for text in (report_page(report), *report.lines(), lineage(report).decode(), provenance.decode()):
        assert not OF_FORECASTS.search(text)


@pytest.mark.slow
@pytest.mark.integration
def test_the_verifier_needs_neither_pytorch_nor_a_chain(bundle, tmp_path):
    program = (
        "import sys; sys.modules.update(torch=None, web3=None, safetensors=None); "
        "from ledgerfed.cli import main; main()"
    )
    asked = ["audit", "verify", str(bundle), "--weights", "m.safetensors", "--report", "report.html"]
    ended = subprocess.run(
        [sys.executable, "-c", program, *asked], cwd=tmp_path, capture_output=True, check=False
    )
    assert (ended.returncode, ended.stderr) == (0, b"")
    assert "layer.bias" in read_safetensors((tmp_path / "m.safetensors").read_bytes())


@pytest.fixture
def devnet():
    with DevnetServer() as server:
        yield server


@pytest.mark.slow
@pytest.mark.integration
def test_the_commands_audit_what_real_nodes_trained_on_a_chain(devnet, tmp_path):
    workspace, path = tmp_path / "workspace", tmp_path / "model.safetensors"
    with network_nodes(workspace, devnet.url, limits={"stale_rounds": 0}) as nodes:
        nodes.run(4)  # by then the shards of round 1's model have been deleted
        last = nodes.agents[0].manifests()[-1]
    for name in ("report.pdf", "events.csv"):
        assert called("audit", "report", "--dir", str(workspace), "-o", str(tmp_path / name)).code == 0
    bundle = tmp_path / "bundle.zip"
    assert called("audit", "export", "--dir", str(workspace), "-o", str(bundle)).code == 0
    ended = called("audit", "verify", str(bundle), "--rpc", devnet.url, "--weights", str(path), "--json")
    assert {step["status"] for step in ended.document["steps"]} == {"PASS"}
    assert (ended.document["network"]["model"], refusal(bundle)) == ("0x" + last.model.hex(), None)
    assert (
        accuracy(np.concatenate([t.reshape(-1) for t in read_safetensors(path.read_bytes()).values()])) > 0.8
    )
