"""Writes docs/interfaces/commands.md, settings.md and rights.md from the program.

`python scripts/reference_page.py` writes the pages; a test compares them.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1] / "tests"))

from ledgerfed_api.rights import RIGHTS, Content, Holder
from ledgerfed_api.route_contents import ROUTES
from support.federations.founding_settings import DECISIONS
from typer.main import get_command

from ledgerfed.cli.app import EPILOG, app
from ledgerfed.cli.examples import description_in, examples_in
from ledgerfed.cli.help_layout import SECTIONS, by_heading, summary_of
from ledgerfed.data.tables.source import Source
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.modality_tables import ModalitySettings, spelled
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.settings_file import write_founder
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.sdk.task_options import HEADINGS, built_in
from ledgerfed.tasks.risk.settings import RiskDecisions

ROOT: Final = Path(__file__).resolve().parents[1]
PAGE: Final = ROOT / "docs" / "interfaces" / "commands.md"
SETTINGS_PAGE: Final = PAGE.with_name("settings.md")
RIGHTS_PAGE: Final = PAGE.with_name("rights.md")
RIGHTS_HEAD: Final = """\
# Rights

Made from the program: `python scripts/reference_page.py` writes it.

A role gets the same by a cookie, a password or a bearer token, for the studies in its key's scope. \
`--service` and `--exact` are options of a reader's key, which can have both. A service's key gets \
predictions only as a bearer token. [Who may read](rest.md#who-may-read) explains the keys, and what \
strangers get.

