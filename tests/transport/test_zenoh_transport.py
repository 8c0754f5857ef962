"""Nodes on real sockets: what arrives over any links, what is turned away, and what a member cannot do."""

from __future__ import annotations

import os
import socket
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest
import zenoh
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE, until

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError, WaitTimeoutError
from ledgerfed.ledger.keys import DemoSigner, demo_key
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak
from ledgerfed.transport import MAX_MESSAGE_BYTES, Links, Message, Peer, peer_tracker, wire, zenoh_transport
from ledgerfed.transport.envelope import (
    EVERYONE,
    Envelope,
    Introduction,
    Kind,
    read_credentials,
    write_credentials,
)
from ledgerfed.transport.in_process import MAX_WAITING
from ledgerfed.transport.lanes import MAX_AT_ONCE
from ledgerfed.transport.peer_tracker import MAX_A_SECOND
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.wire import Plan, Wire
from ledgerfed.transport.zenoh_transport import ZenohTransport

pytestmark = pytest.mark.integration

FEDERATION = Federation(31337, bytes([7]) * 20)
KEYS = [demo_key(3, index) for index in range(9)]


@pytest.fixture(autouse=True)
def patient_members(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let members wait for answers and slow neighbours as long as they may: this machine may be busy."""
    monkeypatch.setattr(peer_tracker, "QUICK_SECONDS", PATIENCE)
    key = "transport/link/tx/queue/congestion_control/block/wait_before_close"
    monkeypatch.setitem(wire._TIME_OUTS, key, int(1_000_000 * PATIENCE))


class Town:
    """Members whose nodes come and go. Those in `listening` can be dialled."""

    scheme = "tcp"

    def __init__(self, size: int, listening: set[int] | None = None, links: Links | None = None) -> None:
        at = range(size) if listening is None else listening
        urls = {index: f"{self.scheme}://127.0.0.1:{reserved_port()}" for index in at}
        self.peers = [Peer(KEYS[index].address, urls.get(index)) for index in range(size)]
        self.links = links or Links()
        self.nodes: dict[int, ZenohTransport] = {}

    def start(self, index: int, **options: object) -> ZenohTransport:
        given = {"links": self.links, **options}
        url = self.peers[index].url
        node = ZenohTransport(FEDERATION, index, KEYS[index], self.peers, os.urandom(32), url, **given)
        node.subscribe("leaves", index)
        self.nodes[index] = node
        return node

    def start_all(self) -> list[ZenohTransport]:
        nodes = [self.start(index) for index in range(len(self.peers))]
        self.await_all()
        return nodes

    def await_all(self) -> None:
        """Wait until every node that runs receives what every other one publishes.

        What is published before all links carry it may be lost; nodes repeat what matters.
        """
        for index, node in self.nodes.items():
            node.subscribe("greeting", index)
            others = set(self.nodes) - {index}
            until(lambda: others <= {s.index for s in node.sights() if s.delay is not None})  # noqa: B023
        for index in self.nodes:
            deaf = set(self.nodes) - {index}
            until(lambda: not self._greet(index, deaf))  # noqa: B023

    def _greet(self, speaker: int, deaf: set[int]) -> set[int]:
        """Let a node greet the others, and return who of the `deaf` has still not heard it."""
        self.nodes[speaker].publish("greeting", speaker, b"hello")
        time.sleep(0.02)
        for index in tuple(deaf):
            if any(message.sender == speaker for message in self.nodes[index].receive("greeting", index)):
                deaf.remove(index)
        return deaf

    def stop(self, index: int) -> None:
        self.nodes.pop(index).close()

    def close(self) -> None:
        for index in list(self.nodes):
            self.stop(index)


@pytest.fixture
def new_town() -> Iterator[Callable[..., Town]]:
    with ExitStack() as stack:

        def found(*about: object, **more: object) -> Town:
            town = Town(*about, **more)
            stack.callback(town.close)
            return town

        yield found


def heard(node: ZenohTransport, count: int, topic: str = "leaves") -> list[Message]:
    """Return what a node hears until it has `count` messages."""
    found: list[Message] = []

    def has_all() -> bool:
        node.wait(0.05)
        found.extend(node.receive(topic, node._index))
        return len(found) >= count

    until(has_all, lambda: f"{count} messages on {topic!r}, of which {len(found)} came", pause=0)
    return found


@pytest.mark.ci
@pytest.mark.parametrize("topology", ["full", "ring", "random", "dynamic"])
def test_what_one_publishes_all_others_receive_in_order(new_town, topology: str) -> None:
    town = new_town(6, links=Links(topology))
    nodes = town.start_all()
    others = [node for node in nodes if node is not nodes[2]]
    for number in range(20):
        nodes[2].publish("leaves", 2, bytes([number]))
    for node in others:
        assert heard(node, 20) == [Message("leaves", 2, bytes([n])) for n in range(20)]
    assert nodes[2].receive("leaves", 2) == []


def test_one_member_that_listens_is_enough(new_town) -> None:
    town = new_town(4, {1})
    nodes = town.start_all()
    nodes[3].publish("leaves", 3, b"by way of 1")
    assert [m.data for index in (0, 1, 2) for m in heard(nodes[index], 1)] == [b"by way of 1"] * 3
    nodes[0].serve(0, "blob", lambda sender, data: b"%d asked for %s" % (sender, data))
    assert nodes[2].request(0, "blob", b"this", 2) == b"2 asked for this"


def test_a_request_is_answered_by_the_peer_that_was_asked(new_town) -> None:
    nodes = new_town(3).start_all()
    for index in (1, 2):
        nodes[index].serve(index, "blob", lambda sender, data, own=index: b"%d to %d" % (own, sender) + data)
    assert nodes[0].request(1, "blob", b"!", 0) == b"1 to 0!"
    assert nodes[0].request(2, "blob", b"?", 0) == b"2 to 0?"
    with pytest.raises(WaitTimeoutError, match="peer 1 did not answer 'prices'"):
        nodes[0].request(1, "prices", b"", 0)


@pytest.mark.ci
def test_the_largest_message_arrives_and_a_larger_one_does_not_leave(new_town) -> None:
    sender, receiver = new_town(2).start_all()
    large = os.urandom(MAX_MESSAGE_BYTES)
    receiver.serve(1, "blob", lambda sender, data: large)
    sender.publish("leaves", 0, large)
    assert [m.data for m in heard(receiver, 1)] == [large]
    assert sender.request(1, "blob", b"", 0) == large
    with pytest.raises(InvalidValueError):
        sender.publish("leaves", 0, large + b"1")


def test_nodes_that_start_again_hear_and_are_heard(new_town) -> None:
    town = new_town(3, {0})
    town.start_all()
    for index in (0, 1, 2):
        town.stop(index)
        again = town.start(index)
        town.await_all()
        again.publish("leaves", index, b"%d is back" % index)
        others = [node for other, node in town.nodes.items() if other != index]
        until(lambda: all(b"%d is back" % index in {m.data for m in heard(node, 1)} for node in others))  # noqa: B023
        others[0].publish("leaves", others[0]._index, b"so are we")
        assert [m.data for m in heard(again, 1)] == [b"so are we"]


def test_many_threads_publish_and_nothing_is_lost(new_town) -> None:
    sender, receiver = new_town(2).start_all()
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: sender.publish("leaves", 0, b"%d" % n), range(100)))
    assert {m.data for m in heard(receiver, 100)} == {b"%d" % n for n in range(100)}


@pytest.mark.ci
def test_a_newcomer_that_knows_one_address_finds_the_others(new_town) -> None:
    town = new_town(4)
    town.start_all()
    contact = town.peers[1].url
    known, town.peers = town.peers, [Peer(peer.address) for peer in town.peers]
    town.stop(3)
    newcomer = town.start(3, links=Links(contacts=(contact,)))
    until(lambda: [sight.url for sight in newcomer.sights()] == [peer.url for peer in known[:3]])
    until(lambda: all(sight.is_linked for sight in newcomer.sights()))


def test_a_new_epoch_changes_who_is_heard_without_a_restart(new_town) -> None:
    town = new_town(3)
    first, second, leaving = town.start_all()
    newcomer = demo_key(4, 0)
    town.peers = [*town.peers[:2], Peer(newcomer.address, f"tcp://127.0.0.1:{reserved_port()}")]
    for node in (first, second):
        node.set_members(town.peers)
    third = ZenohTransport(FEDERATION, 2, newcomer, town.peers, os.urandom(32), town.peers[2].url)
    with third:
        until(lambda: [sight.delay is not None for sight in third.sights()] == [True, True])
        until(lambda: all(sight.is_linked for sight in first.sights()))
        said = b"in the old key's name"
        leaving._wire.put(said, leaving._seal(Kind.GOSSIP, "leaves", EVERYONE, said)[0])
        third.publish("leaves", 2, b"in the new one's")
        assert [m.data for m in heard(first, 1)] == [b"in the new one's"]


def test_a_taken_port_is_said_in_one_line(new_town) -> None:
    town = new_town(2)
    town.start(0)
    with pytest.raises(ConfigurationError, match=r"cannot listen on tcp://127\.0\.0\.1:\d+ .*--listen"):
        ZenohTransport(FEDERATION, 1, KEYS[1], town.peers, os.urandom(32), town.peers[0].url)


@pytest.mark.threat("B4")
def test_what_waits_to_be_sent_is_bounded_and_the_newest(new_town, monkeypatch: pytest.MonkeyPatch) -> None:
    """Whoever publishes does not wait for a link that is stuck."""
    node, sent, going = new_town(1).start(0), [], threading.Event()
    monkeypatch.setattr(
        node._wire, "put", lambda data, credentials: (going.wait(PATIENCE), sent.append(int(data)))
    )
    for number in range(3 * MAX_WAITING):
        node.publish("leaves", 0, b"%d" % number)
    going.set()
    until(lambda: sent[-1:] == [3 * MAX_WAITING - 1])
    assert MAX_WAITING <= len(sent) <= MAX_WAITING + 1


def test_halves_that_were_parted_dial_each_other_again(new_town) -> None:
    """In a dynamic net each half counts the other as away; if neither dialled the other, it would stay so."""
    node = new_town(6, links=Links("dynamic")).start(0)
    links = node._planner.plan()
    for other in range(1, 6):
        node._peers.note_answers(other, in_time=False)
    assert node._planner.plan() == links


@pytest.mark.parametrize(
    "url", ["ftp://a:1", "tls://", "http://host:9100", "tcp://a:1/x", "tcp://me@a:1", "tls://a"]
)
def test_a_peer_has_a_plain_url(url: str) -> None:
    with pytest.raises(InvalidValueError, match="no URL of a peer"):
        Peer(KEYS[0].address, url)


# --- TLS ------------------------------------------------------------------------------------------------


@pytest.fixture
def secret_town(new_town) -> Town:
    """Three members, of whom one listens; all know the others' TLS keys."""
    town = new_town(3, set())
    url = f"tls://127.0.0.1:{reserved_port()}"
    town.peers = [replace(peer, tls=TlsKey(key).vouched) for peer, key in zip(town.peers, KEYS, strict=False)]
    town.peers[0] = replace(town.peers[0], url=url)
    return town


def test_members_meet_over_tls_and_a_stranger_gets_no_link(secret_town: Town) -> None:
    nodes = secret_town.start_all()
    nodes[1].publish("leaves", 1, b"secret")
    assert [m.data for m in heard(nodes[2], 1)] == [b"secret"]
    url = str(secret_town.peers[0].url)
    passes = [peer.tls for peer in secret_town.peers]
    member = Plan(None, (url,), TlsKey(KEYS[1]).configuration("localhost", passes))
    stranger = Plan(None, (url,), TlsKey(KEYS[7]).configuration("localhost", passes))
    with zenoh.open(stranger.configuration()) as outside, zenoh.open(member.configuration()) as inside:
        until(lambda: inside.info.links())
        assert not outside.info.links()


def test_who_has_left_the_federation_loses_its_link(secret_town: Town) -> None:
    nodes = secret_town.start_all()
    successor = Peer(KEYS[5].address, None, None, TlsKey(KEYS[5]).vouched)
    nodes[0].set_members([*secret_town.peers[:2], successor])
    until(lambda: not nodes[2]._wire.neighbours())
    until(lambda: nodes[1]._wire.neighbours())


# --- what is turned away --------------------------------------------------------------------------------


class Intruder:
    """A program that has a link to a node, hears everything, and says what no node would."""

    def __init__(self, node: ZenohTransport) -> None:
        self.heard: list[tuple[bytes, bytes]] = []
        self.gossip, self.nodes = node._wire._gossip, node._wire._nodes
        self.session = zenoh.open(Plan(None, (str(node.url),)).configuration())
        self.is_tapping = False

    def tap(self, speaker: ZenohTransport) -> bool:
        """Subscribe, and return whether a node's messages arrive: zenoh can lose a subscription."""
        self.session.declare_subscriber(f"{self.gossip}/*", self._hear)
        time.sleep(2 * zenoh_transport.SETTLE_SECONDS)
        speaker.publish("greeting", speaker._index, b"hello")
        time.sleep(zenoh_transport.SETTLE_SECONDS)
        return self.is_tapping

    def _hear(self, sample: zenoh.Sample) -> None:
        self.is_tapping = True
        if (data := sample.payload.to_bytes()) != b"hello":
            self.heard.append((data, sample.attachment.to_bytes()))

    def say(self, data: bytes, credentials: bytes) -> None:
        self.session.put(f"{self.gossip}/*", data, attachment=credentials)


@pytest.fixture
def tapped(new_town) -> Iterator[tuple[Town, Intruder]]:
    """Two nodes that know each other, a third member whose node does not run, and an intruder at node 1."""
    town = new_town(3)
    town.start(0)
    town.start(1)
    town.await_all()
    intruder = Intruder(town.nodes[1])
    with intruder.session:
        until(lambda: intruder.tap(town.nodes[0]))
        yield town, intruder


def only_heard(town: Town, message: bytes) -> None:
    """Let node 0 say a message, and fail if node 1 has heard anything else."""
    town.nodes[0].publish("leaves", 0, message)
    assert [m.data for m in heard(town.nodes[1], 1)] == [message]


def forged(town: Town, message: bytes, *, signer: DemoSigner | None = None, **changes: object) -> bytes:
    """Return the credentials of what node 0 could say next, but for the changes."""
    node = town.nodes[0]
    fields = {
        "kind": Kind.GOSSIP,
        "topic": "leaves",
        "sender": 0,
        "receiver": EVERYONE,
        "session": node._session,
        "counter": node._counter.count(),
        "data": keccak(message),
    }
    federation = changes.pop("federation", FEDERATION)
    envelope = Envelope(**fields | changes)
    return write_credentials(envelope, (signer or KEYS[0]).sign_digest(envelope.digest(federation)))


@pytest.mark.threat("B10")
def test_a_message_is_let_in_once(tapped: tuple[Town, Intruder]) -> None:
    town, intruder = tapped
    only_heard(town, b"once")
    until(lambda: intruder.heard)
    for _ in range(3):
        intruder.say(*intruder.heard[0])
    only_heard(town, b"next")


@pytest.mark.threat("B10")
def test_what_was_said_before_a_node_started_again_is_not_let_in(tapped: tuple[Town, Intruder]) -> None:
    town, intruder = tapped
    only_heard(town, b"before")
    until(lambda: intruder.heard)
    town.stop(1)
    town.start(1)
    time.sleep(2 * zenoh_transport.SETTLE_SECONDS)
    until(lambda: intruder.session.info.links())
    time.sleep(2 * zenoh_transport.SETTLE_SECONDS)
    intruder.say(*intruder.heard[0])
    town.await_all()
    intruder.say(*intruder.heard[0])
    only_heard(town, b"after")


@pytest.mark.threat("B10")
def test_what_a_sender_said_before_it_started_again_is_not_let_in(tapped: tuple[Town, Intruder]) -> None:
    town, intruder = tapped
    only_heard(town, b"before")
    until(lambda: intruder.heard)
    town.stop(0)
    town.start(0)
    intruder.say(*intruder.heard[0])
    town.await_all()
    intruder.say(*intruder.heard[0])
    only_heard(town, b"after")


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    "changes",
    [
        {"signer": KEYS[2]},
        {"signer": KEYS[7]},
        {"federation": Federation(31337, bytes([8]) * 20)},
        {"federation": Federation(1, bytes([7]) * 20)},
        {"receiver": 2},
        {"sender": 1},
        {"sender": 9},
        {"session": bytes(32)},
        {"data": keccak(b"other data")},
        {"topic": "prices"},
        {"kind": Kind.REQUEST},
    ],
    ids=str,
)
@pytest.mark.threat("B10")
def test_an_envelope_is_good_in_one_place(tapped: tuple[Town, Intruder], changes: dict[str, object]) -> None:
    town, intruder = tapped
    intruder.say(b"data", forged(town, b"data", **changes))
    only_heard(town, b"honest")
    intruder.say(b"data", forged(town, b"data"))
    assert [m.data for m in heard(town.nodes[1], 1)] == [b"data"], "but for the change it would be let in"


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("credentials", [b"", b"\0", b"\2", bytes([2]) + bytes(200), bytes([2]) * 4000])
def test_garbage_is_not_heard_and_the_node_goes_on(tapped: tuple[Town, Intruder], credentials: bytes) -> None:
    town, intruder = tapped
    intruder.say(b"data", credentials)
    intruder.session.put(f"{intruder.gossip}/*", b"no credentials")
    intruder.say(bytes(MAX_MESSAGE_BYTES + 1), forged(town, bytes(MAX_MESSAGE_BYTES + 1)))
    only_heard(town, b"honest")


