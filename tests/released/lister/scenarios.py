"""What a release's users run, so that every command with `--json` prints its keys.

A scenario is played by each release that has the commands or options that it needs, and by today's program.
Once a snapshot holds its facts, its command lines stay as they are: add a new scenario instead.
"""

from __future__ import annotations

import json
import shutil
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from unittest.mock import patch

import httpx
from eth_utils import keccak
from released.lister import code_scenarios, linked_scenarios, site_scenarios, study_scenarios, task_scenarios
from released.lister.session import WAIT_SECONDS, CommandFailedError, Session
from released.lister.settings import SAMPLE, keys_of
from support.harness.ports import reserved_port

import ledgerfed

TUTORIAL = Path(__file__).parents[3] / "docs" / "tutorial"
CLINICS = ("north", "south", "east", "west")
ANSWERS = ("organisation", "responsible", "purpose", "data", "people", "limits", "oversight", "accuracy")
PAGES = ("/", "/rounds", "/rounds/1", "/members/0", "/trail", "/forecasts", "/docs")


def demo(session: Session) -> None:
    """The demonstration and its audit."""
    workspace = session.folder / "demo"
    session.run("demo", "--seed", 3, "--dir", workspace)
    session.run("version")
    session.run("audit export", "--dir", workspace, "-o", "bundle.zip")
    session.run("audit verify", "bundle.zip")


def keystores(session: Session) -> None:
    """A federation that is run with keystores and a federation file, as before there was `up`."""
    (session.folder / "password").write_text("for a test\n")
    session.run("key new", "key.json", LEDGERFED_KEY_PASSWORD_FILE="password")
    keys = [{"LEDGERFED_PRIVATE_KEY": f"0x{number:064x}"} for number in (11, 12, 13, 14)]
    addresses = [session.run("key show", **key)["address"] for key in keys]
    members = [f"--member={address}=http://127.0.0.1:{reserved_port()}" for address in addresses]
    with session.start("devnet", "--in-memory", "--port", 0) as chain:
        url = chain.hear(None)["url"]
        rpc, owner = ("--rpc", url), keys[0]
        founding = ("--owner", addresses[0], "--windows", "12,3,12,12,3", "--fund")
        contract = session.run("deploy", *rpc, *members, *founding, **owner)["contract"]
        with session.start("node", *rpc, "--demo-station", "Addison", "--poll", 0.1, **owner) as node:
            node.hear("started")
            _seal_if_rounds_idle(url, contract)
            with _mining(url):
                node.hear("abort")  # the one step that a node takes without other validators
        following = json.loads((session.folder / "federation.json").read_text())
        following["members"][2]["address"] = "0x" + "22" * 20
        (session.folder / "next.json").write_text(json.dumps(following))
        session.run("epoch propose", "next.json", *rpc, **owner)
        session.run("owner propose", addresses[1], *rpc, **owner)
        _give_up(url, contract, session.run("epoch show", *rpc)["round"])
        session.run("epoch open", "next.json", *rpc, **owner)
        session.run("owner accept", *rpc, **keys[1])
        with session.start("serve", "--dir", "ledgerfed-node", *rpc, "--port", 0) as server:
            server.hear(None)


def tables(session: Session) -> None:
    """What needs only tables, and what a founder does before the founding."""
    files = _tutorial(session)
    session.run("simulate", "--rounds", 1)
    session.run("init", files[0], "--target", "visits")
    if unknown := keys_of(session.folder / "federation.toml").keys() - keys_of(SAMPLE).keys():
        raise CommandFailedError(f"`ledgerfed init` writes {sorted(unknown)}; add them to {SAMPLE}")
    session.run("config show")
    session.run("invite", "south")
    session.run("approve")
    session.run("statement template")
    (session.folder / "weights").touch()  # nothing is fetched where a file is
    session.run("pretrained", LEDGERFED_PRETRAINED="weights")
    with session.start("relay", "--listen", f"127.0.0.1:{reserved_port()}") as relay:
        relay.hear(None, "members")


def devnet(session: Session) -> None:
    """A chain on disk."""
    with session.start("devnet", "--dir", "chain", "--port", 0) as chain:
        chain.hear(None)