*Site* means only where the node has a `site.toml`. On every node, some results wait for \
[a custodian's release](../operate/disclosure.md), unless the key is exact.
"""
WIDTH: Final = 80
"""The columns of an example."""
HEAD: Final = """\
# Commands and settings

Made from the program: `python scripts/reference_page.py` writes it. For Python see [python.md](python.md).

Every command has `--help`, and `--json` for programs; `ledgerfed --version` prints the version. \
An error is one line. EPILOG

## Commands
"""
SETTINGS_HEAD: Final = """\
# Settings of the tasks

Made from the program: `python scripts/reference_page.py` writes it.

A setting such as `min_events` is the flag `--min-events`, the Python keyword `min_events`, and that key of \
[`federation.toml`](commands.md#federationtoml). The columns that are used stand there under `[modalities]`. \
`ledgerfed init --task NAME --help` lists a plug-in's settings.

| offered in | commands | Python |
|---|---|---|
| founding | `init`, `study propose` | `init`, `Consortium.propose`, `Consortium.draft` |
| simulation | `simulate`, but not for statistics | `simulate_risk`, `simulate_network`, \
`simulate_statistics`; `simulate` calls the horizon `h` |
| epoch | `config propose` | |
"""
SETTINGS: Final = {name for task in HEADINGS for name in built_in(task)}
TYPES: Final = {bool: "true or false", int: "whole number", float: "number", str: "text", tuple: "list"}
ENVIRONMENT: Final = """
## Environment

| variable | what it does |
|---|---|
| `LEDGERFED_DATABASE_URL` | where `ledgerfed serve` keeps its index, such as `postgresql://user@host/name` |
| `LEDGERFED_FEDERATION` | serve this federation only: chain id, a colon, the contract's address |
| `LEDGERFED_FINALITY` | which blocks count as final: a number of blocks, `safe` or `finalized` |
| `LEDGERFED_MODEL` | a file with a model of your own that takes part in forecasts \
([how](../tasks/forecasts-reference.md#a-model-of-your-own)) |
| `LEDGERFED_NETWORKS` | the folder of downloaded image networks |
| `LEDGERFED_ORIGINS` | sites whose scripts may read the API in a browser, with commas between them |
| `LEDGERFED_PRETRAINED` | the weights of Chronos-2; empty: forecast without it |
| `LEDGERFED_SQL_SECONDS` | how long a query for a table may take; default: 600 |
"""


def page() -> str:
    """Return the whole page."""
    commands = get_command(app).commands
    parts = [HEAD.replace("EPILOG", EPILOG), *_overview(commands)]
    explained_in: dict[str, str] = {}
    for heading, names in SECTIONS.items():
        parts.append(f"\n## {heading}\n")
        for name in names:
            parts += _commands(commands[name], f"ledgerfed {name}", explained_in)
    return "".join(parts) + _decisions() + ENVIRONMENT + _resources()


def settings_page() -> str:
    """Return the page with a table for each task."""
    parts = [SETTINGS_HEAD]
    for task, heading in HEADINGS.items():
        parts.append(
            f"\n## {heading}\n\n| setting | type | default | offered in | meaning |\n|---|---|---|---|---|\n"
        )
        for one in built_in(task).values():
            default = "" if one.default in (None, "", ()) else f"`{spelled(one.default)}`"
            scopes = ", ".join(str(scope.name).lower() for scope in one.scope)
            parts.append(f"| `{one.name}` | {TYPES[one.kind]} | {default} | {scopes} | {one.help} |\n")
    return "".join(parts)


def _overview(commands: Mapping[str, Any]) -> Iterator[str]:
    """Yield the list of `ledgerfed --help`, with a link to each command."""
    for heading, names in SECTIONS.items():
        yield f"\n| {heading} | |\n|---|---|\n"
        for name in names:
            yield f"| [`{name}`](#ledgerfed-{name}) | {summary_of(commands[name])} |\n"


def _commands(command: Any, name: str, explained_in: dict[str, str]) -> Iterator[str]:
    """Yield a section for a command, or for a group and each of its commands."""
    if command.hidden:
        return
    below = getattr(command, "commands", {})
    yield f"\n{'#' * (len(name.split()) + 1)} {name}\n\n{description_in(command.help)}\n"
    if not below or command.invoke_without_command:
        yield from _use(command, name, explained_in)
    for word, inner in below.items():
        yield from _commands(inner, f"{name} {word}", explained_in)


def _use(command: Any, name: str, explained_in: dict[str, str]) -> Iterator[str]:
    """Yield a command's examples, its usage and the table of its parameters.

    `explained_in` maps each option's row to the first command that has it, and gains this command's rows. An
    option that an earlier command explains in the same words gets only a link to that command.
    """
    examples = ("\n".join(example.lines(WIDTH)) for example in examples_in(command.help))
    yield "\n```sh\n" + "\n\n".join(examples) + "\n```\n"
    shown = [p for p in command.params if not p.hidden and "--json" not in p.opts]
    arguments = [p for p in shown if p.param_type_name == "argument"]
    if shown:
        yield f"\nUsage: `{' '.join([name, *map(_spelled, arguments), '[options]'])}`\n\n| | |\n|---|---|\n"
    repeated: dict[str, list[str]] = {}
    for heading, parameters in by_heading(shown).items():
        of_tasks = [one for one in parameters if heading in HEADINGS.values() and one.name in SETTINGS]
        for parameter in (one for one in parameters if one not in of_tasks):
            row = f"| `{_spelled(parameter)}` | {parameter.help}{_default(parameter.default)} |\n"
            if parameter in arguments or explained_in.setdefault(row, name) == name:
                yield row
            else:
                repeated.setdefault(explained_in[row], []).append(f"`{_spelled(parameter)}`")
        if of_tasks:
            flags = ", ".join(f"`{_spelled(one)}`" for one in of_tasks)
            yield f"| [{heading}](settings.md#{heading.lower().replace(' ', '-')}) | {flags} |\n"
    for earlier, options in repeated.items():
        link = f"[{earlier.removeprefix('ledgerfed ')}](#{earlier.replace(' ', '-')})"
        yield f"| {', '.join(options)} | As for {link}. |\n"


def _spelled(parameter: Any) -> str:
    if parameter.param_type_name == "option":
        return ", ".join(parameter.opts)
    word = parameter.name.upper() + (" …" if parameter.nargs < 0 else "")
    return str(word if parameter.required else f"[{word}]")


def _default(value: object) -> str:
    """Return what an option is unless somebody says otherwise, where that is a plain value."""
    is_plain = isinstance(value, str | int | float | Path) and not isinstance(value, bool)
    return f" Default: `{value}`." if is_plain and str(value) else ""


def _decisions() -> str:
    hidden = replace(DECISIONS, privacy=SecureSettings())
    forecast = Founder(hidden, "north", Source("north.csv", DECISIONS.target), "localhost", 9100)
    risk = Founder(
        RiskDecisions(name="wards", target="y", members=4, privacy=SecureSettings(), fit="descent"),
        member="north",
        source=Source("outcomes.csv"),
        host="localhost",
        port=9100,
        modalities={"labs": ModalitySettings("labs.csv")},
    )
    labs = Encoding("labs", "window", {"statistics": ["last", "mean"], "variables": ["lactate", "urea"]})
    about = "`ledgerfed init` writes this, and founders may change it before the founding."
    of_risk = "With `--task risk` it writes this; of a modality's table only `data` is required."
    return f"\n## federation.toml\n\n{about}\n\n{_written(forecast)}\n{of_risk}\n\n{_written(risk, labs)}"


def _written(founder: Founder, *encodings: Encoding) -> str:
    with TemporaryDirectory() as directory:
        path = Path(directory) / "federation.toml"
        write_founder(path, founder, encodings=encodings, is_mode_stated=False)
        return f"```toml\n{path.read_text('utf-8')}```\n"


def _resources() -> str:
    described = json.loads((ROOT / "api" / "ledgerfed_api" / "openapi.json").read_text("utf-8"))
    rows = (
        f"| `{'' if method == 'get' else method.upper() + ' '}{path}` | {operation['summary']} |\n"
        for path, operations in described["paths"].items()
        for method, operation in operations.items()
    )
    about = (
        "A resource is read with GET unless another method is named. "
        "A running node and `ledgerfed serve` describe them with examples at `/docs`, "
        "and for programs at `/openapi.json`."
    )
    return f"\n## REST\n\n{about}\n\n| resource | what it has |\n|---|---|\n{''.join(rows)}"


def rights_page() -> str:
    """Return the table of rights, and the routes of each kind of content."""
    lines = [RIGHTS_HEAD, f"| content | {' | '.join(f'`{holder}`' for holder in Holder)} | recorded |"]
    lines.append("|---" * (len(Holder) + 2) + "|")
    for content, right in RIGHTS.items():
        gets = dict.fromkeys(right.at_site, "site") | dict.fromkeys(right.holders, "yes")
        recorded = "site" if right.is_recorded else "no"
        cells = [
            *(gets.get(holder, "no") for holder in Holder),
            "yes" if content is Content.EXACT else recorded,
        ]
        lines.append(f"| {content.value} | {' | '.join(cells)} |")
    about = (
        "Of statistics, the routes of models and bundles count as exact statistics. Results have exact "
        "figures only with `?exact=true`. Results and overviews add the member's own tables for those who "
        "get them. A hospital's scores in "
        "the task `linked` are such a table."
    )
    lines += [
        "",
        "## Routes",
        "",
        about,
        "",
        "| content | routes; … is `/v1/federations/{federation}` |",
        "|---|---|",
    ]
    for content, routes in ROUTES.items():
        short = (route.removeprefix("GET ").replace("/v1/federations/{federation}", "…") for route in routes)
        lines.append(f"| {content.value} | {', '.join(f'`{route}`' for route in short)} |")
    return "\n".join([*lines, ""])


if __name__ == "__main__":
    PAGE.write_text(page(), "utf-8")
    RIGHTS_PAGE.write_text(rights_page(), "utf-8")
    SETTINGS_PAGE.write_text(settings_page(), "utf-8")
