"""Members with nodes of their own write their rounds down on a second chain, and an auditor compares."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
from support.harness.command_line import run_in_shell
from support.harness.ports import reserved_port

TUTORIAL = Path(__file__).parents[2] / "docs" / "tutorial"
SCRIPT = """
ledgerfed devnet --in-memory --port PORT --block-time 1 > second.log &
second=$!
nodes=""
ledgerfed init north.csv --target visits --privacy open
sed -i 's|^anchor_every = 0|anchor_every = 1|; s|^anchor_chain = ""|anchor_chain = "URL"|' federation.toml
ledgerfed up 2> north.log &
founder=$!
ledgerfed invite south east west > lines
n=1
for name in south east west; do
  $(sed -n ${n}p lines) --data $name.csv --dir $name 2> $name.log &
  nodes="$nodes $!"
  n=$((n + 1))
done
ledgerfed approve south east west --yes
until grep -h "all rounds up to 1 are written down" *.log; do sleep 0.5; done
ledgerfed audit export --dir ledgerfed-node -o bundle.zip
ledgerfed audit verify bundle.zip --anchors URL
kill $founder $nodes $second
"""


@pytest.mark.slow
def test_a_federation_of_processes_anchors_its_rounds(tmp_path: Path) -> None:
    clinics, port = tmp_path / "clinics", str(reserved_port())
    shutil.copytree(TUTORIAL, clinics)
    script = SCRIPT.replace("URL", f"http://127.0.0.1:{port}").replace("PORT", port)
    done = run_in_shell(script, clinics, seconds=300)
    logs = "".join(path.read_text()[-1500:] for path in sorted(clinics.glob("*.log")))
    assert done.code == 0, done.out + done.err + logs
    assert "anchored up to round 1" in done.out