def member(session: Session) -> None:
    """What members do beside their nodes, in the stored federation of the tutorial's clinics."""
    from released.stored_clinics import unpack

    unpack(session.folder)
    for path in session.folder.rglob("*"):  # the archive has no dates, and a backup needs them
        path.touch()
    north, south = ("--dir", "north"), ("--dir", "south")
    for command in ("key show", "forecast", "accuracy", "peers", "config show"):
        session.run(command, *north)
    session.run("key reader", "planner", *north)
    session.run("backup", "new.backup", *south)
    session.run("restore", "new.backup", "--dir", "restored")
    (session.folder / "statement.toml").write_text("".join(f'{key} = "A test"\n' for key in ANSWERS))
    signed = session.run("statement sign", "statement.toml", *north)["statement"]
    session.run("statement check", signed, *north)
    opened = ledgerfed.open(session.folder / "north")
    for method in ("forecast", "accuracy", "rounds"):
        session.note_table(f"open().{method}()", getattr(opened, method)())
    with session.start("serve", *north, "--port", 0) as server:  # it runs the chain, too
        session.note_served(server.hear(None)["url"], "/v1/forecasts", PAGES)
    session.run("statement show", *north)
    session.run("audit report", *north, "-o", "report.html")
    session.run("config propose", "north/founded.json", *north)
    session.run("owner propose", session.run("key show", *north)["address"], *north)
    session.run("owner accept", *north)


def founding(session: Session) -> None:
    """Five nodes as processes, from the invitations to a forecast; then one of them is removed."""
    files, partners = _tutorial(session), (*CLINICS[1:], "centre")
    shutil.copy(session.folder / "west.csv", session.folder / "centre.csv")
    session.run("init", files[0], "--target", "visits", "--members", 5)
    with ExitStack() as stack:
        founder = stack.enter_context(session.start("up"))
        founder.hear("partners")
        for name, line in session.run("invite", *partners)["invitations"].items():
            own = ("--data", f"{name}.csv", "--dir", name)
            partner = stack.enter_context(session.start("join", line.split()[-1], *own))
        partner.hear("asked", "key", "waiting")
        session.run("approve", *partners, "--yes")
        founder.hear("founded")
        for node in (founder, partner):
            node.hear("page", "started", "commit", "certified", "round", "forecast")
        session.run("remove", "centre")


def simulated(session: Session) -> None:
    """`compare`, the tables of `ledgerfed.simulate`, and a process for each series of one table."""
    import pandas as pd

    own = pd.read_csv(TUTORIAL / "north.csv").dropna().tail(120).set_axis(["ds", "y", "holiday"], axis=1)
    series = (
        own.assign(unique_id=name, y=own["y"].sample(frac=1, random_state=at).array)
        for at, name in enumerate(CLINICS)
    )
    table = pd.concat(series).drop(columns="holiday")
    federation = ledgerfed.simulate(table, h=7)
    session.note_table("simulate().forecast()", federation.forecast(level=[80]))
    session.note_table("simulate().compare()", federation.compare())
    session.note_table("simulate().cross_validation()", federation.cross_validation())
    session.note_table("simulate().refused", federation.refused)
    table.to_csv(session.folder / "all.csv", index=False)
    session.run("compare", "all.csv")
    with session.start("up --simulate", "all.csv", "--rounds", 1) as nodes:
        nodes.hear("founded", "started", "forecast")


def evaluation(session: Session) -> None:
    """`evaluate` by kind of data."""
    session.run("evaluate", "--quick", "--workers", 1)


def studies(session: Session) -> None:
    """`evaluate` by scenario."""
    session.run("evaluate", "--scenario", "dryer-power", "--workers", 1)


def attacks(session: Session) -> None:
    """`evaluate` with hostile nodes, cut down to one attack and the run without any: all take minutes."""
    from ledgerfed.cli.evaluation import pieces

    compute = pieces.compute
    with patch.object(pieces, "compute", lambda wanted, *more: compute((wanted[0], wanted[-1]), *more)):
        session.run("evaluate --attacks", "--quick", "--scenario", "industry", "--workers", 1)


@dataclass(frozen=True)
class Scenario:
    """`needs` is the fact by which a release can play it; a slow one takes many processes, or minutes."""

    play: Callable[..., None]
    needs: str
    is_slow: bool = False

    @property
    def name(self) -> str:
        return self.play.__name__


