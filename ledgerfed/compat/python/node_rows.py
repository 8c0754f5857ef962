"""`OwnRows` takes a node's whole context, as in a release.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.compat.python.node_context import take_context
from ledgerfed.tasks.forecast.local_data import OwnRows

take_context(OwnRows)
