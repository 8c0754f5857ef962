"""What a Flower app asks of the rounds, beside the plan that members choose or have agreed on."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.membership.vector_plan import TURNED_OFF, NetworkPlan
from ledgerfed.protocol.network.optimizer import PROXIMAL_MU
from ledgerfed.tasks.network.clients.flower.hosting import Survey

_UNLIKE_FLOWER: Final = (
    "unlike in Flower, every member evaluates, gates may reject an update, a long one is clipped, and its "
    "weight follows reputation and agreed sizes"
)
_OF_THE_APP: Final = ("rounds", "fraction", "optimizer", PROXIMAL_MU)
"""An app that does not set one of these asks for it to be off."""


def plan_with_app(survey: Survey, chosen: NetworkPlan, members: int) -> tuple[NetworkPlan, tuple[str, ...]]:
    """Return the app's plan for so many members with what its founder has `chosen`, and notes on that.

    Raises:
        FitError: no plan can hold one of the app's values.
    """
    asked = _asked(survey, members)
    plan = asked.changed(chosen)
    notes = []
    if survey.strategy is not None:
        notes.append(f"the app's {survey.strategy} becomes {_in_words(asked.as_written())}; {_UNLIKE_FLOWER}")
        notes += (
            f"{name} = {given} as you chose, in place of the app's {own}"
            for name, own, given in _differences(asked, plan)
        )
    return plan, (*notes, *survey.notes, *about_client(survey))


def differences_from(survey: Survey, in_force: NetworkPlan, members: int) -> Iterator[str]:
    """Yield a line for each value that a member's copy of the app has otherwise than the federation."""
    if survey.strategy is not None:
        for name, own, agreed in _differences(_asked(survey, members), in_force):
            yield (
                f"your app's {survey.strategy} has {name} = {own}, but {agreed} is in force, and applies; "
                "unless the founder chose that, compare your copy and its run config with the founder's"
            )


def about_client(survey: Survey) -> Iterator[str]:
    """Yield which mods apply, and which options are node config, as a misspelt key of the run config is."""
    if survey.strategy is not None and survey.node_config:
        yield f"the app's node config has {', '.join(survey.node_config)}"
    if survey.mods:
        yield f"the app's mods apply: {', '.join(survey.mods)}"


def proximal_in_force(survey: Survey, in_force: NetworkPlan) -> dict[str, float]:
    """Return the keys that replace FedProx's own in its messages; none if neither side has the term."""
    mu = float(in_force.proximal_mu or 0)
    return {PROXIMAL_MU: mu, "proximal-mu": mu} if mu or PROXIMAL_MU in survey.plan else {}


def _asked(survey: Survey, members: int) -> NetworkPlan:
    share = max(survey.plan.get("fraction", 1), survey.fewest / members)
    try:
        if survey.plan.get("rounds") == 0:
            raise InvalidValueError("it has no rounds; give it at least one")
        return NetworkPlan.written(survey.plan | {"fraction": share if share < 1 else None})
    except InvalidValueError as error:
        raise FitError(f"the app's {survey.strategy} cannot run here: {error}") from error


def _differences(asked: NetworkPlan, plan: NetworkPlan) -> list[tuple[str, Any, Any]]:
    """Return the name and both values of what differs; another optimiser's numbers are left out."""
    off = {name: TURNED_OFF[name] for name in _OF_THE_APP}
    own, other = off | asked.as_written(), off | plan.as_written()
    return [(name, value, other[name]) for name, value in own.items() if other.get(name, value) != value]


def _in_words(values: Mapping[str, Any]) -> str:
    return ", ".join(f"{name} = {value}" for name, value in values.items())
