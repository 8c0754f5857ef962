"""Real nodes name their damaged files, and the remedy that `status` gives works.

The tests share one consortium with a study of one round. North runs the chain.
"""

import signal

import pytest
from support.federations import consortium
from support.harness.damage import damage
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE, until
from support.histories.second_verifier import verify_bundle
from support.statistics import generated_studies as studies

from ledgerfed.errors import NotFoundError
from ledgerfed.node.runtime.health.standing import read_sight
from ledgerfed.store.blobs import BlobStore

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(900)]
ALL = consortium.NAMES


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with consortium.running(tmp_path_factory.mktemp("nodes"), ALL) as sites:
        studies.propose(sites, "riders", "forecast", ALL, privacy="open")
        for name in ALL[1:]:
            sites.hear(name, "proposed", "riders")
        studies.approve(sites, "riders", "forecast", ALL[1:])
        studies.reaches(sites, "riders", "running", ALL, certified=1)
        yield sites


def concern(sites, name, kind, *options):
    concerns = called("status", "--dir", str(sites.home(name)), "--json", *options).document["concerns"]
    return next((one for one in concerns if one["kind"] == kind), None)


def exported(sites, name):
    bundle = sites.root / f"{name}.zip"
    sites.done(name, "audit", "export", "--study", "riders", "-o", bundle)
    return verify_bundle(bundle).verdict


def test_an_export_gets_damaged_blobs_back(nodes):
    files = [*(nodes.home("east") / "studies" / "riders").glob("blobs/??/??/*")]
    for file in files:
        damage(file, "zeroed")
    assert "1 certified." in exported(nodes, "east")


def test_the_node_replaces_a_damaged_blob_of_its_own_store(nodes):
    blobs = [BlobStore(nodes.home(name) / "blobs") for name in ("east", "west")]
    digest, _ = (store.put(b"what both have") for store in blobs)
    damage(next(nodes.home("east").rglob(digest.hex())), "truncated")
    with pytest.raises(NotFoundError):
        blobs[0].get(digest)
    until(lambda: blobs[0].has(digest), nodes.nodes["east"].last_words)


def test_the_host_of_a_damaged_chain_gets_it_back(nodes):
    nodes.nodes["north"].end(signal.SIGTERM)
    damage(nodes.home("north") / "devnet" / "chain.sqlite", "zeroed")
    nodes.start("north")
    assert nodes.nodes["north"].process.wait(PATIENCE) == 2
    for options in ((), ("--study", "riders")):
        stopped = concern(nodes, "north", "node-stopped", *options)
        assert ("devnet is damaged" in stopped["what"], stopped["remedy"][:21]) == (
            True,
            "Move that folder away",
        )

    (nodes.home("north") / "devnet").rename(nodes.root / "devnet.damaged")
    nodes.start("north")
    nodes.hear("north", "started")
    assert "1 certified." in exported(nodes, "north")
    until(lambda: not read_sight(nodes.home("north")).error, nodes.nodes["north"].last_words)
    nodes.nodes["north"].end(signal.SIGTERM)
    assert "last ran" in concern(nodes, "north", "node-stopped")["what"]
    nodes.start("north")
    nodes.hear("north", "started")


def test_a_study_with_a_damaged_journal_goes_on_after_a_restore(nodes):
    home, backup = nodes.home("south"), nodes.root / "south.backup"
    nodes.nodes["south"].end(signal.SIGTERM)
    damage(home / "studies" / "riders" / "ledgerfed.sqlite", "zeroed")
    nodes.start("south")
    failure = until(lambda: concern(nodes, "south", "study-fails"), nodes.nodes["south"].last_words)
    assert f"`ledgerfed restore FILE --dir {home}`" in failure["remedy"]
    assert "study approve" not in called("status", "--dir", str(home)).out

    nodes.nodes["south"].end(signal.SIGTERM)
    nodes.done("south", "backup", backup, "--no-passphrase")
    home.rename(nodes.root / "south.damaged")
    nodes.done("south", "restore", backup)
    nodes.start("south")
    nodes.hear("south", "certified", "riders")
    assert concern(nodes, "south", "study-fails") is None
    assert "1 certified." in exported(nodes, "south")
