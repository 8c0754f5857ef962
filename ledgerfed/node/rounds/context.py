"""Assembles the parts that the roles of one node share, and keeps them in step with the ledger."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ledgerfed.consensus import scheme_of
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.ledger.keys import Signer
from ledgerfed.node.rounds.chain_reader import followed, require_known, require_member
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.consenting import Consenting
from ledgerfed.node.rounds.evidence_pool import Notebook
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.history import History
from ledgerfed.node.rounds.inbox import Inbox
from ledgerfed.node.rounds.listening import Listener
from ledgerfed.node.rounds.messages import BLOB, BLOBS, HELD, TOPICS
from ledgerfed.node.rounds.publishing import Publisher
from ledgerfed.node.rounds.reporting import Progress, Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.timing import Timing
from ledgerfed.node.rounds.work import AtOnce, Threads, Work
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import encode_model
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.words import NUMBERED
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Certify
from ledgerfed.released import keep_released
from ledgerfed.transport.node_transport import NodeTransport

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.membership.consent import TermsFile
    from ledgerfed.store.blobs import BlobStore
    from ledgerfed.store.journal import Journal
    from ledgerfed.store.kept_history import KeptHistory
    from ledgerfed.store.shares import ShareStore
    from ledgerfed.transport import InProcessTransport


@dataclass(frozen=True, slots=True)
class Ports:
    """The adapters through which a node reaches its key, ledger, network, journal and blob store.

    Without a `history`, each start reads all events from the chain. Secure sums need `shares`. Without
    `work`, long jobs get threads, unless the chain mines on demand. Without `terms`, the member can accept no
    change that discloses more.
    """

    signer: Signer
    ledger: LedgerGateway
    transport: InProcessTransport
    journal: Journal
    blobs: BlobStore
    history: KeptHistory | None = None
    shares: ShareStore | None = None
    work: Work | None = None
    terms: TermsFile | None = None


class NodeContext:
    """The shared parts of one node; `NodeAgent` gives each role those that it uses."""

    def __init__(
        self,
        config: FederationConfig,
        index: int,
        ports: Ports,
        deployed_in: int,
        on_progress: Callable[[Progress], None],
    ) -> None:
        if scheme_of(config).is_retired:
            raise ConfigurationError(
                f"the members of {config.name!r} exchange {config.exchange}, which today's nodes do not "
                "send; its history still verifies. Found one that exchanges information: it takes any family"
            )
        self.index = index
        self.ports = ports
        self._founding_config = config
        self._ruled = b""
        unread = FederationState(
            ports.ledger.federation, block=deployed_in - 1, contract=ports.ledger.contract
        )
        self._history = History(unread, ports.history)
        transport, blobs = ports.transport, ports.blobs
        self.work: Work = ports.work or (
            AtOnce() if ports.ledger.mines_on_demand else Threads(lambda: transport.wake(index))
        )
        self.chain = chain = ChainView(index, config, unread, name=self._name)
        self.inbox = inbox = Inbox(chain)
        self.timing = Timing(chain, inbox)
        self.signing = Signing(chain, ports.journal, transport, ports.signer)
        self.reporter = Reporter(chain, on_progress)
        self.fetcher = Fetcher(chain, transport, blobs, self.work)
        self.archive = self.fetcher.archive
        self.consenting = Consenting(chain, self.fetcher, self.reporter, blobs, ports.terms)
        self.publisher = Publisher(chain, inbox, self.reporter, transport)
        self.listener = Listener(chain, inbox, self.publisher, self.fetcher, transport, blobs)
        blobs.put(config.to_bytes())
        blobs.put(encode_model(config.genesis_model()))
        for topic in TOPICS:
            transport.subscribe(topic, index)
        transport.serve(index, BLOB, self.fetcher.serve_blob)
        transport.serve(index, BLOBS, self.fetcher.serve_blobs)
        transport.serve(index, HELD, self.listener.serve_held)

    def follow(self) -> None:
        """Read the ledger's new events; an idle poll is one call.

        NotFoundError: the chain changed branch during the read, or the endpoint lags; call again.
        ConfigurationError, VerificationError: this is not the node's federation.
        """
        view, rewound = self._history.read(self.ports.ledger)
        require_member(view, self.index, self.ports.signer.address)
        has_new_rules = view.epoch.transcript != self._ruled and self._follow_rules(view)
        self.chain.head = view.block
        with self.inbox.reading:
            self._take_view(view, rewound)
            if has_new_rules and self.inbox.notebook.config is not self.chain.config:  # they came late
                self.inbox.notebook = Notebook(self.chain.config, view)
        self.consenting.look()

    def _name(self, member: int) -> str:
        transport = self.ports.transport
        peers = transport.peers if isinstance(transport, NodeTransport) else ()
        return (peers[member].name if member < len(peers) else "") or NUMBERED(member)

    def _follow_rules(self, view: FederationState) -> bool:
        """Adopt the configuration of the view's epoch; return whether that was possible."""
        known = require_known(
            self.chain.config if self.chain.config.hash() in view.configs else self._founding_config, view
        )
        try:
            self.chain.config = followed(known, self._config(view), view)
        except (ConfigurationError, InvalidValueError, NotFoundError) as error:
            if view.epoch.number == 0:
                raise
            self.chain.obstacle = str(error)
            return False
        self.chain.obstacle, self._ruled = "", view.epoch.transcript
        return True

    def _take_view(self, view: FederationState, rewound: bool) -> None:
        before, self.chain.view = self.chain.view, view
        if rewound:
            self.publisher.forget_messages()
        if view.opened_at != before.opened_at:
            self.inbox.begin_round()
            self.signing.begin_round()
            self.publisher.forget_messages()
            self.fetcher.begin_round()
            self.reporter.begin_round()
            self._recall_fallen()
        elif rewound or view.transcript != before.transcript:
            self.inbox.notebook.follow(view)
        if view.transcript != before.transcript:
            self.publisher.forget_peers()

    def _config(self, view: FederationState) -> FederationConfig:
        wanted = view.epoch.config_hash
        if self.chain.config.hash() == wanted:
            return self.chain.config
        if not self.fetcher.has(wanted):
            raise NotFoundError(f"nobody has the rules {to_hex(wanted)} of epoch {view.epoch.number}")
        return self.archive.config(wanted)

    def _recall_fallen(self) -> None:
        """Check the updates and scores behind an overturned certificate of this round anew."""
        for step in self.chain.view.history if self.chain.view.phase is Phase.SCORED else ():
            if isinstance(step, Certify):
                try:
                    fallen = self.archive.evidence(step.manifest)
                    self.inbox.notebook.merge(fallen, self.index)
                    self.inbox.notebook.opened = fallen.opened
                except (InvalidValueError, NotFoundError) as error:
                    self.reporter.note("wait", str(error))


keep_released(__name__)
