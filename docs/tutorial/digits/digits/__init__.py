"""A Flower app on the Message API. It knows nothing of ledgerfed."""
