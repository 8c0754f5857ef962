"""Clients in numpy that know their number of examples, for real nodes to load by name."""

from ledgerfed.tasks.network.clients.scoring_metrics import scoring_metrics
from support.network.networks import TinyClient, probabilities


class Counting(TinyClient):
    @property
    def num_examples(self):
        return len(self.y)


class Refitting(Counting):
    def evaluate(self, parameters, config):
        loss, rows, metrics = super().evaluate(parameters, config)
        outputs = probabilities(parameters, self.X)
        return loss, rows, metrics | scoring_metrics(outputs, self.y, kind="probabilities")
