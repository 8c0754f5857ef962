"""One node's links, made by zenoh: it forwards messages, finds routes around absent nodes, and reconnects.

Rules:
- a neighbour that accepts no data for STUCK_SECONDS loses its link if that delays anybody else (`stalls`).
  While only this node's answers to it wait, such as shards, it has PAUSE_SECONDS. One that is only slow keeps
  its link, unless a message waits for it for SLOW_SECONDS;
- a link that is silent for LEASE_SECONDS is ended, its requests fail, and it is dialled again. So a full
  link must carry one of zenoh's batches, 64 KiB, in that time: about 130 kbit/s;
- a link that a large message fills does not hold up zenoh's threads for the others (`zenoh_threads`);
- changed links need another zenoh session, since zenoh reads its settings once: the old one is closed, a new
  one is opened, and messages on their way may be lost;
- zenoh 1.10 can lose a node's subscriptions for good at some other nodes, if they arrive while it computes
  its routes. So a node repeats its subscriptions regularly, each time under another name;
- zenoh 1.10 finishes the handshakes under way after it has closed a session's links. Such a link outlives the
  session: its reader panics on the emptied routes, while its keep-alives stop the neighbour from dialling
  again. So the port and its handshakes are ended before a session is closed, and any link that is left
  afterwards;
- zenoh 1.10 panics if a neighbour ends a link while the session closes, as when nodes stop together: it
  removes that link's subscriptions from routes that are gone. So the links are ended first, and awaited;
- a panic in an open session poisons its locks. That ends no node: the next `follow` replaces the session;
- a node that receives nothing any more reconnects too. Members ask all others regularly, so silence means
  that its session has failed.
"""

from __future__ import annotations

import json
import logging
import socket
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import count
from math import inf
from typing import Any, Final

import zenoh

from ledgerfed.errors import ConfigurationError
from ledgerfed.transport import zenoh_threads
from ledgerfed.transport.connections import CAN_END, Connection, shut_down, stop_listening
from ledgerfed.transport.crowd import slack
from ledgerfed.transport.envelope import EVERYONE
from ledgerfed.transport.in_process import MAX_MESSAGE_BYTES
from ledgerfed.transport.stalls import StallWatch, Waits
from ledgerfed.transport.tunnelled_links import TunnelledLinks, Tunnels

_log = logging.getLogger(__name__)
STUCK_SECONDS: Final = 0.5
PAUSE_SECONDS: Final = 4.0
"""TCP sends a lost segment again after 0.2 s at least, and doubles that: the fourth try comes after 3 s."""
SLOW_SECONDS: Final = 10.0
"""How long a neighbour that trickles can hold up a message. `pieces` fit the queues, and do not wait."""
LEASE_SECONDS: Final = 4.0
"""A neighbour that has sent nothing for so long counts as gone."""
SHORT_BYTES: Final = 1 << 13
"""Messages up to this size take long to fill a link."""
PARTING_SECONDS: Final = 2.0
"""How long a session that is to be closed waits for the end of its links."""
RECONNECT_SECONDS, LONGEST_RECONNECT_SECONDS = 30.0, 240.0
"""After so long without any message the node reconnects; then after twice as long, and so on."""
_FIRST: Final = "first"
_SETTINGS: Final = {
    "mode": "router",  # peers do not pass messages on
    "connect/exit_on_failure": False,
    "connect/timeout_ms": -1,
    "connect/retry": {"period_init_ms": 100, "period_max_ms": 2000, "period_increase_factor": 2},
    "scouting/delay": 0,
    "scouting/multicast/enabled": False,
    "scouting/gossip/autoconnect": {"router": [], "peer": []},
    "transport/shared_memory/enabled": False,
    "transport/link/rx/max_message_size": MAX_MESSAGE_BYTES + (1 << 16),
    "transport/link/tx/queue/size/data": 16,  # zenoh's most: batches of 64 kB, allocated when needed
    "transport/link/tx/queue/size/data_low": 16,
}
_OF_CLIENT: Final = {"mode": "client", "connect/exit_on_failure": True, "connect/timeout_ms": 20_000}
"""A client opens only once it is connected; else the node becomes a router, which does not wait."""
_TIME_OUTS: Final = {
    "transport/link/tx/lease": int(1000 * LEASE_SECONDS),
    "transport/link/tx/queue/congestion_control/block/wait_before_close": int(1_000_000 * SLOW_SECONDS),
}


