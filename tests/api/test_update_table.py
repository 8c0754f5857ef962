"""The table of updates by REST, as a file and on the pages; a federation's name, and its ABI."""

import csv
import html
import io
import re
from urllib.parse import quote

import polars as pl
import pytest
from ledgerfed_api.pages import trail
from support.federations.simulated_federation import FIRST_BLOCK, SimulatedFederation, write_names

from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.transition import Fault
from ledgerfed.results.updates import COLUMNS
from ledgerfed.store.indexer import Finality, observe


def rows(served, query=""):
    answer = served.get(f"/updates?{query}")
    assert answer.status_code == 200, answer.text
    return answer.json()["items"]


def places(items):
    return [(row["round"], row["node"]) for row in items]


def shown_hashes(page):
    return re.findall(r'data-label="update"><code[^>]*><a[^>]*>(\w+)<', page)


def test_a_row_agrees_with_the_rounds_updates_the_reputations_and_the_events(served):
    table = rows(served, "round=2")
    for row, update in zip(table, served.get("/rounds/2/updates").json()["items"], strict=True):
        assert row["update_hash"] == (update["opening"] and update["opening"]["update_hash"])
        assert all(row[key] == update[key] for key in ("node", "verdict", "reason", "weight", "weight_value"))
    sent = {one["kind"]: one["transaction"] for one in served.get("/audit/trail?round=2").json()["items"]}
    assert {row["transaction"] for row in table} == {sent["Certified"]}
    assert [row["commit_transaction"] for row in table] == [sent["Sealed"]] * 2 + [None, sent["Forced"]]
    values = [one["trainer"] for one in served.get("/nodes/1/reputation").json()["items"]]
    own = rows(served, "member=1")
    assert [row["reputation_before"] for row in own] == values[:-1]
    assert [row["reputation_after"] for row in own] == values[1:]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("verdict=rejected", [(1, 1), (2, 1), (4, 1)]),
        ("", [(number, node) for number in (1, 2, 4) for node in range(4)]),
        ("verdict=missing", [(2, 2), (4, 0)]),
        ("member=0&verdict=admitted", [(1, 0), (2, 0)]),
        ("round=latest", [(4, node) for node in range(4)]),
        *((f"round={number}", []) for number in (0, 3, "head")),
    ],
)
def test_filters_hold_across_pages(served, pages, query, expected):
    found = pages(served.client, f"{served.path}/updates?limit=1&{query}")
    assert places(row for page in found for row in page) == expected


def test_a_filter_that_means_nothing_is_refused(served):
    asked = ("member=Nobody", "round=99", "verdict=good", "round=-1")
    assert [served.get(f"/updates?{query}").status_code for query in asked] == [404, 404, 422, 422]


@pytest.mark.ci
def test_aborted_rounds_and_missing_documents_leave_no_silent_gap(serve, pages):
    served = serve(empty=True)
    served.chain.seal()
    served.chain.abort()
    served.chain.run_round(publish=False)
    served.chain.run_round()
    served.observer.advance()
    (aborted,), (unknown,), (after,), *_ = pages(served.client, f"{served.path}/updates?limit=1")
    assert (aborted["verdict"], aborted["node"], aborted["weight"]) == ("aborted", None, None)
    assert (unknown["verdict"], after["reputation_before"]) == ("unknown", None)
    assert rows(served, "verdict=rejected&member=0") == [unknown]
    for path, row in (
        ("/trail", aborted),
        ("/rounds/1", aborted),
        ("/rounds/2", unknown),
        ("/members/0", unknown),
    ):
        assert row["reason_words"] in served.client.get(path).text
    assert len(pl.read_parquet(io.BytesIO(served.get("/audit/updates.parquet").content))) == 6


@pytest.mark.ci
def test_what_a_dispute_or_a_fork_took_back_has_no_rows(serve):
    served = serve(empty=True)
    served.chain.run_round()
    served.chain.dispute(1, Fault.TWO_CERTIFICATES, round_number=1)
    served.observer.advance()
    assert rows(served) == []
    served.chain.certify()
    served.observer.advance()
    assert {row["transaction"] for row in rows(served)} == {to_hex(served.chain.log[-1].at.tx_hash)}
    assert len(shown_hashes(served.client.get("/trail").text)) == 4
    told = ["proved a breach" in served.client.get(f"/trail?member={node}").text for node in (0, 1)]
    assert told == [False, True]

    forked = serve(empty=True, confirmations=50)
    forked.chain.run_round(refused={1: Reason.COPY})
    forked.observer.advance()
    forked.chain.fork(1, b"other")
    forked.chain.mine(2)
    forked.observer.advance()
    assert rows(forked) == shown_hashes(forked.client.get("/trail").text) == []


