"""Keeps released Python names at the paths where programs import them, and their calls working.

Rules:
- a package's `__init__`, or a module that lost names, ends with `keep_released(__name__)`;
- a name in `NAMES` is loaded when it is used, and is today's own object wherever that takes the old calls;
- a class whose values today's code returns gets its old members in place (`calls.amends`), so that
  `isinstance` and equality hold; only a call in an old spelling warns.
"""

from __future__ import annotations

import sys
from functools import partial
from importlib import import_module
from operator import attrgetter
from typing import Any, Final

NAMES: Final[dict[str, dict[str, str]]] = {
    "audit": {
        "audit.bundle": "write_bundle",
        "audit.history": "ChainHead",
        "audit.report": "Status StepResult EpochSummary RoundSummary",
        "audit.trust": "TrustInputs",
        "compat.python.audit": (
            "AuditReport Certificate DisputeSummary FederationHistory read_bundle verify_bundle"
        ),
    },
    "cli.join": {"runtime.partner": "ASK_SECONDS"},
    "cli.init": {
        "membership.first_settings": "COMMON FEWEST_PEOPLE PEOPLE decide horizon",
        "series.frequency": "DAY WEEK",
    },
    "cli.config": {"runtime.owner": "owned"},
    "cli.audit": {"runtime.audit_export": "read_directory"},
    "datasets": {
        "compat.python.datasets": "TRANSIT_EVENTS_BASIS load_transit",
        "datasets.health": "load_health_patients load_health_wards",
        "datasets.industry": "load_industry",
        "datasets.transit": "TRANSIT_BASIS",
    },
    "exchange": {
        "exchange.basis": "AGE ANY HELD OBSERVED STANDARD ChannelTerm fourier masked",
        "exchange.information": "RIDGE",
    },
    "ledger": {
        "compat.python.deployment": "deploy",
        "compat.python.gateway": "LedgerGateway Terms",
        "ledger.artifact": "Artifact round_ledger",
        "ledger.calls": "TransactionKind",
        "ledger.challenges": "BrokenReceipt Challenge DoubledIndex TwoCertificates TwoStatements WrongMedian",
        "ledger.deployment": "Deployment",
        "ledger.keys": "DEMO_CHAIN_IDS DemoSigner LocalSigner Signer demo_key read_keystore write_keystore",
        "ledger.outbox": "Outbox",
        "ledger.transactions": "MinedTransaction",
        "ledger.views": "NOBODY LedgerState Notice RegisteredNode",
        "outbox": "OutboxEntry OutboxRow=OutboxEntry OutboxState OutboxStore",
        "replay.events": "BlockHeader",
    },
    "membership.epochs": {"compat.python.seating": "Seating with_members"},
    "membership.owner_limits": {"compat.python.membership": "imposed"},
    "models": {"models.family": "Iterated family_names"},
    "network": {"compat.python.network": "Fault deliver"},
    "node.context": {
        "node.fetching": "MAX_FETCHED_BYTES",
        "node.reporting": "EVER",
        "node.signing": "SilentError",
    },
    "node.trainer": {"training.update": "TrainingContext UpdateMaker honest_update"},
    "observer": {"observer.finality": "parse_finality=Finality.from_text"},
    "series": {
        "series.panel": "AlignedModality=Modality AlignedPanel=Panel Modality",
        "series.standardise": "TARGET channel_column",
    },
}
"""For each module, where its released names are today; `old=new` where a name has changed."""
AMENDED: Final = ("consensus", "exchange", "network", "node", "series")
"""The packages that still export a name whose calls have changed; each has a module of its name here."""


def keep(package: str) -> None:
    """Give a package that is being imported its released names."""
    short = package.removeprefix("ledgerfed.")
    if short in NAMES:
        namespace, homes = vars(sys.modules[package]), _homes(short)
        namespace["__getattr__"] = partial(_find, namespace, homes)
        public = namespace.get("__all__", () if "__path__" in namespace else filter(_is_public, namespace))
        namespace["__all__"] = sorted({*public, *homes})
    if short in AMENDED:
        import_module(f"{__name__}.{short}")


def _is_public(name: str) -> bool:
    return not name.startswith("_")


def _homes(module: str) -> dict[str, tuple[str, str]]:
    """Return today's module and name for each released name of a module."""
    entries = (
        (home, *name.partition("=")) for home, names in NAMES[module].items() for name in names.split()
    )
    return {old: (home, new or old) for home, old, _, new in entries}


def _find(namespace: dict[str, Any], homes: dict[str, tuple[str, str]], name: str) -> Any:
    if name not in homes:
        raise AttributeError(f"module {namespace['__name__']!r} has no attribute {name!r}")
    module, today = homes[name]
    return attrgetter(today)(import_module(f"ledgerfed.{module}"))
