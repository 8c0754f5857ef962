"""Writes a form's choices as a statistics plan."""

from __future__ import annotations

import tomllib
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import count
from typing import Any, Final

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import MAX_MIN_CELL, MMRM, ROUND_TO
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import Codebook
from ledgerfed.sdk.drafting.analysis_writing import (
    AnalysisWriter,
    chosen_columns,
    used_columns,
    write_conditions,
)
from ledgerfed.sdk.drafting.answers import FormError, Mistakes, read_whole_number
from ledgerfed.sdk.drafting.choices import AnalysisChoices, Column, ColumnChoices, PlanChoices
from ledgerfed.sdk.drafting.columns import Columns, find_column, offered_columns, write_column
from ledgerfed.sdk.drafting.plan_faults import excluded_references, locate_faults, plain_words
from ledgerfed.sdk.drafting.questions import (
    CLUSTERED,
    CONTROLS,
    COUNTED,
    ID_COLUMN,
    JOINED,
    KEEP,
    KEEP_PATIENTS,
    METHODS,
    ROWS,
)
from ledgerfed.sdk.drafts import FieldError
from ledgerfed.tasks.statistics.codebook import uses_in
from ledgerfed.tasks.statistics.plans.derived_columns import with_sources
from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.plans.successor import with_changes

PLAN: Final = "plan"
_LEAST_OF_CONTROLS: Final = {"round_to": 1, "min_sites": 2}


def write_plan(
    plan: PlanChoices, codebook: Codebook | None, earlier: WrittenPlan | None = None
) -> dict[str, Any]:
    """Return the TOML document of a plan, or of the changes to an `earlier` one.

    Raises:
        FormError: the choices give no valid plan.
    """
    mistakes, columns = Mistakes(), offered_columns(codebook, plan.defined)
    if not plan.analyses and earlier is None:
        mistakes.add(FieldError("Add at least one analysis.", PLAN, "analyses"))
    taken = [entry["name"] for entry in earlier.analysis] if earlier else []
    entries: list[dict[str, Any]] = []
    for index, name in enumerate(name_analyses(plan.analyses, taken)):
        place = (PLAN, "analyses", str(index))
        if any(entry["name"] == name for entry in entries):
            mistakes.add(FieldError("Another analysis has this name.", *place, "name"))
        entries.append(
            {"name": name, **AnalysisWriter(plan.analyses[index], columns, mistakes, place).entry()}
        )

    document = _write_controls(plan, columns, mistakes, earlier or WrittenPlan())
    has_visits = any(entry.get("kind") == MMRM for entry in entries)
    if has_visits and plan.rows != CLUSTERED and not (earlier and earlier.cluster_col):
        message = f"Repeated measures need each visit's row. Choose “{ROWS.options[CLUSTERED]}”."
        mistakes.add(FieldError(message, PLAN, ROWS.key))
    used = {column.name for column in columns_in_use(plan, columns)}
    written = _write_columns(plan, [columns[name] for name in columns if name in used], mistakes)
    mistakes.raise_any()

    indicators = {name for entry in entries for name in uses_in(entry)} - used
    written |= _write_columns(plan, [columns[name] for name in columns if name in indicators], mistakes)
    document |= {"columns": written, "analysis": entries}
    if plan.risk_model:
        document["risk_model"] = read_document(plan.risk_model)
    _require_valid(document, plan, columns, earlier)
    return {key: value for key, value in document.items() if key not in ("columns", "analysis") or value}


def columns_in_use(plan: PlanChoices, columns: Columns) -> list[Column]:
    """Return the columns that the choices name so far, and those from which these are derived."""
    names = [*chosen_columns(plan.subset), *(name for own in plan.analyses for name in used_columns(own))]
    used = with_sources(names, {column.name: column.expression or None for column in columns.values()})
    return [column for column in columns.values() if column.name in used]


