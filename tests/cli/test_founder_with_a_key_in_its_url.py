"""A founder whose endpoints need a key founds a federation of processes, and nobody learns the key."""

from __future__ import annotations

import shutil
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.chain.keyed_endpoint import provider
from support.harness.command_line import run_in_shell
from support.harness.ports import reserved_port

from chain_devnet import DevnetServer
from ledgerfed.errors import ConfigurationError
from ledgerfed.files import require_spared
from ledgerfed.node.runtime.storage.inputs import node_inputs

TUTORIAL = Path(__file__).parents[2] / "docs" / "tutorial"
FOUNDERS, PARTNERS = "k3yOfTheFounder", "k3yOfThePartners"
SCRIPT = """
ledgerfed init north.csv --target visits --privacy open
sed -i "s|^anchor_every = 0|anchor_every = 1|; s|^anchor_chain = ..|anchor_chain = '$own'|" federation.toml
ledgerfed up --rpc $own --json > north.log 2>&1 &
nodes=$!
ledgerfed invite south east west > lines
$(sed -n 1p lines) --data south.csv --dir south 2> refused.log || true
n=1
for name in south east west; do
  $(sed -n ${n}p lines) --data $name.csv --dir $name --rpc $other --anchor-chain $other 2> $name.log &
  nodes="$nodes $!"
  n=$((n + 1))
done
ledgerfed approve south east west --yes
until grep -h "all rounds up to 1 are written down" *.log; do sleep 0.5; done
ledgerfed serve --port $port --json > serve.log 2>&1 &
nodes="$nodes $!"
for path in "" v1/federations v1/node/health metrics; do
  curl --silent --retry 60 --retry-delay 1 --retry-connrefused http://127.0.0.1:$port/$path >> pages.log
done
ledgerfed audit report -o report.html --json
ledgerfed audit export -o report.html.zip
ledgerfed audit verify report.html.zip --rpc $own --anchors $own --json
ledgerfed audit export --rpc ${own}Mistyped || true
ledgerfed config show --json
ledgerfed backup south.backup --dir south --no-passphrase
ledgerfed restore south.backup --dir restored
kill $nodes
wait
"""


def _contents(folder: Path) -> Iterator[tuple[str, bytes]]:
    for path in folder.rglob("*"):
        if path.is_file():
            yield path.relative_to(folder).as_posix(), path.read_bytes()
        if path.suffix in (".zip", ".backup"):
            with zipfile.ZipFile(path) as archive:
                yield from ((path.name, archive.read(name)) for name in archive.namelist())


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_key_stands_in_the_founders_own_settings_and_nowhere_else(tmp_path: Path) -> None:
    clinics = tmp_path / "clinics"
    shutil.copytree(TUTORIAL, clinics)
    with DevnetServer(None, block_time=1) as chain, provider(chain.url, {FOUNDERS, PARTNERS}) as origin:
        urls = f"own={origin}/v2/{FOUNDERS}; other={origin}/v2/{PARTNERS}; port={reserved_port()}"
        done = run_in_shell(urls + SCRIPT, clinics, seconds=840)
    assert done.code == 0, done.out + done.err + "".join(p.read_text()[-999:] for p in clinics.glob("*.log"))
    assert "give your own with --rpc URL --anchor-chain URL" in (clinics / "refused.log").read_text()
    assert f"partners are not told your URL of {origin}," in (clinics / "north.log").read_text()
    assert "no key in /v2/***" in done.err
    assert "k3yOf" not in done.out + done.err

    def holders(key: str) -> set[str]:
        return {name for name, data in _contents(clinics) if key.encode() in data}

    assert holders(FOUNDERS) == {"federation.toml", "ledgerfed-node/chain.url"}
    homes = ("south", "east", "west", "restored")
    kept = {"south.backup", *(f"{home}/{name}" for home in homes for name in ("chain.url", "joined.json"))}
    assert holders(PARTNERS) == kept
    assert not any((clinics / name).stat().st_mode & 0o077 for name in (*kept, "ledgerfed-node/chain.url"))

    for home in (clinics / "ledgerfed-node", clinics / "south"):  # all that a node has written is guarded
        inputs = node_inputs(home)
        for file in (path for path in home.rglob("[!.]*") if path.is_file()):
            with pytest.raises(ConfigurationError):
                require_spared(inputs, [file])
