"""The observer: reads the chain's events and keeps the store's index up to date."""

from ledgerfed.observer.finality import MAX_REORG, Finality
from ledgerfed.observer.observer import Observer, check_index, follow, observe
from ledgerfed.released import keep_released

__all__ = ["MAX_REORG", "Finality", "Observer", "check_index", "follow", "observe"]

keep_released(__name__)
