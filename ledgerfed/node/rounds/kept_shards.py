"""Decides which parts of certified models and updates a node fetches, keeps and deletes.

A neural network's model or update is too large for one message, so its shards are pulled from peers in the
background. A challenge can still void the newest certificate. An update may be trained from a model that is
up to `stale_rounds` behind. So the newest `stale_rounds` + 2 rounds count as *recent*.

Rules:
1. A node keeps what an audit needs: the shards of the first model, and of every update that enough validators
   held in its round. The exception is rounds that the member has *moved* out of its store, into an audit
   bundle.
2. All other models can be computed from these. The node fetches only the newest, and deletes a model once its
   round is no longer recent. With early stopping it keeps at least the newest `patience` + 2 models, so that
   the best one is among them.
3. If no peer has the updates of a round that is not recent, the node does not wait for them, since all may
   have moved them. The same holds for every round once the training has been finished for LONGEST_PAUSE. The
   node says so, and asks again after pauses that grow up to LONGEST_PAUSE, and after a restart.
4. In a plan of messages (`consensus.message_parts`), the parts of each member's message are pulled like
   shards. The node waits for those of the members that are in the next round too.
"""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Final

from ledgerfed.consensus import scheme_of
from ledgerfed.consensus.finish import finish_of
from ledgerfed.consensus.message_parts import read_messages
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.fetching import Fetcher
from ledgerfed.node.rounds.stray_shards import (
    ROUNDS_AT_ONCE,
    StrayShards,
    held_updates,
    kept_models,
    kept_rounds,
)
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.replay.rounds import CertifiedRound

if TYPE_CHECKING:
    from ledgerfed.store.blobs import BlobStore

FIRST_PAUSE, LONGEST_PAUSE = 8, 120
"""Seconds between two searches for the updates that no peer had; the pause doubles from search to search."""
_LACKING: Final = (
    "no peer has the updates of some old rounds, such as {}; training goes on, and an audit needs a member's "
    "bundle of them: `ledgerfed audit export --earlier BUNDLE`"
)


