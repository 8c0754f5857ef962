"""Runs an app's folder in Flower's simulation runtime, under Flower's interpreter, for `flower_examples.py`.

    python flower_examples_runtime.py FOLDER MEMBERS RUN_CONFIG_AS_JSON

The grid, the nodes with their contexts and the strategy are Flower's. Only the backend is ours: it calls the
ClientApp in this process, where Flower's would call it in a Ray actor. So no socket is opened.
"""

from __future__ import annotations

import copy
import json
import sys
from pathlib import Path
from pkgutil import resolve_name
from types import SimpleNamespace

from flwr.common.config import get_fused_config_from_dir, get_project_config
from flwr.server.superlink.fleet.vce import backend
from flwr.serverapp import ServerApp
from flwr.simulation import run_simulation

BACKEND = "in process"


def run(folder: Path, members: int, overrides: dict) -> None:
    """Play the app's rounds; SystemExit: a call of the ClientApp failed, which Flower would only log."""
    run_config = get_fused_config_from_dir(folder, overrides)
    components = get_project_config(folder)["tool"]["flwr"]["app"]["components"]
    sys.path.insert(0, str(folder))
    client, server = (resolve_name(components[name]) for name in ("clientapp", "serverapp"))
    unanswered = []

    def configured(context):
        found = copy.copy(context)  # Flower refuses a node's context whose run config has changed
        found.run_config = run_config
        return found

    class InProcess(backend.Backend):
        num_workers = 1

        def build(self, app_fn):
            self.app = app_fn()

        def is_worker_idle(self):
            return True

        def terminate(self):
            del self.app

        def process_message(self, message, context):
            unanswered.append(message)
            reply = self.app(copy.deepcopy(message), configured(context))
            unanswered.pop()
            return reply, context

    if hasattr(backend, "supported_backends"):
        backend.supported_backends[BACKEND] = InProcess
    else:  # later versions import Ray's by name
        sys.modules[f"{backend.__name__}.raybackend"] = SimpleNamespace(RayBackend=InProcess)
    outer = ServerApp()
    outer.main()(lambda grid, context: server(grid, configured(context)))
    run_simulation(outer, client, members, backend_name=BACKEND)
    if unanswered:
        raise SystemExit(f"{len(unanswered)} calls of the ClientApp failed")


if __name__ == "__main__":
    run(Path(sys.argv[1]), int(sys.argv[2]), json.loads(sys.argv[3]))
