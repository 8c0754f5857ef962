"""`ledgerfed simulate --client APP`: a Flower app among simulated members."""

from __future__ import annotations

import warnings
from collections.abc import Mapping, Sequence
from math import isfinite
from pathlib import Path
from typing import Any

from ledgerfed.cli.output import aligned, emit, say
from ledgerfed.display.printed_notes import printed_notes
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.own_client import named_options
from ledgerfed.tasks.network.simulation.simulate import simulate_network


def simulate_app(
    app: str,
    options: Sequence[str],
    given: Mapping[str, Any],
    output: Path | None,
    *,
    as_json: bool,
    details: bool = False,
) -> None:
    """Print the members' mean metrics by round, and the notes; `given` are keywords of `simulate_network`."""
    if given["members"] is None:
        raise ConfigurationError("say how many nodes run the app, as in --members 10")
    if output is not None and (output.suffix != ".safetensors" or not output.parent.is_dir()):
        raise ConfigurationError(
            f"--output gets the last weights; name a .safetensors file in a folder that exists, got {output}"
        )
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", UserWarning)  # each is among the notes
        federation = simulate_network(app, options=named_options(options), on_progress=say, **given)
    if output is not None:
        federation.save(output)
    history = [_finite(row) for row in federation.history(mean=True).to_dict("records")]
    names = dict.fromkeys(name for row in history for name in row)
    notes = printed_notes(federation.notes, details=details)
    emit(
        {"model": federation.model_hash, "history": history, "notes": [*federation.notes]},
        as_json=as_json,
        lines=[
            *notes.alarms,
            *aligned({name: [row.get(name, "") for row in history] for name in names}),
            *notes.others,
            *([] if output is None else [f"wrote the last weights to {output}"]),
        ],
    )


def _finite(row: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in row.items() if not isinstance(value, float) or isfinite(value)}
