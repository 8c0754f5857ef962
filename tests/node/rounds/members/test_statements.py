"""What a member says goes with its update to all others; an auditor reads it apart from what is proved."""

from __future__ import annotations

import json

import pytest
from support.histories.second_verifier import verify_bundle

from ledgerfed.audit.bundle import BLOBS, MANIFEST, encode_archive, manifest_bytes, open_archive, write_bundle
from ledgerfed.audit.statements import statements_in
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.statement import ANSWERS, MemberStatement, digest_of
from ledgerfed.report.page import report_page


def says(world, index: int, purpose: str) -> MemberStatement:
    """Let a member sign a statement from now on."""
    answers = {key: f"{key} of {index}" for key in ANSWERS} | {"purpose": purpose}
    signature = world.key(index).sign_digest(digest_of(world.federation, index, answers))
    statement = MemberStatement(world.federation, index, answers, signature)
    world.statements[index] = statement.to_bytes()
    return statement


@pytest.mark.ci
def test_statements_reach_every_member_and_the_report_and_cannot_be_changed(world, tmp_path) -> None:
    first, other = says(world, 0, "beds of next week"), says(world, 1, "shifts of nurses")
    world.run(1)
    world.start(0)  # it has nothing in memory that matters
    second = says(world, 0, "beds and <b>blood</b>")
    world.run(2)

    gateway, bundle = world.gateway(), tmp_path / "bundle.zip"
    history = read_history(gateway, world.deployed_in, world.store(3).blobs.get)
    found = [(entry.statement, entry.rounds, entry.is_last) for entry in statements_in(history)]
    assert found == [(first, (1,), False), (second, (2,), True), (other, (1, 2), True)]

    write_bundle(history, bundle)
    report = verify_bundle(bundle)
    assert report.passed, report.verdict
    assert [entry.statement for entry in report.statements] == [first, second, other]
    page = report_page(report, ["North", "South", "East", "West"])
    assert page.index("What was proved") < page.index("What the members say") < page.index("Rounds<")
    assert "beds and &lt;b&gt;blood" in page
    assert "beds of next week" not in page
    assert "No statement from East, West." in page
    assert page.count("<td>South</td><td>accuracy of 1</td>") == page.count("accuracy of 1") == 1
    assert "<td>East</td><td>not stated</td>" in page

    archive = open_archive(bundle)
    for old in (first.to_bytes(), second.to_bytes()):
        new = old.replace(b"beds", b"cars")
        files = dict(archive.files)
        del files[BLOBS + keccak(old).hex()]
        files[BLOBS + keccak(new).hex()] = new
        manifest = manifest_bytes(files, archive.federation, "ledgerfed 0.1.0")
        bundle.write_bytes(encode_archive({**files, MANIFEST: manifest}))
        assert verify_bundle(bundle).failure.number == 8


@pytest.mark.ci
def test_a_member_that_binds_nonsense_harms_no_archive(world, tmp_path) -> None:
    world.statements[0] = json.dumps({"purpose": "none"}).encode()
    world.statements[1] = says(world, 2, "that of another member").to_bytes()
    world.run(1)
    history = read_history(world.gateway(), world.deployed_in, world.store(3).blobs.get)
    write_bundle(history, tmp_path / "bundle.zip")
    report = verify_bundle(tmp_path / "bundle.zip")
    assert report.passed, report.verdict
    assert [entry.statement.index for entry in report.statements] == [2]
    assert [step.index for step in world.seen if "sign it again" in step.detail] == [0, 1]
