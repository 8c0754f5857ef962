"""A study's share of the node's links, from its start until it is erased.

It serves the evidence from the store. An agent borrows its transport, and answers in its place meanwhile.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from ledgerfed.errors import ConfigurationError, LedgerFedError, NotFoundError
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.membership.federation_file import FOUNDED, own_index, peers_of, read_federation_file
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.messages import BALLOT, EVIDENCE
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.storage.blob_repair import BlobRepair
from ledgerfed.node.runtime.studies.ending import evidence_holders
from ledgerfed.node.runtime.studies.ending.evidence_server import serve_evidence
from ledgerfed.node.runtime.studies.ending.late_evidence import fetch_evidence
from ledgerfed.node.runtime.studies.running.contract_state import ContractState
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay import FederationState
from ledgerfed.transport.study_keys import StudyKeys
from ledgerfed.transport.study_transport import StudyTransport

_CALLS = (BALLOT, EVIDENCE)


class StudyLane:
    """Open until `close`; it needs no thread. This member has the registry `index` in the study.

    Raises:
        ConfigurationError: the study's federation file is damaged, or another study's.
    """

    def __init__(self, record: StudyRecord, keys: StudyKeys, rpc: JsonRpc, control: Control) -> None:
        self._folder, self._me, self._control = record.folder, keys.own.address, control
        file = self._file = read_federation_file(record.folder / FOUNDED)
        if file.federation != record.federation:
            raise ConfigurationError(
                f"{record.folder / FOUNDED} is of another contract than the study's; delete it, and the node "
                "writes it again"
            )
        self.index = own_index(file.addresses, file, self._me)
        self.contract = ContractState(file, rpc, control)
        self.transport = StudyTransport(
            keys,
            federation=file.federation,
            index=self.index,
            peers=file.members,
            entitled={*record.founders} & {*file.addresses},
        )
        self._calls: dict[tuple[str, int], bytes] = {}  # the hash of the last one, by topic and sender
        self._inquiry: threading.Thread | None = None
        self.repair = BlobRepair(record.folder, self.transport, self.index, control.tell)
        serve_evidence(record.folder, self.transport, self.index, self.contract)

    def close(self) -> None:
        """Hear and answer no more."""
        self.transport.close()

    def is_member(self) -> bool:
        """Return whether the chain has this site among the study's members."""
        return self._me in self.contract.read().members

    def fetch_evidence(self, state: FederationState) -> int:
        """Fetch the evidence that is not here, and return how many certified rounds are whole."""
        self.transport.set_members(peers_of(state.members, [self._file]))
        self.transport.renew_key()
        chain = ChainView(self.index, self._file.config, state, head=state.block)
        return fetch_evidence(self._folder, chain, self.transport, lambda: self._control.pause(0))

    @contextmanager
    def hearing_calls(self, wake: Callable[[], None]) -> Iterator[None]:
        """Call `wake` when a member votes or begins a round while the study rests: both need an agent."""
        with self.transport.scoped():
            for topic in _CALLS:
                self.transport.subscribe(topic, self.index)
                self.transport.wake_on(topic, self.index, wake)
            yield

    def has_new_call(self) -> bool:
        """Return whether a ballot or evidence has come that repeats none since the lane was opened."""
        before = dict(self._calls)
        for topic in _CALLS:
            for message in self.transport.receive(topic, self.index):
                self._calls[topic, message.sender] = keccak(message.data)
        return self._calls != before

    def answer_command(self) -> None:
        """Begin to ask the members who has the evidence, if a command waits for that."""
        is_asking = self._inquiry is not None and self._inquiry.is_alive()
        if not is_asking and evidence_holders.is_asked(self._folder):
            self._inquiry = threading.Thread(target=self._find_holders, name="evidence holders", daemon=True)
            self._inquiry.start()

    def _find_holders(self) -> None:
        members = {peer.address for peer in self.transport.peers} - {VACANT}
        holders, deadline = {self._me}, time.monotonic() + evidence_holders.ASK_SECONDS
        self.transport.renew_key()
        try:
            while True:
                with suppress(NotFoundError):  # without the chain, nobody is known to have the last round
                    holders |= evidence_holders.ask_members(
                        self.transport, self.index, self.contract.recent()
                    )
                if holders >= members or time.monotonic() >= deadline or self._control.stop.wait(1):
                    break
            evidence_holders.write_answer(self._folder, holders)
        except (LedgerFedError, OSError) as error:
            self._control.tell.once("trouble", f"the members cannot be asked who has the evidence: {error}")
