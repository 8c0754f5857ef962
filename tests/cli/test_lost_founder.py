"""A founder loses its disk, and with it the chain inside its node; the members give the chain back."""

from __future__ import annotations

import shutil
import sys
from pathlib import Path

import pytest
from support.command_line import run_in_shell

import ledgerfed as lf
from chain_devnet.store import ChainStore, LogFilter
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.store.chain_place import OWN_CHAIN

TUTORIAL = Path(__file__).parents[2] / "docs" / "tutorial"
A_DAY_PASSES = """
import sys
for path in ("north.csv", "south.csv", "east.csv", "west.csv"):
    separator = ";" if "south" in path else ","
    rows = [line.split(separator) for line in open(path).read().splitlines()]
    at = next(at for at, row in enumerate(rows) if not row[1])
    rows[at][1] = rows[at - 7][1]
    open(path, "w").write("".join(separator.join(row) + "\\n" for row in rows))
"""
SCRIPT = """
until_rounds() { until [ "$(ls $1/forecasts 2> /dev/null | wc -l)" -ge $2 ]; do sleep 0.5; done; }
ledgerfed init north.csv --target visits
ledgerfed up 2> north.log &
nodes=$!
ledgerfed invite south east west > lines
n=1
for name in south east west; do
  $(sed -n ${n}p lines) --data $name.csv --dir $name 2> $name.log &
  nodes="$nodes $!"
  n=$((n + 1))
done
ledgerfed approve south east west --yes
until_rounds ledgerfed-node 1
ledgerfed backup north.backup
PYTHON day.py
for home in ledgerfed-node south east west; do until_rounds $home 2; done
kill -9 $nodes
mv ledgerfed-node lost
for name in south east west; do ledgerfed up --dir $name 2>> $name.log & done
ledgerfed restore north.backup --dir again
ledgerfed up --dir again 2> again.log &
PYTHON day.py
until_rounds again 3
ledgerfed audit report --dir again -o report.html
cat again.log
"""


def _certified(chain: Path) -> list[tuple[int, bytes]]:
    """Return the blocks in which rounds were certified."""
    store = ChainStore(chain)
    found = store.logs(LogFilter(0, 1 << 40, topics=((certificate_topic(),),)))
    store.close()
    return [(log.block_number, log.block_hash) for log in found]


@pytest.mark.slow
@pytest.mark.timeout(1600)
def test_a_founder_that_lost_its_disk_gets_all_certified_rounds_back_from_the_members(tmp_path: Path) -> None:
    """The second round is in no backup, and all nodes were killed at once. The restored node signs
    nothing new in two rounds; the others may remember its old update, and show it."""
    clinics = tmp_path / "clinics"
    shutil.copytree(TUTORIAL, clinics)
    (clinics / "day.py").write_text(A_DAY_PASSES)
    done = run_in_shell(SCRIPT.replace("PYTHON", sys.executable), clinics, seconds=1500)
    assert done.code == 0, done.out + done.err
    assert "VERIFIED: 3 rounds, 3 certified" in done.out
    assert "certified rounds in them: 1" in done.out
    before, after = _certified(clinics / "lost" / OWN_CHAIN), _certified(clinics / "again" / OWN_CHAIN)
    assert (len(before), after[:2]) == (2, before)
    rounds = lf.open(clinics / "again").rounds()
    assert list(rounds["round"]) == [1, 2, 3]
    assert list(rounds["admitted"])[:2] == [4, 4]
