"""Asks every member's validator for its newest block, and keeps the node on an endpoint that is sound.

Rules:
1. A node uses its own endpoints while they are sound (`heads`). Otherwise it uses another member's port.
2. It leaves such a port when that is not sound, when others do not confirm it (`cross_check`), and after
   TURN_SECONDS in any case: a member that answers only these questions must not silence it for long.
3. A port that has never offered a validator is asked seldom, unless a validator is not accounted for.
4. The directory's `chain.url` lists all endpoints, the sound ones first, for the page and for commands.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Collection, Iterator
from concurrent.futures import Future, wait
from contextlib import ExitStack, contextmanager
from math import inf
from pathlib import Path
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.ledger.block_feed import Polling
from ledgerfed.ledger.libraries import imported
from ledgerfed.ledger.rpc import JsonRpc, data, quantity
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, name_of, read_federation_file
from ledgerfed.node.runtime.chain.validators.cross_check import CrossCheckedRpc
from ledgerfed.node.runtime.chain.validators.endpoints import direct_endpoints, member_ports, validator_url
from ledgerfed.node.runtime.chain.validators.heads import (
    LAG_BLOCKS,
    Head,
    judge,
    listed_validators,
    reference_of,
    validators_of,
)
from ledgerfed.node.runtime.node_setup import NodeSetup
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, Threshold, at_least, faults_among
from ledgerfed.store.chain_place import remember_chain, remembered_chain
from ledgerfed.store.validator_note import read_validator_note
from ledgerfed.store.validator_sight import (
    Health,
    ValidatorSight,
    read_validator_sight,
    write_validator_sight,
)
from ledgerfed.transport.crowd import slack
from ledgerfed.transport.tls import TlsKey
from ledgerfed.transport.tunnel.address import is_tunnelled

PAUSE_SECONDS, ANSWER_SECONDS = 4.0, 4.0
"""Between two rounds of questions, and for their answers."""
REQUEST_SECONDS: Final = 10.0
"""So long the node's own calls wait for one endpoint; there are others."""
TURN_SECONDS, SELDOM_SECONDS = 120.0, 30.0
_MALFORMED: Final = (LookupError, TypeError, ValueError, AttributeError)