class KeptShards:
    """Completes and prunes a node's store; it does nothing in a task without shards or parts.

    For each newly certified round, in order, the node calls `has_round` until it is true, and then `tidy`.
    While no round is missing it calls `look_back`. All three raise NotFoundError while a document of a round
    has not arrived.

    Args:
        chain: has the configuration in force and the contract's state (`view`), which lists the certified
            rounds, each with the hashes of its model, its configuration and its manifest.
        fetcher: its `archive` decodes those documents, and its `shards.has_all` says whether shards are here
            and starts to pull the others. `shards.loose` lists the shards that may be deleted later, each
            with the last round that used it.
        blobs: the node's store of bytes by hash.
        moved: returns the manifest's hash of the last round that the member has moved.
        tell: gets a line for the operator.
        clock: returns monotonic seconds.
    """

    def __init__(
        self,
        chain: ChainView,
        fetcher: Fetcher,
        blobs: BlobStore,
        moved: Callable[[], bytes] = lambda: EMPTY,
        tell: Callable[[str], None] = lambda _: None,
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._chain = chain
        self._fetcher = fetcher
        self._moved = moved
        self._tell = tell
        self._clock = clock
        self._stray = StrayShards(chain, fetcher, blobs)  # deletes the loose shards that nothing needs
        self._tidied_in = b""  # identifies the round in which `look_back` last did that
        # The rest is for rule 3.
        self._finished_at: float | None = None  # when this node saw that the training is finished
        self._failed_pulls: set[tuple[bytes, ...]] = set()  # updates that no peer had, as their shards
        self._rounds_to_search: deque[CertifiedRound] | None = None  # None before the first search
        self._lacking_rounds: list[CertifiedRound] = []  # given up, and due in the next search
        self._next_search_at = 0.0
        self._pause = FIRST_PAUSE
        self._has_warned = False

    def has_round(self, done: CertifiedRound) -> bool:
        """Return whether the certified round `done` needs no more waiting; pull its missing shards."""
        archive, shards, view = self._fetcher.archive, self._fetcher.shards, self._chain.view
        config = archive.config(done.config_hash)
        if config.message_plan is not None:
            return self._has_message_parts(done)
        if not scheme_of(config).has_shards:
            return True
        # Every check runs even if another has failed, since each starts its own pull.
        has_first_model = shards.has_all(config.genesis_model().shards, "the first model")
        lacks_newest_model = False
        if done.manifest == view.certified[-1].manifest:
            model = archive.model(done.model)
            shards.loose.note(model.shards, done.round)
            lacks_newest_model = not shards.has_all(model.shards, f"the model of round {done.round}")
        has_updates = self._has_updates(done)
        return has_updates and has_first_model and not lacks_newest_model

    def tidy(self, done: CertifiedRound) -> None:
        """Delete the model that the certified round `done` makes too old (rule 2)."""
        archive, certified_rounds = self._fetcher.archive, self._chain.view.certified
        config = archive.config(done.config_hash)
        if not scheme_of(config).has_shards:
            return
        too_old = certified_rounds.index(done) - kept_models(config)
        if too_old >= 0:
            old_model = archive.model(certified_rounds[too_old].model)
            self._fetcher.shards.loose.note(old_model.shards, 0)  # as round 0: due at once, unless used since
        if done.manifest == certified_rounds[-1].manifest:  # the node has caught up
            self._stray.delete()

    def look_back(self) -> None:
        """Delete the shards that nothing needs, and search for the updates that earlier rounds lack.

        The first search after a start covers all certified rounds, a later one those that were given up.
        """
        if not scheme_of(self._chain.config).has_shards:
            return
        opened_at = self._chain.view.opened_at  # a hash that identifies the present round
        if self._tidied_in != opened_at and self._stray.delete():  # False: it needs further calls
            self._tidied_in = opened_at

        if self._rounds_to_search is None:
            self._rounds_to_search = deque(self._chain.view.certified)
            self._lacking_rounds = []
            self._fetcher.lacks_old_updates = True  # until the search has ended, the study must not rest
        elif self._lacking_rounds and not self._rounds_to_search and self._clock() >= self._next_search_at:
            self._rounds_to_search = deque(self._lacking_rounds)
            self._lacking_rounds = []
            self._pause = min(2 * self._pause, LONGEST_PAUSE)

        for _ in range(ROUNDS_AT_ONCE):  # a few in each call, so that a long history holds up no round
            if not self._rounds_to_search:
                self._fetcher.lacks_old_updates = bool(self._lacking_rounds)
                return
            searched = self._rounds_to_search[0]
            is_still_certified = searched in self._chain.view.certified
            if is_still_certified and not self._has_updates(searched):
                return  # its pulls go on, and the next call asks again
            self._rounds_to_search.popleft()

    def _has_message_parts(self, done: CertifiedRound) -> bool:
        """Return whether the parts of a round's messages are here, unless their sender then left (rule 4)."""
        fetcher, archive = self._fetcher, self._fetcher.archive
        next_round = next((later for later in self._chain.view.certified if later.round > done.round), None)
        next_config = self._chain.config if next_round is None else archive.config(next_round.config_hash)
        config = archive.config(done.config_hash)
        evidence = archive.evidence(done.manifest)  # the round's signed messages
        has_all = True
        for sender, message in read_messages(config, evidence, fetcher.fetch).items():
            if message.parts and next_config.size_of(sender):  # a member that has left has size 0
                label = f"the message of {self._chain.name(sender)} in round {done.round}"
                if not fetcher.shards.has_all(message.parts, label, sender):
                    has_all = False
        return has_all

    def _has_updates(self, done: CertifiedRound) -> bool:
        """Return whether a round's updates are here, or were moved, or are given up now (rules 1 and 3)."""
        shards, certified_rounds = self._fetcher.shards, self._chain.view.certified
        last_moved = self._moved()
        if any(later.manifest == last_moved and done.round <= later.round for later in certified_rounds):
            return True
        recent_rounds = certified_rounds[-kept_rounds(self._chain.config) :]
        may_give_up = done not in recent_rounds or self._is_long_finished()

        missing: set[tuple[bytes, ...]] = set()  # each update as the hashes of its shards
        for opening, digests in held_updates(self._fetcher, done):  # an opening names its update's author
            label = f"the update of node {opening.index} in round {done.round}"
            has_failed = may_give_up and digests in self._failed_pulls  # then it is not pulled again
            if has_failed or not shards.has_all(digests, label, opening.index):
                missing.add(digests)
        if may_give_up:  # a pull that has ended without all shards has found no peer for one
            self._failed_pulls |= {digests for digests in missing if not shards.is_pulling(digests)}
        if not missing.issubset(self._failed_pulls):
            return False
        if missing:
            self._failed_pulls -= missing  # so that the next search pulls them again
            self._give_up(done)
        return True

    def _is_long_finished(self) -> bool:
        """Return whether this node has known for LONGEST_PAUSE that the training is finished."""
        view = self._chain.view
        round_numbers = [certified.round for certified in view.certified]
        if finish_of(self._chain.config, round_numbers, self._fetcher.archive.last(view)) is None:
            self._finished_at = None
            return False
        if self._finished_at is None:
            self._finished_at = self._clock()
        return self._clock() - self._finished_at >= LONGEST_PAUSE

    def _give_up(self, done: CertifiedRound) -> None:
        """Leave a round's missing updates to the next search, and warn the operator the first time."""
        self._lacking_rounds.append(done)
        self._next_search_at = self._clock() + self._pause
        self._fetcher.lacks_old_updates = True  # a search needs a new block, so the node asks for blocks
        if not self._has_warned:
            self._has_warned = True
            self._tell(_LACKING.format(done.round))
