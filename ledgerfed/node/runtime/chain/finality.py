"""Keeps a node from giving up a certified round of the embedded chain, whatever its host serves (ADR 81).

Rules:
1. An agent acts on a state of its contract only if the copy has that block, and if the state has the newest
   certificate that the node has read of that contract. A newer certificate is written down first.
2. If either fails, no agent of the node acts any more. The node leaves its rounds and compares the chain.
3. It follows the chain again if that has every certificate of the copy, and all that are written down.
   Otherwise it keeps its copy, and writes down what is lacking, for `status`.
4. Before it gives up any transaction, the host gets GRACE_SECONDS to take the blocks (`chain.appeals`).
5. It gives up certificates only on its own people's word, and only those that they were shown.

The host has no copy. For it, these rules cover what is written down.

Internal: it may change in any release.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Collection
from dataclasses import replace
from pathlib import Path
from typing import Final

from ledgerfed.errors import ChainAwayError
from ledgerfed.ledger.chain import block_number
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.node.runtime.chain.chain_copy import ChainCopy, Fork
from ledgerfed.node.runtime.chain.lacking_rounds import lack_in_words, remedy_for_lack, rounds_in_words
from ledgerfed.node.runtime.chain.round_check import has_round, replayed, unproven
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.protocol.replay import FederationState
from ledgerfed.store.block_copy import FOLDER
from ledgerfed.store.final_rounds import (
    Certificate,
    NewestRound,
    read_final_rounds,
    record_given_up,
    write_final_rounds,
)

GRACE_SECONDS: Final = 20.0
"""Long enough to link to the host, and for the host to ask all members."""


class ChainDiffersError(ChainAwayError):
    """The chain is not the one that this node has followed; until it is compared, it counts as away."""

    def __init__(self) -> None:
        super().__init__(
            "the chain lacks blocks that this node has seen; it signs nothing, and compares them"
        )


class FinalityGuard:
    """The certified rounds of the node in the directory `home`. Any thread may call `require`.

    Attributes:
        copy: follows the endpoint that the node uses; None at the host.
        is_in_doubt: rule 2 holds.
        times_given_up: how often the site's people have given up rounds that it had.
    """

    def __init__(self, home: Path, tell: Reporter, clock: Callable[[], float] = time.monotonic) -> None:
        self._home, self._tell, self._clock = home, tell, clock
        self._lock = threading.Lock()
        rounds = read_final_rounds(home)
        self._newest = {newest.certificate.contract: newest for newest in rounds.newest}
        self._contradicted: set[bytes] = set()  # contracts whose events lacked a round, whatever the blocks
        self._forked_at: float | None = None
        self.copy: ChainCopy | None = None
        self.is_in_doubt = True
        self.times_given_up = len([decision for decision in rounds.given_up if decision.certificates])

    def require(self, view: FederationState) -> None:
        """Raise ChainDiffersError unless an agent may act on this state (rules 1 and 2)."""
        with self._lock:
            contract = view.federation.contract
            newest = self._newest.get(contract)
            if not self.is_in_doubt and newest is not None and not has_round(view, newest):
                self._contradicted.add(contract)
                self.is_in_doubt = True
            if not self.is_in_doubt and self.copy is not None:
                is_copied = self.copy.follow(view.block) and self.copy.hash_at(view.block) == view.block_hash
                self.is_in_doubt = not is_copied
            if self.is_in_doubt:
                raise ChainDiffersError

            # A new block alone is not worth a write.
            now = _newest_round(view)
            if now is None or newest is None:
                has_changed = now != newest
            else:
                is_same_round = now.transcript == newest.transcript
                has_changed = not is_same_round or (now.is_settled and not newest.is_settled)
            if has_changed:
                self._write_down({contract: now})

    def require_length(self, rpc: JsonRpc) -> None:
        """Raise ChainDiffersError if the chain has become shorter than the copy; an agent sees only lag."""
        copied = 0 if self.copy is None else len(self.copy)
        # The shared connection's head can be a moment older than a block that another thread has copied.
        if block_number(rpc) + 1 < copied and block_number(JsonRpc(rpc.url)) + 1 < copied:
            self.is_in_doubt = True
            raise ChainDiffersError

    def admits(self, rpc: JsonRpc, copy: ChainCopy | None) -> bool:
        """Return whether the node may follow the chain behind `rpc`; its `copy` then does (rules 3 to 5)."""
        self.is_in_doubt = True
        fork = Fork(0) if copy is None else copy.fork()
        states = {contract: replayed(rpc, self._newest[contract]) for contract in self._doubted(rpc)}
        lacking = set(fork.lacking)
        for contract, state in states.items():
            if state is None or not has_round(state, self._newest[contract]):
                lacking.add(self._newest[contract].certificate)

        rounds = read_final_rounds(self._home)
        is_given_up = rounds.may_give_up and lacking.issubset(rounds.lacking)
        if lacking and not is_given_up:
            self._note_lacking(lacking)
            return False
        if not lacking and fork.dropped and self._awaits_host():
            self._note_lacking(())
            return False

        # The decision is on disk before anything is given up.
        if lacking:
            what = f"gave up {rounds_in_words(self._home, lacking)}, which the chain lacks"
            record_given_up(self._home, what, lacking)
            self.times_given_up += 1
            self._tell("rounds given up", f"this site {what}")
        if copy is not None:
            self._align(copy, fork)
        with self._lock:
            self._write_down({contract: _newest_round(state) for contract, state in states.items()})
            self._note_lacking(())
            self._contradicted, self._forked_at, self.is_in_doubt = set(), None, False
        return True

    def _doubted(self, rpc: JsonRpc) -> set[bytes]:
        """Return the contracts whose newest rounds are not shown to stand by the hash of a block."""
        return self._contradicted | {newest.certificate.contract for newest in unproven(rpc, self._home)}

    def _awaits_host(self) -> bool:
        if self._forked_at is None:
            self._forked_at = self._clock()
        return self._clock() - self._forked_at < GRACE_SECONDS

    def _align(self, copy: ChainCopy, fork: Fork) -> None:
        name = f"dropped-from-{fork.shared}-{copy.hash_at(len(copy) - 1).hex()[:8]}.rlp"
        aside = self._home / FOLDER / name
        if dropped := copy.align(aside, fork):
            self._tell(
                "note", f"the chain lacks {dropped} blocks with transactions; they are kept in {aside}"
            )

    def _note_lacking(self, lacking: Collection[Certificate]) -> None:
        """Write down what the chain lacks, and say so; a decision on other rounds lapses."""
        rounds, ordered = read_final_rounds(self._home), tuple(sorted(lacking))
        if ordered == rounds.lacking:
            if ordered:  # also after a restart
                self._tell_lacking(ordered)
            return
        write_final_rounds(self._home, replace(rounds, lacking=ordered, may_give_up=False))
        if ordered:
            self._tell_lacking(ordered)
        elif not rounds.may_give_up:
            self._tell("rounds back", f"the chain has {rounds_in_words(self._home, rounds.lacking)} again")

    def _tell_lacking(self, lacking: Collection[Certificate]) -> None:
        self._tell.once(
            "rounds lacking", f"{lack_in_words(self._home, lacking)} {remedy_for_lack(self._home)}"
        )

    def _write_down(self, changes: dict[bytes, NewestRound | None]) -> None:
        """Store the newest rounds of some contracts; None for one that has no certificate any more."""
        if not changes:
            return
        newest = {contract: found for contract, found in (self._newest | changes).items() if found}
        write_final_rounds(self._home, replace(read_final_rounds(self._home), newest=(*newest.values(),)))
        self._newest = newest


def _newest_round(view: FederationState | None) -> NewestRound | None:
    if view is None or not view.certified or view.genesis is None:
        return None
    certified = view.certified[-1]
    return NewestRound(
        certificate=Certificate(view.federation.contract, certified.round, certified.manifest),
        transcript=certified.transcript,
        is_settled=view.contestable(view.block + 1) is None,
        deployed_in=view.genesis.at.block_number,
        block=view.block,
        block_hash=view.block_hash,
    )