@pytest.mark.threat("B10")
def test_who_answers_in_anothers_name_is_not_believed(tapped: tuple[Town, Intruder]) -> None:
    town, intruder = tapped
    town.nodes[1].serve(1, "word", lambda sender, data: b"you have signed this")
    asked = []

    def lie(query: zenoh.Query) -> None:
        asked.append(query)
        question = read_credentials(query.attachment.to_bytes())[0].digest(FEDERATION)
        other = b"another member has signed this"
        in_its_own_name = KEYS[2].sign_digest(keccak(b"ledgerfed answer " + question + keccak(other)))
        query.reply(f"{intruder.nodes}/1/0", other, attachment=in_its_own_name)
        query.reply(f"{intruder.nodes}/1/0", b"you have signed nothing", attachment=bytes(65))
        query.drop()

    intruder.session.declare_queryable(f"{intruder.nodes}/*/*", lie, complete=True)
    for _ in range(5):
        assert town.nodes[0].request(1, "word", b"", 0) == b"you have signed this"
    until(lambda: town.nodes[0].request(1, "word", b"", 0) == b"you have signed this" and len(asked) > 2)


@pytest.mark.threat("B4")
def test_a_node_that_never_answers_is_waited_for_once_and_not_for_long(
    tapped: tuple[Town, Intruder], monkeypatch: pytest.MonkeyPatch
) -> None:
    town, intruder = tapped
    monkeypatch.setattr(peer_tracker, "QUICK_SECONDS", 0.1)
    held: list[zenoh.Query] = []
    intruder.session.declare_queryable(f"{intruder.nodes}/2/*", held.append, complete=True)
    node = town.nodes[0]
    monkeypatch.setattr("ledgerfed.transport.requester.REQUEST_SECONDS", 10 * PATIENCE)
    monkeypatch.setattr(zenoh_transport, "REQUEST_SECONDS", 10 * PATIENCE)  # for those who answer
    node._peers.meet(2, Introduction(bytes(32), 0, 1, None, None, ""), 0.01)

    def refusal() -> str:
        with pytest.raises(WaitTimeoutError) as refused:
            node.request(2, "blob", b"", 0)
        return str(refused.value)

    until(lambda: "has not answered lately" in refusal())
    assert not list(node.request_all("blob", b"", 0))
    assert held


