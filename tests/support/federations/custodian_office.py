"""A custodian at a site whose consortium exists on paper. The tables are generated."""

import sqlite3
from contextlib import closing, contextmanager
from html import unescape

import numpy as np
import pandas as pd
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app, readers
from ledgerfed_api.readers import Role

import ledgerfed as lf
from ledgerfed.cli.page_answers import answer_on_page
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.store.site_record import entries
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.snapshot import APPROVED
from support.federations.served_studies import HERE, TABLES, on_paper

PLAN = """\
[columns]
stay = {range = [0, 9000], unit = "days"}
arm = {levels = ["a", "b"]}
[[analysis]]
name = "table1"
kind = "describe"
columns = ["stay"]
by = "arm"
"""
IN_WEEKS = {"table": "statistics", "name": "stay", "column": "weeks"}
ARM = {"table": "statistics", "name": "arm", "column": "arm"}


def stays(first=10):
    return pd.DataFrame({"stay": [first, *range(11, 30)], "weeks": [999, *range(1, 20)], "arm": [*"ab"] * 10})


def cases(first=10):
    random = np.random.default_rng(0)
    return pd.DataFrame({"age": [40 + first, *random.integers(40, 90, 199)], "y": random.integers(0, 2, 200)})


def visits(first=10):
    table = pd.read_csv(TABLES / "north.csv").tail(150)
    return table.assign(visits=table["visits"] + first)


ROWS = {"statistics": stays, "risk": cases, "forecast": visits}
SETTINGS = {"statistics": {}, "risk": {"target": "y"}, "forecast": {"target": "visits"}}


class Office:
    """A custodian at a site whose data sets `file` and `database` have the same rows."""

    def __init__(self, sites, client):
        self.sites, self.client, self.home = sites, client, sites.home(HERE)
        self.table = sites.root / "table.csv"
        self.write(stays())

    def write(self, rows):
        rows.to_csv(self.table, index=False)
        with closing(sqlite3.connect(self.sites.root / "registry.db")) as database:
            rows.to_sql("outcomes", database, index=False, if_exists="replace")

    def declare(self, settings):
        self.table.with_suffix(".columns.toml").write_text(f"[statistics]\n{settings}\n")

    def suggested(self, data="file"):
        answer = self.client.get(f"/v1/datasets/{data}/codebook")
        assert answer.status_code == 200, answer.text
        return answer.json()

    def send_codebook(self, data="file", **changes):
        """Send the suggested codebook, with changes by a column's heading."""
        entries = [entry | changes.get(entry["column"], {}) for entry in self.suggested(data)["entries"]]
        return self.client.post(f"/v1/datasets/{data}/codebook", json={"entries": entries})

    def confirm(self, data="file", **changes):
        answer = self.send_codebook(data, **changes)
        assert answer.status_code == 200, answer.text

    def be_asked(self, name="study", plan=PLAN, task="statistics"):
        ROWS[task]().to_csv(theirs := self.sites.root / "theirs.csv", index=False)
        (file := self.sites.root / "plan.toml").write_text(plan)
        keywords = SETTINGS[task] or {"options": {"plan": str(file)}}
        lf.consortium(self.sites.home("south")).propose(name, theirs, purpose="Why", task=task, **keywords)
        self.sites.share()

    def draft(self, task="statistics", **changes):
        plan = PLAN if task == "statistics" else ""
        body = {"name": "study", "purpose": "Why", "data": "file", "plan": plan, "settings": SETTINGS[task]}
        return self.client.post("/v1/drafts", json=body | {"task": task} | changes).json()["digest"]

    def check_draft(self, **body):
        return self.client.post("/v1/drafts/study/check", json=body).json()

    def propose(self, digest, **body):
        return self.client.post("/v1/studies", json={"draft": "study", "digest": digest, **body})

    def check(self, name="study", **body):
        return self.client.post(f"/v1/studies/{name}/check", json={"data": "file", **body}).json()

    def approve(self, name="study", **body):
        usual = {"proposal": to_hex(self.sites.record(HERE, name).proposal.hash()), "data": "file"}
        return self.client.post(f"/v1/studies/{name}/approval", json=usual | body)

    def page(self, path="/studies/study?data=file"):
        answer = self.client.get(path)
        assert answer.status_code == 200, answer.text
        return unescape(answer.text)

    def used(self, name="study", column="stay"):
        """Return the first two values of a column that the study would answer from."""
        rows, _ = Rows.load(self.home / "studies" / name / APPROVED)
        return [None if np.isnan(value) else value for value in rows.values[column][:2]]

    def actions(self):
        return [entry["action"] for entry in entries(self.home) if "answer" in entry]


@contextmanager
def open_office(tmp_path):
    home = (sites := on_paper(tmp_path)).home(HERE)
    (home / "site.toml").write_text(
        f'url = "https://node.example"\ndata.file.path = "../table.csv"\n'
        f'data.tables.url = "sqlite:///{tmp_path}/registry.db"\n'
        f'data.database = {{url = "sqlite:///{tmp_path}/registry.db", query = "SELECT * FROM outcomes"}}\n'
        'data.folder.folder = "../folder"\n'
    )
    key = readers.admit(home, "office", readers.EVERYTHING, Role.CUSTODIAN)
    app = create_app(Settings(workspace=home))
    app.state.answer = lambda *said: answer_on_page(home, *said)
    with TestClient(app, "https://node.example", headers={"Authorization": f"Bearer {key}"}) as client:
        yield Office(sites, client)
