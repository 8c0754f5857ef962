"""`ledgerfed demo`: three federations on public data, each from deployment to a verified audit bundle.

Each one runs its members in this process, on a local development chain, and is told as it happens:

1. `demos.forecast`: eight members train a forecast model, and two of them are Byzantine;
2. `demos.risk`: six clinics fit a risk model, and one of them flips its labels;
3. `demos.statistics`: four clinics fit a Cox model under secure aggregation.

They leave their files in one folder, the workspace, on which `serve`, `audit` and other commands then work.
The command ends with the next steps, and with the exit code of a failed verification if a check did not hold.
With `--json`, the story goes to stderr, and stdout has one object.

The federations' modules are imported only when they run, since every command loads this module.
"""

from __future__ import annotations

import atexit
import gc
import os
import sys
from collections.abc import Iterable, Mapping
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from pathlib import Path
from socket import socket
from typing import Annotated, Any

import typer

from ledgerfed.cli import options
from ledgerfed.cli.demos.text import next_steps
from ledgerfed.cli.demos.workspace import RISK, STATISTICS, claim
from ledgerfed.cli.output import emit, say
from ledgerfed.cli.serve import PORT
from ledgerfed.errors import ConfigurationError, VerificationError
from ledgerfed.node.runtime.storage.showcase import WORKSPACES

TASKS = ("forecast", "risk", "statistics")
"""The federations, in the order in which they run."""
ROUNDS, SCENARIO = 3, "transit"
"""The defaults of the forecast federation; `transit` is the ridership of railway stations."""


def demo(
    directory: Annotated[
        Path, typer.Option("--workspace", "--dir", help="Where the demo leaves its files.", file_okay=False)
    ] = options.DEMO,
    seed: Annotated[
        int,
        typer.Option(min=0, max=(1 << 64) - 1, help="Decides keys, Byzantine members, noise and clinics."),
    ] = 0,
    rounds: Annotated[
        int | None,
        typer.Option(min=1, max=1000, help=f"Forecasts: how many rounds to run; default: {ROUNDS}."),
    ] = None,
    rpc: Annotated[
        str | None, typer.Option(help="Forecasts: a development chain by URL instead of the embedded one.")
    ] = None,
    scenario: Annotated[
        str | None, typer.Option(help=f"Forecasts: transit, health or industry; default: {SCENARIO}.")
    ] = None,
    fresh: Annotated[bool, typer.Option("--fresh", help="Start over in an existing workspace.")] = False,
    details: Annotated[
        bool, typer.Option("--details", help="Also show all updates, gas, errors and the audit's steps.")
    ] = False,
    as_json: options.AsJson = False,
    task: Annotated[
        str | None,
        typer.Option(
            help="forecast, risk or statistics, or several with commas; "
            "default: all, or forecast if one of its options is given."
        ),
    ] = None,
    serve: Annotated[
        bool, typer.Option("--serve", help="Then serve the dashboard and REST API, with the chains running.")
    ] = False,
    port: Annotated[
        int | None,
        typer.Option(min=0, max=65535, help=f"With --serve: the port, or 0 for a free one; default: {PORT}."),
    ] = None,
    consortium: Annotated[
        bool, typer.Option("--consortium", help="Start four real nodes instead, to try a study in a browser.")
    ] = False,
) -> None:
    """Run and audit three federations on public data.

    Eight railway stations forecast their riders and six clinics predict their patients' risks, both with
    Byzantine members. Four clinics fit a Cox model under secure aggregation.

    Everything runs on this machine. To try your own tables, use `ledgerfed simulate`.

    Example: ledgerfed demo --serve  # All three federations, then their dashboard

    Example: ledgerfed demo --consortium  # Four real nodes, with a sign-in link for each

    Example: ledgerfed demo --task risk --details  # One of them, with its rounds and each step of the audit

    Example: ledgerfed demo --seed 7 --workspace demo-7  # Other Byzantine members, in a workspace of its own
    """
    _tune_process()
    if consortium:
        from ledgerfed.cli.demos.consortium import run_consortium

        has_other_options = rounds or rpc or scenario or seed or fresh or serve or task not in (None, "all")
        if has_other_options:
            raise ConfigurationError("--consortium takes only --dir and --json; leave the other options out")
        if details or port is not None:
            say("--details and --port have no effect with --consortium; each node's site.toml has its port")
        if directory == options.DEMO:  # the default is the other demo's workspace
            directory = Path("ledgerfed-consortium")
        run_consortium(directory, as_json=as_json)
        return
    from ledgerfed.cli.evaluation.demo import demo_members, find_scenario

    tasks = _select_tasks(task, {"--rounds": rounds, "--rpc": rpc, "--scenario": scenario})
    forecast_scenario = find_scenario(SCENARIO if scenario is None else scenario)
    tell = partial(_print_story, as_json=as_json)
    with _open_dashboard_port(port, serve=serve) as listener:
        # A workspace goes on only with the seed and the scenario that it began with.
        claim(directory, f"{seed} {forecast_scenario.name}", fresh=fresh)
        if sys.stderr.isatty():
            sys.stderr.write("starting the devnet and the nodes\n")

        # The forecasts' keys are at the top of the JSON object, and each other federation has one key.
        document: dict[str, Any] = {}
        if "forecast" in tasks:
            from ledgerfed.cli.demos.forecast import ForecastDemo

            forecast_demo = ForecastDemo(
                directory=directory,
                scenario=forecast_scenario,
                members=demo_members(seed, forecast_scenario),
                details=details,
                tell=tell,
            )
            document = forecast_demo.run(rounds or ROUNDS, rpc)
            tell([""])
        if "risk" in tasks:
            from ledgerfed.cli.demos import risk as demo_risk

            tell([demo_risk.HEADING])
            document["risk"], lines = demo_risk.risk_part(directory / RISK, seed, details=details)
            tell([*lines, ""])
        if "statistics" in tasks:
            from ledgerfed.cli.demos.statistics import HEADING, statistics_part

            tell([HEADING])
            document["statistics"], lines = statistics_part(directory / STATISTICS, seed, details=details)
            tell([*lines, ""])

        workspaces = {name: directory / WORKSPACES[name] for name in tasks}
        _finish_demo(document, workspaces, listener, as_json=as_json)


