"""A folder with a release has nothing else that could be exact, and nothing of a user's is removed."""

import random
from hashlib import sha256

import pytest

from ledgerfed.cli.results import write_tables
from ledgerfed.errors import ConflictError
from ledgerfed.results.release_folder import LIST
from ledgerfed.results.value import Table


def table(name, marker, parts=()):
    """Return a table whose only cell says what it is; without a `marker`, it is held and has no rows."""
    rows = [(marker,)] if marker else []
    further = [table(part, marker) for part in parts if marker]
    return Table(name=name, title=name, header=("figure",), rows=rows, parts=further)


def contents(folder):
    return {path.name: path.read_bytes() for path in folder.glob("*")}


@pytest.mark.parametrize("seed", range(40))
def test_no_order_of_commands_puts_an_exact_or_a_held_table_beside_a_release(seed, tmp_path):
    draw, folder = random.Random(seed), tmp_path / "paper"
    for step in range(8):
        release = draw.random() < 0.7
        marker = f"{'released' if release else 'exact'} {step}"
        tables = {
            name: table(name, marker if draw.random() < 0.8 else "", ["flow"][: draw.randint(0, 1)])
            for name in draw.sample(["a", "b", "a-2"], draw.randint(1, 3))
        }
        before = contents(folder)
        try:
            write_tables(tables, folder, [], release=release)
        except ConflictError:
            assert contents(folder) == before
            continue

        after = contents(folder)
        assert after.keys() >= before.keys()
        assert (LIST in after) == release
        if release:
            listed = after.pop(LIST).decode().splitlines()
            assert listed == [f"{sha256(after[name]).hexdigest()}  {name}" for name in sorted(after)]
            for name, content in after.items():
                assert (marker if name.partition(".")[0] in tables else "released") in content.decode()


def test_a_second_release_replaces_the_first_and_leaves_other_files_alone(tmp_path):
    (tmp_path / "manuscript.docx").write_text("the only copy")
    for marker in ("first", "second"):
        write_tables({"a": table("a", marker, ["flow"])}, tmp_path, [], release=True)
    write_tables({"b": table("b", "third")}, tmp_path, [], release=True)
    assert contents(tmp_path).keys() == {"a.csv", "a.flow.csv", "b.csv", "manuscript.docx", LIST}
    assert "second" in (tmp_path / "a.csv").read_text()


def test_the_same_release_of_an_earlier_version_is_recognised_without_its_list(tmp_path):
    write_tables({"a": table("a", "released")}, tmp_path, [])
    write_tables({"a": table("a", "released")}, tmp_path, [], release=True)
    assert (tmp_path / LIST).exists()


@pytest.mark.parametrize("name", ["a.csv", "Other.CSV", "a.warnings.txt", "report.html.zip"])
def test_a_table_or_bundle_that_no_release_wrote_is_named_and_kept(name, tmp_path):
    write_tables({"a": table("a", "released")}, tmp_path, [], release=True)
    (tmp_path / name).write_text("edited")
    with pytest.raises(ConflictError, match=f"may be exact: .*{name}"):
        write_tables({"a": table("a", "released")}, tmp_path, [], release=True)
    assert (tmp_path / name).read_text() == "edited"
