"""The observer: reads the chain's events and keeps the store's index up to date."""

from ledgerfed import _keep_released
from ledgerfed.observer.finality import MAX_REORG, Finality
from ledgerfed.observer.observer import Observer, check_index, follow, observe

__all__ = ["MAX_REORG", "Finality", "Observer", "check_index", "follow", "observe"]

_keep_released(__name__)
