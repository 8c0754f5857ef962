"""The command line answers at once and explains itself."""

from __future__ import annotations

import subprocess
import sys
from importlib.metadata import version

import pytest
from support.harness.node_processes import called

HEAVY = ("web3", "eth", "statsmodels", "scipy", "sqlalchemy", "fastapi", "numpy", "pandas", "eth_account")
HEAVY_FOR_HELP = (*HEAVY, "rich", "httpx", "pydantic")
NOT_FOR_AUDITORS = ("web3", "eth_account", "statsmodels", "scipy", "sqlalchemy", "fastapi")
NOT_FOR_NODES = ("web3", "requests", "statsmodels", "scipy", "pandas", "fastapi", "eth")


@pytest.mark.slow
@pytest.mark.integration
@pytest.mark.parametrize(
    ("program", "unwanted"),
    [
        ("from ledgerfed.cli.app import run; run(['--help'])", HEAVY_FOR_HELP),
        ("import ledgerfed.audit", NOT_FOR_AUDITORS),
        (
            "import ledgerfed.node.rounds; from ledgerfed.ledger.rpc import JsonRpc; JsonRpc('http://a')",
            NOT_FOR_NODES,
        ),
    ],
    ids=["help", "auditing", "a node"],
)
def test_nothing_is_imported_that_takes_long_and_is_not_needed(
    program: str, unwanted: tuple[str, ...]
) -> None:
    asked = f"{program}; import sys; sys.exit(','.join(m for m in {unwanted!r} if m in sys.modules) or 0)"
    done = subprocess.run([sys.executable, "-c", asked], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("group", ["", "audit", "chain", "config", "key", "owner", "statement", "study"])
def test_without_a_command_all_are_listed_in_whole_sentences(group: str) -> None:
    ended = called(*group.split())
    assert ended.code == 2
    _, listed = ended.err.split("Commands:\n" if group else "Try it:\n")
    assert listed.count("\n  ") > 0
    assert "..." not in listed


@pytest.mark.integration
def test_the_version_is_printed_without_loading_a_command() -> None:
    program = (
        "import atexit, sys; from ledgerfed.cli import main; sys.argv[1:] = ['--version']; "
        "atexit.register(lambda: print('typer' in sys.modules)); main()"
    )
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout.splitlines()) == (0, [f"ledgerfed {version('ledgerfed')}", "False"])


@pytest.mark.parametrize("after", [(), ("restore",)])
def test_the_version_is_printed_whatever_follows(after: tuple[str, ...]) -> None:
    ended = called("--version", *after)
    assert (ended.code, ended.out, ended.err) == (0, f"ledgerfed {version('ledgerfed')}\n", "")


def test_version_names_the_protocol() -> None:
    assert called("version", "--json").document["protocol"] == "LFR-2"
