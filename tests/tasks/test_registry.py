"""Tasks are found by their entry points, and an unknown one is never taken for another."""

from dataclasses import replace
from pathlib import Path

import pytest
from support.harness.node_processes import called

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership import task
from ledgerfed.membership.endpoint_note import EndpointNote
from ledgerfed.membership.epochs import resized
from ledgerfed.membership.secure_settings import require_as_shown
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.membership.task import load_task, settings_class, task_names, task_of_federation
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.task import BUILT_IN, TaskId
from ledgerfed.protocol.versions import RULES

KNOWN = ", ".join(f'"{name}"' for name in sorted(BUILT_IN))


@pytest.fixture(autouse=True)
def table(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("north.csv").write_text("a,b\n1,2\n3,5\n")


@pytest.fixture
def means(installed, tmp_path):
    """The configuration of the toy plug-in, as its founder's file gives it."""
    installed()
    assert (
        called("init", "north.csv", "--task", "means", "--option", "rate=0.25", "--privacy", "open").code == 0
    )
    founder = read_founder(Path("federation.toml"))
    settings, _ = task_named("means").preview(tmp_path, founder, CallbackReporter(print))
    return settings.configuration(4, 1.0)


def package(folder, name, entry, source=""):
    info = folder / f"{name}-1.0.dist-info"
    info.mkdir()
    (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {name}\nVersion: 1.0\n")
    (info / "entry_points.txt").write_text(f"[ledgerfed.tasks]\n{entry}\n")
    (folder / f"{name}.py").write_text(source)
    return folder


def test_the_built_in_tasks_are_registered_also_in_a_checkout_that_was_updated_without_pip(monkeypatch):
    assert {point.name for point in task.entry_points(group=task.GROUP)} == {*BUILT_IN}
    monkeypatch.setattr(task, "entry_points", lambda **_: ())
    monkeypatch.setattr(task, "_registered", task._registered.__wrapped__)
    assert task_names() == tuple(sorted(BUILT_IN))
    assert all(task_named(name).settings for name in BUILT_IN)


def test_an_unknown_task_is_refused_with_the_known_ones():
    ended = called("init", "north.csv", "--task", "cox")
    assert (ended.code, f"task is one of {KNOWN}, got 'cox'" in ended.err) == (2, True)
    Path("federation.toml").write_text('task = "cox"\nname = "x"\n')
    with pytest.raises(ConfigurationError, match=f"task is one of {KNOWN}, got 'cox'"):
        read_founder(Path("federation.toml"))
    for name in ("cox", None, 3, ["risk"]):
        with pytest.raises(InvalidValueError, match=f"task is one of {KNOWN}"):
            settings_class({"task": name})


def test_a_plug_in_has_its_own_keys_and_options_and_names_itself_in_the_configuration(means):
    founder = read_founder(Path("federation.toml"))
    assert (founder.decisions.columns, founder.client.options) == (("a", "b"), {"rate": 0.25})
    assert (means.task, means.task_name, means.rules) == (TaskId("means", "1"), "means", RULES.version)
    assert resized(means, [bytes([n]) * 20 for n in range(1, 6)]).committee == (0, 1, 2, 3, 4)


def test_a_plug_in_refuses_the_options_of_other_tasks(installed):
    installed()
    ended = called("init", "north.csv", "--task", "means", "--horizon", "30d")
    assert "the task 'means' has no use for it" in ended.err
    assert not Path("federation.toml").exists()


def test_another_version_of_a_plug_in_does_not_run(means):
    with pytest.raises(ConfigurationError, match="runs version 2 of the task 'means', and version 1 is"):
        task_of_federation(replace(means, task=TaskId("means", "2")))


def test_a_federation_must_have_the_task_that_its_inviter_said(means):
    with pytest.raises(ConfigurationError, match="runs another task than its inviter said: 'means'"):
        require_as_shown(replace(means, task=None), means)


def test_terms_from_a_peer_load_no_other_task(installed, tmp_path):
    installed(package(tmp_path, "stranger", "stranger = stranger:Task", "raise SystemExit"))
    with pytest.raises(InvalidValueError, match="no terms of the task 'risk'"):
        EndpointNote.from_bytes(b'{"decisions": {"task": "stranger"}}', task="risk")


@pytest.mark.parametrize(
    ("name", "entry", "source", "words"),
    [
        ("broken", "broken = broken:Task", "1 / 0", "does not load from broken:Task: ZeroDivisionError"),
        ("plain", "plain = plain:Task", "class Task: ...", "no subclass of ledgerfed.tasks.interface.Task"),
        ("twin", "risk = twin:Task", "", "is claimed by"),
    ],
)
def test_a_faulty_package_is_named(installed, tmp_path, name, entry, source, words):
    installed(package(tmp_path, name, entry, source))
    with pytest.raises(ConfigurationError, match=words):
        load_task(entry.split()[0])
    assert load_task("forecast").settings
