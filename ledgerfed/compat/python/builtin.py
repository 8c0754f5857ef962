"""The released names of the Transformer's two kinds of input, and of what records rounds.

Internal: it may change in any release.
"""

from __future__ import annotations

from ledgerfed.node.runtime.task import Recorder as Keeper
from ledgerfed.tasks.transformer.inputs import Inputs as Builtin
from ledgerfed.tasks.transformer.inputs import inputs_for as builtin_for

__all__ = ["Builtin", "Keeper", "builtin_for"]
