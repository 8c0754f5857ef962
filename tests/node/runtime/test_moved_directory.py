"""A directory that is moved or copied finds the files that came along, and no others."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import pytest

from ledgerfed.cli.demos.consortium import SITES, make_movable
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.storage import directory, places
from ledgerfed.node.runtime.storage.inputs import member_inputs
from ledgerfed.node.runtime.storage.member_record import MemberData, remembered
from ledgerfed.store.site_setup import read_setup
from ledgerfed.transport import Links


def _file(path: Path, text: str = "y\n1\n") -> str:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, "utf-8")
    return str(path.resolve())


def _study(home: Path, source: Source) -> None:
    _file(home / "studies" / "risk" / "proposal.json", "{}")
    MemberData(source).write(home / "studies" / "risk")


@pytest.mark.parametrize("carry", [shutil.move, shutil.copytree])
def test_files_inside_go_along_and_files_outside_stay(tmp_path: Path, carry) -> None:
    before, now = tmp_path / "a" / "node", tmp_path / "b" / "deeper" / "node"
    source = Source(_file(before / "data" / "outcomes.csv"), mapping=_file(before / "mappings" / "m.toml"))
    modalities = {
        "labs": f"sqlite:///{_file(before / 'labs.db')}?timeout=5",
        "signs": _file(tmp_path / "a" / "signs.csv"),
        "notes": "postgresql://localhost/notes",
    }
    MemberData(source, modalities=modalities).write(before)
    directory.remember(before, directory.Startup("", None, source, 1, 1, Links(), "", modalities=modalities))
    _file(now.parent / "signs.csv")  # another file, where the old one would be
    carry(before, now)
    for record in (remembered(now), directory.remembered(now)):
        assert record.source == Source(f"{now}/data/outcomes.csv", mapping=f"{now}/mappings/m.toml")
        assert record.modalities == modalities | {"labs": f"sqlite:///{now}/labs.db?timeout=5"}
    assert now / "data" / "outcomes.csv" in member_inputs(now), "no command may write over it"


def test_a_second_move_is_followed_whether_or_not_the_record_was_written_between(tmp_path: Path) -> None:
    first, second, third = (tmp_path / name for name in ("first", "second", "third"))
    source = Source(_file(first / "table.csv"))
    MemberData(source).write(first)
    directory.remember(first, directory.Startup("", None, source, 1, 1, Links(), ""))
    remembered(first.rename(second)).write(second)
    second.rename(third)
    assert remembered(third).source == directory.remembered(third).source == Source(f"{third}/table.csv")


def test_a_table_that_has_not_come_along_is_read_where_it_was(tmp_path: Path) -> None:
    table = _file(tmp_path / "node" / "table.csv")
    MemberData(Source(table)).write(tmp_path / "node")
    restored = shutil.copytree(tmp_path / "node", tmp_path / "new", ignore=shutil.ignore_patterns("*.csv"))
    assert remembered(restored).source.place == table


def test_a_node_without_files_inside_notes_no_places(tmp_path: Path) -> None:
    (home := tmp_path / "node").mkdir()
    MemberData(Source(_file(tmp_path / "table.csv"))).write(home)
    assert [path.name for path in home.iterdir()] == ["member.json"]


def test_only_a_data_set_that_the_site_declares_at_its_new_place_goes_along(tmp_path: Path) -> None:
    before, now = tmp_path / "before", tmp_path / "now"
    fixed = _file(before / "fixed.csv")
    sets = f'[data.visits]\nfolder = "../visits"\n[data.fixed]\npath = "{fixed}"\n'
    _file(before / "node" / "site.toml", f'url = "http://127.0.0.1:8080"\n{sets}')
    modalities = {"fixed": fixed, "undeclared": _file(before / "other.csv")}
    _study(before / "node", Source(""))
    data = MemberData(Source(_file(before / "visits" / "outcomes.csv")), modalities=modalities)
    data.write(before / "node" / "studies" / "risk")
    shutil.copytree(before, now)
    record = remembered(now / "node" / "studies" / "risk")
    assert (record.source.place, record.modalities) == (f"{now}/visits/outcomes.csv", modalities)


def test_a_demo_of_an_earlier_release_reads_its_own_tables(tmp_path: Path) -> None:
    MemberData(Source(_file(tmp_path / "demo" / "member-tables" / "series.csv"))).write(tmp_path / "demo")
    (tmp_path / "demo" / places.FILE).unlink()
    copy = shutil.copytree(tmp_path / "demo", tmp_path / "copy")
    assert remembered(copy).source.place == f"{copy}/member-tables/series.csv"


def test_a_moved_consortium_of_an_earlier_release_finds_its_files_and_its_database(tmp_path: Path) -> None:
    before, now = tmp_path / "before", tmp_path / "now"
    for site in SITES:
        home, url = before / site / "node", f"sqlite:///{_file(before / site / 'registry.db')}"
        patients = f'url = "{url}"\nquery = "t"' if site == "west" else 'path = "../patients.csv"'
        _file(home / "site.toml", f'url = "http://127.0.0.1:8080"\n[data.patients]\n{patients}\n')
        _study(home, Source(url if site == "west" else _file(before / site / "patients.csv")))
        shutil.copy(home / "studies/risk/member.json", home / "studies/risk/joined.json")
        (home / "studies" / "risk" / places.FILE).unlink()
    between = before.rename(tmp_path / "between")
    make_movable(between)
    for site in SITES:  # as a node does when it starts
        remembered(study := between / site / "node/studies/risk").write(study)
    make_movable(between.rename(now))
    north, west = (remembered(now / site / "node/studies/risk").source.place for site in ("north", "west"))
    assert (north, west) == (f"{now}/north/patients.csv", f"sqlite:///{now}/west/registry.db")
    assert Source(read_setup(now / "west" / "node").data["patients"].url).resolved().place == west


@pytest.mark.parametrize("text", ["{", "[]", json.dumps({"/a": 1})])
def test_a_damaged_note_of_places_is_named_and_stops_no_backup(tmp_path: Path, text: str) -> None:
    table = _file(tmp_path / "table.csv")
    MemberData(Source(table)).write(tmp_path)
    _file(tmp_path / places.FILE, text)
    with pytest.raises(ConfigurationError, match=r"places\.json is damaged .*; delete it"):
        remembered(tmp_path)
    assert Path(table) in member_inputs(tmp_path)
