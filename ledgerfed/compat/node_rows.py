"""The rows of `ledgerfed node`: one panel, read once, and cut into the windows that --rows names."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from typing import Final

from ledgerfed.compat.panel_table import read_panel
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression.basis import Basis
from ledgerfed.data.series.panel import Panel
from ledgerfed.data.series.split import split
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.tasks.forecast.model.training.local import Reading, prepare

OF_TABLE: Final = "60,60,1"
OF_STATION: Final = "60,60,365"
"""The stations keep the demonstration's test year."""


def read_rows(
    file: FederationFile,
    table: Path | None,
    known_ahead: Collection[str],
    station: str | None,
    lengths: str | None,
) -> Reading:
    """Return the rows of a `table`, or of a `station` of the shipped data; `lengths` is --rows."""
    if (table is None) == (station is None):
        raise ConfigurationError("a node needs data: give --panel FILE, or --demo-station NAME to try it")
    if file.config.risk is not None:
        raise ConfigurationError(f"{file.config.name!r} predicts risks; start its nodes with `ledgerfed up`")
    if file.config.network is not None:
        raise ConfigurationError(
            f"{file.config.name!r} trains a network; start its nodes with `ledgerfed up`"
        )
    if file.config.privacy is not None:
        raise ConfigurationError(
            f"{file.config.name!r} opens only sums, and this command sends open updates; start its nodes "
            "with `ledgerfed up`"
        )
    basis = Basis.from_bytes(file.config.basis)
    panel = _station(str(station)) if table is None else read_panel(table, basis, known_ahead)
    rows = _lengths(lengths or (OF_STATION if table is None else OF_TABLE))
    if sum(rows) > len(panel):
        raise InvalidValueError(
            f"{panel.name!r} has {len(panel)} rows, and holdout, training and test take {sum(rows)}; "
            "shorten a window with --rows"
        )
    try:
        return Reading((prepare(panel, split(panel, *rows), basis),))
    except NotFoundError as error:
        raise ConfigurationError(f"{panel.name} does not fit the federation's basis: {error}") from error


def _station(name: str) -> Panel:
    panels = {panel.name: panel for panel in load_transit()}
    if name not in panels:
        raise NotFoundError(f"no station {name!r}; there are {', '.join(panels)}")
    return panels[name]


def _lengths(text: str) -> tuple[int, int, int]:
    try:
        holdout, train, test = (int(part) for part in text.split(","))
    except ValueError as error:
        raise InvalidValueError(f"rows are three numbers, holdout,train,test, got {text!r}") from error
    return holdout, train, test
