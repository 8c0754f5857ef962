"""Members vote by commands, and their running nodes carry the change out and keep their files current."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection
from dataclasses import dataclass, field, replace
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest
from node.rounds.conftest import WINDOWS, World, key
from support.harness.node_processes import called

from ledgerfed.errors import ConfigurationError, ConflictError, NotFoundError, TransactionRevertedError
from ledgerfed.membership.announcements import (
    ANNOUNCEMENT,
    FileAnnouncement,
    Handover,
    handover_digest,
    with_peer,
)
from ledgerfed.membership.ballot_box import Ballot, BallotBox, Vote, open_motions
from ledgerfed.membership.federation_file import (
    ANNOUNCED,
    FOUNDED,
    FederationFile,
    read_federation_file,
    write_federation_file,
)
from ledgerfed.membership.invitation import fingerprint
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.membership.motions import Admission, Removal
from ledgerfed.node.rounds.messages import BALLOT
from ledgerfed.node.runtime import repeating
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.node.runtime.health.weak_points import Dependencies, weak_points
from ledgerfed.node.runtime.members import admission, governance, owner
from ledgerfed.node.runtime.members.roster import Roster
from ledgerfed.node.runtime.node_setup import Run
from ledgerfed.node.runtime.progress import CallbackReporter, NodeEvent
from ledgerfed.node.runtime.storage.directory import KEY, PASSWORD
from ledgerfed.protocol.change import Change
from ledgerfed.transport import Peer

pytestmark = pytest.mark.integration

NAMES = ("alm", "brook", "cairn", "dell", "elm")


@dataclass
class Members:
    """Five members with directories, whose nodes read the chain and follow epochs, but train nothing."""

    world: World
    looks: dict[int, Callable[[], None]] = field(default_factory=dict)
    said: list[NodeEvent] = field(default_factory=list)

    def home(self, index: int) -> Path:
        return self.world.directory / str(index)

    def file(self, index: int) -> FederationFile:
        return read_federation_file(self.home(index) / FOUNDED)

    def start(self, index: int, file: FederationFile | None = None, *following: Path) -> None:
        world, home = self.world, self.home(index)
        world.store(index)
        if file is not None:
            write_federation_file(home / FOUNDED, file)
            for name in (KEY, PASSWORD):
                (home / name).touch()
        own = SimpleNamespace(
            path=home / FOUNDED, file=self.file(index), signer=world.key(index), rpc=world.rpc.url
        )
        roster = Roster(home, own, Run(None, 1.0, following=following))
        world.named, world.tables[index] = roster.named, world.rows(index)
        world.start(index)
        agent, control = world.agents[index], SimpleNamespace(tell=CallbackReporter(self.said.append))
        agent.node.follow()
        agent._train = lambda: None
        ports = {"store": world.store(index), "ledger": agent.node.ports.ledger, "transport": world.transport}
        running = SimpleNamespace(home=home, setup=own, control=control, agent=agent, **ports)
        self.looks[index] = roster.duty(running).__enter__()

    def stop(self, *indices: int) -> None:
        for index in indices:
            self.world.stop(index)
            self.world.transport._handlers = {
                k: v for k, v in self.world.transport._handlers.items() if k[0] != index
            }
            self.world.transport._inboxes.pop(index, None)
            del self.looks[index]

    def turn(self, times: int = 1) -> None:
        for _ in range(times):
            for index, look in self.looks.items():
                if self.world.gateway().members()[index] == self.world.key(index).address:
                    self.world.agents[index].step()
                    look()

    def until(self, done: Callable[[], bool]) -> None:
        ledger = self.world.gateway()
        for _ in range(60):
            self.turn()
            if done():
                return
            ledger.wait_for_block(ledger.block_number() + 1)
        pytest.fail(f"it never came about: {self.said[-5:]} {self.world.seen[-5:]}")

    def until_known(self, indices: Collection[int], *names: str) -> None:
        self.until(lambda: all(tuple(self.file(index).places) == names for index in indices))

    def run(self, index: int, *arguments: str) -> str:
        ended = called(*arguments, "--dir", str(self.home(index)), "--rpc", self.world.rpc.url)
        assert ended.code == 0, ended.err
        return ended.out

    def ask(self, index: int, name: str, peer: Peer) -> None:
        Invitees(self.home(index)).change(name, lambda _: Invitee(bytes(16), peer))

    def approve(self, index: int, name: str, **options: object) -> list[dict[str, object]]:
        home = self.home(index)
        return admission.approve_partners(
            home, home / "none.toml", [name], lambda *_: None, timeout=0, **options
        )


@pytest.fixture
def members(
    new_world: Callable[..., World],
    monkeypatch: pytest.MonkeyPatch,
    tmp_path: Path,
) -> Members:
    windows = replace(WINDOWS, commit=4)
    rules = {"depth": 3, "committee": tuple(range(5)), "min_updates": 3, "windows": windows}
    world = new_world(config=rules, nodes=5, owner=key(0).address)
    world.transport.sights, world.transport.url, world.transport.set_members = tuple, None, lambda _: None
    for module in (owner, admission):
        monkeypatch.setattr(module, "own_signer", lambda home: world.key(int(home.name)))
    monkeypatch.setattr(repeating, "time", SimpleNamespace(monotonic=count().__next__))
    monkeypatch.chdir(tmp_path)
    peers = tuple(Peer(key(index).address, name=name) for index, name in enumerate(NAMES))
    file = FederationFile(
        world.federation, world.deployed_in, world.gateway().transcript(), world.config, peers
    )
    made = Members(world)
    for index in range(5):
        made.start(index, file)
    made.turn(2)
    return made


@pytest.mark.ci
def test_a_quorum_removes_the_lost_owner_and_then_admits_with_the_votes_cast_before(members: Members) -> None:
    members.stop(0)
    assert members.run(1, "remove", "alm") == (
        "remove alm: 1 of 4 votes (brook); cairn, dell, elm must run: ledgerfed remove alm\n"
    )
    members.ask(2, "fir", Peer(key(5).address, "tcp://127.0.0.1:9"))
    for index in (2, 1, 3):
        members.approve(index, "fir")
        members.turn(2)
    assert [(one["what"][:9], one["votes"], one["needed"]) for one in open_motions(members.home(4))] == [
        ("remove al", 1, 4),
        ("admit fir", 3, 4),
    ]
    for index in (2, 3, 4):
        members.run(index, "remove", "alm")
    members.until_known(range(1, 5), "brook", "cairn", "dell", "elm", "fir")
    ledger, file = members.world.gateway(), members.file(4)
    assert (ledger.state().epoch, ledger.committee()) == (2, (1, 2, 3, 4, 5))
    assert ledger.owner() == members.world.federation.contract, "the removed member owns nothing"
    assert (file.config.hash(), file.members[5].url) == (ledger.config_hash(), "tcp://127.0.0.1:9")
    members.turn(2)
    assert [open_motions(members.home(index)) for index in range(1, 5)] == [[]] * 4


@pytest.mark.ci
def test_votes_outlast_restarts_and_absence_and_can_be_withdrawn(members: Members) -> None:
    ledger = members.world.gateway()
    for index in (1, 2, 3):
        members.run(index, "owner", "replace", "dell")
    members.turn(2)
    (waits,) = open_motions(members.home(4))
    assert (waits["voters"], waits["command"]) == (["brook", "cairn", "dell"], "ledgerfed owner replace dell")
    governance.withdraw_vote(members.home(2), waits["id"])
    with pytest.raises(NotFoundError, match="you have no vote for a motion with the id"):
        governance.withdraw_vote(members.home(2), waits["id"])
    members.turn(2)
    members.stop(0, 1, 2, 3, 4)
    members.run(4, "owner", "replace", "dell")
    for index in (2, 3, 4):
        members.start(index)
    members.turn(3)
    assert open_motions(members.home(3))[0]["voters"] == ["brook", "dell", "elm"]
    assert ledger.owner() == key(0).address
    members.run(2, "owner", "replace", "dell")
    members.until(lambda: ledger.owner() == key(3).address)


@pytest.mark.ci
def test_a_lost_key_is_replaced_and_the_ownership_follows_it(members: Members) -> None:
    members.stop(0)
    members.ask(1, "alm", Peer(key(6).address))
    told: list[str] = []
    for index in range(1, 5):
        members.approve(index, "alm", tell=told.append)
        members.turn(2)
    assert told.count("alm is a member: this key would take the place of its present one") == 4
    members.until(
        lambda: all(members.file(i).members[0] == Peer(key(6).address, name="alm") for i in range(1, 5))
    )
    assert (members.world.gateway().owner(), members.file(1).config) == (key(6).address, members.world.config)


@pytest.mark.ci
def test_the_owner_alone_changes_it_twice_in_a_row_and_a_node_that_was_away_catches_up(
    members: Members,
) -> None:
    members.stop(3)
    members.ask(0, "fir", Peer(key(5).address))
    assert [(one["votes"], one["needed"]) for one in members.approve(0, "fir")] == [(1, 1)]
    members.until(lambda: members.world.gateway().proposal() is not None)
    members.run(0, "remove", "elm")
    members.until_known([0], *NAMES, "fir")
    members.start(5, members.file(0))  # five of the six must hand over
    now = "alm", "brook", "cairn", "dell", "fir"
    members.until_known(range(3), *now)
    members.stop(0)
    members.start(3)
    members.until_known([3], *now)
    assert members.file(3) == members.file(1)


@pytest.mark.ci
def test_too_few_validators_follow_the_owners_change_only_if_given_its_file(
    members: Members,
) -> None:
    members.stop(2, 3, 4)
    members.ask(0, "fir", Peer(key(5).address))
    for index in (0, 1):
        members.approve(index, "fir")
        members.turn()
    files = [members.home(index) / ANNOUNCED for index in (0, 1)]
    members.until(lambda: all(file.exists() for file in files))
    assert (members.world.gateway().state().epoch, tuple(members.file(0).places)) == (0, NAMES)
    assert any("`ledgerfed status` has the way on" in progress.detail for progress in members.world.seen)
    assert members.world.agents[0].witnesses.stall().missing > 0
    for index, file in enumerate(files):
        members.start(index, None, file)
    members.until_known(range(2), *NAMES, "fir")

    members.start(5, members.file(0))
    members.turn(3)
    assert not members.world.agents[5].witnesses.confirm_epoch(), "an inviter's file confirms nothing"
    members.start(5, None, members.home(5) / FOUNDED)
    members.until(lambda: all(agent.witnesses.confirm_epoch() for agent in members.world.agents.values()))


@pytest.mark.ci
def test_handovers_that_an_earlier_release_has_kept_in_its_file_count(members: Members) -> None:
    world = members.world
    members.stop(0, 1, 2, 3, 4)
    ledger, change = world.gateway(world.store(0)), Change(world.config.hash(), 3, world.config.committee)
    ledger.propose(key(0), 1, change)
    ledger.wait_for_block(ledger.block_number() + world.config.windows.commit + 1)
    ledger.open_epoch(key(0), 1, change)
    digest = handover_digest(world.federation, ledger.transcript())
    kept = [Handover(ledger.transcript(), index, key(index).sign_digest(digest)) for index in range(3)]
    (members.home(4) / "handovers.json").write_text(json.dumps([one.document() for one in kept]))
    members.start(4)
    members.until(world.agents[4].witnesses.confirm_epoch)


@pytest.mark.ci
def test_an_owner_whose_file_lacks_a_late_joiner_removes_a_member(members: Members) -> None:
    backup = members.file(0)
    members.ask(0, "fir", Peer(key(5).address))
    members.approve(0, "fir")
    members.until_known(range(5), *NAMES, "fir")
    members.start(5, members.file(0))
    members.stop(0)
    write_federation_file(members.home(0) / FOUNDED, backup)
    assert members.run(0, "remove", "brook").startswith("announced epoch 2")
    members.until_known(range(2, 5), "alm", "cairn", "dell", "elm", "fir")
    assert members.file(2).config.hash() == members.world.gateway().config_hash()


@pytest.mark.slow
def test_a_quorum_amends_the_rules_with_the_file_that_one_of_them_proposes(members: Members) -> None:
    file = members.file(1)
    rules = replace(file.config, committee=(1, 2, 3, 4), min_series=2)
    write_federation_file(Path("next.json"), replace(file, configuration=rules))
    members.run(1, "config", "propose", "next.json")
    members.turn(2)
    for index in (2, 3, 4):
        members.run(index, *open_motions(members.home(index))[0]["command"].split()[1:])
    members.until(lambda: all(members.file(index).config == rules for index in range(5)))
    members.turn(2)
    assert not [*(members.home(0) / "proposals").iterdir()]


@pytest.mark.ci
def test_a_node_that_was_away_trusts_a_committee_of_which_it_knows_one_member(members: Members) -> None:
    members.stop(4)
    file = members.file(0)
    peers = (*file.members, Peer(key(5).address, name="fir"), Peer(key(6).address, name="gorse"))
    after = replace(file, configuration=replace(file.config, committee=(3, 5, 6)), members=peers)
    write_federation_file(Path("next.json"), after)
    members.run(0, "config", "propose", "next.json")
    members.until_known(range(4), *NAMES, "fir", "gorse")
    members.stop(0, 1, 2)
    for index, given in ((5, after), (6, after), (4, None)):
        members.start(index, given)
    members.until(lambda: members.file(4) == after and members.world.agents[4].witnesses.confirm_epoch())


@pytest.mark.ci
@pytest.mark.threat("O4")
def test_no_single_member_renames_another_or_votes_for_it(members: Members) -> None:
    members.ask(0, "fir", Peer(key(5).address))
    members.approve(0, "fir")
    members.stop(3)
    members.until_known(range(3), *NAMES, "fir")
    members.stop(4)
    members.start(3)
    file, transport = members.file(1), members.world.transport
    for index in (1, 5):
        file = with_peer(file, index, replace(file.members[index], name=f"not {index}"))
    transport.publish(ANNOUNCEMENT, 4, FileAnnouncement(1, file).to_bytes())
    forged = tuple(Vote(key(index).address, Removal(1), bytes(64) + b"\x1b") for index in range(5))
    for data in (b"[]", b'{"votes":[{"motion":{"kind":[]}}]}', Ballot(forged).to_bytes()):
        transport.publish(BALLOT, 4, data)
    members.until_known([3], *NAMES, "fir")
    members.turn(2)
    assert [(one["votes"], one["voters"]) for one in open_motions(members.home(3))] == [(0, [])]


@pytest.mark.ci
@pytest.mark.threat("O4")
def test_of_two_keys_under_one_name_the_member_must_pick_one(members: Members) -> None:
    for index, invitee in ((1, 5), (2, 6)):
        BallotBox(members.home(index)).cast(Admission(Peer(key(invitee).address, name="fir")))
    members.turn(2)
    with pytest.raises(ConflictError, match="several keys ask as fir"):
        members.approve(3, "fir")
    (one,) = members.approve(3, "fir", key=fingerprint(key(6).address))
    assert one["voters"] == ["cairn", "dell"]
    with pytest.raises(NotFoundError, match="nobody named 'gorse' was invited"):
        members.approve(3, "gorse")


@pytest.mark.parametrize("text", ["", "{}", "[1]", json.dumps([{"kind": "removal", "index": "x"}])])
def test_damaged_votes_are_named_with_the_remedy(tmp_path: Path, text: str) -> None:
    (tmp_path / "votes.json").write_text(text)
    with pytest.raises(ConfigurationError, match=r"votes\.json is damaged.*move it away and vote again"):
        BallotBox(tmp_path).own()


@pytest.mark.ci
@pytest.mark.threat("O6")
def test_the_owner_renounces_with_one_command_and_then_changes_nothing_alone(members: Members) -> None:
    ledger, nobody = members.world.gateway(members.world.store(0)), members.world.federation.contract
    members.stop(3, 4)
    assert "the powers end once the nodes of a quorum" in members.run(0, "owner", "renounce")
    members.turn(3)
    (waits,) = open_motions(members.home(1))
    assert (waits["what"], waits["votes"], waits["needed"]) == ("end the owner's powers", 3, 4)
    with pytest.raises(ConflictError, match="the owner has asked for it"):
        governance.withdraw_vote(members.home(1), waits["id"])
    members.start(3)
    members.until(lambda: ledger.owner() == nobody)
    members.turn(2)
    assert [open_motions(members.home(index)) for index in range(4)] == [[]] * 4

    alone = Change(ledger.config_hash(), 1, (0,))
    for call in (
        lambda: ledger.propose(key(0), 1, alone),
        lambda: ledger.propose_owner(key(0), key(0).address),
    ):
        with pytest.raises(TransactionRevertedError, match="the sender is not the owner"):
            call()
    with pytest.raises(TransactionRevertedError, match="the sender is not the successor"):
        ledger.accept_ownership(key(0))
    assert "1 of 4 votes" in members.run(0, "remove", "elm")
    with pytest.raises(ConflictError, match="there is no owner any more"):
        governance.renounce_ownership(members.home(0), members.world.rpc.url)


@pytest.mark.ci
@pytest.mark.threat("O6")
def test_a_quorum_ends_the_powers_of_an_owner_that_is_away_and_fewer_do_not(members: Members) -> None:
    ledger = members.world.gateway()
    members.stop(0)
    for index in (1, 2, 3):
        assert "must run: ledgerfed owner renounce" in members.run(index, "owner", "renounce")
    members.turn(4)
    assert ledger.owner() == key(0).address
    members.run(4, "owner", "renounce")
    members.until(lambda: ledger.owner() == members.world.federation.contract)


@pytest.mark.ci
@pytest.mark.threat("O6")
def test_a_change_that_the_owner_announced_before_it_renounced_stays_a_point_of_failure(
    members: Members,
) -> None:
    world, ledger = members.world, members.world.gateway(members.world.store(0))
    ledger.propose(key(0), 1, Change(ledger.config_hash(), 1, (0,)))
    nobody = world.federation.contract
    signatures = [key(index).sign_digest(ledger.owner_digest(nobody)) for index in range(1, 5)]
    ledger.replace_owner(key(1), nobody, signatures)
    world.agents[1].node.follow()
    standing = LedgerSummary.of(world.agents[1].view)
    layout = Dependencies(None, 2, ("alm", "brook"), standing, standing.owner, frozenset(), 0.0, True, 10**12)
    (found,) = weak_points(layout, str)
    assert (found.kind, found.what.startswith("The former owner has announced")) == ("owner", True)
