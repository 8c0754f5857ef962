"""Studies of several tasks on generated tables, for consortia of node processes."""

import numpy as np
import pandas as pd

from ledgerfed.node.runtime.studies.condition import study_condition
from support.harness.node_processes import write_tables
from support.harness.waiting import until
from support.risk.trial_tables import trial

SECONDS = 240
PLAN = """\
[columns]
x = {range = [-10, 10]}
y = {range = [-50, 50]}
[[analysis]]
name = "line"
kind = "glm"
formula = "y ~ x"
family = "gaussian"
"""
KINDS = ("statistics", "forecast", "risk")
TEN = {f"study-{number}": KINDS[number % len(KINDS)] for number in range(10)}


def write_table(sites, study, kind, name):
    """Write a member's table for a study of one of the KINDS, and return where it is."""
    folder, seed = sites.root / "tables" / study, sites.names.index(name)
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{name}.csv"
    if kind == "forecast":
        write_tables(folder, [name])
    elif kind == "risk":
        rows = trial(300, "A", seed)[["AGE", "SEX", "DROWSY", "DIED"]]
        rows.to_csv(path, index_label="id")
    else:
        x, noise = np.random.default_rng(seed).normal(size=(2, 30))
        pd.DataFrame({"x": x, "y": 2 * x + noise}).to_csv(path, index=False)
    return path


def propose(sites, study, kind, members, least=None, invited=None, **keywords):
    """Let the first of the `members` propose a study, and wait until all who are invited know of it."""
    plan, invited = sites.root / "plan.toml", invited or members
    plan.write_text(PLAN)
    settings = {
        "statistics": {"task": "statistics", "options": {"plan": str(plan)}},
        "forecast": {"target": "riders"},
        "risk": {"task": "risk", "target": "DIED", "publish_units": True, "privacy": "secure-sum"},
    }[kind]
    table = write_table(sites, study, kind, members[0])
    sites.propose(members[0], study, table, {"invited": invited, "least": least}, **settings | keywords)
    for name in {*invited} - {members[0]}:
        sites.hear(name, "proposed", study)


def approve(sites, study, kind, members):
    for name in members:
        sites.approve(name, study, write_table(sites, study, kind, name))


def start(sites, study, kind, members, least=None, **keywords):
    """Let the first of the `members` propose a study to the others, and those approve it."""
    propose(sites, study, kind, members, least, **keywords)
    approve(sites, study, kind, members[1:])


def condition(sites, name, study):
    return study_condition(sites.home(name) / "studies" / study)


def reaches(sites, study, state, members, certified=0, seconds=SECONDS):
    """Wait until a study is in this state at these members, with so many certified rounds at least."""

    def found():
        return {name: condition(sites, name, study) for name in members}

    def said():
        lines = [line for name in members for line in sites.nodes[name].said if line.get("study") == study]
        return f"{study} to be {state}: {found()} {lines[-6:]} {sites.nodes[members[0]].last_words()}"

    until(
        lambda: all(one.state == state and one.certified >= certified for one in found().values()),
        said,
        seconds=seconds,
        pause=0.5,
    )
    return found()


def start_together(sites, kinds):
    """Let studies of all members start in the same moment; `kinds` has each one's by its name.

    The last member approves them all while its node is stopped. Returns when that node has started again.
    """
    *others, last = sites.names
    for number, (study, kind) in enumerate(kinds.items()):
        proposer = others[number % len(others)]
        propose(sites, study, kind, (proposer, *(name for name in sites.names if name != proposer)))
        approve(sites, study, kind, {*others} - {proposer})
    sites.nodes[last].end()
    for study, kind in kinds.items():
        approve(sites, study, kind, [last])
    sites.start(last)
    sites.hear(last, "started")


def await_ends(sites, kinds):
    """Wait until each study is finished at all members; a forecast has no end, and waits for new rows."""
    seconds = SECONDS * len(kinds)  # they take turns, so the first ends only after rounds of all others
    for study, kind in kinds.items():
        end = "running" if kind == "forecast" else "finished"
        reaches(sites, study, end, sites.names, certified=1, seconds=seconds)
