"""The observer: reads the chain's events and keeps the store's index up to date."""

from ledgerfed.released import keep_released
from ledgerfed.store.indexer.finality import MAX_REORG, Finality
from ledgerfed.store.indexer.observer import Observer, check_index, follow, observe

__all__ = ["MAX_REORG", "Finality", "Observer", "check_index", "follow", "observe"]

keep_released(__name__)
