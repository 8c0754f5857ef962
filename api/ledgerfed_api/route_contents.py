"""The kind of content that each route gives. A route that is not named here answers nobody.

A route that gives more to some people, as `/results?exact=true` does to a custodian, is named with what
everybody gets. It asks `Person.may` for the rest, and tells `downloads.mark_shown`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from fastapi import FastAPI, routing
from starlette.routing import compile_path

from ledgerfed_api.rights import Content

_FEDERATION: Final = "/v1/federations/{federation}"
_ROUND: Final = _FEDERATION + "/rounds/{round_id}"


def _get(*paths: str, below: str = "") -> Iterator[str]:
    return (f"GET {below}{path}" for path in paths)


ROUTES: Final[Mapping[Content, tuple[str, ...]]] = {
    Content.OPEN: (
        *_get("/healthz", "/readyz", "/v1/node/health", "/metrics"),
        *_get("/openapi.json", "/static/{name}", "/problems/{code}"),
        *_get("/sign-in", "/sign-in/provider", "/signed-in"),
        "POST /sign-in",
        "DELETE /sign-in",
    ),
    Content.STUDIES: (*_get("/", "/banner", "/studies/{name}", "/v1/studies", "/v1/studies/{name}"),),
    Content.PROGRESS: (
        *_get("/overview", "/history", "/peers", "/search", "/trail", "/sums", "/docs"),
        *_get("/rounds", "/rounds/{number}", "/members/{node}", "/v1/federations"),
        *_get("", "/abi", "/rounds", "/updates", "/sums", "/events", below=_FEDERATION),
        *_get("/epochs", "/epochs/{epoch_id}", "/owner", "/disputes", below=_FEDERATION),
        *_get("", "/{node}", "/{node}/reputation", "/{node}/statement", below=f"{_FEDERATION}/nodes"),
        *_get("/inclusion", "/exclusion", "/reputation", below=f"{_FEDERATION}/proofs"),
        *_get("", "/updates", "/updates/{update_id}", "/scores", below=_ROUND),
        *_get("/certificate", "/certificates", below=_ROUND),
    ),
    Content.RESULTS: (
        "GET /results",
        *_get("", "/{result_id}", "/{result_id}.csv", below=f"{_FEDERATION}/results"),
        *_get("/results.{ending}", "/results/{result_id}/{name}.svg", below=_FEDERATION),
        *_get("/trail", "/events.{ending}", "/updates.{ending}", below=f"{_FEDERATION}/audit"),
    ),
    Content.MODELS: (
        "GET /model",
        *_get("/models", "/convergence", "/network", below=_FEDERATION),
        *_get("/coefficients", "/validation", "/modalities", "/export", "/figures/{name}.svg", below=_ROUND),
    ),
    Content.REPORTS: ("GET /report.{ending}",),
    Content.UPDATES: (
        *_get("/bundle", "/models/{model_hash}", below=_FEDERATION),
        *_get("/model", "/weights", "/manifest", "/evidence", below=_ROUND),
    ),
    Content.PREDICTIONS: (
        *_get("/v1/risks", "/v1/forecasts", "/v1/forecasts/models", "/v1/history"),
        "POST /v1/risks",
        "POST /v1/linked-risks",
    ),
    Content.OWN: (*_get("/risks", "/forecasts", "/data/{name}/codebook", "/v1/datasets/{name}/codebook"),),
    Content.DRAFTS: (
        *_get("/data", "/propose", "/drafts/{name}"),
        *_get("/v1/datasets", "/v1/datasets/{name}", "/v1/drafts", "/v1/drafts/{name}"),
        *_get("/drafts/{name}/preview", "/v1/drafts/{name}/preview"),
        *("POST /propose/form", "POST /propose/preview", "POST /propose/draft"),
        "POST /v1/drafts",
        "PUT /v1/drafts/{name}",
        "DELETE /v1/drafts/{name}",
    ),
    Content.SIGNING: (
        *_get("/record", "/v1/record", "/outputs", "/v1/outputs"),
        "POST /v1/releases",
        "GET /withdraw",
        "POST /v1/withdrawals",
        "POST /v1/datasets/{name}/codebook",
        "POST /studies/{name}",
        "POST /v1/drafts/{name}/check",
        "POST /v1/drafts/{name}/return",
        "POST /v1/studies",
        "POST /v1/studies/{name}/check",
        "POST /v1/studies/{name}/approval",
        "POST /v1/studies/{name}/decline",
        "POST /v1/studies/{name}/start",
        "POST /v1/studies/{name}/invitations",
        "POST /v1/studies/{name}/removals",
        "POST /v1/studies/{name}/close",
        "POST /v1/studies/{name}/continuation",
        "POST /v1/studies/{name}/terms",
        "POST /v1/studies/{name}/validation",
        "POST /v1/studies/{name}/validation/check",
    ),
}
CONTENT_OF: Final = {route: content for content, routes in ROUTES.items() for route in routes}
_OPEN_PATHS: Final = [compile_path(route.partition(" ")[2])[0] for route in ROUTES[Content.OPEN]]


def is_open(path: str) -> bool:
    """Return whether a path answers without a key in a private directory."""
    return any(pattern.match(path) for pattern in _OPEN_PATHS)


class RouteContents:
    """Finds a request's route as the application's router will, before an answer from memory can leave."""

    def __init__(self, app: FastAPI) -> None:
        flatten: Any = getattr(routing, "iter_route_contexts", iter)  # older FastAPI has a flat list
        self._routes = [(*compile_path(route.path)[:2], route.methods) for route in flatten(app.routes)]

    def content_at(self, method: str, path: str) -> Content | None:
        """Return what a request asks for; None if its route has no kind."""
        for pattern, template, methods in self._routes:
            if method in methods and pattern.match(path):
                return CONTENT_OF.get(f"{'GET' if method == 'HEAD' else method} {template}")
        return Content.OPEN if is_open(path) else Content.PROGRESS  # the router answers 404 or 405
