"""Every page of `--help`, as a terminal of 80 columns shows it: its examples, references and vocabulary."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from functools import cache
from itertools import takewhile
from typing import Any

import pytest
from typer.main import get_command

from ledgerfed.cli.app import app
from ledgerfed.cli.examples import Example, examples_in

PROGRAM = get_command(app)
CONFUSED = (
    ("model", "models"),
    ("model", "results"),
    ("model", "predict"),
    ("predict", "forecast"),
    ("accuracy", "compare"),
    ("accuracy", "evaluate"),
    ("compare", "evaluate"),
    ("compare", "simulate"),
    ("approve", "study approve"),
    ("remove", "withdraw"),
    ("study leave", "study decline"),
    ("study leave", "study close"),
    ("policy", "terms"),
    ("policy", "config"),
    ("terms", "config"),
    ("up", "serve"),
    ("audit export", "audit report"),
)
NOT_THE_FIELDS = re.compile(
    r"\b(bands?|(rows|steps) ahead|rivals?|secure sums?|(?<!--)hostile|attackers?)\b", re.IGNORECASE
)


def _walk(command: Any, name: str) -> Iterator[tuple[str, Any]]:
    yield name, command
    for word, inner in getattr(command, "commands", {}).items():
        yield from _walk(inner, f"{name} {word}")


COMMANDS = dict(_walk(PROGRAM, "ledgerfed"))


@cache
def page(name: str) -> str:
    context, command = None, PROGRAM
    for word in name.split():
        command = command if context is None else command.commands[word]
        settings = {"terminal_width": 78, **command.context_settings}
        context = command.context_class(command, parent=context, info_name=word, **settings)
    return command.get_help(context)


def prose(name: str) -> str:
    return " ".join(page(name).split())


def shown_examples(name: str) -> list[list[str]]:
    """Return the words that a shell makes of each example on the page, up to a redirection."""
    block = page(name).partition("\nExamples:\n")[2].partition("  Exit codes:")[0]
    lines = (shlex.split(line, comments=True) for line in block.replace("\\\n", "").splitlines())
    return [[*takewhile(">".__ne__, words)] for words in lines if words]


def parsed(words: list[str]) -> tuple[str, dict[str, Any]]:
    """Return the command that a line would run and its values, by the real parser; nothing runs."""
    program, *rest = words
    name = program
    while rest and f"{name} {rest[0]}" in COMMANDS:
        name = f"{name} {rest.pop(0)}"
    command = COMMANDS[name]
    if rest == ["--help"]:
        return name, {}
    with command.make_context(name, rest[:]) as context:
        if hasattr(command, "commands"):  # a group would take a leftover word for a subcommand
            assert command.invoke_without_command, f"{name} needs a subcommand"
            leftover = command.make_parser(context).parse_args(rest)[1]
            assert not leftover, f"{name} has no {leftover[0]}"
        return name, context.params


@pytest.mark.parametrize("name", COMMANDS)
def test_a_page_has_examples_that_parse(name: str) -> None:
    run = [parsed(words)[0] for words in shown_examples(name)]
    assert run
    assert all(f"{one} ".startswith(f"{name} ") for one in run)
    command = COMMANDS[name]
    if not hasattr(command, "commands") or command.invoke_without_command:
        assert name in run
        assert "--json" in page(name)


@pytest.mark.parametrize(
    ("line", "fault"),
    [
        ("ledgerfed forecast --horizn 7", "--horizn"),
        ("ledgerfed forecast --horizon soon", "integer"),
        ("ledgerfed study leave", "(?i)name"),
        ("ledgerfed study quit sepsis", "subcommand"),
        ("ledgerfed terms agree", "agree"),
        ("ledgerfed status now", "now"),
    ],
)
def test_a_stale_example_would_not_parse(line: str, fault: str) -> None:
    with pytest.raises(Exception, match=fault):
        parsed(line.split())


def test_every_page_fits_80_columns() -> None:
    assert [line for name in COMMANDS for line in page(name).splitlines() if len(line) > 80] == []


def test_the_program_lists_each_command_once_by_who_asks() -> None:
    sections = dict(re.findall(r"^(\w[\w ]+):\n((?:  .+\n)+)", page("ledgerfed"), re.MULTILINE))
    del sections["Options"], sections["Examples"]
    assert [*sections] == ["Try it", "Run a consortium", "Get results", "Audit", "Operate"]
    listed = [line.split()[0] for lines in sections.values() for line in lines.splitlines()]
    assert listed[0] == "demo"
    assert sorted(listed) == sorted(name for name, one in PROGRAM.commands.items() if not one.hidden)


def test_the_commands_and_options_that_a_page_refers_to_exist() -> None:
    mentioned = {text for name in COMMANDS for text in re.findall(r"`(ledgerfed [^`]+)`", prose(name))}
    assert mentioned
    for text in mentioned:
        name, *flags = re.split(r" (?=--)", text)
        assert name in COMMANDS
        assert {*flags} <= {spelling for one in COMMANDS[name].params for spelling in one.opts}


@pytest.mark.parametrize("pair", CONFUSED, ids="/".join)
def test_commands_that_are_easily_confused_name_each_other(pair: tuple[str, str]) -> None:
    one, other = (f"ledgerfed {name}" for name in pair)
    assert f"`{other}`" in prose(one)
    assert f"`{one}`" in prose(other)


def test_help_uses_the_fields_terms() -> None:
    assert [(name, found[0]) for name in COMMANDS if (found := NOT_THE_FIELDS.search(prose(name)))] == []


@pytest.mark.parametrize(
    ("command", "spelling", "released"),
    [
        ("simulate", "--byzantine", "--hostile"),
        *((name, "--workspace", "--dir") for name in ("demo", "serve", "results", "audit report")),
    ],
)
def test_the_fields_spelling_means_what_the_released_one_does(command: str, spelling: str, released: str):
    line = ["ledgerfed", *command.split()]
    assert parsed([*line, spelling, "a=b"]) == parsed([*line, released, "a=b"]) != parsed(line)


def test_a_long_example_continues_before_an_option_and_never_inside_quotes() -> None:
    (example,) = examples_in('Do it.\n\nExample: ledgerfed do a.csv --why "so -so" -o b.csv\n# For this')
    assert example == Example('ledgerfed do a.csv --why "so -so" -o b.csv', "For this")
    assert example.lines(30) == ["# For this", "ledgerfed do a.csv \\", '    --why "so -so" -o b.csv']
