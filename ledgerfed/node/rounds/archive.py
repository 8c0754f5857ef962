"""Models and documents of certified rounds, fetched by hash when needed and decoded once.

For each certified round the contract keeps the hashes of its global model and of its manifest. The manifest
has the hash of the round's evidence, and that has the hashes of the updates. The archive follows that chain.
A `view` is the contract's state, which lists the certified rounds.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import lru_cache

from ledgerfed.consensus import PastUpdate
from ledgerfed.consensus.history import authors_of_copies, held_openings, past_updates
from ledgerfed.node.rounds.inbox import read_evidence
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel, adopt_model
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.reputation import NEWCOMER, Reputation

# A node reads the same few documents at each step, so the last ones stay decoded.
_read_model = lru_cache(maxsize=16)(adopt_model)
_read_config = lru_cache(maxsize=16)(FederationConfig.from_bytes)
_read_manifest = lru_cache(maxsize=16)(Manifest.from_bytes)
_read_evidence = lru_cache(maxsize=16)(read_evidence)


class Archive:
    """Documents and models of certified rounds, all named by their hash, so that a fork cannot mix them up.

    `fetch` returns bytes by their hash. It raises NotFoundError when nobody has them, and so does every
    method. `prefetch` asks for many hashes in one request.
    """

    def __init__(
        self, fetch: Callable[[bytes], bytes], prefetch: Callable[[Iterable[bytes]], None] = lambda _: None
    ) -> None:
        self._fetch = fetch
        self._prefetch = prefetch
        # The result of `history`, after the hash that identifies the round for which it was fetched.
        self._history: tuple[bytes, tuple[PastUpdate, ...]] | None = None

    def model(self, digest: bytes) -> GlobalModel:
        """Return the global model with this hash."""
        return _read_model(self._fetch(digest), digest)

    def config(self, digest: bytes) -> FederationConfig:
        """Return the configuration with this hash; it can change between rounds."""
        return _read_config(self._fetch(digest))

    def manifest(self, digest: bytes) -> Manifest:
        """Return the manifest with this hash."""
        return _read_manifest(self._fetch(digest))

    def evidence(self, manifest: bytes) -> RoundEvidence:
        """Return the evidence of the round whose manifest has this hash."""
        return _read_evidence(self._fetch(self.manifest(manifest).evidence))

    def base_model(self, view: FederationState) -> GlobalModel:
        """Return the global model in force."""
        return self.model(view.model)

    def last(self, view: FederationState) -> Manifest | None:
        """Return the manifest of the last certified round; None before the first."""
        return self.manifest(view.certified[-1].manifest) if view.certified else None

    def earlier_models(self, config: FederationConfig, view: FederationState) -> tuple[bytes, ...]:
        """Return the hashes of the older models from which an update may still start, newest first.

        These are the `stale_rounds` models before the one in force. The oldest possible is the genesis model.
        """
        models = [certified.model for certified in reversed(view.certified)]
        models.append(config.genesis_model().hash())
        return tuple(models[1 : 1 + config.gates.stale_rounds])

    def reputations(self, config: FederationConfig, view: FederationState) -> tuple[Reputation, ...]:
        """Return each member's reputation after the last certified round, by the member's index.

        Before the first round, those of the founding members follow from the configuration. A member that has
        joined since gets NEWCOMER, the initial value.
        """
        if view.certified:
            known = self.manifest(view.certified[-1].manifest).reputations
        else:
            known = config.genesis_reputations(view.founders)  # `founders` is their number
        newcomers = [NEWCOMER] * (len(view.members) - len(known))
        return (*known, *newcomers)

    def history(self, config: FederationConfig, view: FederationState) -> tuple[PastUpdate, ...]:
        """Return the updates of the last `copy_memory` certified rounds, fetched once a round.

        Validators compare each new update with these, and reject one that is a copy (gate V6). There are none
        if rounds certify only a sum of the updates, as under secure aggregation.
        """
        if config.has_sums:
            return ()
        if self._history is None or self._history[0] != view.opened_at:
            self._history = view.opened_at, self._fetch_history(config, view)
        return self._history[1]

    def _fetch_history(self, config: FederationConfig, view: FederationState) -> tuple[PastUpdate, ...]:
        recent = view.certified[-config.gates.copy_memory :]
        rounds = [
            (self.config(certified.config_hash), self.evidence(certified.manifest)) for certified in recent
        ]
        # Only an update that an honest validator held (`consensus.history`) is sure to be found.
        update_hashes: set[bytes] = set()
        for round_config, evidence in rounds:
            update_hashes.update(opening.update_hash for opening in held_openings(round_config, evidence))
        self._prefetch(update_hashes)
        payloads = {digest: self._fetch(digest) for digest in update_hashes}
        # For each round, the members whose updates were rejected as copies, each with the original's author.
        copies = {
            certified.round: authors_of_copies(self.manifest(certified.manifest).verdicts)
            for certified in recent
        }
        return past_updates(config, rounds, payloads, view.round, copies)
