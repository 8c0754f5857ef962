"""REST and the pages show each member's model family and modalities."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.payload import NO_FAMILY, encode_update, family_tag


def test_members_have_the_family_that_they_state(serve, monkeypatch) -> None:
    served = serve(empty=True)
    tags, update = {0: family_tag("arma"), 1: NO_FAMILY, 2: b"<b>x"}, served.chain.update
    monkeypatch.setattr(
        served.chain,
        "update",
        lambda node, number: replace(update(node, number), family=tags.get(node, tags[0])),
    )
    served.chain.run_round()
    served.observer.advance()
    nodes = served.get("/nodes").json()["items"][:3]
    assert [(node["family"], node["family_words"], node["modalities"]) for node in nodes] == [
        ("arma", "ARMA", ["visits"]),
        (None, None, ["visits"]),
        ("other", "another family", ["visits"]),
    ]
    for path in ("/", "/peers"):
        page = served.client.get(path).text
        assert "<td>ARMA</td><td>visits</td>" in page
        assert "<td>not stated</td><td>visits</td>" in page
    assert "by its own statement: <strong>ARMA</strong>" in served.client.get("/members/0").text


def test_a_rejected_update_does_not_speak_for_its_member(serve) -> None:
    served = serve(empty=True)
    served.chain.run_round(refused={1: Reason.OUTLIER})
    served.observer.advance()
    assert [node["family"] for node in served.get("/nodes").json()["items"][:2]] == ["ar", None]
    assert "<td>not known</td><td>not known</td>" in served.client.get("/").text
    assert "by its own statement" not in served.client.get("/members/1").text


def test_there_are_no_columns_before_the_first_update(serve) -> None:
    served = serve(empty=True)
    assert {node["modalities"] for node in served.get("/nodes").json()["items"]} == {None}
    assert "Modalities" not in served.client.get("/").text


def test_a_lost_update_spoils_no_list_of_members(serve, monkeypatch) -> None:
    served = serve(empty=True)
    lost, blobs = keccak(encode_update(served.chain.update(0, 1))), type(served.chain.blobs)
    put = blobs.put
    monkeypatch.setattr(blobs, "put", lambda store, data: lost if keccak(data) == lost else put(store, data))
    served.chain.run_round()
    served.observer.advance()
    assert [node["family"] for node in served.get("/nodes").json()["items"][:2]] == [None, "ar"]