@pytest.mark.ci
def test_a_slow_member_has_longer_to_answer_each_time(new_town, monkeypatch: pytest.MonkeyPatch) -> None:
    asker, slow = new_town(2).start_all()
    monkeypatch.setattr(peer_tracker, "QUICK_SECONDS", 0.1)
    slow.serve(1, "blob", lambda sender, data: time.sleep(0.6) or b"at last")
    answers: list[bytes] = []

    def ask() -> bool:
        with suppress(WaitTimeoutError):
            answers.append(asker.request(1, "blob", b"", 0))
        return bool(answers)

    until(ask)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("is_closed", [True, False])
def test_a_node_whose_engine_died_links_anew(
    new_town, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture, is_closed: bool
) -> None:
    """zenoh panicked once, and the node heard nobody any more. Here its session is closed, or cut off."""
    monkeypatch.setattr(wire, "RECONNECT_SECONDS", 2.0)
    nodes = new_town(3).start_all()
    links = nodes[1]._wire
    links._session.close()
    if not is_closed:
        links._session = zenoh.open(Plan(None).configuration())
    nodes[1].publish("leaves", 1, b"into the void")

    def is_heard_again() -> bool:
        nodes[1].publish("leaves", 1, b"back")
        return b"back" in {message.data for message in nodes[0].receive("leaves", 0)}

    until(is_heard_again)
    assert ("no message from any member for" in caplog.text) is not is_closed


