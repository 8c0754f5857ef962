"""The agent of one node: it reads the ledger and does what the round's phase asks of this node.

What is due follows from the ledger's phase, the notebook and the journal alone, so an agent that was killed
at any point continues correctly.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import suppress

from ledgerfed.consensus import scheme_of
from ledgerfed.errors import (
    ConfigurationError,
    ConflictError,
    NotFoundError,
    TransactionRevertedError,
    WaitTimeoutError,
)
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.federation_file import Validators
from ledgerfed.node.rounds.challenger import Challenger
from ledgerfed.node.rounds.context import NodeContext, Ports
from ledgerfed.node.rounds.lateness import Lateness
from ledgerfed.node.rounds.messages import Statement
from ledgerfed.node.rounds.privacy import ModeSteps, mode_of
from ledgerfed.node.rounds.recovery import Recovery
from ledgerfed.node.rounds.relayer import Relayer
from ledgerfed.node.rounds.reporting import Progress
from ledgerfed.node.rounds.round_trigger import NewData
from ledgerfed.node.rounds.signing import SilentError
from ledgerfed.node.rounds.statements import Statements
from ledgerfed.node.rounds.task import NodeTask, TaskMaker
from ledgerfed.node.rounds.trainer import Trainer
from ledgerfed.node.rounds.validator import Validator
from ledgerfed.node.rounds.witnesses import Witnesses, settled_transcript
from ledgerfed.node.rounds.work import PendingError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.rounds import CertifiedRound
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.transcript import Phase


class NodeAgent:
    """One node of a federation: it trains, and validates and relays if its index is on the committee.

    `config` is the configuration with which the contract was deployed, in block `deployed_in`. The argument
    `task` makes the attribute `task` from `node`, which has the node's state and adapters. `witnesses` knows
    which epochs others confirm; `named` are the validators in the federation files (`node.rounds.witnesses`).
    `statement` returns the newest signed statement, or nothing (`node.rounds.statements`).
    Raises:
        ConfigurationError: the task's updates are not those of the federation's scheme and privacy mode.
    """

    def __init__(
        self,
        config: FederationConfig,
        index: int,
        ports: Ports,
        task: TaskMaker,
        deployed_in: int,
        on_progress: Callable[[Progress], None] = lambda _: None,
        named: Collection[Validators] = (),
        statement: Callable[[], bytes] = lambda: b"",
    ) -> None:
        self.node = node = NodeContext(config, index, ports, deployed_in, on_progress)
        self.task = task(node)
        _require_fitting_updates(config, self.task)
        self._mode_steps = self.task if isinstance(self.task, ModeSteps) else ModeSteps()
        self.witnesses = Witnesses.of(node, named)
        self._recovery = Recovery.of(node, self.witnesses)
        self._news = NewData.of(node, self.task)
        self._statements = Statements.of(node, statement)
        self._trainer = Trainer.of(
            node,
            self.task,
            witnesses=self.witnesses,
            statements=self._statements,
            before_opening=self._mode_steps.before_opening,
        )
        self._validator = Validator.of(node, self.task)
        self._relayer = Relayer.of(
            node,
            self._validator,
            seeing=self.witnesses.seeing,
            pacing=self.task.pacing,
            awaited=self.task.awaited,
        )
        self._challenger = Challenger.of(node, self._validator)
        self._lateness = Lateness(node.chain, node.inbox, node.reporter)
        self._declined_at = b""
        self.has_turn: Callable[[], bool] = lambda: True
        """Says whether the node may work on an update now, or lets another study go first."""

    @property
    def index(self) -> int:
        return self.node.index

    @property
    def view(self) -> FederationState:
        """The federation's state on the ledger, as of the last step."""
        return self.node.chain.view

    @property
    def is_light(self) -> bool:
        """Whether this node is outside the committee, and hears only what it needs (`publishing`)."""
        return self.node.chain.is_light(self.node.ports.transport)

    def step(self, last_round: int | None = None) -> bool:
        """Read ledger and messages, act until `last_round` is over, and return whether anything happened."""
        node = self.node
        before = (node.chain.view.transcript, node.reporter.actions_taken)
        try:
            node.follow()
            node.listener.listen()
            if not node.chain.obstacle:  # before the task, which may fetch for longer than a proof has
                self._challenger.send_due_proof()
            self._lateness.look()
            self.witnesses.listen()
            self._statements.listen()
            self.task.follow()
            if node.chain.obstacle:
                self._leave_epoch()
                return before != (node.chain.view.transcript, node.reporter.actions_taken)
            if last_round is None or node.chain.view.round <= last_round:
                self._act()
            elif not self.witnesses.confirm_epoch():
                self._recovery.check()
        except (TransactionRevertedError, ConflictError, WaitTimeoutError) as error:
            # another node was faster, a window closed, or the block is late: the next step reads which
            node.reporter.note("reverted", str(error))
        except NotFoundError as error:
            node.reporter.note("wait", str(error))
        return before != (node.chain.view.transcript, node.reporter.actions_taken)

    def only_awaits_end(self) -> bool:
        """Return whether a window to object is open, and the node has found nothing to object to.

        Then an empty block before the window's end gives it nothing to do.
        """
        view = self.view
        is_open = view.phase is not Phase.SCORED and view.block < view.end
        is_left_out = view.phase is Phase.SEALED and not self._trainer.is_included()
        return is_open and not is_left_out and self.is_content()

    def is_content(self) -> bool:
        """Return whether the node has checked a certificate that may still fall, and holds no new proof."""
        return self._challenger.is_content()

    def owes_leaf(self) -> bool:
        """Return whether the node may still publish a leaf in the open round, as things are now."""
        return self._declined_at != self.view.opened_at and not self._trainer.has_answered()

    def under_way(self) -> dict[str, object]:
        """Return the current round, its phase, whose parts in it have come, and why this node sits out."""
        view = self.view
        sits_out = self.node.reporter.sits_out
        return {
            "round": view.round,
            "phase": int(view.phase),
            "heard": self.heard(),
            "sits_out": sits_out,
        } | ({"is_light": True} if self.is_light else {})

    def heard(self) -> list[int]:
        """Return the members whose parts in the current phase have come here."""
        notebook = self.node.inbox.notebook
        parts: dict[Phase, Iterable[int]] = {Phase.OPEN: notebook.leaves, Phase.SEALED: notebook.openings}
        return sorted(parts.get(self.view.phase, notebook.certificates))

    def last_heard(self) -> list[int]:
        """Return the members whose parts came last: in the current phase, or before it if none has in it."""
        notebook = self.node.inbox.notebook
        parts = (notebook.certificates, notebook.reveals, notebook.openings, notebook.leaves)
        return sorted(next(filter(None, parts), ()))

    def awaited(self) -> Collection[int]:
        """Return the members that have a part in the current phase: the drawn send, the committee signs."""
        view, pacing = self.view, self.task.pacing
        if self.is_light:  # it does not hear whose parts have come
            return ()
        if view.phase is Phase.SCORED:
            return view.active_validators
        if pacing is not None and pacing.course.is_known():
            return pacing.course.drawn()
        return range(len(view.members))

    def base_model(self) -> GlobalModel:
        """Return the global model in force."""
        return self.node.archive.base_model(self.view)

    def reputations(self) -> tuple[Reputation, ...]:
        """Return the reputations in force, in registry order."""
        return self.node.archive.reputations(self.node.chain.config, self.view)

    def manifests(self) -> tuple[Manifest, ...]:
        """Return the manifests of the certified rounds, in order."""
        return tuple(self.node.archive.manifest(done.manifest) for done in self.view.certified)

    def config_of(self, done: CertifiedRound) -> FederationConfig:
        """Return the configuration that decided a round; NotFoundError: nobody has it."""
        return self.node.archive.config(done.config_hash)

    def fetch(self, digest: bytes) -> bytes:
        """Return the bytes with this hash, from this node or a peer; NotFoundError: nobody has them."""
        return self.node.fetcher.fetch(digest)

    def receipts(self) -> tuple[Statement, ...]:
        """Return the receipts for this node's leaf in the current round."""
        return tuple(one for one in self.node.inbox.notebook.receipts.values() if one.index == self.index)

    def is_finished(self) -> bool:
        """Return whether further rounds would add nothing to the node's task, as after a fit converged."""
        return self.task.is_finished()

    def has_more_to_tell(self) -> bool:
        """Return whether the member awaits a report of its task, such as the newest model's loss."""
        return self.task.has_more_to_tell()

    def _act(self) -> None:
        node = self.node
        self._recovery.check()
        self.witnesses.publish_settled()
        if node.chain.view.phase is Phase.OPEN:
            self._while_open()
        elif node.chain.head >= node.chain.view.deadline:
            self._abort()
        elif node.chain.view.phase is Phase.SEALED:
            self._while_sealed()
        else:
            self._while_scored()

    def _while_sealed(self) -> None:
        self.node.listener.find_sealed_set()
        parts: list[Callable[[], None]] = []
        if self.node.chain.is_validator:
            parts += self._with_consent(self._validator.while_sealed)
            parts.append(self._relayer.while_sealed)
        # the trainer last: if its transaction fails, validator and relayer have already acted
        parts += self._with_consent(self._trainer.while_sealed)
        self._take_parts(parts)

    def _while_scored(self) -> None:
        parts = self._with_consent(self._trainer.while_scored)
        if self.node.chain.is_validator:
            parts += (self._mode_steps.while_scored, self._validator.while_scored, self._relayer.while_scored)
        self._take_parts(parts)

    def _with_consent(self, part: Callable[[], None]) -> list[Callable[[], None]]:
        """Return a part that discloses the member's data, unless the member's consent is lacking."""
        return [part] if self.node.consenting.may_disclose() else []

    def _while_open(self) -> None:
        node = self.node
        if node.chain.view.due:
            self._open_epoch()
            return
        self.task.renew()
        if node.chain.head >= node.chain.view.deadline:
            is_idle = node.timing.is_idle()
            if (self._recovery.sits_out or not is_idle) and self._news.reopens():
                self._give_up()
                return
            if not is_idle:
                return
            if self.task.pacing is not None and self.task.pacing.calls_for_new_draw(self.has_turn):
                self._give_up()
                return
        parts = self._with_consent(self._train)
        self._declined_at = b"" if parts else node.chain.view.opened_at
        if node.chain.is_validator:
            parts += (self._relayer.acknowledge, self._relayer.while_open)
            if not node.ports.transport.has_released_member:
                parts.append(self._relayer.call_light_members)
        self._take_parts(parts)

    def _train(self) -> None:
        if not self._news.joins():
            self._declined_at = self.view.opened_at
        elif self.has_turn():
            self._trainer.while_open(self._news.occasion() if self.node.timing.is_idle() else None)

    def _take_parts(self, parts: Iterable[Callable[[], None]]) -> None:
        """Run each part; skip one whose work is not done, or that may sign nothing new (`recovery`)."""
        for part in parts:
            with suppress(PendingError, SilentError):
                part()

    def _open_epoch(self) -> None:
        """Send the transaction that begins the announced epoch; nodes try one block after the other.

        First the old validators get a quarter of the window to publish that they see the change: some may be
        gone afterwards. An epoch whose configuration nobody has is opened too, because the owner can announce
        the next one only then.
        """
        node = self.node
        view = self.node.chain.view
        seen = self.witnesses.confirm(settled_transcript(view, node.chain.head))
        patience = 0 if seen else view.window // 4
        due_since = view.end
        if view.proposed is not None and node.timing.is_idle():
            due_since = max(view.deadline, view.proposed.at.block_number)
        if view.next_epoch is not None and node.chain.head >= due_since + patience + node.index:
            number = view.epoch.number + 1
            mined = node.ports.ledger.open_epoch(node.ports.signer, number, view.next_epoch)
            node.reporter.sent("open epoch", mined)

    def _leave_epoch(self) -> None:
        """Wait until this epoch's configuration can be followed, or begin the next announced epoch."""
        node = self.node
        view = self.node.chain.view
        self.witnesses.publish_settled()
        if view.phase is Phase.OPEN and view.due:
            self._open_epoch()
        elif view.next_epoch is not None and node.chain.head >= view.deadline:
            self._abort()
        else:
            remedy = "no round begins until they come or the owner announces other rules"
            node.reporter.note("wait", f"{node.chain.obstacle}; {remedy}")

    def _abort(self) -> None:
        """Abort the round after its deadline; nodes try one block after the other, as one is enough."""
        if self.node.chain.head >= self.node.chain.view.deadline + self.node.index:
            self._give_up()

    def _give_up(self) -> None:
        node = self.node
        node.reporter.sent("abort", node.ports.ledger.abort(node.ports.signer, node.chain.view.round))


def _require_fitting_updates(config: FederationConfig, task: NodeTask) -> None:
    are_hidden = mode_of(config).hides_updates
    have_shards = scheme_of(config).has_shards
    if isinstance(task, ModeSteps) != are_hidden:
        updates = "are hidden" if are_hidden else "are open"
    elif (task.pacing is not None) != have_shards:
        updates = "have shards" if have_shards else "have no shards"
    else:
        return
    raise ConfigurationError(
        f"the updates of {config.name!r} {updates}, and this node's task makes others; "
        "start it with `ledgerfed up` or `ledgerfed join`"
    )


def run_rounds(agents: Sequence[NodeAgent], ledger: LedgerGateway, last_round: int) -> None:
    """Step the agents of one process until all have seen the end of `last_round`."""
    while any(agent.view.round <= last_round for agent in agents):
        busy = False
        for agent in agents:
            busy |= agent.step(last_round)
        if not busy:
            ledger.wait_for_block(ledger.block_number() + 1)
