"""A secure federation whose nodes die at chosen steps, and a record of which sums their messages can open."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection
from dataclasses import dataclass

from ledgerfed.consensus.secagg import Dealing, Terms, add_shares, deal, open_sum
from ledgerfed.errors import WaitTimeoutError
from ledgerfed.node.rounds.messages import EVIDENCE, PART, PAYLOAD, SHARE, SIGNATURE, VOTE
from ledgerfed.node.rounds.secure import dealer, opener
from ledgerfed.protocol.entry import Entry, encode_entry
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.opened_sum import Part, roster_hash
from ledgerfed.transport import Message
from support.federations.secure_world import opened_sums, secure, total_of
from support.transport.lossy_network import LossyTransport

STEPS = ("leaf", "opening", "share", "receipts", "vote", "part", "signature")
MEMBERS_STEPS = STEPS[:3]


class KilledError(Exception):
    """Ends a node's step in the middle."""


@dataclass(frozen=True)
class Dealt:
    terms: Terms
    member: int
    values: tuple[int, ...]
    dealing: Dealing


def step_of(message: Message) -> str | None:
    """Return the step that a message is for its sender; a relayer's sets are none."""
    if message.topic != EVIDENCE:
        return {VOTE: "vote", PART: "part", SIGNATURE: "signature"}.get(message.topic)
    said = RoundEvidence.from_bytes(message.data)
    pieces = {"leaf": said.leaves, "opening": said.openings, "receipts": said.commitments}
    return next(
        (step for step, items in pieces.items() if [i.index for i in items] == [message.sender]), None
    )


class Recorder(LossyTransport):
    """Keeps all that is `said`, also what is lost. A node in `doomed` dies just after that step."""

    def __init__(self) -> None:
        super().__init__()
        self.said: list[Message] = []
        self.doomed: dict[int, str] = {}
        self.dead: set[int] = set()
        self.letters: Counter[int] = Counter()

    def publish_to(self, topic: str, sender: int, receivers: Collection[int], data: bytes) -> None:
        self.said.append(message := Message(topic, sender, data))
        super().publish_to(topic, sender, receivers, data)
        if sender in self.doomed and self._dies(sender, step_of(message)):
            raise KilledError

    def request(self, peer: int, protocol: str, data: bytes, sender: int) -> bytes:
        if peer in self.dead:
            raise WaitTimeoutError(f"peer {peer} is dead")
        answer = super().request(peer, protocol, data, sender)
        self.said += [Message(protocol, sender, data), Message(f"answer to {protocol}", peer, answer)]
        if protocol == SHARE and answer:
            self.letters[peer] += 1
            if self.letters[peer] > peer % 3:  # some after one letter, some after two or three
                self._dies(peer, "share")
        return answer

    def _dies(self, node: int, step: str | None) -> bool:
        if step is None or self.doomed.get(node) != step:
            return False
        del self.doomed[node]
        self.dead.add(node)
        return True


