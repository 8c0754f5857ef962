"""What a risk study's page says of its model's validation, and the form that proposes one."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from fastapi import Request

from ledgerfed.audit.model_validations import last_fit
from ledgerfed.display.wording import compose, error_wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.naming_consent import WHAT_NAMING_OPENS
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.task import RISK
from ledgerfed.store.study_folders import consortium_home
from ledgerfed_api.access import person_of
from ledgerfed_api.pages.answering import may_answer
from ledgerfed_api.site.study_directory import ListedStudy
from ledgerfed_api.validations import validations_for


def validation_context(request: Request, study: ListedStudy) -> dict[str, Any]:
    """Return the `validations` of a study that has a risk model here, and a custodian's form for another."""
    context: dict[str, Any] = {"validations": None, "validation_form": None, "validation_trouble": ""}
    if study.config is None or study.config.task_name != RISK:
        return context
    folder, setup = study.summary.folder, request.app.state.setup
    try:
        fitted = last_fit(task_for(study.config).kept_manifests(folder))
    except LedgerFedError as error:
        why = "the model cannot be read"
        if person_of(request).sees_own:
            why = error_wording(error, why)
        trouble = compose("It is not known whether the model is validated: {}.", why)
        return context | {"validation_trouble": trouble}
    if fitted is None or fitted.fit is None:
        return context
    context["validations"] = validations_for(request, folder, fitted)
    if fitted.fit.converged and may_answer(request):
        from ledgerfed.sdk.validation_proposal import free_name  # it loads the task statistics

        context["validation_form"] = {
            "name": free_name(consortium_home(folder), study.summary.name),
            "model": to_hex(fitted.model),
            "data_sets": [] if setup is None else sorted(setup.data),
            **_listed_columns(consortium_home(folder), study.summary.name),
            "naming_offer": WHAT_NAMING_OPENS,
        }
    return context


def _listed_columns(home: Path, study: str) -> dict[str, Any]:
    """Return the data set with which the site has trained, and what its codebook offers for a validation."""
    from ledgerfed.sdk.codebook.entries import ColumnKind
    from ledgerfed.sdk.datasets import SiteData
    from ledgerfed.sdk.drafting.earlier_study import data_set_used

    data = SiteData.all(home).get(data_set_used(home, study))
    codebook = None if data is None else data.codebook()
    entries = codebook.listed() if codebook else ()
    return {
        "trained_with": data.name if data and codebook else "",
        "groups": [entry for entry in entries if entry.kind is ColumnKind.CATEGORY],
        "scores": [entry for entry in entries if entry.kind is ColumnKind.NUMBER],
    }
