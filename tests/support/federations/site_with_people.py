"""A site with a `site.toml` whose studies have simulated rounds, and the clients of its people."""

import json
from contextlib import contextmanager
from uuid import uuid4

from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app

from ledgerfed.cli.audit import own_report
from ledgerfed.protocol.model import encode_model
from support.federations.served_studies import HERE, propose, start
from support.harness.node_processes import called
from support.statistics import shown_studies

ORIGIN = "https://node.example"


def add_study(sites, name, fill):
    """Start a study on paper, whose folder at this site gets its rounds from `fill`."""
    propose(sites, name, approvers=(HERE, "east", "west"))
    return start(sites, name, fill)


def keep_statistics(walk, folder):
    """Make a study's folder that of a plan as far as it has come, whatever it has held before."""
    for index in folder.glob("ledgerfed.sqlite*"):
        index.unlink()
    shown_studies.index(walk, folder)
    (folder / "statistics").mkdir(exist_ok=True)
    (folder / "statistics" / "model.bin").write_bytes(encode_model(walk.standing.model))
    return walk


@contextmanager
def serving(home, walks):
    """Yield a site's application, which writes the reports of the `walks`, by their studies' names."""

    @contextmanager
    def follow(study):
        folder = study.state.desk.settings.workspace
        if walk := walks.get(folder.name):
            (folder / "bundles").mkdir(exist_ok=True)
            about = folder, walk.history(), walk.now.genesis.transcript, folder / "bundles" / "bundle.zip"
            study.state.report = lambda *asked: own_report(*about, *asked)[1]
        yield

    app = create_app(Settings(workspace=home))
    app.state.study_apps.follow = follow
    with TestClient(app):
        yield app


def client_of(app, *options, by_cookie=False, name=None):
    """Return the client of somebody with a key that `key reader` has issued with these options."""
    home = app.state.desk.settings.workspace
    issued = called(
        "key", "reader", name or uuid4().hex, "--all-studies", *options, "--json", "--dir", str(home)
    )
    key, client = json.loads(issued.out)["key"], TestClient(app, ORIGIN, follow_redirects=False)
    if by_cookie:
        client.headers.update({"Origin": ORIGIN, "Accept": "text/html"})
        assert client.post("/sign-in", json={"secret": key}).is_success
    else:
        client.headers["Authorization"] = f"Bearer {key}"
    return client
