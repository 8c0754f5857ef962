"""On real nodes: a lower `min_series` waits for each operator, and the owner gives up its powers."""

import json
from unittest.mock import patch

import httpx
import pytest
from support.federations.typed_federation import FOUNDER, MEMBERS, consortium
from support.harness.node_processes import called
from support.harness.waiting import PATIENCE, until

pytestmark = pytest.mark.integration


def kinds(members, name, section):
    return {
        one["kind"]: one
        for one in called("status", "--dir", str(members.place / name), "--json").document[section]
    }


def found_with_min_series(members, names, least):
    file, start = members.place / "federation.toml", members.start

    def edited(name):
        file.write_text(file.read_text().replace("min_series = 1", f"min_series = {least}"))
        return start(name)

    with patch.object(members, "start", edited), patch.object(members, "certified"):
        members.found(names, keep_owner=True)
    for node in members.nodes.values():
        node.expect(lambda line: line["event"] == "no update")


def propose(members, change):
    file = json.loads((members.place / FOUNDER / "founded.json").read_text())
    change(file["configuration"])
    (members.place / "next.json").write_text(json.dumps(file))
    return members.command(FOUNDER, "config", "propose", str(members.place / "next.json"))


def test_a_directory_of_no_federation_has_no_terms(tmp_path):
    for command in (("terms",), ("terms", "accept", "0123")):
        ended = called(*command, "--dir", str(tmp_path))
        assert (ended.code, len(ended.err.splitlines()), list(tmp_path.iterdir())) == (4, 1, [])


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.threat("O5", "O6")
def test_operators_accept_lower_terms_without_a_restart_and_the_owner_renounces(tmp_path):
    names = MEMBERS[:4]
    with consortium(tmp_path) as members:
        found_with_min_series(members, names, 2)  # every table has one series, so nobody sends
        assert members.command("east", "terms").out.splitlines()[-1] == "no change waits"
        proposed = propose(members, lambda rules: rules.pop("min_series"))
        assert "this change discloses more: the least number of series" in proposed.err
        for node in members.nodes.values():
            node.expect(lambda line: line["detail"].startswith("Epoch 1 discloses more"))

        concern = kinds(members, "east", "concerns")["terms-changed"]
        (change,) = members.command("east", "terms", "--json").document["changes"]
        assert (concern["stops"], change["id"] in concern["remedy"]) == (True, True)
        page = members.nodes["east"].expect(lambda line: line["event"] == "page")["url"]
        until(
            lambda: change["id"] in httpx.get(page, follow_redirects=True, timeout=PATIENCE).text,
            "the dashboard to name it",
        )
        unread = called("terms", "accept", "--dir", str(tmp_path / "east"))
        assert (unread.code, f"ledgerfed terms accept {change['id']}" in unread.err) == (2, True)
        assert not [
            line for node in members.nodes.values() for line in node.said if line["event"] == "commit"
        ]

        for name in names:
            members.command(name, "terms", "accept", change["id"])
        members.certified(after=0)
        assert "terms-changed" not in kinds(members, "east", "concerns")

        assert "The owner, north," in kinds(members, "east", "single_points_of_failure")["owner"]["what"]
        members.command(FOUNDER, "owner", "renounce")
        until(lambda: "owner" not in kinds(members, "east", "single_points_of_failure"), "the owner to go")
        assert "1 of 3 votes" in propose(members, lambda rules: rules.update(min_updates=4)).out
        members.next_round()
        bundle = str(tmp_path / "bundle.zip")
        members.command("west", "audit", "export", "--output", bundle)
    assert called("audit", "verify", bundle).code == 0
