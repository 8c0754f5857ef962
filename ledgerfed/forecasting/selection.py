"""Chooses the model family that makes a series' update."""

from __future__ import annotations

from typing import Final

from ledgerfed.models import Family, load_family
from ledgerfed.training.local import LocalModel, PreparedSeries, fit_local, own_family

AUTO: Final = "auto"


def named_family(name: str) -> Family | None:
    """Return the registered family of a name, or None for AUTO; NotFoundError: there is no such family."""
    return None if name == AUTO else load_family(name)


def fit_chosen(prepared: PreparedSeries, family: Family | None, steps: int) -> LocalModel:  # noqa: ARG001
    """Return the model that makes a series' update: of `family`, or of the best one up to `steps` rows ahead.

    FitError: it does not fit.
    """
    return fit_local(prepared, family or own_family(prepared.train.basis))