@pytest.mark.ci
def test_a_newcomer_starts_at_a_quarter_and_who_left_is_said_to_have(serve_with_room):
    chain = serve_with_room.chain
    chain.propose(chain.change(joins=1, leaves=[3], committee=(0, 1, 2, 4)))
    while not chain.now.due:
        chain.run_round()
    chain.open_epoch()
    chain.run_round()
    serve_with_room.observer.advance()
    *_, left, joined = rows(serve_with_room, "round=latest")
    assert (left["reason_words"], joined["reputation_before_value"]) == ("has left the federation", 0.25)


@pytest.mark.ci
def test_the_file_has_the_same_rows_and_a_name_stays_text(serve):
    served, name = serve(), "=1+<b>"
    write_names(served.workspace, ["North", name, "East", "West"])
    query = f"member={quote(name)}"
    table = [*csv.DictReader(io.StringIO(served.get(f"/audit/updates.csv?{query}").text))]
    assert [row["update_hash"] for row in table] == [row["update_hash"] for row in rows(served, query)]
    assert {row["member"] for row in table} == {f"'{name}"}
    assert name not in served.client.get("/trail").text
    assert served.get("/audit/updates.csv?round=3").text.strip() == ",".join(COLUMNS)
    assert served.get("/audit/updates.parquet?round=3").status_code == 200


@pytest.mark.ci
@pytest.mark.parametrize(
    ("path", "query"),
    [
        ("/trail", ""),
        ("/trail?member=0&verdict=&kind=&of_round=", "member=0"),
        ("/trail?verdict=rejected", "verdict=rejected"),
        ("/trail?of_round=2", "round=2"),
        ("/rounds/2", "round=2"),
        ("/members/1", "member=1"),
    ],
)
def test_pages_show_each_of_their_updates_once(served, monkeypatch, path, query):
    monkeypatch.setattr(trail, "UPDATES", 2)
    shown = []
    while path:
        page = served.client.get(path).text
        shown += shown_hashes(page)
        later = re.search(r'href="([^"]+)">Later events', page)
        path = later and html.unescape(later[1])
    assert sorted(shown) == sorted(row["update_hash"] for row in rows(served, query) if row["update_hash"])


@pytest.mark.ci
def test_a_name_answers_as_the_address_does_but_never_as_immutable(serve, pages):
    name = "Zürich #1? 100%"
    served = serve(empty=True, chain_options={"name": name})
    served.chain.run_round()
    served.chain.run_round()
    served.observer.advance()
    named, prefix = f"/v1/federations/{quote(name)}", "/v1/federations/{federation}"
    assert "immutable" in served.get("/rounds/1").headers["cache-control"]
    for route in served.client.app.openapi()["paths"]:
        if route.startswith(prefix) and not route.endswith("/events"):
            path = re.sub(r"{\w+}", "1", route.removeprefix(prefix).replace("{ending}", "csv"))
            by_address, by_name = (
                served.client.get(f"{one}{path}?round=1&node=1") for one in (served.path, named)
            )
            assert by_name.status_code == by_address.status_code, route
            assert by_name.is_error or by_name.content == by_address.content, route
            assert "immutable" not in by_name.headers.get("cache-control", ""), route
    assert len(pages(served.client, f"{named}/updates?limit=3")) == 3

    twin = SimulatedFederation(served.store.blobs, name="twin", config=served.chain.config)
    other = twin.federation
    observe(served.store, twin, other, FIRST_BLOCK, Finality(0)).advance()
    refused = served.client.get(f"{named}/rounds/1?round=1&node=1")
    assert (refused.status_code, to_hex(other.contract) in refused.json()["detail"]) == (409, True)


def test_an_unknown_name_or_half_an_address_is_not_found(served):
    assert {served.client.get(f"/v1/federations/{one}").status_code for one in ("other", "0x12")} == {404}


def test_the_abi_is_that_of_the_deployed_version(served):
    answer, deployed = served.get("/abi").json(), served.chain.now.contract
    assert (answer["contract_version"], answer["abi"]) == (deployed.version, [*round_ledger(deployed).abi])
    assert served.path.endswith(answer["address"].lower())
