"""Holds the evidence and the proposals that a node has of this round, and the last round's evidence."""

from __future__ import annotations

import threading
from functools import lru_cache
from typing import Final

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.evidence_pool import Notebook
from ledgerfed.node.rounds.privacy import mode_of
from ledgerfed.protocol.evidence import RoundEvidence

SMALL_BYTES: Final = 4096
_read_small: Final = lru_cache(maxsize=128)(RoundEvidence.from_bytes)


def read_evidence(data: bytes) -> RoundEvidence:
    """Return `RoundEvidence.from_bytes`; small fragments are kept, since steps and peers repeat them."""
    return _read_small(data) if len(data) <= SMALL_BYTES else RoundEvidence.from_bytes(data)


class Inbox:
    """The notebooks of this round and the last, and each committee member's newest proposal with its hash.

    `reading` is locked while the notebook changes; another thread that reads the notebook must lock it too.
    """

    def __init__(self, chain: ChainView) -> None:
        self._chain = chain
        self.reading = threading.Lock()
        self.notebook = Notebook(chain.config, chain.view)
        self.last_notebook: Notebook | None = None
        self.proposals: dict[int, tuple[bytes, RoundEvidence]] = {}

    def begin_round(self) -> None:
        """Begin another round's notebook; keep the last one, as its outcome can still be challenged."""
        view = self._chain.view
        page, self.last_notebook = self.last_notebook, self.notebook
        if page is not None and page.view.opened_at == view.opened_at:
            self.notebook = page
            page.follow(view)
        else:
            self.notebook = Notebook(self._chain.config, view)
        self.proposals = {}

    def max_evidence_bytes(self) -> int:
        """Return an upper limit for the bytes of one round's evidence in this federation."""
        config = self._chain.config
        members, scores = config.capacity, len(config.committee) * config.capacity
        return 4096 + 2048 * members + 16 * scores + mode_of(config).extra_bytes(config)
