"""Follows a simulation's rounds until a network's training is finished, as nodes do on the ledger."""

from __future__ import annotations

from collections import deque
from dataclasses import replace

from ledgerfed.consensus.finish import Finish, finish_of
from ledgerfed.node.simulation.record import KeptModel, PlayedRound, PlayedRounds
from ledgerfed.node.simulation.shards import MemoryShards
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.vector import ReadShard


class Ending:
    """Knows the `finish` once it has come, and keeps the models that may yet turn out the best."""

    def __init__(self, config: FederationConfig) -> None:
        self._config = config
        self._patience = 0 if config.training is None else config.training.patience
        self._certified: list[int] = []
        self._recent: deque[KeptModel] = deque(maxlen=self._patience + 2)
        self.finish: Finish | None = None

    def watch(self, played: PlayedRound, model: GlobalModel, read: ReadShard) -> None:
        """Take a round that is over, with the model in force after it."""
        if isinstance(played.result, str):
            return
        self._certified.append(played.number)
        self.finish = finish_of(self._config, self._certified, played.result)
        if self._patience:
            self._recent.append(KeptModel(played.number, model, MemoryShards(map(read, model.shards))))

    def added_to(self, record: PlayedRounds) -> PlayedRounds:
        """Return a record with the finish and the best model, if the training is finished."""
        if self.finish is None:
            return record
        best = next((kept for kept in self._recent if kept.round == self.finish.best_round), None)
        return replace(record, finish=self.finish, best=best)