SCENARIOS = (
    Scenario(demo, "command ledgerfed demo", is_slow=True),
    Scenario(keystores, "command ledgerfed deploy"),
    Scenario(tables, "command ledgerfed init"),
    Scenario(member, "command ledgerfed up"),
    Scenario(devnet, "command ledgerfed devnet", is_slow=True),
    Scenario(founding, "command ledgerfed up", is_slow=True),
    Scenario(simulated, "command ledgerfed compare", is_slow=True),
    Scenario(evaluation, "argument ledgerfed evaluate #1", is_slow=True),
    Scenario(studies, "option ledgerfed evaluate --scenario", is_slow=True),
    Scenario(attacks, "option ledgerfed evaluate --attacks", is_slow=True),
    Scenario(task_scenarios.operating, "command ledgerfed status"),
    Scenario(task_scenarios.risks, "command ledgerfed predict"),
    Scenario(task_scenarios.networks, "option ledgerfed models --export"),
    Scenario(task_scenarios.voting, "command ledgerfed motions", is_slow=True),
    Scenario(task_scenarios.moving, "command ledgerfed upgrade", is_slow=True),
    Scenario(task_scenarios.sums, "option ledgerfed init --epsilon", is_slow=True),
    Scenario(task_scenarios.transformers, "option ledgerfed init --client", is_slow=True),
    Scenario(task_scenarios.pages, "command ledgerfed predict", is_slow=True),
    Scenario(task_scenarios.simulated_tasks, "option ledgerfed simulate --task", is_slow=True),
    Scenario(study_scenarios.statistics, "command ledgerfed results"),
    Scenario(study_scenarios.descents, "command ledgerfed withdraw", is_slow=True),
    Scenario(study_scenarios.consortia, "command ledgerfed study list"),
    Scenario(study_scenarios.starting, "command ledgerfed study start", is_slow=True),
    Scenario(study_scenarios.governing, "command ledgerfed audit move", is_slow=True),
    Scenario(study_scenarios.simulated_statistics, "python ledgerfed:simulate_statistics", is_slow=True),
    Scenario(study_scenarios.inviting, "command ledgerfed study invite", is_slow=True),
    Scenario(study_scenarios.results, "option ledgerfed results --release", is_slow=True),
    Scenario(site_scenarios.confirming, "command ledgerfed audit hashes"),
    Scenario(site_scenarios.people, "route POST /v1/drafts", is_slow=True),
    Scenario(site_scenarios.demo_consortium, "option ledgerfed demo --consortium", is_slow=True),
    Scenario(site_scenarios.later_methods, "python ledgerfed:CumulativeIncidence", is_slow=True),
    Scenario(code_scenarios.exit_codes, "command ledgerfed audit hashes"),
    Scenario(code_scenarios.status_codes, "route GET /v1/federations/{}/updates"),
    Scenario(linked_scenarios.linking, "route POST /v1/linked-risks", is_slow=True),
    Scenario(linked_scenarios.simulated_linking, "python ledgerfed:simulate_linked", is_slow=True),
    Scenario(linked_scenarios.validating, "command ledgerfed validate", is_slow=True),
    Scenario(linked_scenarios.checking, "command ledgerfed site check", is_slow=True),
    Scenario(linked_scenarios.codebooks, "route POST /v1/datasets/{}/codebook", is_slow=True),
    Scenario(linked_scenarios.cross_site, "command ledgerfed study cross-site", is_slow=True),
    Scenario(code_scenarios.later_exit_codes, "command ledgerfed site check", is_slow=True),
    Scenario(linked_scenarios.horizons, "command ledgerfed validate", is_slow=True),
    Scenario(code_scenarios.refused_proposals, "route POST /v1/datasets/{}/codebook", is_slow=True),
)


def _tutorial(session: Session) -> list[str]:
    """Copy the tutorial's tables into the session's folder; return their names."""
    files = [f"{name}.csv" for name in CLINICS]
    for file in files:
        shutil.copy(TUTORIAL / file, session.folder)
    return files


@contextmanager
def _mining(url: str) -> Iterator[None]:
    """Add a block ten times a second: a node waits for some blocks before it aborts a round."""
    stop = threading.Event()

    def mine() -> None:
        while not stop.wait(0.1):
            _call(url, "anvil_mine", hex(1))

    with ThreadPoolExecutor(1) as pool:
        mined = pool.submit(mine)
        try:
            yield
        finally:
            stop.set()
        mined.result()


def _seal_if_rounds_idle(url: str, contract: str) -> None:
    """Seal the round as its relayer: from contract 3 on, a round that is never sealed needs no abort."""

    def selector(signature: str) -> str:
        return f"0x{keccak(text=signature)[:4].hex()}"

    def view(signature: str) -> str:
        return _call(url, "eth_call", {"to": contract, "data": selector(signature)}, "latest")

    if selector("nonces()")[2:] in _call(url, "eth_getCode", contract, "latest"):
        relayer = "0x" + view("relayer()")[-40:]
        data = f"{selector('seal(bytes32,bytes32,uint256)')}{view('transcript()')[2:]}{'11' * 32}{4:064x}"
        _call(url, "anvil_impersonateAccount", relayer)
        _call(url, "eth_sendTransaction", {"from": relayer, "to": contract, "data": data})


def _give_up(url: str, contract: str, number: int) -> None:
    """Let the round's windows pass and abort it, as anybody may: then an announced epoch is due."""
    _call(url, "anvil_mine", hex(30))
    data = f"0x{keccak(text='abort(uint256)')[:4].hex()}{number:064x}"
    _call(url, "eth_sendTransaction", {"from": _call(url, "eth_accounts")[0], "to": contract, "data": data})
    _call(url, "anvil_mine", hex(10))


def _call(url: str, method: str, *params: object) -> Any:
    asked = {"jsonrpc": "2.0", "id": 1, "method": method, "params": params}
    return httpx.post(url, json=asked, timeout=WAIT_SECONDS, trust_env=False).json()["result"]
