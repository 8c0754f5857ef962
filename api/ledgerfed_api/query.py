"""What the parameters of a request's query mean, on every route.

Rules:
- a filter is declared as a tuple, with `filter_query`. If it is repeated, it means any of its values;
- any other parameter of the route takes one value, and unlike values are refused;
- a name that the route does not declare is not read, and `ignored` names it in the answer.

Only this module reads a request's query, so no route can choose between values by itself.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final, get_origin

from fastapi import Query, Request
from starlette.datastructures import QueryParams
from starlette.types import Scope

from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import some_of

REPEATABLE: Final = "Repeat it for any of several"
"""Ends the description of each filter."""


def filter_query(description: str, *, alias: str | None = None) -> Any:
    """Return FastAPI's declaration of a filter, for a parameter of the type `tuple[X, ...]`."""
    return Query(alias=alias, description=f"{description}. {REPEATABLE}")


async def require_single_values(request: Request) -> None:
    """Raise InvalidValueError if a parameter that takes one value has several; every route depends on it."""
    query = request.query_params
    if len(query.multi_items()) == len(query):
        return
    for name, takes_several in _declared(request.scope).items():
        values = dict.fromkeys(query.getlist(name))
        if len(values) > 1 and not takes_several:
            shown = some_of([f"{value!r:.80}" for value in values])
            raise InvalidValueError(f"{name} takes one value, got {shown}; send a request for each")


def query_pairs(request: Request) -> list[tuple[str, str]]:
    """Return all names and values of a request's query, in their order."""
    return request.query_params.multi_items()


def single_values(request: Request) -> dict[str, str]:
    """Return the values that a request gives for those of its route's parameters that take one."""
    declared = _declared(request.scope)
    return {name: value for name, value in query_pairs(request) if name in declared and not declared[name]}


def undeclared_names(scope: Scope) -> list[str]:
    """Return the names in a request's query that its route does not take, ascending."""
    if not hasattr(scope.get("route"), "dependant"):
        return []
    return sorted({*QueryParams(scope["query_string"])} - {"", *_declared(scope)})


def _declared(scope: Scope) -> dict[str, bool]:
    """Return for each query parameter of a request's route whether it takes several values."""
    route = scope["route"]
    declared = {}
    for field in _query_fields(route.dependant):
        declared[field.alias] = get_origin(field.field_info.annotation) is tuple
    for parameter in (route.openapi_extra or {}).get("parameters", ()):
        declared[parameter["name"]] = parameter["schema"]["type"] == "array"
    return declared


def _query_fields(dependant: Any) -> Iterator[Any]:
    yield from dependant.query_params
    for inner in dependant.dependencies:
        yield from _query_fields(inner)
