"""Suggested commands can be pasted into the shell of either system, and output keeps its letters."""

import io
import random
import re
import runpy
import shlex
import sys
from contextlib import contextmanager
from pathlib import Path

import pytest

from ledgerfed.cli.app import _write_anywhere
from ledgerfed.cli.demos.text import next_steps, program
from ledgerfed.cli.examples import Example
from ledgerfed.display.shell import shell_words
from ledgerfed.version import VERSION

ROOT = Path(__file__).parents[2]


@contextmanager
def on(system):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "platform", system)
        yield


def split_as_windows(line):
    """Return the arguments that Microsoft's C runtime reads; cmd.exe must find no operator in the line."""
    words, is_quoted = [""], False
    while line:
        backslashes = re.match(r'\\+(?=")', line)
        if backslashes:
            assert len(backslashes[0]) % 2 == 0, "cmd.exe and the program would disagree on this quote"
            text, length = backslashes[0][::2], len(backslashes[0])
        elif is_quoted and line.startswith('""'):
            text, length = '"', 2
        elif line[0] == '"':
            text, length, is_quoted = "", 1, not is_quoted
        elif line[0] == " " and not is_quoted:
            text, length = "", 1
            words.append("")
        else:
            assert is_quoted or line[0] not in "&|<>^(),;'"
            text, length = line[0], 1
        words[-1] += text
        line = line[length:]
    return words


@pytest.mark.parametrize(("system", "split"), [("linux", shlex.split), ("win32", split_as_windows)])
def test_the_program_gets_the_words_that_were_quoted(system, split):
    draw = random.Random(0)
    for _ in range(1000):
        words = ["".join(draw.choices('aü \\\\""\'&|<>^(),;=-', k=draw.randrange(6))) for _ in range(3)]
        with on(system):
            line = shell_words(*words)
        assert split(line) == words


@pytest.mark.parametrize(
    ("word", "on_linux", "on_windows"),
    [
        ("north=12", "north=12", "north=12"),
        (r"demo\risk", r"'demo\risk'", r"demo\risk"),
        (Path("my data"), "'my data'", '"my data"'),
        ("a,b", "a,b", '"a,b"'),  # a list in PowerShell
        ("%d.%m.%Y", "%d.%m.%Y", '"%d.%m.%Y"'),
        ("cost in $", "'cost in $'", '"cost in $"'),
        ("$(name)", "'$(name)'", '"`$(name)"'),
        ("a”; b`", "'a”; b`'", '"a`”; b``"'),
    ],
)
def test_each_system_has_its_quotes(word, on_linux, on_windows):
    for system, quoted in (("linux", on_linux), ("darwin", on_linux), ("win32", on_windows)):
        with on(system):
            assert shell_words(word) == quoted


def test_no_other_module_quotes_for_a_shell():
    modules = [path for package in ("ledgerfed", "api") for path in (ROOT / package).rglob("*.py")]
    quoting = re.compile(rb"shlex\.(quote|join)|from shlex|pip install '")
    assert [path.name for path in modules if quoting.search(path.read_bytes())] == ["shell.py"]


def test_the_demos_next_steps_and_the_helps_examples_suit_windows():
    command = "ledgerfed up --dir north --file federation.toml"
    with on("win32"):
        assert Example(command).lines(30) == [command]
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr("shutil.which", str)
            steps = list(next_steps({"risk": Path("my demo")}, is_served=False))
    assert steps[1].endswith(' ledgerfed serve --dir "my demo" --open')


@pytest.mark.parametrize(("chosen", "written"), [(None, "→".encode()), ("cp1252", b"?")])
def test_a_file_on_windows_gets_utf_8_unless_the_user_chose_otherwise(monkeypatch, chosen, written):
    monkeypatch.delenv("PYTHONIOENCODING", raising=False)
    if chosen:
        monkeypatch.setenv("PYTHONIOENCODING", chosen)
    for name in ("stdout", "stderr"):
        monkeypatch.setattr(sys, name, io.TextIOWrapper(io.BytesIO(), "cp1252", write_through=True))
    with on("win32"):
        _write_anywhere()
    sys.stdout.write("→\ud800")
    assert sys.stdout.buffer.getvalue() == written + b"?"


def test_the_package_runs_as_a_module(monkeypatch, capsys):
    monkeypatch.setattr(sys, "argv", ["ledgerfed", "--version"])
    with pytest.raises(SystemExit, match="0"):
        runpy.run_module("ledgerfed", run_name="__main__")
    assert capsys.readouterr().out == f"ledgerfed {VERSION}\n"


def test_the_demo_names_the_module_if_the_command_is_not_on_the_path(monkeypatch):
    monkeypatch.setenv("PATH", "")
    monkeypatch.setattr(sys, "argv", ["site-packages/ledgerfed/__main__.py", "demo"])
    monkeypatch.setattr(sys, "orig_argv", ["python3", "-m", "ledgerfed", "demo"])
    assert program() == "python3 -m ledgerfed"
