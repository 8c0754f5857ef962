"""Checks that a study ran as its members approved it: a part of step 19 of an audit.

The signed proposal of a study (`protocol.charter`) has its *settings* as JSON. The study's task, such as
forecasting, turns those into the *configuration* under which its rounds are decided. The configuration's
basis is then a plan of analyses, a model's features, or a network's layout. An audit loads no task's code, so
it compares only what both documents state:

1. Updates are hidden by secure aggregation if, and only if, the settings say so, and with the settings'
   epsilon and delta of differential privacy.
2. The settings of statistics, risks and networks hold the whole basis. Only a risk model's may grow, by the
   rules (`protocol.risk.rule`) which members have added with their approvals.
3. Those of a forecast hold its target, its encoders and `min_series`, the fewest series behind an update.
   They name every column that the model reads.
4. Where rounds carry messages in place of updates, their plan declares the epsilon and delta of the settings.

What else a task of messages or a plug-in makes of its settings is not known, and not checked.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from ledgerfed.errors import VerificationError
from ledgerfed.protocol.canonical import canonical_json, parse_canonical
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import NETWORK
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.rule import Rule
from ledgerfed.protocol.task import FORECAST, RISK, STATISTICS, TRANSFORMER

_BASIS_KEY: Final = {STATISTICS: "plan", RISK: "basis", NETWORK: "basis", TRANSFORMER: "basis"}
"""The key under which the settings hold the whole basis, by task."""
_PUBLIC_HOLIDAY: Final = "public holiday"
"""The one input of a forecast that is no column of a member's table, so the settings do not list it."""


def require_as_approved(
    proposal: StudyProposal, config: FederationConfig, rules: Sequence[Sequence[Rule]] = ()
) -> None:
    """Raise VerificationError unless a study's first configuration passes checks 1 to 4.

    Args:
        proposal: what the members have approved.
        config: the configuration with which the study began.
        rules: for each approval, the rules that it adds to a risk model.
    """
    settings = parse_canonical(proposal.settings.encode("utf-8", "replace"))
    try:
        if config.task_name == RISK and any(rules):
            basis = RiskBasis.from_document(settings["basis"]).with_further_rules(rules)
            settings = settings | {"basis": basis.document()}
        has_approved_privacy = _matches_privacy(settings.get("privacy"), config)
        has_approved_plan = _matches_plan(settings, config)
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise VerificationError(f"the approved settings of {proposal.name!r} are malformed") from error

    differences = []
    if not has_approved_plan:
        differences.append("plan")
    if not has_approved_privacy:
        differences.append("privacy mode")
    if differences:
        raise VerificationError(
            f"{proposal.name!r} ran with another {' and '.join(differences)} than its members approved"
        )


def _matches_privacy(approved: Mapping[str, Any] | None, config: FederationConfig) -> bool:
    """Return whether check 1 holds. On either side, None stands for open updates."""
    if approved is None or config.privacy is None:
        return approved is None and config.privacy is None
    noise = config.privacy.noise
    if noise is None:
        return approved.get("epsilon") is None
    # Settings may leave delta open. They must state epsilon: 0 stands in for none, and equals no noise's.
    epsilon = float(approved.get("epsilon") or 0)
    delta = float(approved.get("delta") or noise.delta)
    return (epsilon, delta) == (float(noise.epsilon), float(noise.delta))


def _matches_plan(settings: Mapping[str, Any], config: FederationConfig) -> bool:
    """Return whether that one of checks 2 to 4 holds which applies to the task; True if none does."""
    if (plan := config.message_plan) is not None:
        return (settings.get("epsilon"), settings.get("delta")) == (plan.epsilon, plan.delta)
    if config.task_name in _BASIS_KEY:
        return canonical_json(settings[_BASIS_KEY[config.task_name]]) == config.basis
    if config.task_name == FORECAST:
        return _matches_forecast(settings, config)
    return True


def _matches_forecast(settings: Mapping[str, Any], config: FederationConfig) -> bool:
    """Return whether check 3 holds."""
    basis = parse_canonical(config.basis)
    # `columns` and `flags` are covariates that are known ahead, `observed` ones only up to the present.
    approved_columns = {*settings["columns"], *settings["flags"], _PUBLIC_HOLIDAY}
    approved_columns |= {covariate["column"] for covariate in settings.get("observed", ())}
    # The basis calls an input a channel, and lists the terms of the regression that read some.
    read_columns = {name for term in basis["channels"] for name in term["channels"]}

    configured = basis["target"]["name"], basis.get("encodings", []), config.min_series
    approved = settings["target"], settings.get("encodings", []), settings["min_series"]
    return configured == approved and read_columns <= approved_columns