def name_analyses(analyses: Sequence[AnalysisChoices], taken: Collection[str] = ()) -> Iterator[str]:
    """Yield each analysis's name; one without gets its method's, numbered if that is `taken` or typed."""
    names = {*taken, *(analysis.name for analysis in analyses)}
    for analysis in analyses:
        title = METHODS[analysis.method].title
        numbered = (title if number == 1 else f"{title} ({number})" for number in count(1))
        name = analysis.name or next(name for name in numbered if name not in names)
        names.add(name)
        yield name


def read_document(text: str) -> dict[str, Any]:
    """Return a plan's TOML document; InvalidValueError: the text is none, or is for another task."""
    try:
        document = tomllib.loads(text)
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        raise InvalidValueError(f"this is no plan's file: {error}") from error
    if document.pop("task", STATISTICS) != STATISTICS:
        raise InvalidValueError("this file is for another task than statistics")
    return document


def merge_plan(document: dict[str, Any], earlier: WrittenPlan | None) -> WrittenPlan:
    """Return the whole plan that a document gives; InvalidValueError: a part is misplaced."""
    return (
        WrittenPlan.taken_from(dict(document)) if earlier is None else with_changes(earlier, dict(document))
    )


def _write_columns(plan: PlanChoices, columns: Iterable[Column], mistakes: Mistakes) -> dict[str, Any]:
    entries = {}
    for column in columns:
        chosen = plan.columns.get(column.name, ColumnChoices())
        with mistakes.noting():
            entries[column.name] = write_column(column, chosen, PLAN, "columns", column.name)
    return entries


def _write_controls(
    plan: PlanChoices, columns: Columns, mistakes: Mistakes, usual: WrittenPlan
) -> dict[str, Any]:
    """Return what holds for all analyses, where the choices say so; the rest stays as is `usual`."""
    controls: dict[str, Any] = {}
    for key in (question.key for question in CONTROLS if plan.controls.get(question.key)):
        least, place = _LEAST_OF_CONTROLS.get(key, 0), (PLAN, "controls", key)
        with mistakes.noting():
            controls[key] = read_whole_number(plan.controls[key], least, MAX_MIN_CELL, *place)
    least_rounding = min(controls.get("min_cell", usual.min_cell), ROUND_TO)
    if controls.get("round_to", usual.round_to) < least_rounding:
        message = f"Give {least_rounding} or more. With less, a redacted count follows from the others."
        mistakes.add(FieldError(message, PLAN, "controls", "round_to"))
    if chosen := plan.controls.get(KEEP_PATIENTS.key):
        controls[KEEP_PATIENTS.key] = chosen == KEEP
        if chosen not in KEEP_PATIENTS.options:
            mistakes.add(FieldError("Choose one of the options.", PLAN, "controls", KEEP_PATIENTS.key))
    if plan.subset:
        controls["subset"] = write_conditions(plan.subset, columns, mistakes, PLAN, "subset")

    with mistakes.noting():
        if plan.rows in (JOINED, CLUSTERED):
            if not plan.id_col:
                message = "Choose the column of the patients' ids."
                if not any(map(ID_COLUMN.takes, columns.values())):
                    message += " None is offered until a custodian lists it in the data set's codebook."
                raise FieldError(message, PLAN, "id_col")
            key = "id_col" if plan.rows == JOINED else "cluster_col"
            controls[key] = find_column(columns, plan.id_col, PLAN, "id_col").name
        elif plan.rows == COUNTED:
            controls["id_col"] = ""
    if plan.rows != CLUSTERED:
        with mistakes.noting():
            if plan.visit_col:
                controls["visit_col"] = find_column(columns, plan.visit_col, PLAN, "visit_col").name
        if plan.visit:
            controls["visit"] = plan.visit
    return controls


def _require_valid(
    document: dict[str, Any], plan: PlanChoices, columns: Columns, earlier: WrittenPlan | None
) -> None:
    whole = merge_plan(document, earlier)
    own = replace(whole, analysis=document["analysis"], risk_model=None)
    try:
        whole.finished()
    except InvalidValueError as error:
        faults = locate_faults(plan, columns, own) or [
            FieldError(plain_words(error, columns), PLAN, "analyses")
        ]
        raise FormError(faults) from error
    if faults := excluded_references(plan, own):
        raise FormError(faults)
