"""The members of a simulated federation who all run one Flower app, in one worker process."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, fields, replace
from pathlib import Path
from typing import Any

import numpy as np

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.settings import FEWEST_MEMBERS, MOST_FOUNDERS
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.tasks.network.app_plan import plan_with_app, proximal_in_force
from ledgerfed.tasks.network.clients.clients import check_pinned
from ledgerfed.tasks.network.clients.flower.hosting import AppMember, HostedApp
from ledgerfed.tasks.network.clients.flower.learner import AppLearner, first_model
from ledgerfed.tasks.network.clients.round_config import MemberConfig, with_keys
from ledgerfed.tasks.network.clients.worker import TIMEOUT, WorkerClient
from ledgerfed.tasks.network.simulation.members import ROUNDS, SimulatedMembers

NodeConfigs = Mapping[str, Any] | Sequence[Mapping[str, Any]]


@dataclass(frozen=True, slots=True, kw_only=True)
class AppArguments:
    """The arguments of `simulate_network` that only an app has."""

    members: int | None
    run_config: Mapping[str, Any] | None
    node_config: NodeConfigs | None
    options: Mapping[str, Any] | None
    python: str | os.PathLike[str] | None

    def require_none(self) -> None:
        """Raise InvalidValueError if one is given."""
        for one in fields(self):
            if getattr(self, one.name) is not None:
                raise InvalidValueError(
                    f"{one.name} belongs to a Flower app; leave it out, or pass the app's folder as clients"
                )

    def worker(self, spec: str | os.PathLike[str], timeout: float | None) -> WorkerClient:
        """Return a worker for the app, which has not started; InvalidValueError: an argument is malformed."""
        options = _table("options", self.options or {})
        if self.run_config is not None:
            options["run_config"] = _table("run_config", self.run_config)
        python = OwnClient.named(None, self.python, None, None, None, None).resolved(Path.cwd()).python
        return WorkerClient(
            os.path.expanduser(spec),
            Path(python) if python else None,
            timeout or TIMEOUT,
            options,
            is_simulated=True,
        )

    def node_configs(self) -> list[dict[str, Any]]:
        """Return each member's node config, with its partition as Flower's simulation gives it."""
        given = {} if self.node_config is None else self.node_config
        is_shared = isinstance(given, Mapping)
        if not is_shared and not (
            isinstance(given, Sequence) and all(isinstance(one, Mapping) for one in given)
        ):
            raise InvalidValueError(f"node_config is a dict, or a list with each member's, got {given!r:.80}")
        count = self.members if self.members is not None or is_shared else len(given)
        if type(count) is not int or not FEWEST_MEMBERS <= count <= MOST_FOUNDERS:
            raise InvalidValueError(
                f"members is the number of the app's nodes, from {FEWEST_MEMBERS} to {MOST_FOUNDERS}; got "
                f"{count!r:.80}"
            )
        each = [given] * count if isinstance(given, Mapping) else given
        if len(each) != count:
            raise InvalidValueError(f"node_config has {len(each)} entries for {count} members; give each one")
        tables = (_table("node_config", one) for one in each)
        usual = ({"partition-id": at, "num-partitions": count} for at in range(count))
        return [
            {key: value for key, value in own.items() if key not in (self.options or {})} | one
            for own, one in zip(usual, tables, strict=True)
        ]


@contextmanager
def app_members(
    spec: str | os.PathLike[str],
    given: AppArguments,
    chosen: NetworkPlan,
    *,
    rounds: int | None,
    config: MemberConfig,
    timeout: float | None,
) -> Iterator[SimulatedMembers]:
    """Yield the members while the app's worker runs; FitError: the app cannot be loaded, or is refused."""
    members = [AppMember(at, node_config) for at, node_config in enumerate(given.node_configs())]
    with given.worker(spec, timeout) as worker:
        worker.start()
        if not worker.is_app:
            raise InvalidValueError(
                f"{spec} is no Flower app; name an app's folder, or pass a list of clients"
            )
        app = HostedApp(worker, worker, members, len(members))
        survey = app.survey(founds=True)
        plan, notes = plan_with_app(survey, replace(chosen, rounds=rounds), len(members))
        basis, genesis = first_model(survey)
        app.rounds = plan.rounds or ROUNDS
        for member in members:
            member.config = with_keys(config, above=proximal_in_force(survey, plan))

        def finish() -> tuple[str, ...]:
            app.finish()
            return tuple(app.notes)

        learners = {str(one.index): AppLearner(app, one, survey, basis) for one in members}
        check_pinned(basis, learners)
        yield SimulatedMembers(
            basis=basis,
            genesis=genesis,
            learners={**learners},
            plan=replace(plan, rounds=None),
            rounds=app.rounds,
            notes=(*worker.notes, *notes),
            after_round=app.require_accepted,
            finish=finish,
        )


def _table(name: str, given: object) -> dict[str, Any]:
    """Return a table as the worker gets it: with paths as texts, and numpy's numbers as Python's."""
    if not isinstance(given, Mapping) or not all(isinstance(key, str) for key in given):
        raise InvalidValueError(f"{name} is a dict with texts as keys, got {given!r:.80}")
    table: dict[str, Any] = {}
    for key, value in given.items():
        if isinstance(value, Mapping):
            table[key] = _table(name, value)
            continue
        plain = value.item() if isinstance(value, np.generic) else value
        table[key] = plain = os.fspath(plain) if isinstance(plain, os.PathLike) else plain
        if not isinstance(plain, str | int | float | list | tuple):
            raise InvalidValueError(f"{name} has {value!r:.80} as {key!r}; give a text or a number")
    return table
