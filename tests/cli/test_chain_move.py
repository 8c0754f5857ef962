"""A federation on the embedded chain outlives its founder: five real nodes, and their members' commands."""

from __future__ import annotations

import json
import shutil
import sys
from contextlib import closing
from pathlib import Path

import pytest
from support.harness.command_line import run_in_shell

from chain_devnet.store import ChainStore, LogFilter
from ledgerfed.ledger.events import certificate_topic
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.runtime.storage.directory import free_ports
from ledgerfed.protocol.replay.events import Disputed
from ledgerfed.store.chain_place import FORMER_CHAIN, OWN_CHAIN, read_place

TUTORIAL = Path(__file__).parents[2] / "docs" / "tutorial"
NAMES = ("north", "south", "east", "west", "hill", "vale")
A_DAY_PASSES = """
for name in ("north", "south", "east", "west", "hill", "vale"):
    separator = ";" if name == "south" else ","
    rows = [line.split(separator) for line in open(f"{name}.csv").read().splitlines()]
    at = next(at for at, row in enumerate(rows) if not row[1])
    rows[at][1] = rows[at - 7][1]
    open(f"{name}.csv", "w").write("".join(separator.join(row) + "\\n" for row in rows))
"""
SCRIPT = """
partners="south east west hill"
rounds() { awk '/members trained together/ { last = $2 } END { print last + 0 }' $1.log; }
until_rounds() { for home in ${@:2}; do until [ $(rounds $home) -ge $1 ]; do sleep 0.5; done; done; }
another_round() { wanted=$(($1 + 1)); PYTHON day.py; until_rounds $wanted west; }
until_said() { for home in ${@:2}; do until grep -q "$1" $home.log; do sleep 0.5; done; done; }
ledgerfed init north.csv --target visits --privacy open --members 5
ledgerfed up --dir north 2> north.log &
nodes=$!
ledgerfed invite $partners --dir north > lines
n=1
for name in $partners; do
  case $name in south) listen="--listen SOUTH";; east) listen="--listen EAST";; *) listen="";; esac
  $(sed -n ${n}p lines) --data $name.csv --dir $name $listen 2> $name.log &
  nodes="$nodes $!"
  n=$((n + 1))
done
ledgerfed approve $partners --yes --dir north
until_rounds 1 north $partners

kill -9 $nodes
ledgerfed audit export --dir west -o alone.zip 2> alone.log
ledgerfed audit report --dir west -o alone.html > alone.out
ledgerfed config show --dir west > config.out

for name in $partners; do ledgerfed up --dir $name 2> $name.log & done
hill=$!
for name in $partners; do ledgerfed chain move south --dir $name; done
until_said "following the chain of south" west
another_round 1  # by its number: a node that was killed may report round 1 again

ledgerfed up --dir north 2> north.log &
until_said "following the chain of south" north
kill $hill
wait $hill || true
ledgerfed chain move east --dir east --listen ELSEWHERE
for name in north south west; do ledgerfed chain move east --dir $name; done
until_said "following the chain of east" north south west
ledgerfed up --dir hill 2> hill.log &
$(ledgerfed invite vale --dir north) --data vale.csv --dir vale 2> vale.log &
for name in north south east west; do ledgerfed approve vale --yes --dir $name; done
until_said "following the chain of east" hill vale
another_round $(rounds west)
ledgerfed audit export --dir hill -o moved.zip
genesis=$(PYTHON -c 'import json; print(json.load(open("hill/founded.json"))["genesis_transcript"])')
ledgerfed audit verify moved.zip --genesis $genesis --rpc "$(cat hill/chain.url)" > moved.out
kill $(jobs -p) 2> /dev/null || true
wait
"""


def _certified(chain: Path) -> list[bytes]:
    """Return the hashes of the blocks in which rounds were certified."""
    with closing(ChainStore(chain)) as store:
        return [log.block_hash for log in store.logs(LogFilter(0, 1 << 40, topics=((certificate_topic(),),)))]


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.timeout(1600)
def test_the_chain_moves_when_the_founder_is_gone_and_again_while_its_host_lives(tmp_path: Path) -> None:
    """All nodes are killed at once. The founder returns with its old chain after the first move. Hill is
    away during the second, and Vale joins after it."""
    clinics, port = tmp_path / "clinics", free_ports(9, tmp_path)
    shutil.copytree(TUTORIAL, clinics)
    rows = [line.split(",") for line in (clinics / "north.csv").read_text().splitlines()]
    for name, period in {"hill": 11, "vale": 13}.items():
        for at, row in enumerate(rows[1:]):
            row[1] = row[1] and str(round(float(row[1])) + at * 7 % period)
        (clinics / f"{name}.csv").write_text("".join(",".join(row) + "\n" for row in rows))
    (clinics / "day.py").write_text(A_DAY_PASSES)
    script = SCRIPT.replace("PYTHON", sys.executable)
    for name, after in {"SOUTH": 0, "EAST": 3, "ELSEWHERE": 8}.items():
        script = script.replace(name, f"127.0.0.1:{port + after}")
    done = run_in_shell(script, clinics, seconds=1500)
    assert done.code == 0, done.out + done.err

    def said(name: str) -> str:
        return (clinics / name).read_text()

    assert "reading this member's copy" in said("alone.log")
    assert "executing" not in said("alone.log")
    assert "VERIFIED" in said("alone.out")
    assert json.loads(said("west/founded.json"))["contract"] in said("config.out")
    assert f"this node runs the chain, at 127.0.0.1:{port + 2}" in said("south.log")
    assert "VERIFIED" in said("moved.out")
    first, second, third = (
        _certified(clinics / chain)
        for chain in (f"north/{FORMER_CHAIN}1", f"south/{FORMER_CHAIN}2", f"east/{OWN_CHAIN}")
    )
    # Before it hears of the move, the founder takes the members' newer blocks, which may have a round.
    assert 0 < len(first) <= len(second)
    assert 1 < len(second) < len(third)
    assert (second[: len(first)], third[: len(second)]) == (first, second)
    assert not any("two different" in said(f"{name}.log") for name in NAMES)
    assert not any(isinstance(event, Disputed) for event in read_directory(clinics / "east", None).events)
    places = [read_place(clinics / name) for name in NAMES]
    assert {(place.number, place.url.partition("#")[0]) for place in places} == {
        (2, f"https://127.0.0.1:{port + 8}")
    }
    assert [path.parent.name for path in clinics.glob(f"*/{OWN_CHAIN}")] == ["east"]
