"""The scenarios for what came with 55f9e6c: risks, secure sums, networks, status, votes and chains.

Most play in the federations that this release stored. The rules of `scenarios` hold here too.
"""

from __future__ import annotations

import warnings
from pathlib import Path

from released.lister.session import CommandFailedError, Session
from released.lister.settings import SAMPLE, keys_of, sample_keys
from released.plans import FOUNDER, NAMES, REGRESSION
from released.stored_clinics import FIRST, LATER_TASKS, TASKS, questions, unpack

import ledgerfed

NORTH, SOUTH = ("--dir", "north"), ("--dir", "south")
_STORED = TASKS | LATER_TASKS
PAGES = ("/", "/rounds", "/rounds/1", "/members/0", "/trail", "/risks", "/model")


def operating(session: Session) -> None:
    """What needs neither node nor chain: the state, the models, and the files of a Besu chain."""
    unpacked(session, "forecast")
    for command in ("status", "models", "motions"):
        session.run(command, *SOUTH)
    lines = [
        session.run("chain key", f"127.0.0.1:{30303 + at}", "--dir", name, "-o", f"besu-{name}")["line"]
        for at, name in enumerate(NAMES)
    ]
    session.run("chain init", *lines, "-o", "besu-north")


def risks(session: Session) -> None:
    """A member of a risk federation with open updates."""
    asked(session, "risk")
    member = ledgerfed.open(session.folder / "south")
    with warnings.catch_warnings(action="ignore", category=UserWarning):  # one of their columns is not used
        session.note_table("open().predict()", member.predict(session.folder / "tables/south/cases.csv"))
    for method in ("coefficients", "compare", "rounds"):
        session.note_table(f"open().{method}()", getattr(member, method)())


def networks(session: Session) -> None:
    """A member that trains a client of its own."""
    asked(session, "network")
    session.run("models --export", "weights.safetensors", *SOUTH)
    session.run("audit verify", "bundle.zip", "--weights", "audited.safetensors")
    session.note_table("open().rounds()", ledgerfed.open(session.folder / "south").rounds())


def voting(session: Session) -> None:
    """Members' votes, the owner's changes, and a check of their chain."""
    unpacked(session, "network")
    session.run("chain move", "east", *SOUTH)
    session.run("upgrade", *NORTH)
    with session.start("up", *NORTH) as host:
        host.hear("started")
        session.run("owner replace", "east", *SOUTH)
        session.run("config propose", "--top-k", 0.5, *SOUTH)
        session.run("motions", *SOUTH)
        session.run("owner replace", "east", *NORTH)
        session.run("config propose", "--bits", 16, *NORTH)
    with session.start("devnet", "--in-memory", "--port", 0, "--block-time", 0.5) as chain:
        session.run("chain check", chain.hear(None)["url"])


def moving(session: Session) -> None:
    """A federation of an earlier contract moves to today's."""
    unpack(session.folder, FIRST)
    session.run("upgrade", *NORTH)


def sums(session: Session) -> None:
    """Members of federations with secure sums, with and without noise."""
    for name in ("forecast-sums", "risk-sums", "risk-noise"):
        asked(within(session, name), name)


def transformers(session: Session) -> None:
    """Members that have trained the built-in Transformer; its results need no PyTorch."""
    for name in ("forecast-transformer", "risk-transformer"):
        asked(within(session, name), name, founds=False)


def pages(session: Session) -> None:
    """The dashboards and metrics of the tasks besides forecasts."""
    for name in ("risk", "network"):
        inner = within(session, name)
        unpacked(inner, name)
        with inner.start("serve", *NORTH, "--port", 0) as server:
            inner.note_served(server.hear(None)["url"], None, PAGES)


def simulated_tasks(session: Session) -> None:
    """`simulate --task risk`, and the tables of `simulate_risk` and `simulate_network`."""
    outcomes, modalities = ledgerfed.load_liver(clinics=4)
    outcomes.to_csv(session.folder / "outcomes.csv", index=False)
    modalities["patients"].to_csv(session.folder / "patients.csv", index=False)
    files = ("outcomes.csv", "--modality", "patients=patients.csv", "--cases", "outcomes.csv")
    session.run("simulate --task risk", *files, "--member-col", "clinic")
    federation = ledgerfed.simulate_risk(outcomes, {"patients": modalities["patients"]}, "clinic")
    for method in ("predict", "compare", "coefficients", "rounds", "verdicts"):
        session.note_table(f"simulate_risk().{method}()", getattr(federation, method)())
    client: dict[str, type] = {}
    exec(REGRESSION, client)
    network = ledgerfed.simulate_network(map(client["Regression"], range(4)), rounds=2)
    for method in ("evaluate", "verdicts"):
        session.note_table(f"simulate_network().{method}()", getattr(network, method)())


def unpacked(session: Session, name: str) -> None:
    unpack(session.folder, _STORED[name])


def within(session: Session, name: str) -> Session:
    """Return a session in a new folder, whose facts are those of `session`."""
    inner = Session(session.scenario, session.folder / name)
    inner.folder.mkdir()
    inner.facts = session.facts
    return inner


def asked(session: Session, name: str, *, founds: bool = True) -> None:
    """Ask a stored member for its results, verify its history, and begin another federation of its kind."""
    unpacked(session, name)
    plan = _STORED[name].plan
    for command, *arguments in questions(plan, "south", Path()).values():
        if command != "key":  # `member` has it
            session.run(command, *arguments)
    session.run("config show", *NORTH)
    session.run("audit verify", "bundle.zip")
    if founds:
        session.run("init", *plan.arguments(FOUNDER, session.folder), "--file", "new.toml")
        known = {key.rpartition(":")[2] for key in sample_keys()}
        written = {key for key in keys_of(session.folder / "new.toml") if not key.startswith("modalities.")}
        if unknown := written - known:
            raise CommandFailedError(
                f"`ledgerfed init` writes {sorted(unknown)}; add them in {SAMPLE.parent}"
            )
