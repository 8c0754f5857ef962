"""Keeps the released paths of modules that have moved: each imports as a view of today's modules.

A view has no code of its own, and warns when it is imported. `ledgerfed.released` installs the finder.
"""

from __future__ import annotations

import warnings
from functools import partial
from importlib import import_module
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any, Final

MOVED: Final = {
    "audit.places": "audit.inclusion_proofs",
    "cli.backup_file": "runtime.backup",
    "cli.founding": "compat.python.runtime runtime.founder runtime.founding runtime.door "
    "runtime.chain_access runtime.chain_hosting",
    "cli.guests": "cli.members cli.invite runtime.admission runtime.inviting membership.invitees",
    "cli.history": "runtime.audit_export",
    "cli.home": "compat.python.runtime runtime.directory",
    "cli.lost_chain": "runtime.chain_recovery",
    "cli.node": "compat.python.runtime runtime.node runtime.equipment runtime.chain_access "
    "runtime.roster cli.process",
    "cli.renewing": "runtime.forecast_refresh",
    "cli.telling": "cli.progress runtime.progress",
    "cli.workspace": "runtime.workspace",
    "consensus.conduct": "consensus.collusion",
    "consensus.likeness": "consensus.similarity",
    "consensus.standing": "consensus.weights",
    "datasets.columns": "tables.table",
    "datasets.database": "tables.sql",
    "datasets.files": "tables.simulation_files simulation.example",
    "datasets.frame": "tables.dataframe",
    "datasets.holidays": "tables.holidays",
    "datasets.layout": "tables.schema tables.series_keys",
    "datasets.member": "tables.member",
    "datasets.numbers": "tables.numbers",
    "datasets.places": "tables.read",
    "datasets.series_rows": "tables.series_rows compat.python.tables",
    "datasets.survey": "tables.profile",
    "datasets.table_file": "tables.write",
    "datasets.text_table": "tables.delimited compat.python.tables",
    "datasets.times": "tables.times",
    "datasets.unusual": "tables.outliers",
    "datasets.writing": "tables.dialect compat.python.tables",
    "evaluation.attack_study.catalogue": "evaluation.attacks.catalogue",
    "evaluation.attack_study.nodes": "evaluation.attacks.scenarios",
    "evaluation.attack_study.others": "evaluation.attacks.baselines evaluation.attacks.accuracy",
    "evaluation.attack_study.parts": "evaluation.attacks.trials",
    "evaluation.attack_study.play": "evaluation.attacks.runs evaluation.attacks.catalogue",
    "evaluation.attack_study.plots": "evaluation.attacks.plots",
    "evaluation.attack_study.summary": "evaluation.attacks.summary",
    "evaluation.attack_study.target": "evaluation.attacks.target",
    "exchange.ahead": "exchange.direct",
    "exchange.claiming": "exchange.random_effects",
    "fusion": "forecasting.personalisation",
    "fusion.bands": "compat.python.forecasting forecasting.intervals",
    "fusion.paths": "forecasting.multistep",
    "fusion.personal": "forecasting.personalisation",
    "fusion.recent_errors": "forecasting.residuals",
    "models.pretrained": "models.chronos",
    "node.added_models": "forecasting.plugins forecasting.ensemble",
    "node.chain_copy": "runtime.chain_replica",
    "node.federation_file": "membership.federation_file",
    "node.forecast_table": "forecasting.frame",
    "node.forecasting": (
        "compat.python.forecasting forecasting.forecaster forecasting.autoregression training.local"
    ),
    "node.forecasts": (
        "forecasting.predict forecasting.one_series forecasting.result forecasting.diagnostics "
        "forecasting.intervals"
    ),
    "node.founding": "",
    "node.founding.changes": "membership.epochs",
    "node.founding.decisions": "membership.settings",
    "node.founding.file": "membership.settings_file",
    "node.founding.guest": "membership.join_client",
    "node.founding.guests": "membership.invitees",
    "node.founding.host": "membership.join_server",
    "node.founding.invitation": "membership.invitation",
    "node.founding.logarithm": "membership.log_transform",
    "node.gaps": "exchange.imputation",
    "node.kept_forecasts": "forecasting.accuracy",
    "node.known_ahead": "exchange.future_covariates",
    "node.member": "runtime.member",
    "node.moved": "forecasting.diagnostics",
    "node.news": "node.round_trigger",
    "node.notebook": "node.evidence_pool",
    "node.own_rows": "node.local_data training.local training.reading",
    "node.pretrained": "forecasting.zero_shot",
    "node.series_behind": "node.min_cohort",
    "node.short_series": "compat.python.forecasting forecasting.cold_start",
    "node.terms": "membership.defaults series.frequency exchange.features",
    "node.walk": (
        "training.update training.local training.scoring protocol.commitment "
        "protocol.manifest protocol.model forecasting.personalisation compat.python.node"
    ),
    "simulation.own_chain": "runtime.devnet",
    "simulation.picture": "simulation.plots",
    "simulation.rivals": "simulation.baselines",
    "simulation.worth": "simulation.comparison",
}
"""For each released module below `ledgerfed`, the modules that have its names today."""
_ROOT: Final = "ledgerfed."


def spec_of(name: str) -> ModuleSpec | None:
    """Return how to import the module with this full name; None if no release had it."""
    short = name.removeprefix(_ROOT)
    if short not in MOVED:
        return None
    return ModuleSpec(name, _View(), is_package=any(other.startswith(f"{short}.") for other in MOVED))


class _View(Loader):
    def exec_module(self, module: ModuleType) -> None:
        """Let the module look each name up in today's modules."""
        homes = [_ROOT + home for home in MOVED[module.__name__.removeprefix(_ROOT)].split()]
        vars(module)["__getattr__"] = partial(_find, module.__name__, homes)
        if homes:
            instead = ", ".join(home for home in homes if not home.startswith(f"{_ROOT}compat"))
            said = f"{module.__name__} is deprecated and keeps working; use {instead}"
            warnings.warn(said, FutureWarning, stacklevel=2)


def _find(module: str, homes: list[str], name: str) -> Any:
    if name == "__all__":
        return sorted({found for home in homes for found in vars(import_module(home)) if found[0] != "_"})
    if not name.startswith("__"):
        for home in map(import_module, homes):
            if hasattr(home, name):
                return getattr(home, name)
    raise AttributeError(f"module {module!r} has no attribute {name!r}")
