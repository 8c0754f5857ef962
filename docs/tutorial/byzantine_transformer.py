"""A Byzantine member: it trains the built-in Transformer, and sends the opposite of what it has learned."""

from ledgerfed.tasks.transformer.forecast import client


def sign_flipper(**options):
    made = client(**options)
    honest = made.fit

    def fit(parameters, config):
        trained, examples, metrics = honest(parameters, config)
        return [old - (new - old) for old, new in zip(parameters, trained, strict=True)], examples, metrics

    made.fit = fit
    return made
