"""One consortium of four real nodes, with a study of each task under the default settings.

West has the patient, and proposes the studies, since a proposer's data shape the settings. It has a
`site.toml` with a mail server and a data set; the other sites have none.
"""

import shlex
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from unittest.mock import patch

from aiosmtpd.controller import Controller
from support import linked_nodes
from support.federations import consortium
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.statistics.generated_studies import reaches
from ways_out import patient
from ways_out.patient import OTHER, OWN, RANGES, SITES

STUDIES = ("rare", "apart", "risk", "risk-validation", "forecast", "network", "linked")
WAITING = "waiting"
"""A study that north has proposed, and that nobody has answered."""
CLIENT = f"{Path(__file__).with_name('client.py')}:Logistic"
COLUMNS = "\n".join(
    [
        "[columns]",
        *(f"{name} = {{range = [{low}, {high}]}}" for name, (low, high) in RANGES.items()),
        'arm = {levels = ["control", "treated"]}',
        'hiv = {levels = ["no", "yes"]}',
        "died = {range = [0, 1]}",
    ]
)
# `everybody` here and both models of APART are one patient apart, once that patient has left APART.
RARE = """
[[analysis]]
name = "by-hiv"
kind = "describe"
columns = ["age", "followed"]
by = "hiv"
[[analysis]]
name = "with-hiv"
kind = "glm"
formula = "age ~ C(hiv)"
[[analysis]]
name = "table1"
kind = "describe"
columns = ["age", "hiv"]
by = "arm"
[[analysis]]
name = "survival"
kind = "kaplan_meier"
time = "followed"
event = "died"
by = "arm"
[[analysis]]
name = "everybody"
kind = "glm"
formula = "cost ~ 1"
"""
APART = """
[[analysis]]
name = "unfiltered"
kind = "glm"
formula = "cost ~ 1"
[[analysis]]
name = "filtered"
kind = "glm"
formula = "cost ~ 1"
subset = "weight < 200"
"""
SETUP = """
url = "http://127.0.0.1:{port}"
listen = "127.0.0.1:{port}"
[mail]
server = "127.0.0.1:{smtp}"
sender = "node@west.example"
to = "office@west.example"
[data.patients]
path = "{table}"
"""


class Mailbox(list):
    """The mails that a server on loopback has taken, each as it was sent."""

    async def handle_DATA(self, _server, _session, envelope):  # noqa: N802  aiosmtpd's name
        self.append(envelope.content)
        return "250 OK"


@dataclass
class Studies:
    """The running `sites`, the `mails` that west has sent, and the commands `typed`, each with its end."""

    sites: consortium.Sites
    mails: Mailbox
    typed: list


@contextmanager
def finished_studies(root):
    """Yield the `Studies` once each has its result."""
    for site in SITES:
        patient.patients(site).to_csv(root / f"{site}.csv", index=False)
        patient.readings(site).to_csv(root / f"{site}-readings.csv", index=False)
    (root / "rare.toml").write_text(COLUMNS + RARE)
    (root / "apart.toml").write_text(COLUMNS + APART)
    mails, smtp, typed = Mailbox(), reserved_port(), []
    (root / OWN).mkdir()
    setup = SETUP.format(port=reserved_port(), smtp=smtp, table=root / f"{OWN}.csv")
    (root / OWN / "site.toml").write_text(setup)

    def call_and_keep(*words):
        ended = called(*words)
        typed.append((words, ended))
        return ended

    with ExitStack() as stack:
        server = Controller(mails, "127.0.0.1", smtp)
        server.start()
        stack.callback(server.stop)
        with patch.object(consortium, "called", call_and_keep):
            sites = stack.enter_context(consortium.running(root, SITES))
            _run_studies(sites)
        yield Studies(sites, mails, typed)


def _run_studies(sites):
    root, table = sites.root, "{root}/{site}.csv"
    _start(sites, "risk", table, "--task risk --target died --ignore followed,cost")
    for study in ("rare", "apart"):
        _start(sites, study, table, f"--task statistics --option plan={root}/{study}.toml")
    _start(sites, "forecast", "{root}/{site}-readings.csv", "--task forecast")
    _start(sites, "network", f"--client {CLIENT} --option table={table}", "--privacy open --rounds 2")
    files = patient.write_linked_tables(root / "linked")
    linked_nodes.propose(sites, "linked", files, (OTHER, OWN))
    linked_nodes.approve(sites, "linked", files, (OTHER, OWN))
    plan = "--task", "statistics", "--option", f"plan={root}/rare.toml", "--purpose", "Wait"
    sites.done("north", "study", "propose", WAITING, root / "north.csv", *plan)

    reaches(sites, "risk", "finished", SITES, certified=1)
    sites.done(OWN, "study", "validate", "risk", "--yes")
    _approve(sites, "risk-validation", "")
    for study in ("rare", "apart", "network", "risk-validation"):
        reaches(sites, study, "finished", SITES, certified=1)
    reaches(sites, "forecast", "running", SITES, certified=1)
    linked_nodes.finish(sites, "linked", (OTHER, OWN))


def _start(sites, study, data, settings):
    """Let west propose a study and the others approve it; `data` is what each of them brings."""
    own = shlex.split(data.format(root=sites.root, site=OWN))
    sites.done(OWN, "study", "propose", study, *own, *shlex.split(settings), "--purpose", "Learn")
    _approve(sites, study, data)


def _approve(sites, study, data):
    for site in SITES:
        if site != OWN:
            sites.hear(site, "proposed", study)
            own = shlex.split(data.format(root=sites.root, site=site))
            sites.done(site, "study", "approve", study, *own, "--yes")
