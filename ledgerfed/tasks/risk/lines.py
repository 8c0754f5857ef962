"""The lines of `federation.toml` that only the founder of a risk federation has."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.founder_file import (
    MIN_CASES,
    FounderFile,
    Lines,
    declared_lines,
    privacy_lines,
    setting_lines,
    template_of,
)
from ledgerfed.membership.modality_tables import spelled
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.task import RISK
from ledgerfed.tasks.risk.options import OF_OPEN_UPDATES, ONE_PASS, ForPartners, HiddenFit, RiskPlan
from ledgerfed.tasks.risk.settings import RiskDecisions

_TARGET: Final = "target = {}  # the column of outcomes, 0 or 1\n"
_UNITS: Final = """\
# Members share units: the centre and scale of each feature in YOUR files. They become public with the rules;
# `ledgerfed config show` lists them. Allow that here, or give each modality units = {"age" = [60, 15]}.
"""
_RANGES: Final = """\
# Members share units. false: only coarse ranges of the features in YOUR files become public, as listed by
# `ledgerfed config show`. true: their centres and scales do.
"""
_SIZES: Final = """\
cases = {cases}  # about how many a member has, for the bounds of an update; "auto": yours, to a power of two
patients = {patients}  # the same, of subjects; both numbers become public
"""


def risk_lines(decisions: RiskDecisions, plan: RiskPlan) -> Lines:
    """Return the lines of a new file."""
    privacy, task = decisions.privacy, f'task = "{RISK}"\n'
    of_model = [name for name in field_names(RiskPlan) if name not in (*OF_OPEN_UPDATES, "publish_units")]
    if privacy is None:
        return Lines(
            model=task + _model_text(decisions, plan, of_model, _UNITS),
            least=declared_lines(plan, *OF_OPEN_UPDATES),
            privacy=privacy_lines(privacy),
        )
    fit = declared_lines(HiddenFit(fit=decisions.fit or ONE_PASS), "fit")
    of_sums = fit + MIN_CASES + template_of(HiddenFit, "batches") + _SIZES
    return Lines(
        model=task + _model_text(decisions, plan, of_model, _RANGES),
        privacy=privacy_lines(
            privacy, of_sums if privacy.epsilon is None else template_of(HiddenFit, "epsilon", "delta")
        ),
    )


def cases_text(decisions: RiskDecisions, plan: RiskPlan) -> str:
    """Return the lines on outcomes and shared units, without those of the linear model."""
    return _model_text(decisions, plan, ("horizon", "every"), _UNITS)


def _model_text(decisions: RiskDecisions, plan: RiskPlan, names: Sequence[str], on_units: str) -> str:
    units = on_units + setting_lines({"publish_units": plan.publish_units})
    told = ForPartners(decisions.outcome_event or "", decisions.measured_in or ())
    if named := [name for name in field_names(ForPartners) if getattr(told, name)]:
        units += declared_lines(told, *named)
    return _TARGET.format(spelled(decisions.target)) + declared_lines(plan, *names) + units


def read_decisions(file: FounderFile) -> tuple[RiskDecisions, RiskPlan]:
    """Return the decisions in a founder's file, without its privacy, and the plan.

    Raises:
        InvalidValueError: a key is wrong.
    """
    document = dict(file.shared)
    plan = RiskPlan.taken_from(document)
    if not file.modalities:
        raise InvalidValueError('a risk model needs a modality, such as [modalities.labs] data = "labs.csv"')
    if "basis" in document:
        raise InvalidValueError("basis is no setting: it follows from the modalities; remove it")
    if "stated_cases" in document:
        raise InvalidValueError("stated_cases is no setting: it follows from the founder's cases; remove it")
    if "rules" in document:
        raise InvalidValueError("rules is no setting: a new federation has the newest; remove it")
    return RiskDecisions.from_document({"task": RISK, "target": "y"} | document), plan
