"""Chooses the loss by which the members of a simulated network score updates."""

from __future__ import annotations

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.network.basis import PLAIN, REFITTED
from ledgerfed.results.network.harm import PLAIN_LOSS, REFITTING_CALL
from ledgerfed.tasks.network.clients.first_model import first_vector
from ledgerfed.tasks.network.clients.flower.learner import NO_LOSS
from ledgerfed.tasks.network.clients.learner import REFITTED_LOSS
from ledgerfed.tasks.network.simulation.members import SimulatedMembers


def with_scoring_loss(members: SimulatedMembers) -> tuple[NetworkPlan, tuple[str, ...]]:
    """Return the plan, with the refitted loss if all working clients return it, and notes on the others.

    Raises:
        InvalidValueError: the plan asks for the refitted loss, and a client returns none.
    """
    plan = members.plan
    if plan.scoring_loss == PLAIN or members.basis.public is not None:
        return plan, ()
    vector = first_vector(members.basis, members.genesis)
    has_refitted_loss = False
    notes: list[str] = []
    for name, learner in members.learners.items():
        try:
            has_refitted_loss = REFITTED_LOSS in learner.evaluate(vector, 1).metrics
        except FitError as error:
            if str(error) == NO_LOSS and plan.scoring_loss is None:  # the rounds say so, once for all members
                return plan, tuple(notes)
            notes.append(f"{name!r} could not score the first model: {error}")
            continue
        if not has_refitted_loss and plan.scoring_loss == REFITTED:
            raise InvalidValueError(
                f'scoring_loss is "{REFITTED}", but the client of {name!r} returns no {REFITTED_LOSS}; let '
                f"its `evaluate` return {REFITTING_CALL} among its metrics"
            )
        if not has_refitted_loss:
            return plan, (*notes, f"the client of {name!r} returns no {REFITTED_LOSS}, so {PLAIN_LOSS}")
    if not has_refitted_loss and plan.scoring_loss is None:
        notes.append(f"no client could score the first model, so {PLAIN_LOSS}")
    return plan.for_founding(has_refitted_loss=has_refitted_loss), tuple(notes)
