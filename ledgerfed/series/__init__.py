"""A member's private data: panels with modalities on their own clocks, aligned to one grid."""

from ledgerfed.released import keep_released
from ledgerfed.series.panel import Panel, align
from ledgerfed.series.split import Split, Window, split
from ledgerfed.series.standardise import Standardisation, standardisation

__all__ = ["Panel", "Split", "Standardisation", "Window", "align", "split", "standardisation"]

keep_released(__name__)