@dataclass(frozen=True, slots=True)
class Plan:
    """A node's links: the URLs where it listens and to which it connects, and zenoh's TLS settings.

    `tunnels` are further ones, through one ports. The links' time-outs are `slack` times as long as usual.
    Among a crowd, a node with a single link is zenoh's client: routers would all compute routes to it.
    """

    listen: str | None
    dial: tuple[str, ...] = ()
    tls: dict[str, object] | None = None
    tunnels: Tunnels | None = None
    slack: int = 1
    is_crowd: bool = False

    def configuration(self, listen: Sequence[str] = (), connect: Sequence[str] = ()) -> zenoh.Config:
        """Return zenoh's settings, with further endpoints at which it listens and to which it connects."""
        found = zenoh.Config()
        links = {
            "listen/endpoints": [*(() if self.listen is None else _listeners(self.listen)), *listen],
            "connect/endpoints": [*map(_endpoint, self.dial), *connect],
        }
        tls = {} if self.tls is None else {"transport/link/tls": self.tls}
        slower = {key: self.slack * value for key, value in _TIME_OUTS.items()}
        is_leaf = self.is_crowd and not links["listen/endpoints"] and len(links["connect/endpoints"]) == 1
        for key, value in (_SETTINGS | slower | links | tls | (_OF_CLIENT if is_leaf else {})).items():
            found.insert_json5(key, json.dumps(value))
        return found


