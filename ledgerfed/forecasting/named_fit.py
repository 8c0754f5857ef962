"""Finds the family that a member names, and fits it; where it does not fit, the selected one stands in."""

from __future__ import annotations

from ledgerfed.errors import NotFoundError
from ledgerfed.forecasting.selection import AUTO, cause_of, fit_chosen, named_family
from ledgerfed.models import Family
from ledgerfed.models.family import family_names
from ledgerfed.training.local import LocalModel, PreparedSeries


def require_family(name: str) -> None:
    """Raise NotFoundError unless this is AUTO or a family's name; ConfigurationError: it does not load."""
    if name not in (known := (AUTO, *family_names())):
        raise NotFoundError(f"no model family {name!r}; there are {', '.join(known)}")
    named_family(name)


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