def _tune_process() -> None:
    """Spare CPU time that the demo does not need; it must run before NumPy is loaded."""
    os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # on matrices this small, further threads only spin
    atexit.register(gc.freeze)  # all stores are closed by then, and the last collection takes a second


def _print_story(lines: Iterable[str], *, as_json: bool) -> None:
    """Print lines of the story at once; beside JSON they are progress, on stderr."""
    if as_json:
        for line in lines:
            say(line)
    else:
        emit({}, as_json=False, lines=lines)


def _open_dashboard_port(port: int | None, *, serve: bool) -> AbstractContextManager[socket | None]:
    """Return the dashboard's socket, if one is asked for: a port that is taken is named before any work."""
    if serve:
        from ledgerfed.transport.web_server import listen

        return listen("127.0.0.1", PORT if port is None else port, "give another --port")
    if port is not None:
        raise ConfigurationError(f"--port {port} is the dashboard's; add --serve")
    return nullcontext()


def _finish_demo(
    document: dict[str, Any], workspaces: Mapping[str, Path], listener: socket | None, *, as_json: bool
) -> None:
    """Print the next steps or the JSON object; then serve, unless a check has failed."""
    parts = (document, document.get("risk", {}), document.get("statistics", {}))
    document["verified"] = all(part.get("verified", True) for part in parts)  # one that did not run is empty
    if listener is not None and document["verified"]:
        from ledgerfed.cli.demos.serving import serve_demo

        _print_story(next_steps(workspaces, is_served=True), as_json=as_json)
        serve_demo(workspaces, listener, document, as_json=as_json)
        return
    emit(document, as_json=as_json, lines=next_steps(workspaces, is_served=False))
    if not document["verified"]:
        raise typer.Exit(VerificationError.exit_code)


def _select_tasks(task: str | None, forecast_options: Mapping[str, object]) -> tuple[str, ...]:
    """Return the federations to run, from `--task` and the options that only the forecasts have."""
    used_options = [option for option, value in forecast_options.items() if value is not None]
    if task is None:
        return ("forecast",) if used_options else TASKS
    requested = {name.strip() for name in task.split(",")}
    if not requested <= set(TASKS):
        raise ConfigurationError(f"--task takes {', '.join(TASKS)}, or several with commas; got {task!r}")
    if "forecast" not in requested and used_options:
        raise ConfigurationError(
            f"{used_options[0]} is for the forecast federation; leave it or --task {task} out"
        )
    return tuple(name for name in TASKS if name in requested)
