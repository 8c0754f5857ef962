"""`ledgerfed pretrained`: fetch the pretrained model that makes half of each forecast on this machine."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import ConfigurationError
from ledgerfed.node.simulation.progress import progress_bar


def pretrained(
    file: Annotated[
        Path | None,
        typer.Option("--file", help="model.safetensors, downloaded elsewhere; default: from Hugging Face."),
    ] = None,
    as_json: options.AsJson = False,
) -> None:
    """Download the forecasting model Chronos-2 (478 MB).

    Chronos-2 is Amazon's zero-shot foundation model. From then on it makes half of each forecast on
    this machine. It only reads your rows here, and sends nothing.

    Example: ledgerfed pretrained
    """
    from ledgerfed.tasks.forecast.model import zero_shot as model

    place = model.place()
    if place is None:
        raise ConfigurationError(f"{model.VARIABLE} is empty, which says to use none; unset it")
    if place.is_file() and file is None:
        said = f"{model.NAME} is there already: {place}"
    else:
        with progress_bar(model.MEGABYTES) as tell:
            if file is not None:
                model.take(file, place)
            else:
                model.fetch(place, lambda size: tell(f"{size // 10**6} of {model.MEGABYTES} MB"))
        said = f"{model.NAME} makes half of each forecast on this machine from now on. Delete {place} to stop"
    emit({"model": model.NAME, "revision": model.REVISION, "file": str(place)}, as_json=as_json, lines=[said])