class Watched:
    """A `world` with a `network` that records, and each dealing that was ever `dealt`.

    `dealers` replace `secagg.deal` for some members.
    """

    def __init__(self, new_world, monkeypatch, nodes: int, holders: int, **options) -> None:
        self.world, self.members = secure(new_world, nodes, holders, **options)
        self.network = self.world.transport = Recorder()
        self.dealt: list[Dealt] = []
        self.dealers: dict[int, Callable[..., Dealing]] = {}
        self._rosters: set[tuple[tuple[int, bytes], ...]] = set()
        monkeypatch.setattr(dealer, "deal", self._deal)
        monkeypatch.setattr(opener, "roster_hash", self._roster_hash)

    def start(self, *nodes: int) -> None:
        """Start nodes from what is on their disks."""
        for node in nodes or range(self.world.nodes):
            self.world.start(node)
            self.network.dead.discard(node)
            self.world.agents[node].step = until_killed(self.world.agents[node].step)

    def kill(self, *nodes: int) -> None:
        for node in nodes:
            self.network.dead.add(node)
            self.world.stop(node)

    def run(self, last_round: int, until: Callable[[], bool] = lambda: False) -> None:
        """Let the living nodes see the end of a round, or stop earlier."""
        world, dead = self.world, self.network.dead

        def is_over() -> bool:
            living = [agent for node, agent in world.agents.items() if node not in dead]
            return until() or all(agent.view.round > last_round for agent in living)

        world.run(last_round, dead.__contains__, is_over)
        self.kill(*dead)

    def lose(self, *steps: str) -> None:
        """Let the network lose the messages of these steps, and no others."""
        self.network.fault = lambda message, _: () if step_of(message) in steps else (0,)

    def payloads(self, member: int) -> set[bytes]:
        """Return the entries that a member has published."""
        return {m.data for m in self.network.said if (m.topic, m.sender) == (PAYLOAD, member)}

    def sums(self, liars: Collection[int] = ()) -> list[tuple[Dealt, ...]]:
        """Return the dealings in each sum of which even one part was published: with f holders, it opens."""
        entries = {self._entry_hash(one): one for one in self.dealt}
        behind = {}
        for roster in self._rosters:
            summed = tuple(entries[digest] for _, digest in roster)
            for seat in range(summed[0].terms.holders):
                behind[add_shares(summed[0].terms, (one.dealing.shares[seat] for one in summed))] = summed
        parts = [
            Part.from_bytes(m.data) for m in self.network.said if m.topic == PART and m.sender not in liars
        ]
        assert all(part.share in behind for part in parts), "a part is the share of no roster's sum"
        return list(dict.fromkeys(behind[part.share] for part in parts))

    def in_two_sums(self, liars: Collection[int] = ()) -> set[int]:
        """Return the members with a value in more than one sum."""
        uses = Counter((one.member, one.values) for summed in self.sums(liars) for one in summed)
        return {member for (member, _), times in uses.items() if times > 1}

    def assert_private_and_exact(self, liars: Collection[int] = ()) -> None:
        """No value is in two sums or two dealings, no share in a message; each certified total is true."""
        sums, least = self.sums(liars), self.world.config.min_updates
        assert not self.in_two_sums(liars)
        assert all(len(summed) >= least for summed in sums)
        shown = [one for one in self.dealt if any(one.dealing.public in p for p in self.payloads(one.member))]
        assert len({(one.member, one.values) for one in shown}) == len(shown)
        heard = b"".join({message.data for message in self.network.said})
        pieces = [share[-32:] for one in self.dealt for share in one.dealing.shares]
        assert not any(piece in heard or piece.hex().encode() in heard for piece in pieces)
        true = [(tuple(one.member for one in summed), total_of(summed)) for summed in sums]
        assert all((opened.roster, opened.total) in true for opened in opened_sums(self.world))
        self.world.assert_one_history()

    def totals_from_messages(self, terms: Terms) -> set[tuple[int, ...]]:
        """Return the totals that the holders' first, second, ... parts open, without any secret."""
        parts = defaultdict(dict)
        for message in self.network.said:
            if message.topic == PART:
                parts[message.sender][Part.from_bytes(message.data).share] = None
        most = max(map(len, parts.values()))  # a relayer keeps its part to itself
        parts = {sender: own for sender, own in parts.items() if len(own) == most}
        return {
            open_sum(terms, dict(zip(parts, own, strict=True)))[0]
            for own in zip(*parts.values(), strict=True)
        }

    def _entry_hash(self, one: Dealt) -> bytes:
        made = next(s for s in self.members[one.member].made if s.values == one.values)
        return keccak(encode_entry(Entry(b"", 0, one.terms.hash(), made.votes, one.dealing.public)))

    def _deal(self, terms: Terms, member: int, values: tuple[int, ...], seed: bytes) -> Dealing:
        self.dealt.append(
            Dealt(terms, member, values, self.dealers.get(member, deal)(terms, member, values, seed))
        )
        return self.dealt[-1].dealing

    def _roster_hash(self, entries) -> bytes:
        self._rosters.add(tuple(entries))
        return roster_hash(entries)


def until_killed(step: Callable[..., bool]) -> Callable[..., bool]:
    def guarded(*arguments) -> bool:
        try:
            return step(*arguments)
        except KilledError:
            return True

    return guarded
