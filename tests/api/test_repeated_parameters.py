"""A repeated filter means any of its values; any other parameter with unlike values is refused."""

from __future__ import annotations

import io
import json
import re
from collections.abc import Iterator
from html import unescape
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import pandas as pd
import pytest
from fastapi import routing
from fastapi.testclient import TestClient
from ledgerfed_api.application import bare_app
from ledgerfed_api.guarded_route import GuardedRoute
from ledgerfed_api.query import REPEATABLE

API = Path(__file__).parents[2] / "api" / "ledgerfed_api"
FEDERATION = "/v1/federations/{federation}"
UNIONS = {
    ("/rounds", "phase"): ("ABORTED", "CERTIFIED"),
    ("/rounds/{round_id}/updates", "verdict"): ("rejected", "missing"),
    ("/rounds/{round_id}/updates", "reason"): ("V6:copy", "admitted"),
    ("/updates", "verdict"): ("rejected", "missing"),
    ("/updates", "member"): ("3", "1"),
    ("/updates", "round"): ("latest", "1"),
    ("/audit/trail", "kind"): ("Sealed", "Certified"),
    ("/audit/trail", "round"): ("2", "0"),
}
FILES = {
    ("/audit/updates.{ending}", "verdict"): ("rejected", "missing"),
    ("/audit/updates.{ending}", "member"): ("3", "1"),
    ("/audit/updates.{ending}", "round"): ("latest", "1"),
    ("/audit/events.{ending}", "kind"): ("Sealed", "Certified"),
    ("/audit/events.{ending}", "round"): ("2", "0"),
}
ON_THE_TRAIL = {
    "verdict": ("rejected", "missing"),
    "member": ("3", "1"),
    "of_round": ("4", "1"),
    "kind": ("Aborted", "Certified"),
}
TESTED_ELSEWHERE = {
    (f"{FEDERATION}/disputes", "round"),  # test_accountability.py
    ("/v1/history", "stage"),  # test_learning_curves.py
    ("/v1/risks", "unique_id"),  # test_risk.py
    ("/v1/risks", "outcome_known"),
    ("/v1/forecasts", "series"),  # test_forecast_parameters.py
    ("/v1/forecasts", "level"),
    ("/v1/forecasts", "total"),
    ("/v1/forecasts/models", "series"),
    ("/v1/forecasts/models", "level"),
    ("/v1/forecasts/models", "total"),
}
NO_FILTERS = ("level", "total")


def _parameters() -> Iterator[tuple[str, str, dict]]:
    """Yield method, path and description of each query parameter; a test keeps that file complete."""
    for path, operations in json.loads((API / "openapi.json").read_text("utf-8"))["paths"].items():
        for method, operation in operations.items():
            for parameter in operation.get("parameters", ()):
                if parameter["in"] == "query":
                    yield method, path, parameter


def _takes_several(parameter: dict) -> bool:
    schema = parameter["schema"]
    return any(kind.get("type") == "array" for kind in schema.get("anyOf", [schema]))


def test_every_parameter_that_takes_several_values_has_a_test_of_its_own() -> None:
    tested = {(FEDERATION + path, name) for path, name in (*UNIONS, *FILES)}
    tested |= {("/trail", name) for name in ON_THE_TRAIL} | TESTED_ELSEWHERE
    assert {(path, given["name"]) for _, path, given in _parameters() if _takes_several(given)} == tested


def test_a_filter_is_described_as_one_value_or_several() -> None:
    filters = [
        given for _, _, given in _parameters() if _takes_several(given) and given["name"] not in NO_FILTERS
    ]
    for parameter in filters:
        single, several, _ = parameter["schema"]["anyOf"]
        assert several == {"type": "array", "items": single}
        assert "default" not in parameter["schema"], "a generated client would send it as a text"
        assert parameter["description"].endswith(REPEATABLE)
    assert filters


def test_every_other_parameter_of_every_route_refuses_unlike_values(served, monkeypatch) -> None:
    app = bare_app()  # without the guard, so that the routes of all roles and tasks are reached
    app.state.desk = served.client.app.state.desk
    for route in getattr(routing, "iter_route_contexts", iter)(app.routes):  # older FastAPI has a flat list
        if isinstance(original := getattr(route, "original_route", route), GuardedRoute):
            monkeypatch.setattr(type(original), "admit", lambda _: None)
    client = TestClient(app)
    singles = [
        (method, path, given["name"]) for method, path, given in _parameters() if not _takes_several(given)
    ]
    for method, path, name in singles:
        answer = client.request(method, re.sub(r"{\w+}", "1", path), params=[(name, 1), (name, 2)])
        refusal = f"{name} takes one value, got '1', '2'; send a request for each"
        assert (answer.status_code, answer.json()["detail"]) == (422, refusal), (method, path)
    assert len(singles) > 70


