"""Stands in for Hugging Face's `evaluate`, which downloads the code of a metric from the hub."""


class Accuracy:
    def __init__(self):
        self._hits = []

    def add_batch(self, predictions, references):
        self._hits += (predictions == references).tolist()

    def compute(self):
        return {"accuracy": sum(self._hits) / len(self._hits)}


def load(name):
    assert name == "accuracy"
    return Accuracy()