class Wire:
    """The present links of a node. Without arguments: of a relay, which only passes messages on.

    `root` is the beginning of all keys of the federation, `name` the last part of the key under which this
    node answers requests. `hear` is called with each published message and each request, `on_link` when a
    link was made or lost.
    """

    def __init__(
        self,
        root: str = "ledgerfed/*/*",
        name: int | str = "relay",
        hear: Callable[[zenoh.Sample | zenoh.Query], None] = lambda _: None,
        on_link: Callable[[], None] = lambda: None,
    ) -> None:
        self._gossip, self._nodes, self.own = f"{root}/gossip", f"{root}/node", f"{root}/node/{name}"
        self._hear, self._on_link = hear, on_link
        self._lock, self._names = threading.Lock(), count()
        self._plan: Plan | None = None
        self._is_client = False
        self._session: zenoh.Session | None = None
        self._poisoned: zenoh.Session | None = None
        self._declared: deque[tuple[Any, Any]] = deque()
        self._heard, self._patience = time.monotonic(), inf  # there may be nobody yet
        self._stalls: StallWatch | None = None
        self._ends: dict[str, threading.Event] = {}
        self._waits = Waits()
        self._tunnelled = TunnelledLinks(None)

    def follow(self, plan: Plan) -> None:
        """Set up exactly these links; if they exist and work, repeat this node's subscriptions."""
        with self._lock:
            silent = time.monotonic() - self._heard
            if is_lost := silent >= self._patience:
                _log.warning("no message from any member for %.0f s; connecting again", silent)
                self._patience = min(2 * self._patience, LONGEST_RECONNECT_SECONDS)
            if plan == self._plan and not is_lost and self._renew():
                return
            self._close()
            self._open(plan)

    def close(self) -> None:
        with self._lock:
            self._close()

    def put(self, data: bytes, credentials: bytes) -> None:
        """Publish data to all nodes; waits up to SLOW_SECONDS for a slow neighbour."""
        self._expect_stalls(len(data))
        with self._waits.noted(), self._lock, self._surviving(self._session):
            if self._session is not None:
                block = zenoh.CongestionControl.BLOCK
                self._session.put(f"{self._gossip}/*", data, attachment=credentials, congestion_control=block)

    def get(
        self,
        receiver: int,
        data: bytes,
        credentials: bytes,
        seconds: float,
        handler: Any = None,
        *,
        is_bulk: bool = False,
        first_bytes: int | None = None,
    ) -> Any:
        """Ask one node or EVERYONE; return the replies as they come, or pass them to `handler`.

        A reply has the priority of its question, which is low if it `is_bulk`. The receiver reads
        `first_bytes` with `first_bytes_of`.
        """
        parameters = "" if first_bytes is None else f"?{_FIRST}={first_bytes}"
        self._expect_stalls(len(data))
        with nullcontext() if is_bulk else self._waits.noted(), self._surviving(session := self._session):
            if session is not None:
                return session.get(
                    f"{self._nodes}/{'*' if receiver == EVERYONE else receiver}/*{parameters}",
                    handler,
                    target=zenoh.QueryTarget.ALL,  # whoever claims the key first is not believed
                    consolidation=zenoh.ConsolidationMode.NONE,
                    timeout=seconds,
                    priority=zenoh.Priority.DATA_LOW if is_bulk else None,
                    payload=data,
                    attachment=credentials,
                )
        return iter(())

    def reply(self, query: zenoh.Query, data: bytes, signature: bytes) -> None:
        """Answer a request. Its session may have been replaced; `follow` finds a present one that fails."""
        self._expect_stalls(len(data))
        with self._surviving(None):
            query.reply(f"{self.own}/0", data, attachment=signature)

    @property
    def identity(self) -> str:
        """This node's identifier in its neighbours' lists of links."""
        with self._surviving(session := self._session):
            if session is not None:
                return str(session.info.zid())
        return ""

    def neighbours(self) -> frozenset[str]:
        """Return the identifiers of the directly linked nodes."""
        with self._surviving(session := self._session):
            if session is not None:
                return frozenset((*map(str, session.info.routers_zid()), *self._ends.copy()))
        return frozenset()

    def failures(self) -> dict[str, str]:
        """Return why links through one ports have failed for a while, by the HOST:PORT that is dialled."""
        return self._tunnelled.failures()

    def _expect_stalls(self, size: int) -> None:
        if size > SHORT_BYTES and (stalls := self._stalls) is not None:
            stalls.stir()

    def _open(self, plan: Plan) -> None:
        session = self._session = self._new_session(plan)
        self._plan, self._heard = plan, time.monotonic()
        linked, wake = partial(self._connections, session), partial(self._wake, session)
        stalls = self._stalls = StallWatch(
            linked, plan.slack * STUCK_SECONDS, plan.slack * PAUSE_SECONDS, self._waits, wake
        )

        ends = self._ends = {}

        def on_link(event: zenoh.TransportEvent) -> None:
            if event.kind == zenoh.SampleKind.PUT:
                ends.setdefault(str(event.transport.zid), threading.Event())
            elif (ended := ends.pop(str(event.transport.zid), None)) is not None:
                ended.set()
            stalls.links_changed()
            self._on_link()

        with self._surviving(session):
            session.info.declare_transport_events_listener(on_link, history=True)
            session.declare_subscriber(
                f"{self._gossip}/all", self._take, allowed_origin=zenoh.Locality.REMOTE
            )
            self._declare(session)
        self._tunnelled.offer()

    def _new_session(self, plan: Plan, tries: int = 3) -> zenoh.Session:
        tunnelled = self._tunnelled = TunnelledLinks(plan.tunnels)
        configuration = plan.configuration(tunnelled.listen, tunnelled.connect)
        self._is_client = json.loads(configuration.get_json("mode")) == _OF_CLIENT["mode"]
        try:
            return zenoh.open(configuration)
        except zenoh.ZError as error:
            tunnelled.close()
            if plan.is_crowd:
                return self._new_session(replace(plan, is_crowd=False), tries)
            if tunnelled.listen and tries > 1:  # another program may have taken the port that was picked
                return self._new_session(plan, tries - 1)
            place = plan.listen or tunnelled.inner_url
            raise ConfigurationError(
                f"cannot listen on {place} ({str(error)[:200]}); give another address with --listen"
            ) from error

    def _renew(self) -> bool:
        """Repeat this node's subscriptions, which takes the session's locks; return whether it works."""
        with self._surviving(session := self._session):
            if session is None or session is self._poisoned or session.is_closed():
                return False
            self._declare(session)
        return session is not self._poisoned

    def _close(self) -> None:
        """Close the session, and leave none of its connections open."""
        session = self._session
        if session is None:
            return
        if self._stalls is not None:
            self._stalls.close()
        ends, linked = tuple(self._ends.values()), self._connections(session)
        with self._surviving(session):
            if CAN_END and not session.is_closed():
                self._part(linked, () if session is self._poisoned else ends)
        with self._surviving(session):
            session.close()  # a poisoned one frees its port, and panics at its first link
        if left := linked | self._connections(session):
            shut_down(left.__contains__)
        self._tunnelled.close()
        self._session = self._plan = self._poisoned = None
        self._declared.clear()

    def _part(self, linked: frozenset[Connection], ends: Sequence[threading.Event]) -> None:
        """Accept no more callers, end the links after what they still send, and await their `ends`.

        zenoh dials again at once, but a link gets no subscriptions in its first tenth of a second.
        """
        urls = [url for url in (self._plan.listen if self._plan else None, self._tunnelled.inner_url) if url]
        if urls:
            stop_listening(urls)
            shut_down(lambda found: any(map(found.came_in_at, urls)) and found not in linked)
        if linked:
            shut_down(linked.__contains__, socket.SHUT_RD)
        deadline = time.monotonic() + PARTING_SECONDS
        for ended in ends:
            ended.wait(max(0.0, deadline - time.monotonic()))

    def _connections(self, session: zenoh.Session) -> frozenset[Connection]:
        with self._surviving(session):
            return frozenset(Connection.between(link.src, link.dst) for link in session.info.links())
        return frozenset()

    def _wake(self, session: zenoh.Session) -> None:
        with self._surviving(session):
            zenoh_threads.wake(session)

    def _declare(self, session: zenoh.Session) -> None:
        """Subscribe under a new name, and drop all but the last two names, of which one may have been lost.

        A published message that any name draws here also reaches the session's first subscriber, so the later
        ones are never read. A request arrives under both names, and is accepted once. Names are lost only
        between two routers, so a client keeps only the newest, and so does a router of clients alone.
        """
        name, others = next(self._names), zenoh.Locality.REMOTE
        unread: zenoh.handlers.RingChannel[zenoh.Sample] = zenoh.handlers.RingChannel(1)
        gossip = session.declare_subscriber(f"{self._gossip}/{name}", unread, allowed_origin=others)
        asked = session.declare_queryable(f"{self.own}/{name}", self._take, allowed_origin=others)
        self._declared.append((gossip, asked))
        routers = {*map(str, session.info.routers_zid())} - {str(session.info.zid())}
        kept = 2 if routers and not self._is_client else 1
        while len(self._declared) > kept:
            for declared in self._declared.popleft():
                declared.undeclare()

    def _take(self, message: zenoh.Sample | zenoh.Query) -> None:
        self._heard, self._patience = time.monotonic(), RECONNECT_SECONDS * slack()
        with self._waits.noted():  # the next message waits for this one
            self._hear(message)

    @contextmanager
    def _surviving(self, session: zenoh.Session | None) -> Iterator[None]:
        """Ignore errors of a session that was just closed to be replaced; log others, and note a panic."""
        try:
            yield
        except zenoh.ZError as error:
            if "closed" not in str(error):
                _log.warning("the links between members failed: %s", error)
        except BaseException as error:  # what Rust's panics become is no Exception, and has no name to import
            if type(error).__name__ != "PanicException":
                raise
            if session is self._session and session is not self._poisoned:
                self._poisoned = session
                _log.warning("the links to members failed; connecting again: %s", error)


def first_bytes_of(query: zenoh.Query) -> int | None:
    """Return how long the first piece of the answer may be; None: the asker wants it whole."""
    try:
        return max(0, int(query.parameters.get(_FIRST) or ""))
    except ValueError:
        return None


def _listeners(url: str) -> list[str]:
    """Return zenoh's endpoints for listening at a URL; "::" means IPv4 too, which some systems keep apart."""
    if "://[::]:" in url:
        with suppress(OSError), socket.socket(socket.AF_INET6) as probe:  # zenoh says why it cannot listen
            if probe.getsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY):
                return [_endpoint(url), _endpoint(url.replace("[::]", "0.0.0.0"))]
    return [_endpoint(url)]


def _endpoint(url: str) -> str:
    return url.replace("://", "/", 1)
