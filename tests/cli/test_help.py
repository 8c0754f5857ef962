"""The command line answers at once and explains itself."""

from __future__ import annotations

import subprocess
import sys

import pytest
from support.node_processes import called

HEAVY = ("web3", "eth", "statsmodels", "scipy", "sqlalchemy", "fastapi", "numpy", "pandas", "eth_account")
HEAVY_FOR_HELP = (*HEAVY, "rich", "httpx", "pydantic")
NOT_FOR_AUDITORS = ("web3", "eth_account", "statsmodels", "scipy", "sqlalchemy", "fastapi")
NOT_FOR_NODES = ("web3", "requests", "statsmodels", "scipy", "pandas", "fastapi", "eth")
COMMANDS = (
    ("demo",),
    ("evaluate",),
    ("devnet",),
    *((name,) for name in ("init", "up", "invite", "join", "approve", "peers", "backup", "restore")),
    *((name,) for name in ("forecast", "accuracy", "predict", "model", "pretrained", "simulate", "compare")),
    ("config", "show"),
    ("config", "propose"),
    ("owner", "propose"),
    ("owner", "accept"),
    ("remove",),
    ("relay",),
    ("key", "show"),
    ("key", "reader"),
    ("serve",),
    ("audit", "export"),
    ("audit", "verify"),
    ("audit", "report"),
    *(("statement", name) for name in ("template", "sign", "show", "check")),
    *(
        ("study", name)
        for name in ("propose", "list", "show", "approve", "decline", "leave", "start", "close")
    ),
    ("version",),
)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("program", "unwanted"),
    [
        ("from ledgerfed.cli.app import run; run(['--help'])", HEAVY_FOR_HELP),
        ("import ledgerfed.audit", NOT_FOR_AUDITORS),
        (
            "import ledgerfed.node; from ledgerfed.ledger.rpc import JsonRpc; JsonRpc('http://a')",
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


@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
def test_every_command_has_help_and_speaks_json(command: tuple[str, ...]) -> None:
    ended = called(*command, "--help")
    assert ended.code == 0
    assert "--json" in ended.out
    assert command == ("version",) or "Example" in ended.out


@pytest.mark.parametrize("group", ["", "audit", "config", "key", "owner", "statement", "study"])
def test_without_a_command_all_are_listed_in_whole_sentences(group: str) -> None:
    ended = called(*group.split())
    assert ended.code == 2
    _, listed = ended.err.split("Commands:\n")
    assert listed.count("\n  ") > 0
    assert "..." not in listed


def test_version_names_the_protocol() -> None:
    assert called("version", "--json").document["protocol"] == "LFR-2"
