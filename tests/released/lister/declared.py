"""The facts that can be had without running a command."""

from __future__ import annotations

from functools import cache
from pathlib import Path

from ledgerfed_api.application import bare_app
from released.lister.commands import command_facts
from released.lister.experiment_commands import MODULES, experiment_facts
from released.lister.facts import Facts, subjects
from released.lister.names import error_facts, error_names, exported, family_facts, python_facts
from released.lister.routes import problem_facts, route_facts, server_variables
from released.lister.settings import sample_keys, setting_facts, site_facts, site_values

PLAYED = ("json", "answer", "reads", "ends", "status")
"""The other kinds of facts, which come from scenarios."""


def declared_facts(scratch: Path, released: Facts | None = None) -> Facts:
    """Return this program's facts; where it has to be asked by name, about its own names or a release's."""
    if released is None:
        names, errors, keys = exported(), error_names(), sample_keys()
        site_keys, modules = list(site_values()), MODULES
    else:
        names, errors, keys = (subjects(released, kind) for kind in ("python", "exit", "setting"))
        site_keys, modules = subjects(released, "site"), subjects(released, "experiment")
    return {
        **_commands_and_routes(),
        **problem_facts(),
        **server_variables(),
        **python_facts(names),
        **family_facts(),
        **error_facts(errors),
        **setting_facts(scratch, keys),
        **site_facts(scratch, site_keys),
        **experiment_facts(modules),
    }


@cache
def _commands_and_routes() -> Facts:
    """They take seconds to list, and are the same whichever release they are compared with."""
    return command_facts() | route_facts(bare_app())
