"""Turns a member's table into the prepared series that its node trains on."""

from __future__ import annotations

import numpy as np

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.exchange import Basis
from ledgerfed.tables.member import MemberRows, Source, read_member, values_to_train
from ledgerfed.training.local import Reading, prepare, until, windows


def read_table(source: Source, basis: Basis) -> Reading:
    """Return the present rows of a member's table for a federation with this basis.

    A series that is too short is forecast, but not trained on. InvalidValueError: none of the others has a
    complete row.
    """
    return usable(read_member(source, basis), basis)


def usable(found: MemberRows, basis: Basis) -> Reading:
    """Return what a member can train on; it raises what `read_table` raises about its rows."""
    series, short, refused = [], [], []
    needed = values_to_train(basis)
    for panel in found.panels:
        values = int((~np.isnan(panel.target)).sum())
        if values < needed:
            short.append(
                f"{panel.name!r} has {values} of the {needed} values that training takes; "
                "it is forecast all the same"
            )
            continue
        try:
            asked = until(panel, 1)
            series.append(prepare(asked, windows(asked, basis, 1), basis))
        except NotFoundError as error:
            raise ConfigurationError(f"{panel.name} does not fit the federation's basis: {error}") from error
        except InvalidValueError as error:
            refused.append(f"{panel.name!r} is left out: {error}")
            if len(found.panels) == 1:
                raise
    if refused and not series and not short:
        raise InvalidValueError(f"no series can take part; {refused[0]}")
    return Reading(tuple(series), (*short, *refused, *found.doubts), found.notes)
