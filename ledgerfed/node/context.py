"""What the parts of one node share: key, adapters, ledger state, journal and messages.

Rules:
- a message is written to the journal before it is sent; after a restart the same bytes are sent again;
- while the journal may lack something that the key has signed, the node repeats what the journal holds and
  signs nothing new;
- the network may lose any message, so each is sent again after 1, 2, 4, ... blocks while the phase lasts, and
  at once when a peer has started;
- bytes are fetched by hash, from this node or any peer, and checked against the hash;
- the blob store answers anybody: a secret stays in the journal until it is opened;
- the relayer of the turn acts first; the other committee members only in the second half of a window, one
  after the other, so that none of them can stall a round;
- when the chain has changed branch, its events are read again from the federation's first block.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ledgerfed.consensus import RoundInput
from ledgerfed.errors import ConfigurationError, InvalidValueError, LedgerFedError, NotFoundError, StoreError
from ledgerfed.ledger.keys import Signer
from ledgerfed.ledger.transactions import MinedTransaction
from ledgerfed.node.archive import Archive
from ledgerfed.node.chain_reader import followed, read_new, require_known, require_member
from ledgerfed.node.evidence_pool import Notebook, Signed, digest_of
from ledgerfed.node.messages import (
    ANYBODY,
    BLOB,
    EVIDENCE,
    HELD,
    PAYLOAD,
    PROPOSAL,
    RECEIPT,
    SHORT_BYTES,
    SIGNATURE,
    TOPICS,
    Statement,
)
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak, to_hex, word
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Certify
from ledgerfed.protocol.update import Exchange
from ledgerfed.replay import FederationState

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.network import InProcessTransport, Message
    from ledgerfed.store.blobs import BlobStore
    from ledgerfed.store.journal import Journal

EVER = "ever"
MAX_FETCHED_BYTES = 1 << 24
"""The longest document whose hash can stand on the ledger."""


@dataclass(frozen=True, slots=True)
class Progress:
    """One thing that a node has done, for logs and displays: the step's name and details."""

    round: int
    index: int
    step: str
    detail: str = ""
    gas: int = 0


class SilentError(LedgerFedError):
    """The node signs nothing new in this round; `node.recovery` has reported why."""


@dataclass(frozen=True, slots=True)
class Ports:
    """The adapters through which a node reaches its key, ledger, network, journal and blob store."""

    signer: Signer
    ledger: LedgerGateway
    transport: InProcessTransport
    journal: Journal
    blobs: BlobStore


