"""A Byzantine member: it trains as the others do, and sends the opposite of what it has learned."""

from client import DigitsClient


class SignFlipper(DigitsClient):
    def fit(self, parameters, config):
        trained, examples, metrics = super().fit(parameters, config)
        return [old - (new - old) for old, new in zip(parameters, trained, strict=True)], examples, metrics
