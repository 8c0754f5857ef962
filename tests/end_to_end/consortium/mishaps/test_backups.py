"""Backup, restore, upgrade and a lost key, for a directory with studies whose node does not run."""

import json
import shutil
import zipfile
from pathlib import Path

import pytest
from support.federations import consortium
from support.harness.node_processes import called

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.studies.genesis import configuration_of
from ledgerfed.node.rounds.restore_mark import _ENTRY, _STEP
from ledgerfed.node.runtime.members.leaving import studies_of
from ledgerfed.node.runtime.storage.directory import Startup, remember, remembered, require_founded
from ledgerfed.node.runtime.studies.running.restored import mark_if_in_doubt, may_start
from ledgerfed.store.directory_version import require_known
from ledgerfed.store.port_note import PortNote, write_port_note
from ledgerfed.store.workspace import open_store
from ledgerfed.transport import Links, Peer

TABLES = Path(__file__).parents[4] / "docs" / "tutorial"
SHARE = b"a share of another member's update"


@pytest.fixture(scope="module")
def with_studies(founded_on_paper, tmp_path_factory):
    """South has signed in the study `visits`, and holds a share of it. It has only proposed `later`."""
    root = tmp_path_factory.mktemp("studies")
    sites = consortium.copied(founded_on_paper, root)
    table = shutil.copy(TABLES / "south.csv", root)
    for study in ("visits", "later"):
        sites.propose("south", study, table, {"invited": ["north"]}, target="visits", privacy="open")
    sites.share()
    sites.approve("north", "visits", TABLES / "north.csv")
    sites.start_on_paper("south", "visits")
    record = sites.record("south", "visits")
    members, config = tuple(map(Peer, record.founders)), configuration_of(record.charter)
    write_federation_file(
        record.folder / FOUNDED, FederationFile(record.federation, 9, bytes(32), config, members)
    )
    with open_store(record.folder) as store:
        store.journal.record(record.federation, 0, 3, "commit:aa", b"signed")
        store.blobs.put(record.charter.to_bytes())
        store.blobs.put(b"what the others have, too")
    for name in ("visits/shares/7", "visits/study.lock", ".draft-x/joined.json"):
        (path := sites.home("south") / "studies" / name).parent.mkdir(exist_ok=True)
        path.write_bytes(SHARE)
    for name in ("policy.toml", "patients/visits.json", "studies/visits/final-bundle.zip"):
        (path := sites.home("south") / name).parent.mkdir(exist_ok=True)
        path.touch()
    return sites


@pytest.fixture
def sites(with_studies, tmp_path):
    return consortium.copied(with_studies, tmp_path)


def backed_up(sites, name="south"):
    path = sites.root / f"{name}.backup"
    said = sites.done(name, "backup", path, "--no-passphrase")
    with zipfile.ZipFile(path) as archive:
        return said, {name.removeprefix("home/"): archive.read(name) for name in archive.namelist()}


def restored(sites, name="south"):
    backed_up(sites, name)
    shutil.rmtree(sites.home(name))
    return sites.done(name, "restore", sites.root / f"{name}.backup")


def test_a_backup_has_each_studys_files_and_the_sites_record_and_no_share_or_draft(sites):
    said, files = backed_up(sites)
    charter = sites.record("south", "visits").charter.to_bytes()
    own = {name.removeprefix("studies/visits/") for name in files}
    assert {"ledgerfed.sqlite", "proposal.json", "signed/start.json", "joined.json", FOUNDED} <= own
    assert {"final-bundle.zip", "policy.toml", "patients/visits.json", "studies/later/proposal.json"} <= own
    assert [data for name, data in files.items() if "/blobs/" in name] == [charter]
    assert not [name for name, data in files.items() if SHARE in data]
    assert "the studies later and visits" in said


