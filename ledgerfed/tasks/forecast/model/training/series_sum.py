"""Makes the update of each of a member's series, and chooses those that go into the member's sum.

A member sends one forecasting update, the sum of its series' sufficient statistics. One faulty series can
make validators reject the whole sum. So the member first tries the sum at the two gates that need nobody
else's update: V5, for enough rows and plausible values, and V6, for a copy of the base model.

Rules:
1. A series whose update cannot be made is left out. If it is the member's only one, its error is raised.
2. If V5 would reject the sum, the series that *spoil* it are left out. Those that pass the gate alone are
   added first, so that a sound series is not blamed for another.
3. Nothing is left out if that does not help, or to get past V6: a copy of fewer series is still a copy.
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
"""A series as regression rows, and the update that was made of it."""
LeaveOut = Callable[[PreparedSeries, Exception], None]
"""Is told of a series that is not in the sum, and why."""
_NO_SERIES_TO_BLAME: Final = (Reason.TOO_FEW_SAMPLES, Reason.BASE_COPY)
"""The gates' reasons that leaving a series out cannot mend (rule 3)."""


def series_updates(
    start: RoundStart, contexts: Iterable[TrainingContext], make_update: UpdateMaker, leave_out: LeaveOut
) -> list[Made]:
    """Return the series that go into the sum, each with its update.

    Args:
        start: what the member knows when the round opens, such as the configuration and the base model.
        contexts: for each series, what its update is made from.
        make_update: makes one series' update. With any but `honest_update`, the gates are not tried.
        leave_out: is called for each series that is not returned.

    Raises:
        FitError, InvalidValueError: the member has one series, and it gives no update.
    """
    updates: list[Made] = []
    failed: list[tuple[PreparedSeries, Exception]] = []
    for context in contexts:
        try:
            updates.append((context.prepared, make_update(context)))
        except FitError as error:
            failed.append((context.prepared, error))
        except (InvalidValueError, ArithmeticError, np.linalg.LinAlgError) as error:
            why = f"the update cannot be computed ({error}); check the series for extreme or constant values"
            failed.append((context.prepared, InvalidValueError(why)))
    if len(failed) == 1 and not updates:
        raise failed[0][1]
    for prepared, reason in failed:
        leave_out(prepared, reason)
    return _drop_spoilers(start, updates, leave_out) if make_update is honest_update else updates


def _drop_spoilers(start: RoundStart, updates: list[Made], leave_out: LeaveOut) -> list[Made]:
    """Return the series without those that spoil their sum (rule 2); all if none would remain (rule 3)."""
    # V5 asks for the rows of `min_series` series. Here parts of the sum are tried too, down to one series.
    start = replace(start, config=replace(start.config, min_series=1))
    if len(updates) < 2 or _find_flaw(start, updates) is None:
        return updates
    sound: list[Made] = []
    suspect: list[Made] = []
    for series_update in updates:
        if _find_flaw(start, [series_update]) is None:
            sound.append(series_update)
        else:
            suspect.append(series_update)
    accepted: list[Made] = []
    spoilers = _add_by_bisection(start, accepted, sound)
    spoilers += _add_by_bisection(start, accepted, suspect)
    if not accepted:
        return updates
    for prepared, flaw in spoilers:
        leave_out(prepared, flaw)
    return accepted


def _add_by_bisection(
    start: RoundStart, accepted: list[Made], candidates: Sequence[Made]
) -> list[tuple[PreparedSeries, Exception]]:
    """Append to `accepted` the candidates that do not spoil its sum; return each other one with its flaw."""
    flaw = _find_flaw(start, [*accepted, *candidates]) if candidates else None
    if flaw is None:
        accepted.extend(candidates)
        return []
    if len(candidates) == 1:
        spoiler, _ = candidates[0]
        return [(spoiler, flaw)]
    half = len(candidates) // 2
    spoilers = _add_by_bisection(start, accepted, candidates[:half])
    return spoilers + _add_by_bisection(start, accepted, candidates[half:])


def _find_flaw(start: RoundStart, updates: Sequence[Made]) -> InvalidValueError | None:
    """Return what is wrong with the sum of these series, None if nothing is."""
    try:
        total = add_up([update for _, update in updates], model_to_theta(start.base))
    except InvalidValueError as error:
        return error
    reason = refusal(start.config, start.base, total)  # of gates V5 and V6; None if it passes
    if reason is None or reason in _NO_SERIES_TO_BLAME:
        return None
    return InvalidValueError(f"with it the others would reject the update {in_words(reason)}")
