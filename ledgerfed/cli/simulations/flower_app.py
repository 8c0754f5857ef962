"""`ledgerfed simulate --client APP`: a Flower app among simulated members."""

from __future__ import annotations

import warnings
from collections.abc import Mapping
from math import isfinite
from typing import Any

from ledgerfed.cli.output import aligned, emit, say
from ledgerfed.cli.simulations.line import Line, as_flag, tasks_of
from ledgerfed.display.printed_notes import printed_notes
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.own_client import named_options
from ledgerfed.tasks.network.simulation.simulate import simulate_network


def simulate_app(app: str, line: Line) -> None:
    """Print the members' mean metrics by round, and the notes."""
    _require_no_tables(line)
    output = line.output
    if line.members is None:
        raise ConfigurationError("say how many nodes run the app, as in --members 10")
    if output is not None and (output.suffix != ".safetensors" or not output.parent.is_dir()):
        raise ConfigurationError(
            f"--output gets the last weights; name a .safetensors file in a folder that exists, got {output}"
        )
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # each is among the notes
        federation = simulate_network(
            app,
            rounds=line.rounds,
            members=line.members,
            options=named_options(line.option or ()),
            python=line.python,
            on_progress=say,
            **line.settings,
        )
    if output is not None:
        federation.save(output)
    history = [_finite(row) for row in federation.history(mean=True).to_dict("records")]
    names = dict.fromkeys(name for row in history for name in row)
    notes = printed_notes(federation.notes, details=line.details)
    emit(
        {
            "model": federation.model_hash,
            "history": history,
            "notes": [*federation.notes],
            "privacy": federation.privacy,
            "privacy_heading": federation.privacy_heading,
        },
        as_json=line.json,
        lines=[
            federation.privacy_heading,
            *notes.alarms,
            *aligned({name: [row.get(name, "") for row in history] for name in names}),
            *notes.others,
            *([] if output is None else [f"wrote the last weights to {output}"]),
        ],
    )


def _require_no_tables(line: Line) -> None:
    """Raise ConfigurationError if a table, or an option for tables, stands beside the app."""
    if line.privacy == "open":
        line = line.changed(privacy=None)
    if line.task in ("forecast", "network"):
        line = line.changed(task=None)
    flags = [as_flag(name) for name in line.given if "network" not in tasks_of(name)]
    if unused := [*line.files, *flags]:
        raise ConfigurationError(
            f"{unused[0]} has no effect, as an app reads its own data; remove it, or give the app an --option"
        )


def _finite(row: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in row.items() if not isinstance(value, float) or isfinite(value)}
