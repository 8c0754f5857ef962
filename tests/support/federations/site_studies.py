"""Generated patients, and studies of them among directories without nodes."""

import numpy as np
import pandas as pd

from ledgerfed.consensus.totals.plan import replay
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.studies.genesis import configuration_of
from ledgerfed.node.runtime.storage.directory import remembered, require_founded
from ledgerfed.node.runtime.studies.proposals.answering import Contribution
from ledgerfed.node.runtime.studies.review.site_view import site_view
from ledgerfed.node.runtime.task import task_for
from support.federations.consortium import QUIET

PLAN = """
[columns]
age = {range = [18, 100]}
dead = {levels = ["0", "1"]}

[[analysis]]
name = "table1"
kind = "describe"
columns = ["age"]
by = "dead"
"""


def patients(path, numbers, heading="patient_id", spelling="P{:03}"):
    """Write a row for each of these patients, who have the same values in every table."""
    rng, numbers = np.random.default_rng(47), np.array([*numbers])
    age = rng.integers(30, 90, 1000)
    dead = (rng.random(1000) < (age - 20) / 120).astype(int)
    frame = pd.DataFrame({"age": age, "pulse": rng.integers(50, 120, 1000), "dead": dead}).iloc[numbers]
    if heading:
        frame.insert(0, heading, [*map(spelling.format, numbers)])
    frame.to_csv(path, index=False)
    return path


def table_one(sites, name, table, proposer="north", **keywords):
    plan = sites.root / "plan.toml"
    plan.write_text(PLAN)
    record = sites.propose(proposer, name, table, task="statistics", options={"plan": str(plan)}, **keywords)
    sites.share()
    return record


def risk_model(sites, name, table, proposer="north", **keywords):
    record = sites.propose(proposer, name, table, task="risk", target="dead", **keywords)
    sites.share()
    return record


def started(sites, name, table, partners=("south",), proposer="north", block=9):
    """Let the partners approve, and give the proposer the study's federation file."""
    for partner in partners:
        sites.approve(partner, name, table)
    sites.start_on_paper(proposer, name, block=block)
    record, consortium = sites.record(proposer, name), require_founded(sites.home(proposer))
    peers = tuple(consortium.members[consortium.addresses.index(one)] for one in record.founders)
    file = FederationFile(record.federation, 9, bytes(32), configuration_of(record.charter), peers)
    write_federation_file(record.folder / FOUNDED, file)
    return record


def view(sites, name, table, site="north"):
    return site_view(sites.home(site), name, table and Contribution(source=Source(str(table))), QUIET)


def set_policy(sites, text, site="north"):
    (sites.home(site) / "policy.toml").write_text(text)


def answers_of(folder, tell=QUIET):
    """Return what a statistics study's node answers from, as it does at its start."""
    config = require_founded(folder).config
    return task_for(config).answers(remembered(folder).site(folder, tell), config)


def send_first_answer(folder):
    """Make a study's rows final, as its node does then; return whether they have lost a patient."""
    return task_for(require_founded(folder).config).settling(remembered(folder).site(folder, QUIET))()


def rows_answered(folder, tell=QUIET):
    """Return how many rows stand behind a site's answer to the first sum of PLAN."""
    first = replay(require_founded(folder).config, ()).asks[0]
    return answers_of(folder, tell).answer(first)[0][0]  # a screening first counts an analysis's patients
