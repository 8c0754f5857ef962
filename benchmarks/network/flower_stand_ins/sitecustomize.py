"""Seeds every call of a Flower app, so that two runs have the same first weights, batches and dropout.

Python imports this at its start. Flower's examples draw from the global generators, and seed none.
"""

import os
import sys

import numpy as np
from flwr.clientapp import ClientApp
from flwr.serverapp import ServerApp

_call_client, _call_server = ClientApp.__call__, ServerApp.__call__


def _seed(*place):
    seed = int(np.random.SeedSequence([int(os.environ["EXAMPLES_SEED"]), *place]).generate_state(1)[0])
    np.random.seed(seed)
    if "torch" in sys.modules:
        sys.modules["torch"].manual_seed(seed)


def _seeded_client(app, message, context):
    _seed(message.content["config"]["server-round"], context.node_config["partition-id"])
    return _call_client(app, message, context)


def _seeded_server(app, grid, context):
    _seed()
    return _call_server(app, grid, context)


ClientApp.__call__, ServerApp.__call__ = _seeded_client, _seeded_server
