"""Decides a round: which updates enter the aggregation, with which weights, all in integers."""

from ledgerfed.consensus.authenticate import authenticate
from ledgerfed.consensus.decide import decide
from ledgerfed.consensus.gates import needed_shards, pass_gates
from ledgerfed.consensus.round_input import PastUpdate, RoundInput
from ledgerfed.consensus.scheme import scheme_of, shard_limit
from ledgerfed.released import keep_released

__all__ = [
    "PastUpdate",
    "RoundInput",
    "authenticate",
    "decide",
    "needed_shards",
    "pass_gates",
    "scheme_of",
    "shard_limit",
]

keep_released(__name__)
