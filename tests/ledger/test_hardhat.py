"""The demo runs on Hardhat's chain, which `make test-all` installs, and its bundle verifies."""

import os
import subprocess
from pathlib import Path

import pytest
from support.harness.installed_programs import program
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.processes import started
from support.harness.waiting import until

PROJECT = Path(__file__).parents[1] / "hardhat"
HARDHAT = PROJECT / "node_modules" / ".bin" / "hardhat"


@pytest.mark.integration
@pytest.mark.slow
def test_a_federation_certifies_rounds_on_hardhat_and_an_auditor_replays_them(tmp_path):
    assert HARDHAT.exists(), "Hardhat is missing: run `make test-all`, which installs it"
    port, log, home = reserved_port(), tmp_path / "hardhat.log", str(tmp_path / "demo")
    command = [program("node"), HARDHAT, "node", "--hostname", "127.0.0.1", "--port", str(port)]
    apart = os.environ | {"HOME": str(tmp_path), "CI": "true"}  # so it asks for no telemetry, and sends none
    with (
        log.open("wb") as file,
        started(command, cwd=PROJECT, env=apart, stdout=file, stderr=subprocess.STDOUT) as process,
    ):
        until(lambda: "Started HTTP" in log.read_text(), log.read_text, needs=[process])
        url = f"http://127.0.0.1:{port}"
        demo = called("demo", "--rpc", url, "--dir", home)
        assert demo.code == 0, demo.err
        report = called("audit", "report", "--dir", home, "--rpc", url, "-o", str(tmp_path / "report.html"))
    assert report.code == 0, report.err
    assert "VERIFIED: 3 rounds, 3 certified" in report.out
