"""Makes the update of each of a member's series, and chooses those that go into the member's sum.

Rules:
- a series whose update cannot be made is left out; the error of a member's only series is the member's;
- if gate V5 would refuse the sum, the series that spoil it are left out. Those that pass the gate alone are
  added first, so a sound series is not blamed for another;
- nothing is left out if that does not help, or to get past gate V6: a copy of fewer series is still a copy.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from ledgerfed.consensus.gates import refusal
from ledgerfed.data.regression import model_to_theta
from ledgerfed.data.regression.random_effects import add_up
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.node.training.self_check import in_words
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.model.training.local import PreparedSeries
from ledgerfed.tasks.forecast.model.training.update import TrainingContext, UpdateMaker, honest_update

Made = tuple[PreparedSeries, Update]
LeaveOut = Callable[[PreparedSeries, Exception], None]
"""Is told of a series that is not in the sum, and why."""
_UNSPOILED: Final = (Reason.TOO_FEW_SAMPLES, Reason.BASE_COPY)
"""Refusals that no series is to blame for."""


def series_updates(
    start: RoundStart, contexts: Iterable[TrainingContext], make_update: UpdateMaker, leave_out: LeaveOut
) -> list[Made]:
    """Return the series that go into the sum, each with its update; only an honest member asks the gates.

    Raises:
        FitError, InvalidValueError: no series gives an update.
    """
    made: list[Made] = []
    failed: list[tuple[PreparedSeries, Exception]] = []
    for context in contexts:
        try:
            made.append((context.prepared, make_update(context)))
        except FitError as error:
            failed.append((context.prepared, error))
        except (InvalidValueError, ArithmeticError, np.linalg.LinAlgError) as error:
            why = f"the update cannot be computed ({error}); check the series for extreme or constant values"
            failed.append((context.prepared, InvalidValueError(why)))
    if len(failed) == 1 and not made:
        raise failed[0][1]
    for prepared, reason in failed:
        leave_out(prepared, reason)
    return _unspoiled(start, made, leave_out) if make_update is honest_update else made


def _unspoiled(start: RoundStart, made: list[Made], leave_out: LeaveOut) -> list[Made]:
    """Return the series without those that spoil their sum; all of them if there is no sum without."""
    start = replace(start, config=replace(start.config, min_series=1))  # parts of the sum are judged too
    if len(made) < 2 or _flaw(start, made) is None:
        return made
    sound, suspect = list[Made](), list[Made]()
    for one in made:
        (sound if _flaw(start, [one]) is None else suspect).append(one)
    kept: list[Made] = []
    spoilers = [*_add(start, kept, sound), *_add(start, kept, suspect)]
    if not kept:
        return made
    for prepared, flaw in spoilers:
        leave_out(prepared, flaw)
    return kept


def _add(start: RoundStart, kept: list[Made], more: Sequence[Made]) -> list[tuple[PreparedSeries, Exception]]:
    """Append to `kept` those of `more` that do not spoil its sum, by bisection; return the others."""
    flaw = _flaw(start, [*kept, *more]) if more else None
    if flaw is None:
        kept += more
        return []
    if len(more) == 1:
        return [(more[0][0], flaw)]
    half = len(more) // 2
    return [*_add(start, kept, more[:half]), *_add(start, kept, more[half:])]


def _flaw(start: RoundStart, made: Sequence[Made]) -> InvalidValueError | None:
    """Return what is wrong with the sum of these series, None if nothing is."""
    try:
        total = add_up([update for _, update in made], model_to_theta(start.base))
    except InvalidValueError as error:
        return error
    reason = refusal(start.config, start.base, total)
    if reason is None or reason in _UNSPOILED:
        return None
    return InvalidValueError(f"with it the others would reject the update {in_words(reason)}")