class NodeContext:
    """What the trainer, validator, relayer and challenger of one node share.

    `head` is the newest block read. `proposals` holds the newest proposal of each committee member with its
    hash. `silent`: the journal may lack something that the node has signed in this round (`node.recovery`).
    `quorum_since`: the block from which on a quorum of validators is here, the newest if too few are.
    `reading` is locked while the notebook changes; another thread that reads the notebook must lock it too.
    `obstacle` says why the configuration of the epoch in force cannot be followed, empty if it can; `config`
    is the last one that can.
    """

    def __init__(
        self,
        config: FederationConfig,
        index: int,
        ports: Ports,
        deployed_in: int,
        on_progress: Callable[[Progress], None],
    ) -> None:
        if config.exchange is not Exchange.INFORMATION:
            raise ConfigurationError(
                f"the members of {config.name!r} exchange {config.exchange}, which today's nodes do not "
                "send; its history still verifies. Found one that exchanges information: it takes any family"
            )
        self.config = self._founding_config = config
        self.index = index
        self.ports = ports
        self.head = 0
        self.silent = False
        self.quorum_since = 0
        self.obstacle = ""
        self.reading = threading.Lock()
        self._receives: tuple[tuple[bytes, Phase], int] | None = None
        self._ruled = b""
        self.view = self._unread = FederationState(
            ports.ledger.federation, block=deployed_in - 1, contract=ports.ledger.contract
        )
        self.notebook = Notebook(config, self.view)
        self.last_notebook: Notebook | None = None
        self.archive = Archive(self.fetch)
        self.proposals: dict[int, tuple[bytes, RoundEvidence]] = {}
        self.actions_taken = 0
        self._published: dict[str, tuple[int, int]] = {}
        self._started: set[int] = set()
        self._repeats = False
        self._noted: dict[tuple[str, str], object] = {}
        self._missed: dict[bytes, int] = {}
        self._written: dict[tuple[int, str], bytes | None] = {}
        self._on_progress = on_progress
        ports.blobs.put(config.to_bytes())
        ports.blobs.put(encode_model(config.genesis_model()))
        for topic in TOPICS:
            ports.transport.subscribe(topic, index)
        ports.transport.serve(index, BLOB, self._serve_blob)
        ports.transport.serve(index, HELD, self._serve_held)

    # --- the ledger -----------------------------------------------------------------------------------

    def follow(self) -> None:
        """Read the ledger's new events; all of them again when the chain changed branch.

        NotFoundError: it changed branch during the read; call again. Other errors mean that this is not the
        node's federation.
        """
        view, rewound = read_new(self.ports.ledger, self.view, self._unread)
        require_member(view, self.index, self.ports.signer.address)
        has_new_rules = view.epoch.transcript != self._ruled and self._follow_rules(view)
        self.head = view.block
        with self.reading:
            self._take_view(view, rewound)
            if has_new_rules and self.notebook.config is not self.config:  # they came late
                self.notebook = Notebook(self.config, view)

    def _follow_rules(self, view: FederationState) -> bool:
        """Adopt the configuration of the view's epoch; return whether that was possible."""
        known = require_known(
            self.config if self.config.hash() in view.configs else self._founding_config, view
        )
        try:
            self.config = followed(known, self._config(view), view)
        except (ConfigurationError, InvalidValueError, NotFoundError) as error:
            if view.epoch.number == 0:
                raise
            self.obstacle = str(error)
            return False
        self.obstacle, self._ruled = "", view.epoch.transcript
        return True

    def _take_view(self, view: FederationState, rewound: bool) -> None:
        before, self.view = self.view, view
        if rewound:
            self._published = {}
        if view.opened_at != before.opened_at:
            self._begin_notebook(view)
            self.proposals, self._written = {}, {}
            self._published, self._missed = {}, {}
            self._noted = {said: when for said, when in self._noted.items() if when is EVER}
            self._recall_fallen()
        elif rewound or view.transcript != before.transcript:
            self.notebook.follow(view)
        if view.transcript != before.transcript:
            self._started = set()

    def _begin_notebook(self, view: FederationState) -> None:
        """Begin another round's notebook; keep the last one, as its outcome can still be challenged."""
        page, self.last_notebook = self.last_notebook, self.notebook
        if page is not None and page.view.opened_at == view.opened_at:
            self.notebook = page
            page.follow(view)
        else:
            self.notebook = Notebook(self.config, view)

    def _config(self, view: FederationState) -> FederationConfig:
        wanted = view.epoch.config_hash
        if self.config.hash() == wanted:
            return self.config
        if not self.has(wanted):
            raise NotFoundError(f"nobody has the rules {to_hex(wanted)} of epoch {view.epoch.number}")
        return self.archive.config(wanted)

    @property
    def is_validator(self) -> bool:
        """Whether this node is on the committee and was not removed from it."""
        return self.index in self.view.active_validators

    def rank(self, index: int | None = None) -> int:
        """Return the place of `index` (this node) in the order of turns; 0 is the relayer."""
        return self.view.turns.index(self.index if index is None else index)

    def may_relay(self) -> bool:
        """Return whether this member may now send the transaction that ends the phase.

        A transaction sent now is mined in the next block at the earliest. When the second half of the window
        has fewer blocks than the committee has members, the last members share its last block. A suspended
        member never may.
        """
        if self.index in self.view.suspended:
            return False
        end, window = self.view.end, self.view.window
        rank = self.rank()
        wait = 0 if rank == 0 else min(window // 2 + rank - 1, window - 1)
        return end + wait <= self.head < end + window

    def may_propose(self, index: int | None = None) -> bool:
        """Return whether `index` (this node) may now propose evidence and send the certificate.

        The member that anchored the scores may at once; the others follow one by one after a quarter of the
        window, so that two proposals seldom compete.
        """
        window, rank = self.config.windows.certify, self.rank(index)
        patience = window // 4
        turn = max(1, (window - patience) // (2 * len(self.config.committee)))
        return self.head >= self._scored_in() + min(rank and patience + rank * turn, window - 1)

    def should_wait(self, eighths: int = 2, ahead: int = 0, spare: int | None = None) -> bool:
        """Return whether to wait for slow members: less than `eighths`/8 of the phase's window is over.

        `ahead`: whether that will still hold so many blocks later. A node that joined the phase late waits as
        much longer, but at most half a window: what it waits for must reach the ledger in time. With `spare`
        it waits as much longer as a quorum of validators was late, until one block and 1/`spare` of the
        window are left.
        """
        scored = self.view.phase is Phase.SCORED
        begun = self._scored_in() if scored else self.view.end
        window = self.config.windows.certify if scored else self.view.window
        late, patience = self._receives_since() - begun, window * eighths // 8
        if spare is None:
            over = min(max(0, late), window // 2) + patience
        else:
            over = min(max(0, late, self.quorum_since - begun) + patience, window - 1 - window // spare)
        return self.head + ahead < begun + over

    def _receives_since(self) -> int:
        """Return the block from which on this node could use the phase's messages.

        In the sealed phase it needs the sealed leaves first: openings are checked against them.
        """
        if self.view.phase is Phase.SEALED and self.notebook.sealed is None:
            return self.head
        phase = self.view.opened_at, self.view.phase
        if self._receives is None or self._receives[0] != phase:
            self._receives = phase, self.head
        return self._receives[1]

    def sent(self, step: str, mined: MinedTransaction) -> None:
        self.report(step, f"block {mined.block_number}", mined.gas_used)

    # --- keeping one's word ---------------------------------------------------------------------------

    def remembered(self, step: str, about: bytes, make: Callable[[], bytes]) -> bytes:
        """Return what the journal holds under `step`; the first time, write what `make` returns there.

        `about` is the transcript that the entry refers to: after a reorganisation to another one, a new entry
        is made. SilentError: there is no entry, and the node must not sign anything new.
        """
        data = self.recalled(step, about)
        if data is None:
            if self.silent:
                raise SilentError(f"round {self.view.round}: this node signs nothing new")
            data = make()
            if self.ports.transport.has_twin:
                raise SilentError("another process uses this node's key")
            self.record(step, about, data)
        return data

    def record(self, step: str, about: bytes, data: bytes, round_number: int | None = None) -> None:
        """Write an entry to the journal, once; `recalled` finds it."""
        key = self._key(step, about, round_number)
        self.ports.journal.record(self.view.federation, self.index, *key, data)
        self._written[key] = data

    def recalled(self, step: str, about: bytes, round_number: int | None = None) -> bytes | None:
        """Return the journal's entry for a step, transcript and round (by default this one), or None."""
        key = self._key(step, about, round_number)
        if key not in self._written:
            self._written[key] = self.ports.journal.recall(self.view.federation, self.index, *key)
        return self._written[key]

    def signed(self, item: Signed) -> Signed:
        """Return a leaf, score commitment or receipt of this node with its signature."""
        return replace(item, signature=self.ports.signer.sign_digest(digest_of(self.view, item)))

    def secret_salt(self, purpose: str) -> bytes:
        """Return 32 secret bytes, always the same (RFC 6979): the hash of an unpublished signature."""
        binding = self.view.federation.words() + word(self.view.round) + self.view.opened_at
        return keccak(self.ports.signer.sign_digest(keccak(b"ledgerfed salt " + purpose.encode() + binding)))

    # --- talking --------------------------------------------------------------------------------------

    def is_due(self, key: str) -> bool:
        """Return whether to send the message `key` now: for the first time, or again in case it was lost."""
        return self.head >= self._published.get(key, (self.head, 1))[0]

    def publish_with_backoff(self, topic: str, key: str, data: bytes) -> bool:
        """Publish `data` now, then after 1, 2, 4, ... more blocks; return whether it was the first time."""
        if not self.is_due(key):
            return False
        first = key not in self._published
        self._put_off(key)
        self.actions_taken += 1
        self.ports.transport.publish(topic, self.index, data)
        return first

    def _put_off(self, key: str) -> None:
        """Make `key` due again after 1, 2, 4, ... blocks."""
        _, pause = self._published.get(key, (0, 1))
        self._published[key] = (self.head + pause, 2 * pause)

    def repeat_for(self, peer: int) -> None:
        """Send this phase's messages again at the next step, as `peer` has started; once per peer."""
        if peer not in self._started:
            self._started.add(peer)
            self._repeats = True

    def publish_evidence(self, key: str, fragment: RoundEvidence) -> bool:
        """Publish a piece of evidence if it is due, and add it to this node's notebook."""
        if not self.is_due(key):
            return False
        self.notebook.merge(fragment, self.index)
        return self.publish_with_backoff(EVIDENCE, key, fragment.to_bytes())

    def listen(self) -> None:
        """Process the messages that have arrived; drop malformed ones and those of other rounds."""
        if self._repeats:
            self._repeats = False
            self._published = dict.fromkeys(self._published, (self.head, 1))
        take: dict[str, Callable[[Message], None]] = {
            EVIDENCE: self._take_evidence,
            PAYLOAD: self._take_payload,
            PROPOSAL: self._take_proposal,
            RECEIPT: lambda message: self.notebook.take_receipt(Statement.from_bytes(message.data)),
            SIGNATURE: lambda message: self.notebook.take_certificate(Statement.from_bytes(message.data)),
        }
        with self.reading:
            for topic in TOPICS:
                for message in self.ports.transport.receive(topic, self.index):
                    if len(message.data) > self.max_evidence_bytes():
                        continue
                    with suppress(InvalidValueError):
                        take[topic](message)

    def propose(self, proposal: RoundEvidence) -> bool:
        """Publish a proposal and keep it for this node's own judgement; return whether it is new."""
        digest = proposal.hash()
        self.proposals[self.index] = digest, proposal
        return self.publish_with_backoff(PROPOSAL, f"proposal {to_hex(digest)}", proposal.to_bytes())

    def report(self, step: str, detail: str = "", gas: int = 0, round_number: int | None = None) -> None:
        """Report to `on_progress` what this node has done, by default in this round."""
        self.actions_taken += 1
        self._on_progress(Progress(round_number or self.view.round, self.index, step, detail, gas))

    def note(self, step: str, detail: str, once_in: object = None) -> None:
        """Report an obstacle once per block, or `once_in` a round (its transcript) or EVER.

        Otherwise a waiting node would count as busy.
        """
        when = self.head if once_in is None else once_in
        if self._noted.get((step, detail)) != when:
            self._noted[step, detail] = when
            self.report(step, detail)

    def fetch(self, digest: bytes, at_most: int = MAX_FETCHED_BYTES) -> bytes:
        """Return the bytes with this hash, from this node or a peer; NotFoundError: nobody has them.

        Bytes longer than `at_most` count as missing even if stored here, so that all nodes decide alike.
        """
        blobs = self.ports.blobs
        try:
            data = blobs.get(digest)
        except (NotFoundError, StoreError):  # a damaged file is replaced by what a peer has
            pass
        else:
            if len(data) <= at_most:
                return data
            raise NotFoundError(f"{to_hex(digest)} has {len(data)} bytes, where {at_most} are allowed")
        for peer, answer in self.ports.transport.request_all(BLOB, digest + ANYBODY, self.index):
            data = self.ask(peer, BLOB, digest, at_most) if answer == digest else answer
            if len(data) <= at_most and keccak(data) == digest:
                blobs.put(data)
                return data
        raise NotFoundError(f"no peer has the bytes with the hash {to_hex(digest)}; wait for one that does")

    def ask(self, peer: int, protocol: str, data: bytes, at_most: int) -> bytes:
        """Return a peer's answer; nothing if the request fails or the answer exceeds `at_most` bytes."""
        try:
            answer = self.ports.transport.request(peer, protocol, data, self.index)
        except LedgerFedError:
            return b""
        return answer if len(answer) <= at_most else b""

    def find_sealed_set(self) -> None:
        """Request the round's evidence if the sealed leaves have not come until the force window is over.

        A node that was away needs them to open its update and to score others', and the member that sealed
        them may be away now.
        """
        key = "question for the sealed set"
        if self.notebook.sealed is None and self.head >= self.view.end and self.is_due(key):
            self._put_off(key)
            self.ask_validators()

    def ask_validators(self) -> None:
        """Request the round's evidence from each validator and add it to the notebook."""
        for peer in self.view.active_validators:
            if peer == self.index:
                continue
            answer = self.ask(peer, HELD, self.view.opened_at, self.max_evidence_bytes())
            if answer:
                with suppress(InvalidValueError):
                    self.notebook.merge(RoundEvidence.from_bytes(answer), peer)

    def has(self, digest: bytes, at_most: int = MAX_FETCHED_BYTES) -> bool:
        """Return whether this node has or can fetch the bytes with this hash; it asks peers once a block."""
        if self._missed.get(digest) == self.head:
            return False
        try:
            self.fetch(digest, at_most)
        except NotFoundError:
            self._missed[digest] = self.head
            return False
        return True

    def has_payload(self, digest: bytes) -> bool:
        """Return whether the payload with this hash is here, within the configuration's size limit."""
        return self.has(digest, self.config.gates.max_payload_bytes)

    def round_input(self, evidence: RoundEvidence, held: Iterable[bytes]) -> RoundInput:
        """Return the input of `decide` for this evidence; NotFoundError: a document has not arrived yet."""
        return RoundInput(
            self.config,
            self.archive.base_model(self.view),
            self.archive.reputations(self.config, self.view),
            evidence,
            {digest: self.fetch(digest, self.config.gates.max_payload_bytes) for digest in held},
            self.archive.history(self.config, self.view),
            self.view.faulted,
            self.archive.earlier_models(self.config, self.view),
            self.view.contract,
        )

    def _recall_fallen(self) -> None:
        """Check the updates and scores behind an overturned certificate of this round anew."""
        for step in self.view.history if self.view.phase is Phase.SCORED else ():
            if isinstance(step, Certify):
                try:
                    self.notebook.merge(self.archive.evidence(step.manifest), self.index)
                except (InvalidValueError, NotFoundError) as error:
                    self.note("wait", str(error))

    # --- what arrives ---------------------------------------------------------------------------------

    def _take_evidence(self, message: Message) -> None:
        fragment = RoundEvidence.from_bytes(message.data)
        self.notebook.merge(fragment, message.sender)
        if self.last_notebook is not None:
            self.last_notebook.merge(fragment, message.sender)

    def _take_payload(self, message: Message) -> None:
        """Store a payload whose sender has opened its leaf; nodes that miss it can then fetch it by hash."""
        opening, payload = self.notebook.openings.get(message.sender), message.data
        if opening is None or len(payload) > self.config.gates.max_payload_bytes:
            return
        if keccak(payload) == opening.update_hash:
            self.ports.blobs.put(payload)

    def _take_proposal(self, message: Message) -> None:
        proposal = RoundEvidence.from_bytes(message.data)
        self.notebook.merge(proposal, message.sender)
        if message.sender in self.view.active_validators and proposal.opened_at == self.view.opened_at:
            self.proposals[message.sender] = keccak(message.data), proposal

    def max_evidence_bytes(self) -> int:
        """Return an upper limit for the bytes of one round's evidence in this federation."""
        members, scores = self.config.capacity, len(self.config.committee) * self.config.capacity
        return 4096 + 2048 * members + 16 * scores

    def _scored_in(self) -> int:
        return self.view.end - self.config.windows.certify

    def _key(self, step: str, about: bytes, round_number: int | None = None) -> tuple[int, str]:
        return round_number or self.view.round, f"{step}:{about.hex()[:16]}"

    def _serve_held(self, _sender: int, opened_at: bytes) -> bytes:
        """Return this node's evidence of the round; nothing before the leaves are sealed."""
        with self.reading:
            view, evidence = self.notebook.view, self.notebook.evidence()
        here = view.phase is not Phase.OPEN and view.opened_at == opened_at
        return evidence.to_bytes() if here else b""  # encoding takes long: the node goes on meanwhile

    def _serve_blob(self, _sender: int, question: bytes) -> bytes:
        digest, to_all = question[:32], question[32:] == ANYBODY
        try:
            data = self.ports.blobs.get(digest)
        except LedgerFedError:
            return b""
        return digest if to_all and len(data) > SHORT_BYTES else data
