"""docs/operate/chains.md: every command of the rehearsal on anvil runs, in order, in one shell."""

from __future__ import annotations

import json
import re
import shutil
from pathlib import Path

import pytest
from support.chain.client_programs import foundry_program
from support.harness.command_line import commands_of, run_in_shell
from support.harness.ports import reserved_port

PAGE = Path(__file__).parents[2] / "docs" / "operate" / "chains.md"
BLOCK_TIME = "0.3"


def _script() -> str:
    """The page's commands, with ports that are free here and faster blocks."""
    script = commands_of(PAGE, "On anvil, step by step")
    replaced = {
        "anvil --block-time 1": f"anvil --port 8545 --block-time {BLOCK_TIME}",
        "8545": str(reserved_port()),
        "8080": str(reserved_port()),
    }
    for before, after in replaced.items():
        assert before in script, before
        script = script.replace(before, after)
    return script


@pytest.mark.slow
def test_every_command_of_the_page_runs(tmp_path: Path) -> None:
    clinics = tmp_path / "clinics"
    shutil.copytree(PAGE.parents[1] / "tutorial", clinics)
    (clinics / "bin").mkdir()
    (clinics / "bin" / "anvil").symlink_to(foundry_program("anvil"))
    done = run_in_shell(_script(), clinics)
    logs = "".join(path.read_text()[-1500:] for path in sorted(clinics.glob("*.log")))
    assert done.code == 0, done.out + done.err + logs
    items = done.out.index('"items"')
    listed, _ = json.JSONDecoder().raw_decode(done.out, done.out.rindex("\n", 0, items) + 1)
    (federation,) = listed["items"]
    founded = json.loads((clinics / "south" / "founded.json").read_text())
    assert federation["contract"] == founded["contract"]
    assert "80 % from" in done.out
    assert "PASS" in done.out
    assert "FAIL" not in done.out
    certified = re.search(r"bundle\.zip: (\d+) certified rounds", done.out)
    assert certified is not None
    assert int(certified[1]) >= 1
