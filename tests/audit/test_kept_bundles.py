"""A member's report leaves its bundle in the node, and only `audit export` takes that very bundle out."""

import hashlib
import html
import os
import random
import re
import shlex
import zipfile
from dataclasses import replace
from pathlib import Path

import pytest
from released.clinics import FOUNDER
from released.stored_clinics import unpack
from support.harness.node_processes import called

from ledgerfed.node.runtime.storage import audit_export, kept_bundles
from ledgerfed.node.runtime.storage.kept_bundles import keep_bundle


@pytest.fixture
def home(tmp_path, monkeypatch):
    """A member's directory, whose history is read once; commands run in an empty folder."""
    (tmp_path / "clinics").mkdir()
    unpack(tmp_path / "clinics")
    (tmp_path / "desk").mkdir()
    monkeypatch.chdir(tmp_path / "desk")
    held = audit_export.read_held(tmp_path / "clinics" / FOUNDER, None)
    monkeypatch.setattr(audit_export, "read_held", lambda *_: held)
    return tmp_path / "clinics" / FOUNDER


def go_on(monkeypatch):
    """Let the history give another bundle from now on."""
    history, _ = audit_export.read_held()
    monkeypatch.setattr(audit_export, "read_held", lambda *_: (replace(history, proofs={}), None))


def command_in(report, name):
    text = re.search(rf'id="{name}">(.*?)</pre>', Path(report).read_text("utf-8"), re.DOTALL)[1]
    return shlex.split(html.unescape(text.replace("\\\n", "")))[1:]


@pytest.mark.integration
def test_a_report_leaves_its_bundle_in_the_node_and_says_how_to_take_that_very_one_out(home, monkeypatch):
    said = called("audit", "report", "--dir", str(home)).out
    assert os.listdir() == ["report.html"]
    assert ("its bundle stays in the node" in said, "report and its bundle" in said) == (True, False)
    export = *command_in("report.html", "export"), "--dir", str(home)
    assert shlex.join(export) in said
    (kept,) = (home / "bundles").iterdir()
    Path(f"{kept}.tsr").write_bytes(b"its stamp")
    assert "never written over" in called("audit", "export", "-o", str(kept), "--dir", str(home)).err

    go_on(monkeypatch)
    bundle = Path("report.html.zip")
    bundle.touch(mode=0o644)
    assert "personal data" in called(*export).out
    assert hashlib.sha256(bundle.read_bytes()).hexdigest() == export[export.index("--sha256") + 1]
    assert [path.stat().st_mode & 0o777 for path in (kept, bundle)] == [0o600, 0o600]
    assert Path("report.html.zip.tsr").read_bytes() == b"its stamp"
    assert called(*command_in("report.html", "check")).code == 0
    bundle.chmod(0o644)
    assert called("audit", "export", "-o", str(bundle), "--dir", str(home)).code == 0
    assert bundle.stat().st_mode & 0o777 == 0o600

    assert called("backup", "backup", "--no-passphrase", "--dir", str(home)).code == 0
    in_backup = [name for name in zipfile.ZipFile("backup").namelist() if "bundles" in name]
    assert {f"home/bundles/{kept.name}", f"home/bundles/{kept.name}.tsr"} <= set(in_backup)
    bundle.unlink()
    kept.write_bytes(kept.read_bytes()[:-1])
    assert ("is damaged" in called(*export).err, bundle.exists()) == (True, False)


@pytest.mark.integration
@pytest.mark.ci
def test_a_read_only_directory_keeps_no_bundle_and_makes_it_again_until_the_chain_goes_on(home, monkeypatch):
    monkeypatch.setattr("ledgerfed.cli.audit.can_keep", lambda _: False)  # no mode stops root
    report = "audit", "report", "-o", "model.intoto.jsonl", "--dir", str(home)
    assert "is read-only" in called(*report, "--time-stamp", "http://127.0.0.1:1").err
    document = called(*report, "--json").document
    assert (document["bundle"], (home / "bundles").exists()) == (None, False)
    assert sorted(os.listdir()) == ["model.intoto.jsonl", "model.intoto.pem"]
    export, bundle = shlex.split(document["exports"][0])[1:], Path("model.intoto.jsonl.zip")
    assert called(*export).code == 0
    assert hashlib.sha256(bundle.read_bytes()).hexdigest() == document["sha256"]
    bundle.unlink()
    go_on(monkeypatch)
    assert "write a new report" in called(*export).err
    assert sorted(os.listdir()) == ["model.intoto.jsonl", "model.intoto.pem"]


def test_bundles_without_a_time_stamp_fill_no_disk_and_the_oldest_go_first(tmp_path, monkeypatch):
    monkeypatch.setattr(kept_bundles, "MOST_BYTES", 100)
    draw, stamped, others = random.Random(0), [], []
    for number in range(30):
        content = draw.randbytes(draw.choice([10, 30, 150]))

        def write(path, content=content):
            path.write_bytes(content)
            return hashlib.sha256(content).digest()

        newest = keep_bundle(tmp_path, write)
        os.utime(newest, (number, number))
        left = [path for path in others if path.exists()]
        assert left == others[len(others) - len(left) :]
        assert sum(path.stat().st_size for path in left) <= 100
        assert all(path.exists() for path in (newest, *stamped))
        if draw.random() < 0.2:
            Path(f"{newest}.tsr").touch()
            stamped.append(newest)
        else:
            others.append(newest)
    assert stamped
    assert 0 < sum(path.exists() for path in others) < len(others)
