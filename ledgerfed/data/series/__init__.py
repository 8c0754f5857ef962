"""A member's private data: panels with modalities on their own clocks, aligned to one grid."""

from ledgerfed.data.series.panel import Panel, align
from ledgerfed.data.series.split import Split, Window, split
from ledgerfed.data.series.standardise import Standardisation, standardisation
from ledgerfed.released import keep_released

__all__ = ["Panel", "Split", "Standardisation", "Window", "align", "split", "standardisation"]

keep_released(__name__)
