"""A consortium with no host, on four real validators. It needs root, and the client that `make` installs."""

import os
import sys

import pytest
from support.faults.sites import ROOT
from support.harness.processes import finished

pytestmark = pytest.mark.slow
LONGEST_SECONDS = 840


@pytest.mark.ci
def test_rounds_go_on_at_all_members_without_a_command_when_the_founders_machine_dies(tmp_path):
    # A process of its own, since it moves into other namespaces.
    command = [sys.executable, "-m", "support.faults", "1", "machine-off:0", "--validators", "--untimed"]
    environment = os.environ | {
        "PYTHONPATH": os.pathsep.join(map(str, (ROOT, ROOT / "api", ROOT / "tests"))),
        "PATH": f"{os.environ['PATH']}{os.pathsep}/usr/sbin",
        "TMPDIR": str(tmp_path),
    }
    played = finished(command, seconds=LONGEST_SECONDS, env=environment, cwd=ROOT)
    assert played.returncode == 0, played.stdout + played.stderr
    assert "net waits" in played.stdout