class ValidatorWatch:
    """The endpoints of the node in the directory `home`; any thread may call it.

    Attributes:
        url: all endpoints, with commas, the sound ones first.
    """

    def __init__(self, home: Path, setup: NodeSetup, tell: Reporter) -> None:
        self._home, self._setup, self._tell = home, setup, tell
        self._own, self._note = setup.signer.address, read_validator_note(home)
        self._file: tuple[object, FederationFile] = None, setup.file
        self._sight = read_validator_sight(home) or ValidatorSight()
        self._probes: dict[str, JsonRpc] = {}
        self._answers: dict[str, Future[Head | None]] = {}
        self._asked_all_at, self._turn_began = -inf, time.monotonic()
        self._sound: list[str] = []
        self._unsound: list[str] = []
        self._height = 0
        self._rpc: JsonRpc | None = None
        self._lock = threading.Lock()
        self.url = setup.rpc

    @contextmanager
    def running(self) -> Iterator[None]:
        """Offer this member's validator, and watch all; the first round of questions is over on entering."""
        imported("web3")  # else that would count as the validators' silence
        with ExitStack() as stack:
            if self._note is not None:
                from ledgerfed.node.runtime.chain.validators.port import offered_validator

                key, url = TlsKey(self._setup.signer), validator_url(self._setup.rpc)
                stack.enter_context(offered_validator(key, url, self._note.address, self._is_member))
            self.look()
            over = threading.Event()
            thread = threading.Thread(target=self._keep_looking, args=(over,), name="validators", daemon=True)
            thread.start()
            stack.callback(thread.join)
            stack.callback(over.set)
            yield

    def connection(self, polling: Polling | None) -> CrossCheckedRpc:
        """Return a new connection for the node, which is kept on a sound endpoint from now on."""
        rpc = CrossCheckedRpc(self.url, polling, REQUEST_SECONDS * slack(), self._witnesses, self._steer)
        with self._lock:
            if self._rpc is not None:  # it stays away from a port that the last one has left
                rpc.relist(self._rpc.url, self._height)
            self._rpc = rpc
        self._steer()
        return rpc

    def leave_port(self) -> str | None:
        """Go on to the next endpoint if a member's port is in use, and return that port."""
        if self._rpc is None or not is_tunnelled(port := self._rpc.in_use):
            return None
        self._steer(leaving=port)
        return port

    def look(self) -> None:
        """Ask the endpoints, note how they stand, and choose one."""
        file, candidates = self._present_file(), self._candidates()
        heads = self._ask(candidates)
        health = judge(heads, len(self._sight.validators))
        sound = {member: head for member, head in heads.items() if health[member] is Health.SOUND}
        with self._lock:
            self._sound = [url for member, url in candidates.items() if member in sound]
            self._unsound = [url for member, url in candidates.items() if member not in sound]
            self._height = reference_of(heads).number if heads else self._height
            self.url = ",".join(self._sound + self._unsound) or self._setup.rpc
        self._steer()

        known = self._sight.sealers.items()
        sealers = {member: sealer for member, sealer in known if member in candidates}
        sealers |= {member: head.sealer for member, head in heads.items() if head.sealer is not None}
        listed = validators_of(sound) if sound else self._sight.validators
        sight = ValidatorSight(
            validators=listed or frozenset(sealers.values()),
            sealers=sealers,
            health={member: health.get(member, Health.SILENT) for member in sealers},
        )
        for member, now in sight.health.items():
            if now is not self._sight.health.get(member, Health.SOUND):
                name = name_of(file, member)
                self._tell("validator", f"the validator of {name} {now}", member=name, state=now.name.lower())
        self._sight = sight
        try:
            if sight != read_validator_sight(self._home):
                write_validator_sight(self._home, sight)
            if self.url != remembered_chain(self._home):
                remember_chain(self._home, self.url)
        except OSError as error:
            self._tell.once(
                "warning", f"the node cannot note down how the validators stand: {error.strerror}"
            )

    def _keep_looking(self, over: threading.Event) -> None:
        while not over.wait(PAUSE_SECONDS * slack()):
            try:
                self.look()
            except LedgerFedError as error:
                self._tell.once("warning", f"the validators cannot be watched: {error}")

    def _present_file(self) -> FederationFile:
        if (stamp := file_stamp(self._home / FOUNDED)) != self._file[0]:
            self._file = stamp, read_federation_file(self._home / FOUNDED)
        return self._file[1]

    def _is_member(self, address: bytes) -> bool:
        return address in self._present_file().addresses

    def _candidates(self) -> dict[bytes, str]:
        """Return the endpoints by member, this one's first; its further ones stand under their URLs."""
        own = {} if self._note is None else {self._own: validator_url(self._setup.rpc)}
        further = {url.encode(): url for url in direct_endpoints(self._setup.rpc) if url not in own.values()}
        return own | further | member_ports(self._present_file(), self._own)

    def _ask(self, candidates: dict[bytes, str]) -> dict[bytes, Head]:
        """Return the heads that come in time (rule 3); an endpoint that still hangs is not asked again."""
        sight, now = self._sight, time.monotonic()
        is_complete = len(sight.validators) >= FEWEST_TOLERANT and sight.validators <= {
            *sight.sealers.values()
        }
        if is_complete and now - self._asked_all_at < SELDOM_SECONDS:
            pairs = candidates.items()
            candidates = {
                member: url for member, url in pairs if member in sight.sealers or not is_tunnelled(url)
            }
        else:
            self._asked_all_at = now
        asked: dict[bytes, Future[Head | None]] = {}
        for member, url in candidates.items():
            if url not in self._answers or self._answers[url].done():
                asked[member] = self._answers[url] = Future()
                arguments = member, url, max(0, self._height - LAG_BLOCKS), asked[member]
                threading.Thread(target=self._answer, args=arguments, name="validator", daemon=True).start()
        wait(asked.values(), ANSWER_SECONDS * slack())
        return {
            member: head for member, answer in asked.items() if answer.done() and (head := answer.result())
        }

    def _answer(self, member: bytes, url: str, earlier: int, answer: Future[Head | None]) -> None:
        """Set the `answer` to an endpoint's head, with the hash of block `earlier`; None if it shows none."""
        head = None
        try:
            rpc = self._probe(url)
            calls = [("eth_getBlockByNumber", (block, False)) for block in ("latest", "0x0")]
            sealer: bytes | None
            if is_tunnelled(url):
                newest, first, coinbase = rpc.batch([*calls, ("eth_coinbase", ())])
                sealer = data(coinbase)
            else:
                newest, first = rpc.batch(calls)
                sealer = self._note.address if self._note is not None and member == self._own else None
            number = quantity(newest["number"])
            block = rpc.call("eth_getBlockByNumber", hex(earlier), False) if earlier <= number else None
            head = Head(
                number=number,
                timestamp=quantity(newest["timestamp"]),
                earlier_hash=None if block is None else str(block["hash"]),
                validators=listed_validators(data(newest["extraData"]), data(first["extraData"])),
                sealer=sealer,
            )
        except (LedgerFedError, *_MALFORMED):  # `status` and the log say that it does not answer
            head = None
        finally:
            answer.set_result(head)

    def _probe(self, url: str) -> JsonRpc:
        if url not in self._probes:
            self._probes[url] = JsonRpc(url, attempts=1, timeout=ANSWER_SECONDS * slack())
        return self._probes[url]

    def _steer(self, leaving: str = "") -> None:
        """Give the node's connection the endpoints in the order in which to try them (rules 1 and 2)."""
        with self._lock:
            if self._rpc is None:
                return
            in_use, now = self._rpc.in_use, time.monotonic()
            own = [url for url in self._sound if not is_tunnelled(url)]
            ports = [url for url in self._sound if is_tunnelled(url)]
            if in_use in ports:
                is_over = leaving == in_use or now - self._turn_began > TURN_SECONDS
                first = ports.index(in_use) + is_over
                ports = ports[first:] + ports[:first]
            if ports[:1] != [in_use]:
                self._turn_began = now
            if self._sound:
                self._rpc.relist(",".join(own + ports + self._unsound), self._height)

    def _witnesses(self, sources: Collection[str]) -> Threshold[JsonRpc]:
        others = [self._probe(url) for url in self._sound if url not in sources]
        liars = faults_among(max(FEWEST_TOLERANT, len(self._sight.validators)))
        return at_least(min(liars, len(others)), others)
