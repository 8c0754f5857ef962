"""What every page of a federation shows, and which pages it has: all follows from its configuration."""

from __future__ import annotations

from typing import Any

from ledgerfed.audit.claims import plug_in_note
from ledgerfed.audit.networks import Design
from ledgerfed.errors import NewerVersionError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.task import CONSORTIUM, FORECAST, RISK
from ledgerfed.report.risk_sections import predicted
from ledgerfed.results.risk.figures import NO_DEVICE
from ledgerfed.results.sums import given_up_words, reputation_words, verified_words
from ledgerfed.tasks.products import product_of


def frame_of(config: FederationConfig | None, contract: str) -> dict[str, Any]:
    """Return the values of frame.html; `config` is None while it is not here."""
    return {
        "federation": config.name if config else "A federation" if contract else "ledgerfed",
        "contract": contract,
        "consortium": config is not None and config.task_name == CONSORTIUM,
        "risk_of": predicted(config.risk) if config and config.task_name == RISK and config.risk else None,
        "risk_basis": config.risk if config else None,
        "trains": Design((config,)).subject if config and config.network else None,
        "earns": config is not None and config.gates.step_memory > 0,
        "plug_in": config.plug_in if config else None,
        "plug_in_note": plug_in_note(config),
        "forecasts": has_forecasts(config),
        "no_device": NO_DEVICE,
        "hidden": config is not None and config.privacy is not None,
        "by_descent": config is not None and config.has_descent,
        "planned": config is not None and config.plan is not None,
        "by_messages": config is not None and config.message_plan is not None,
        "of_sums": {
            "verified": verified_words(config),
            "reputation": reputation_words(config),
            "given_up": given_up_words(config),
        },
    }


def has_forecasts(config: FederationConfig | None) -> bool:
    """Return whether members get forecasts; those of a later release's model cannot be shown."""
    try:
        return config is None or (config.plug_in is None and product_of(config) == FORECAST)
    except NewerVersionError:
        return False