def test_no_other_module_reads_the_query_by_itself() -> None:
    reads = re.compile(r"query_params|query_string\"\]|url\.query|parse_qs\(")
    readers = {path.name for path in API.rglob("*.py") if reads.search(path.read_text("utf-8"))}
    passing_it_on = {"ignored.py", "memory.py", "rendering.py"}
    assert readers - passing_it_on == {"query.py"}


@pytest.mark.parametrize(("path", "name"), UNIONS)
def test_a_list_has_the_items_of_each_value_in_its_own_order_on_all_pages(served, pages, path, name) -> None:
    first, second = UNIONS[path, name]
    path = served.path + path.format(round_id=2)
    whole, of_first, of_second = (
        served.client.get(f"{path}?limit=200{query}").json()["items"]
        for query in ("", f"&{name}={first}", f"&{name}={second}")
    )
    wanted = [item for item in whole if item in of_first or item in of_second]
    assert max(len(of_first), len(of_second)) < len(wanted) < len(whole)
    for values in ((first, second), (second, first, second)):
        query = "&".join(f"{name}={value}" for value in values)
        assert pages(served.client, f"{path}?{query}&limit=1") == [[item] for item in wanted]


@pytest.mark.parametrize(("path", "name"), FILES)
def test_a_file_has_the_rows_of_each_value(served, path, name) -> None:
    def lines(*values: str) -> list[str]:
        return served.get(path.format(ending="csv"), params={name: values}).text.splitlines()[1:]

    first, second = FILES[path, name]
    of_each = [*lines(first), *lines(second)]
    assert lines(first, second) == [line for line in lines() if line in of_each]
    assert max(len(lines(first)), len(lines(second))) < len(of_each) < len(lines())


@pytest.mark.parametrize("name", ON_THE_TRAIL)
def test_the_trail_page_shows_the_rows_of_each_value_and_keeps_them_in_its_form(served, name) -> None:
    def rows(page: str) -> set[str]:
        bodies = "".join(re.findall(r"<tbody>.*?</tbody>", page, re.DOTALL))
        return set(re.findall(r"<tr.*?</tr>", bodies, re.DOTALL))

    values = ON_THE_TRAIL[name]
    first, second = (rows(served.client.get("/trail", params={name: value}).text) for value in values)
    page = served.client.get("/trail", params={name: values}).text
    assert rows(page) == first | second
    assert first - second
    assert second - first
    chosen = re.findall(r'value="(\w+)" selected|aria-label="Round" value="(\d+)"', page)
    assert {"".join(groups) for groups in chosen} == {*values}


def test_the_links_of_the_trail_page_keep_every_value(served, monkeypatch) -> None:
    monkeypatch.setattr("ledgerfed_api.pages.trail.EVENTS", 1)
    asked = {("verdict", "rejected"), ("verdict", "missing"), ("member", "1"), ("member", "2")}
    page = served.client.get("/trail", params=sorted(asked)).text
    table, later = (
        unescape(re.findall(f'href="([^"]*)">{text}<', page)[0]) for text in ("CSV", "Later events")
    )
    assert asked < {*parse_qsl(urlsplit(later).query)}
    assert {*pd.read_csv(io.StringIO(served.client.get(table).text))["verdict"]} == {"rejected", "missing"}


def test_different_filters_must_all_hold(served) -> None:
    items = served.get("/updates?verdict=rejected&round=2&verdict=missing&round=3").json()["items"]
    assert [(item["round"], item["node"], item["verdict"]) for item in items] == [
        (2, 1, "rejected"),
        (2, 2, "missing"),
    ]


def test_a_cursor_holds_for_the_same_values_in_another_order_and_for_no_others(served) -> None:
    page = served.get("/updates?verdict=rejected&verdict=missing&limit=1").json()
    assert "?verdict=rejected&verdict=missing&limit=1&" in page["next"]
    rest = f"&limit=1&cursor={page['next_cursor']}"
    assert served.get(f"/updates?verdict=missing&verdict=rejected{rest}").status_code == 200
    assert served.get(f"/updates?verdict=missing{rest}").status_code == 404


def test_one_wrong_value_among_several_is_refused_as_if_it_stood_alone(served) -> None:
    answer = served.get("/updates?verdict=rejectd&verdict=missing")
    assert (answer.status_code, answer.json()["errors"][0]["pointer"]) == (422, "query/verdict")
    assert served.get("/updates?member=nobody&member=1").status_code == 404


def test_like_values_are_one_and_unknown_names_stay_no_error(served) -> None:
    answer = served.get("/rounds?limit=2&limit=2&_=1&_=2")
    assert (len(answer.json()["items"]), answer.headers["Ignored-Parameters"]) == (2, "_")


def test_a_parameter_that_a_page_reads_is_not_called_ignored(served) -> None:
    answer = served.client.get("/sign-in?next=/rounds")
    assert "/rounds" in answer.text
    assert "Ignored-Parameters" not in answer.headers
