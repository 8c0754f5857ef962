"""Replays the ledger's history: events as values, the federation's state, and the rules for which event
may follow which, which are nowhere else in Python."""

from ledgerfed.protocol.replay.rules import apply
from ledgerfed.protocol.replay.state import FederationState

__all__ = ["FederationState", "apply"]