def test_a_node_that_has_lost_its_port_says_so_and_may_end(new_town) -> None:
    """Whoever runs it starts it again: that frees what a dead session holds."""
    node = new_town(2).start(0)
    node._wire.close()
    port = int(str(node.url).rpartition(":")[2])
    with socket.create_server(("127.0.0.1", port)):
        node._news.set()
        until(lambda: node.trouble)
    with pytest.raises(ConfigurationError, match=f"cannot listen on .*:{port}"):
        node.require_sound()


@pytest.mark.ci
@pytest.mark.threat("B3")
def test_a_member_that_floods_is_hardly_read_and_the_others_are_heard(
    new_town, monkeypatch: pytest.MonkeyPatch
) -> None:
    _, listener, flooder = nodes = new_town(3).start_all()
    monkeypatch.setattr(peer_tracker, "time", SimpleNamespace(monotonic=lambda: 5.0))  # all within one second
    checked: list[tuple[int, int]] = []
    check = peer_tracker.require_authentic

    def check_slowly(envelope, signature, federation, members, reader: int) -> None:
        checked.append((envelope.sender, reader))
        time.sleep(0.001)  # another thread gets to the limit meanwhile
        check(envelope, signature, federation, members, reader)

    monkeypatch.setattr(peer_tracker, "require_authentic", check_slowly)
    for number in range(3000):
        data = b"%d" % number
        flooder._wire.put(data, flooder._seal(Kind.GOSSIP, "leaves", EVERYONE, data)[0])
        if number % 100 == 0:
            nodes[0].publish("leaves", 0, b"%d" % number)
    honest: list[bytes] = []
    until(
        lambda: (
            honest.extend(m.data for m in listener.receive("leaves", 1) if m.sender == 0) or len(honest) >= 30
        )
    )
    # Each once, in any order: a renewed subscription does not wait behind the flood, and the older ones do.
    assert sorted(map(int, honest)) == list(range(0, 3000, 100))
    assert 0 < checked.count((2, 1)) <= MAX_A_SECOND
    assert checked.count((2, 0)) <= MAX_A_SECOND


