"""An earlier study as a draft would have it, to be copied or extended."""

from __future__ import annotations

import tomllib
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.modalities.durations import length_text
from ledgerfed.data.modalities.encoder import Clock
from ledgerfed.data.modalities.reading.column_settings import column_settings
from ledgerfed.data.series.frequency import Rule
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.files import read_toml
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.options import settings_of as declared_settings
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook
from ledgerfed.sdk.drafting.choices import TaskChoices
from ledgerfed.sdk.drafting.plan_writing import read_document
from ledgerfed.sdk.drafting.task_settings import read_settings
from ledgerfed.sdk.drafts import TASKS, SavedDraft
from ledgerfed.sdk.own_files import inherited_files
from ledgerfed.store.site_record import entries
from ledgerfed.tasks.forecast.settings import Decisions
from ledgerfed.tasks.risk.model.cases.one_table import attributes_encoding
from ledgerfed.tasks.risk.options import ONE_PASS, RiskPlan
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.successor import as_written
from ledgerfed.tasks.statistics.settings import StatisticsSettings

_TIME: Final = "ds"
"""What a mapping calls the column of times."""


@dataclass(frozen=True, slots=True, kw_only=True)
class EarlierStudy:
    """A study's `plan` if it is one of statistics, and else the `settings` that all its members know.

    `own_roles` are the columns of time and series that this site has named for it, perhaps by their headings.
    """

    name: str
    purpose: str
    task: str
    plan: WrittenPlan | None
    settings: dict[str, Any]
    own_roles: dict[str, str]

    def document(self) -> dict[str, Any]:
        """Return the TOML document of its plan; an empty one for other tasks."""
        return {} if self.plan is None else tomllib.loads(self.plan.text())

    def listed_settings(self, codebook: Codebook | None) -> dict[str, Any]:
        """Return its settings, with those of this site's roles that researchers may see."""
        listed = codebook.listed() if codebook else ()
        names = {entry.column: entry.name for entry in listed} | {entry.name: entry.name for entry in listed}
        return self.settings | {
            role: names[column] for role, column in self.own_roles.items() if column in names
        }

    def task_choices(self, codebook: Codebook | None) -> TaskChoices:
        """Return the choices of a risk or forecast study."""
        return read_settings(self.task, self.listed_settings(codebook), "", codebook, TaskChoices())


def read_earlier_study(home: Path, name: str) -> EarlierStudy:
    """Return a study of the site; a LedgerFedError: there is none of this name that a form can draft."""
    proposal = StudyBook(home).named(name).proposal
    if proposal.task not in TASKS:
        raise InvalidValueError(f"{name!r} runs code, so IT proposes a study like it")
    decided, plan, settings, roles = settings_of(proposal), None, {}, {}
    if isinstance(decided, StatisticsSettings):
        plan = as_written(decided.require_plan())
    else:
        assert isinstance(decided, RiskDecisions | Decisions)
        settings = (
            _risk_settings(decided) if isinstance(decided, RiskDecisions) else _forecast_settings(decided)
        )
        source = inherited_files(home, name).source
        columns = {"time": source.time or _find_mapped_time(source), "series": source.series}
        roles = {role: column for role, column in columns.items() if column}
    return EarlierStudy(
        name=name, purpose=proposal.purpose, task=proposal.task, plan=plan, settings=settings, own_roles=roles
    )


def data_set_used(home: Path, name: str) -> str:
    """Return the data set with which this site has last signed for a study; empty if it has not."""
    signed = (entry for entry in reversed(entries(home)) if entry.get("study") == name and "rows" in entry)
    return next((str(entry.get("data", "")) for entry in signed), "")


def plan_document(draft: SavedDraft) -> dict[str, Any]:
    """Return the TOML document of a statistics draft, with its settings; InvalidValueError: it is no TOML."""
    document = read_document(draft.plan)
    return document | {
        key: list(value) if isinstance(value, tuple) else value for key, value in draft.options().items()
    }


def _find_mapped_time(source: Source) -> str | None:
    """Return the heading that the site's mapping makes the time, as it does for a follow-up with a unit."""
    if not source.mapping or not Path(source.mapping).is_file():
        return None
    document = read_toml(Path(source.mapping), "sign the study's mapping again")
    by_heading = column_settings(document.get(OUTCOMES, {}), source.mapping)
    return next((heading for heading, setting in by_heading.items() if setting.name == _TIME), None)


def _risk_settings(decided: RiskDecisions) -> dict[str, Any]:
    """Return what the proposer has chosen; what has followed from its rows is found anew."""
    basis, terms = decided.require_basis(), decided.privacy
    settings = {
        name: getattr(basis, name)
        for name, declared in declared_settings(RiskPlan).items()
        if getattr(basis, name, declared.default) != declared.default
    }
    if decided.chosen_min_units is None:
        del settings["min_units"]
    if basis.rules:
        settings["interactions"] = True
    if decided.fit == ONE_PASS:
        settings["fit"] = ONE_PASS
    if terms is not None:
        hidden = {"epsilon": terms.epsilon, "delta": terms.delta}
        settings |= {name: value for name, value in hidden.items() if value is not None}
    if (own := attributes_encoding(basis.encodings)) is not None:
        settings["predictors"] = [*own.settings["variables"]]
    return {"target": decided.target, **settings}


def _forecast_settings(decided: Decisions) -> dict[str, Any]:
    settings = {"target": decided.target, "horizon": decided.horizon, "unit": decided.unit}
    if decided.rule is Rule.SECONDS:  # other steps, such as months, have only a mean length
        settings["every"] = length_text(decided.every, Clock.DATES)
    if decided.min_series > 1:
        settings["min_series"] = decided.min_series
    return {name: value for name, value in settings.items() if value}