def test_a_directory_and_its_backup_get_the_newest_versions_with_or_without_studies(sites):
    assert json.loads(backed_up(sites)[1]["backup.json"])["format"] == "ledgerfed-backup-3"
    assert require_known(sites.home("south")) == 4
    open_store(sites.home("coast")).close()
    assert require_known(sites.home("coast")) == 4  # it only holds the others' signed documents
    shutil.rmtree(sites.home("coast") / "studies")
    assert json.loads(backed_up(sites, "coast")[1]["backup.json"])["format"] == "ledgerfed-backup-3"


def test_a_partner_with_one_port_is_restored_with_one_port(sites):
    home = sites.home("coast")
    remember(home, Startup("wss://north.example:443", None, Source(""), 1, 1, Links()))
    write_port_note(home, PortNote(is_usual=True))
    backed_up(sites, "coast")
    sites.done("new", "restore", sites.root / "coast.backup", "--listen", "coast.example:443")
    assert remembered(sites.home("new")).url == "wss://coast.example:443"
    assert require_known(sites.home("new")) == 4


def test_a_restore_marks_the_journal_of_each_study_that_has_begun(sites):
    said = restored(sites)
    record = sites.record("south", "visits")
    with open_store(record.folder) as store:
        assert store.journal.awaits_start()
        assert store.journal.recall(record.federation, 0, 3, "commit:aa") == b"signed"
    assert not (sites.record("south", "later").folder / "ledgerfed.sqlite").exists()
    assert "ledgerfed study approve NAME TABLE" in said


def test_a_restore_names_the_files_that_this_machine_lacks(sites, with_studies):
    path = sites.record("south", "visits").folder / "joined.json"
    path.write_text(path.read_text().replace("south.csv", "moved.csv"))
    assert f"visits: there is no {with_studies.root / 'moved.csv'}; name its files again" in restored(sites)
    ended = called(
        "restore", str(sites.root / "south.backup"), "--dir", str(sites.root / "new"), "--data", "x"
    )
    assert (ended.code, "each study of a consortium has files of its own" in ended.err) == (2, True)


def test_a_damaged_journal_of_one_study_costs_the_backup_nothing_else(sites, caplog):
    (sites.record("south", "visits").folder / "ledgerfed.sqlite").write_bytes(b"no database" * 99)
    restored(sites)
    assert "lacks the damaged journal" in caplog.text
    with open_store(sites.record("south", "visits").folder) as store:
        assert store.journal.awaits_start()


@pytest.mark.parametrize(("started_by", "is_marked"), [(None, True), (50, True), (49, False)])
def test_a_study_after_the_backup_is_marked_unless_the_restored_node_ran_before_it(
    sites, started_by, is_marked
):
    home, folder = sites.home("south"), sites.record("south", "later").folder
    federation = require_founded(home).federation
    with open_store(home) as own, open_store(folder) as study:
        mark_if_in_doubt(own.journal, federation, folder, deployed_in=50)
        assert study.journal.last_restore() is None
        own.journal.mark_restored(with_chain=True)
        if started_by is not None:
            own.journal.record(federation, 0, 1, _STEP, _ENTRY.pack(1, started_by, True))
        for _ in range(2):
            mark_if_in_doubt(own.journal, federation, folder, deployed_in=50)
        assert study.journal.last_restore() == ((1, True) if is_marked else None)


def test_a_restored_proposer_hears_its_partners_before_it_starts_a_study(sites):
    charter = sites.record("south", "visits").charter
    with open_store(sites.home("south")) as store:
        assert may_start(store.journal, charter, heard=())
        store.journal.mark_restored(with_chain=False)
        assert not may_start(store.journal, charter, heard=[charter.members[0], sites.address("east")])
        assert may_start(store.journal, charter, heard=[charter.members[0], sites.address("north")])


def test_an_inviter_knows_which_studies_a_lost_key_is_in(sites):
    found = [studies_of(sites.home("east"), name) for name in ("north", "west", "nobody")]
    assert found == [["visits"], [], []]