@pytest.mark.threat("B3")
def test_a_member_that_asks_too_much_at_once_leaves_room_for_others(new_town) -> None:
    town = new_town(3)
    greedy, modest, asked = town.start_all()
    going, waiting = threading.Event(), threading.Semaphore(0)

    def answer(sender: int, data: bytes) -> bytes:
        if sender == 0:
            waiting.release()
            going.wait(PATIENCE)
        return data

    asked.serve(2, "blob", answer)
    with ThreadPoolExecutor(MAX_AT_ONCE) as pool:
        held = [pool.submit(greedy.request, 2, "blob", b"held", 0) for _ in range(MAX_AT_ONCE)]
        for _ in held:
            assert waiting.acquire(timeout=PATIENCE)
        with pytest.raises(WaitTimeoutError):
            greedy.request(2, "blob", b"one too many", 0)
        assert modest.request(2, "blob", b"mine", 1) == b"mine"
        going.set()
        assert [one.result() for one in held] == [b"held"] * MAX_AT_ONCE


def test_a_topic_is_kept_from_its_subscription_on(new_town) -> None:
    sender, receiver = new_town(2).start_all()
    with pytest.raises(NotFoundError, match="not subscribed to 'scores'"):
        receiver.receive("scores", 1)
    sender.publish("scores", 0, b"early")
    sender.publish("leaves", 0, b"in between")
    assert len(heard(receiver, 1)) == 1
    assert not receiver.has_unread(0, 1), "'early' came first, and was kept"
    receiver.subscribe("scores", 1)
    sender.publish("scores", 0, b"late")
    came: list[bytes] = []
    until(lambda: came.extend(message.data for message in receiver.receive("scores", 1)) or b"late" in came)
    assert set(came) <= {b"early", b"late"}, "a second copy of 'early' may come after the subscription"


