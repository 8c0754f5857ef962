"""`SeriesBehind` takes a node's whole context, as in a release.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.compat.python.node_context import take_context
from ledgerfed.tasks.forecast.min_cohort import SeriesBehind

take_context(SeriesBehind)
