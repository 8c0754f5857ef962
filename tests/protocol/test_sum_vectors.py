"""The pinned bytes of secure sums follow docs/protocol/secure-aggregation.md, by the second verifier."""

from __future__ import annotations

import json
import struct

import pytest
from eth_account.messages import _hash_eip191_message, encode_typed_data
from support.histories.second_verifier import second_verifier

from ledgerfed.protocol.model import encode_model

second = second_verifier()


@pytest.fixture(scope="module")
def v(pinned):
    return second.document(second.canonical(pinned("secure_sum")))


def test_terms_and_roster_follow_the_table_of_hashes(v):
    where = second.words(v["chain_id"], v["contract"], v["batch"])
    context = second.H(
        b"\x02LF1B" + where + v["config_hash"] + v["base_model"] + bytes(32) + b"".join(v["holders"])
    )
    assert second.shake(32, "terms", context, second.words(4, *v["blocks"][0])) == v["terms"]
    named = b"".join(second.words(index) + second.H(entry) for index, entry in enumerate(v["entries"]))
    assert second.H(b"\x02LF1O" + named) == v["roster"]
    assert [second.generator(k) for k in range(3)] == [b"\x02" + x for x in v["generators_x"]]


def test_each_equation_of_a_proof_holds_and_parts_and_total_open_the_commitments(v):
    commitments = []
    for member, entry in enumerate(v["entries"]):
        assert entry[:38] == b"LFH1" + v["terms"] + bytes(2)
        own, equations = second.equations_of(v["terms"], v["blocks"], 1, member, entry[38:])
        assert all(second.opens(*equation) for equation in equations)
        commitments.append(own)
    for x, part in enumerate(v["parts"], 1):
        points = [(x**k, point) for own in commitments for k, point in enumerate(own)]
        assert second.opens(second.numbers(part, 32), points)
    assert v["total"] == [*map(sum, zip(*v["updates"], strict=True))]
    assert second.opens([second.number(v["blinding"]), *v["total"]], [(1, own[0]) for own in commitments])


def test_what_holders_sign_is_what_eth_account_hashes(v):
    domain = {
        "name": "ledgerfed",
        "version": "1",
        "chainId": v["chain_id"],
        "verifyingContract": v["contract"],
    }
    roster = {"terms": v["terms"], "roster": v["roster"]}
    for key, kind, message in (
        ("roster_digest", "Roster", roster),
        ("part_digest", "Part", roster | {"share": second.H(v["parts"][0])}),
        ("key_digest", "HolderKey", {"terms": v["terms"], "key": second.H(b"key")}),
    ):
        types = {kind: [{"name": name, "type": "bytes32"} for name in message]}
        assert _hash_eip191_message(encode_typed_data(domain, types, message)) == v[key]


@pytest.mark.ci
def test_the_second_verifier_takes_each_pinned_total_to_the_pinned_model(golden, pinned):
    for name, config in golden.secure_configurations().items():
        vector, model, last = pinned("secure_steps")[name], config.genesis_model(), {}
        for said, (*_, outcome) in zip(vector["sums"], golden.secure_steps(name, config), strict=True):
            blocks, advance = second.next_sum(json.loads(vector["configuration"]), encode_model(model), last)
            assert " ".join(f"{size}:{radius}" for size, radius in blocks) == said["blocks"], name
            found, fit, sums = advance(*([*map(int, said[key].split())] for key in ("total", "cases")))
            model, last = (
                outcome.model,
                {"fit": json.loads(said["fit"] or "null"), "sums": json.loads(said["sums"])},
            )
            assert (fit, last["sums"] | sums) == (last["fit"], last["sums"]), name
            assert "0x" + found.hex() == said["model_hash"], name


def test_the_pinned_proof_of_nearness_holds_for_its_claim_alone(pinned):
    v = second.document(second.canonical(pinned("descent")["nearness"]))
    entry = v["entry_without_dealing"]
    assert entry[:50] == b"LFH2" + v["terms"] + struct.pack("<HqI", 1, -3, len(entry) - 50)

    def holds(member=v["member"], total=v["total"], radius=v["radius"]):
        claim = v["commitment"], total, [(len(total), radius), (v["size"] - len(total), 2**31 - 1)]
        return second.all_hold(second.nearness_equations(v["terms"], 4, member, claim, entry[50:]))

    assert holds()
    assert not any([holds(member=1), holds(total=[1000, -699]), holds(radius=499)])


def test_the_second_verifier_takes_each_pinned_fit_by_descent_to_the_pinned_model(golden, pinned):
    for name, config in golden.descent_configurations().items():
        vector = pinned("descent")["fits"][name]
        told = second.document(vector["configuration"].encode())
        base = second.before_sum(told, encode_model(config.genesis_model()), {})
        for said in vector["sums"]:
            descent = second.Descent(told, second.H(vector["configuration"].encode()), base)
            roster, cases, total = ([*map(int, said[key].split())] for key in ("roster", "cases", "total"))
            votes = dict(zip(roster, json.loads(said["votes"]), strict=True))
            blocks = descent.blocks(descent.fit["usual"])
            assert " ".join(f"{size}:{radius}" for size, radius in blocks) == said["blocks"], name
            assert [" ".join(str(radius) for _, radius in descent.blocks(n)) for n in cases] == said["radii"]
            claims = [descent.claim(i, *votes[i]) for i in roster if descent.stage == "test"]
            assert " ".join(str(blocks[0][1]) for *_, blocks in claims) == said["nearness"], name
            declared = dict(zip(roster, cases, strict=True))
            model, fit, base["descent"] = descent.advance(
                total, declared, votes, [*map(second.generator, roster)]
            )
            assert second.canonical(base["descent"]).decode() == said["descent"], name
            assert (fit, "0x" + model.hex()) == (json.loads(said["fit"] or "null"), said["model_hash"]), name
        assert [base["descent"][key] for key in ("stage", "rejected", "opposed")] == ["done", [1, 2], [4]]