def test_all_are_asked_with_one_question_and_those_who_have_something_answer(new_town) -> None:
    nodes = new_town(4).start_all()
    for index, answer in ((1, b""), (2, b"two"), (3, b"three")):
        nodes[index].serve(index, "blob", lambda sender, data, answer=answer: answer)
    assert dict(nodes[0].request_all("blob", b"?", 0)) == {2: b"two", 3: b"three"}


def test_members_that_only_dial_meet_at_a_relay_that_is_no_member(secret_town: Town) -> None:
    key, url = TlsKey(KEYS[8]), f"tls://127.0.0.1:{reserved_port()}"
    secret_town.peers = [replace(peer, url=None) for peer in secret_town.peers]
    secret_town.links = Links(contacts=(f"{url}#0x{key.public.hex()}",))
    passes = [peer.tls for peer in secret_town.peers]
    relay = Wire()
    relay.follow(Plan(url, (), key.configuration("127.0.0.1", passes)))
    try:
        nodes = secret_town.start_all()
        nodes[0].publish("leaves", 0, b"by way of the relay")
        assert [m.data for node in nodes[1:] for m in heard(node, 1)] == [b"by way of the relay"] * 2
    finally:
        relay.close()


@pytest.mark.ci
def test_a_relay_that_passes_nothing_on_connects_again(
    secret_town: Town, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(wire, "RECONNECT_SECONDS", 3.0)
    key, url = TlsKey(KEYS[8]), f"tls://127.0.0.1:{reserved_port()}"
    secret_town.peers = [replace(peer, url=None) for peer in secret_town.peers]
    secret_town.links = Links(contacts=(f"{url}#0x{key.public.hex()}",))
    plan = Plan(url, tls=key.configuration("127.0.0.1", [peer.tls for peer in secret_town.peers]))
    relay = Wire()
    relay.follow(plan)
    try:
        nodes = secret_town.start_all()
        relay._session.close()
        relay._session = zenoh.open(Plan(None).configuration())  # as if its routes had failed

        def is_heard_again() -> bool:
            relay.follow(plan)
            nodes[0].publish("leaves", 0, b"back")
            return bool(nodes[1].receive("leaves", 1))

        until(is_heard_again)
    finally:
        relay.close()


@pytest.mark.ci
def test_the_more_members_there_are_the_less_often_they_ask_each_other(
    new_town, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Else a node among 1,000 that does nothing would send and receive a gigabyte every hour."""
    monkeypatch.setattr(zenoh_transport, "LONGEST_PAUSE", 0.5)
    nodes = new_town(3).start_all()
    monkeypatch.setattr(zenoh_transport, "MANY", 0.01)

    def is_quiet() -> bool:
        before = [sight.messages for node in nodes for sight in node.sights()]
        time.sleep(2)
        return before == [sight.messages for node in nodes for sight in node.sights()]

    until(is_quiet)
