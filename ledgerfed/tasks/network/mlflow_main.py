"""The process that talks to MLflow: it reads a request a line, and answers with the error, or with null.

MLflow migrates its database with Alembic, whose state is global, and configures logging. So it stays out of
a node's process. A run is found again by its tag, and a restarted node continues its own.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Mapping, Sequence
from typing import Any, Final

RUN_TAG: Final = "ledgerfed.run"


class Runs:
    """The runs of one experiment. A `lineage` has the key and the name of a run, after its parents'."""

    def __init__(self, uri: str, experiment: str) -> None:
        from mlflow import MlflowClient

        self._client = client = MlflowClient(uri, registry_uri=uri)
        known = client.get_experiment_by_name(experiment)
        self._experiment = known.experiment_id if known else client.create_experiment(experiment)
        self._ids: dict[str, str] = {}

    def log(
        self, *, lineage: Sequence[Sequence[str]], step: int, milliseconds: int, values: Mapping[str, float]
    ) -> None:
        from mlflow.entities import Metric

        metrics = [Metric(name, value, milliseconds, step) for name, value in values.items()]
        self._client.log_batch(self._id(lineage), metrics, synchronous=True)

    def end(self) -> None:
        for run_id in self._ids.values():
            self._client.set_terminated(run_id)

    def _id(self, lineage: Sequence[Sequence[str]]) -> str:
        *parents, (key, name) = lineage
        if key in self._ids:
            return self._ids[key]
        client = self._client
        if earlier := client.search_runs([self._experiment], f"tags.`{RUN_TAG}` = '{key}'", max_results=1):
            found = earlier[0]
            client.update_run(found.info.run_id, status="RUNNING")
        else:
            tags = {RUN_TAG: key} | ({"mlflow.parentRunId": self._id(parents)} if parents else {})
            found = client.create_run(self._experiment, tags=tags, run_name=name)
        self._ids[key] = str(found.info.run_id)
        return self._ids[key]


def main() -> None:
    """Answer until the input ends. The first line has URI and experiment; an empty request ends the runs."""
    answers = os.fdopen(os.dup(sys.stdout.fileno()), "w")
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())  # MLflow prints links to its runs
    place: dict[str, Any] = json.loads(sys.stdin.readline())
    runs = None
    for request in map(json.loads, sys.stdin):
        failure = None
        try:
            runs = runs or Runs(**place)
            if request:
                runs.log(**request)
            else:
                runs.end()
        except Exception as error:  # noqa: BLE001 - MLflow raises those of its drivers, too
            failure = str(error) or type(error).__name__
        answers.write(json.dumps(failure) + "\n")
        answers.flush()


if __name__ == "__main__":
    main()
