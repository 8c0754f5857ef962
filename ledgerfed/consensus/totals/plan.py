"""The next question and the tables, as a pure function of plan, roster and totals.

Rules:
- analyses advance side by side: a sum carries the next ask of each that is still running, in the plan's
  order, unless that does not fit any more and waits. In a statistics plan without flags, the first sum ends
  with a salt;
- from rules 13 on, the sums that screen a statistics plan come first (`statistics.screening`);
- there is no state but the totals, so every round replays the plan from its start;
- all sums of a plan are over one roster. If a member leaves while asks remain, the plan begins again if that
  member allows it, and is halted otherwise: the difference of two sums would be its own figures;
- a finished plan never begins again;
- a plan of messages has rules of its own (`consensus.totals.messages`).
"""

from __future__ import annotations

from collections.abc import Generator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import islice
from typing import Any

from ledgerfed.consensus.totals.messages import next_step
from ledgerfed.consensus.totals.quantities import decode, votes_in
from ledgerfed.consensus.totals.statistics.analyses import running_tables, steps_of
from ledgerfed.consensus.totals.statistics.screening import Screened, screen
from ledgerfed.consensus.totals.steps import Consent, Reply, fixed_steps, salt_ask
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.basis_shape import plan_in
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.messages import PROPOSER, MessagePlan
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.totals import (
    MAX_BLOCKS,
    MAX_NUMBERS,
    Answered,
    Ask,
    FixedPlan,
    Progress,
    progress_of,
    sizes_of,
)

_Table = Mapping[str, Any]


def replay(config: FederationConfig, sums: tuple[Answered, ...]) -> Progress:
    """Return how far these sums over the configuration's roster take its plan.

    Raises:
        InvalidValueError: a sum does not have the shape that the plan asked for.
    """
    sizes = sizes_of(config.roster)
    return _replayed(config.basis, sizes, Consent.of(config.roster, sizes), sums)


def standing(config: FederationConfig, model: GlobalModel) -> Progress:
    """Return the progress that the next sum continues; it has no asks if the plan is finished or halted."""
    progress = progress_of(model)
    if (messages := config.message_plan) is not None:
        return next_step(config, messages, progress)
    if not progress.sums:
        return replay(config, ())
    if not _leavers(config, progress):
        return progress
    return replace(progress, asks=()) if blocking_leavers(config, model) else replay(config, ())


def blocking_leavers(config: FederationConfig, model: GlobalModel) -> tuple[int, ...]:
    """Return the members that have left an unfinished plan and do not allow a restart; they halt it."""
    progress = progress_of(model)
    if (messages := config.message_plan) is not None:
        is_halted = len(progress.sums) < len(messages.steps) and not config.size_of(PROPOSER)
        return (PROPOSER,) if is_halted else ()
    leavers = _leavers(config, progress)
    return tuple(index for index in leavers if not config.roster[index].allows_restart)


def _leavers(config: FederationConfig, progress: Progress) -> tuple[int, ...]:
    if not progress.asks:
        return ()
    sizes = zip(progress.sizes, config.roster, strict=False)
    return tuple(index for index, (size, stake) in enumerate(sizes) if size != stake.size)


@lru_cache(maxsize=16)
def _replayed(basis: bytes, sizes: tuple[int, ...], consent: Consent, sums: tuple[Answered, ...]) -> Progress:
    plan = plan_in(basis)
    if isinstance(plan, MessagePlan):
        raise InvalidValueError("a plan of messages has no sums to replay")
    running: Sequence[_Table] = [{}] if isinstance(plan, FixedPlan) else running_tables(plan)
    is_salted = not isinstance(plan, FixedPlan) and plan.rule_set.salts_totals
    salt: tuple[Ask, ...] = (salt_ask(len(running)),) if is_salted else ()

    unread = iter(sums)
    screened: Ask | Screened = Screened()
    if isinstance(plan, AnalysisPlan) and plan.rule_set.screens_cells:
        screening = screen(plan)
        screened = _advanced(screening, None)
    while isinstance(screened, Ask):
        asks, salt = (screened, *salt), ()
        if (next_sum := next(unread, None)) is None:
            return Progress(sizes, sums, asks, tuple(running))
        screened = _advanced(screening, _replies(asks, next_sum, sizes)[0])

    analyses = [fixed_steps(plan)] if isinstance(plan, FixedPlan) else steps_of(plan, consent, screened)
    reached = [_advanced(steps, None) for steps in analyses]
    for answered in unread:
        asks, salt = _asks(reached, salt), ()
        for ask, reply in zip(asks, _replies(asks, answered, sizes), strict=True):
            if ask.analysis < len(analyses):
                reached[ask.analysis] = _advanced(analyses[ask.analysis], reply)
    tables = (table if isinstance(last, Ask) else last for table, last in zip(running, reached, strict=True))
    progress = Progress(sizes, sums, _asks(reached, salt), tuple(tables))
    return Progress.from_bytes(progress.to_bytes())  # the tables as every reader of a model has them


def _advanced[End](steps: Generator[Ask, Reply, End], reply: Reply | None) -> Ask | End:
    """Return the next ask of an analysis or a screening, or its result if it has ended."""
    try:
        return next(steps) if reply is None else steps.send(reply)
    except StopIteration as end:
        result: End = end.value
        return result


def _asks(reached: Sequence[Ask | _Table], salt: tuple[Ask, ...]) -> tuple[Ask, ...]:
    """Return the asks of the next sum."""
    asks: list[Ask] = []
    for ask in (last for last in reached if isinstance(last, Ask)):
        quantities = [one for taken in (*asks, ask, *salt) for one in taken.quantities]
        integers, blocks = sum(one.integers for one in quantities), sum(one.blocks for one in quantities)
        if not asks or (integers <= MAX_NUMBERS and blocks <= MAX_BLOCKS):
            asks.append(ask)
    return (*asks, *salt)


def _replies(asks: Sequence[Ask], answered: Answered, sizes: tuple[int, ...]) -> list[Reply]:
    """Return each ask's part of a sum."""
    quantities = [quantity for ask in asks for quantity in ask.quantities]
    if not quantities:
        raise InvalidValueError("there are more sums than the plan asks for")
    needed = [votes_in(quantities) if size else 0 for size in sizes]
    if (found := [len(votes) for votes in answered.declared]) != needed:
        raise InvalidValueError(f"the members declare {found} votes, and the sum takes {needed}")
    values = iter(decode(quantities, answered.total, largest=max(sizes)))
    declared = [iter(votes) for votes in answered.declared]
    return [
        Reply(
            values=tuple(islice(values, len(ask.quantities))),
            declared=tuple(tuple(islice(votes, votes_in(ask.quantities))) for votes in declared),
            largest=max(sizes),
        )
        for ask in asks
    ]
