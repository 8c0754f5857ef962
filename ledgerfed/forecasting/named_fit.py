"""Fits the model that makes a series' update, also where the family that its member named does not fit."""

from __future__ import annotations

from ledgerfed.errors import LedgerFedError
from ledgerfed.forecasting.selection import fit_chosen
from ledgerfed.models import Family
from ledgerfed.training.local import LocalModel, PreparedSeries


def fit_or_select(prepared: PreparedSeries, family: Family | None, steps: int) -> tuple[LocalModel, str]:
    """Return `fit_chosen` and no note; if a named `family` fails, the selected model and a note on why.

    FitError: no family fits.
    """
    if family is None:
        return fit_chosen(prepared, None, steps), ""
    try:
        return fit_chosen(prepared, family, steps), ""
    except Exception as error:  # noqa: BLE001  a plug-in may raise anything; the note has the cause
        failed = f"the family {family.name!r} does not fit {prepared.name!r} ({cause_of(error)})"
    local = fit_chosen(prepared, None, steps)
    return local, f"{failed}; its update is made by the selected family, {local.family.name!r}"


def cause_of(error: Exception) -> str:
    """Return an error's message in one line, with its type unless it is one of ledgerfed's."""
    message = " ".join(str(error).split())
    return message if isinstance(error, LedgerFedError) else f"{type(error).__name__}: {message}"
