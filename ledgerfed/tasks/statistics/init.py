"""Proposes a study's settings: the plan of a file, or a template with the founder's column names."""

from __future__ import annotations

import tomllib
from collections.abc import Iterator, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.dates.named_format import times_in
from ledgerfed.data.tables.read import read_table
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.table import Kind, Table
from ledgerfed.display.notes import kind_of
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.files import read_toml
from ledgerfed.membership.modality_tables import ModalitySettings
from ledgerfed.membership.naming_consent import NAMED
from ledgerfed.membership.secure_settings import promises
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.storage.directory import BLOCK_SECONDS
from ledgerfed.node.runtime.summing import SummingTask
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.tasks.statistics.plans.plan_file import KEYS, WrittenPlan, require_known_keys
from ledgerfed.tasks.statistics.plans.successor import as_written, with_changes
from ledgerfed.tasks.statistics.settings import StatisticsSettings, analysis_in_words, disclosure_in_words
from ledgerfed.tasks.statistics.site_file import SiteSettings, read_rows
from ledgerfed.tasks.statistics.snapshot import require_only_table

PLAN: Final = "plan"
"""The `--option` of `init` that names a file with a plan."""
_SUBJECT: Final = "patients cohort study trial"
"""Words in a table's name that do not say whose it is."""


def propose(request: Request, earlier: StatisticsSettings | None = None) -> Proposal:
    """Return settings that hold none of the founder's values; a successor's plan changes the `earlier` one.

    Raises:
        LedgerFedError: an option has no use, the plan has a mistake, or the table does not fit it.
    """
    # 1. The options and the table.
    options = dict(request.client.options)
    require_known_keys(options, (PLAN, *SummingTask.OPTIONS, NAMED), "option of a study")
    plan_file = options.pop(PLAN, None)
    request = replace(request, client=replace(request.client, options=options))
    needs_template = plan_file is None and earlier is None
    # Whether further tables have a use depends on the plan, so with a plan step 4 checks them.
    if needs_template or not request.source.place:
        require_only_table(request.source, request.modalities, request.client)
    if not request.source.place:
        raise ConfigurationError("name your table, as in `ledgerfed init patients.csv --task statistics`")
    settings = earlier or StatisticsSettings(
        name=request.name or "study", members=request.members, privacy=request.privacy
    )

    # 2. Without a plan, the founder gets a template to fill in.
    if needs_template:
        source = request.source
        with times_in(source.time_format):
            table = read_table(source.place, source.query, sheet=source.sheet, timed=False)
        template = WrittenPlan(offered=_list_offered_columns(table, source), **request.options)
        return Proposal(
            request.founder(settings, subject=_SUBJECT, plan=template),
            # The template has only the columns' names, which a wrong encoding garbles.
            table_notes=[note for note in table.notes if kind_of(note) == "encoding"],
            choices=tuple(_explain_template(settings, request.file)),
        )

    # 3. The plan: the earlier one, that of the file, or the earlier one with the file's changes.
    before = None if earlier is None else as_written(earlier.require_plan())
    if plan_file is None and before is not None:
        written = replace(before, **request.options)
        plan = written.finished()
    else:
        written, plan = _read_plan(Path(str(plan_file)), before, request.options)

    # 4. The founder's own data must fit it.
    require_only_table(request.source, request.modalities, request.client, plan)
    settings = replace(settings, plan=plan)
    modalities = {name: ModalitySettings(place) for name, place in request.modalities.items()}
    return Proposal(
        request.founder(settings, subject=_SUBJECT, plan=written, modalities=modalities),
        table_notes=read_rows(request.source, plan).notes if plan.risk_model is None else (),
        choices=(
            *map(analysis_in_words, plan.analyses),
            *disclosure_in_words(plan),
            f"privacy is {'; '.join(promises(settings.configuration(settings.members, BLOCK_SECONDS)))}",
        ),
    )


def _read_plan(
    path: Path, before: WrittenPlan | None, chosen: Mapping[str, Any]
) -> tuple[WrittenPlan, AnalysisPlan]:
    document = read_toml(path, f"correct --option {PLAN}=FILE, or leave it out to get a template")
    try:
        return _make_plan(document, before, chosen)
    except InvalidValueError as error:
        raise ConfigurationError(f"{path}: {error}") from error


def drafted_plan(text: str, earlier: StatisticsSettings | None, chosen: Mapping[str, Any]) -> AnalysisPlan:
    """Return the plan that `propose` makes of a file with this text; InvalidValueError: it has a mistake."""
    try:
        document = tomllib.loads(text)
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        raise InvalidValueError(f"the plan is no TOML: {error}; correct it") from error
    before = None if earlier is None else as_written(earlier.require_plan())
    _, plan = _make_plan(document, before, chosen)
    return plan


def _make_plan(
    document: dict[str, Any], before: WrittenPlan | None, chosen: Mapping[str, Any]
) -> tuple[WrittenPlan, AnalysisPlan]:
    task = document.pop("task", STATISTICS)
    if task != STATISTICS:
        raise InvalidValueError(f'the plan has task = {task!r:.80}; write "{STATISTICS}", or leave it out')
    written = WrittenPlan.taken_from(document) if before is None else with_changes(before, document)
    require_known_keys(document, KEYS, "part of a plan")  # the line above has removed the keys that it knows
    written = replace(written, **chosen)
    return written, written.finished()


def _list_offered_columns(table: Table, source: Source) -> dict[str, str]:
    """Return the columns of numbers and texts, each with the key that its entry is likely to need."""
    keys = dict.fromkeys(table.of(Kind.NUMBER), "range") | dict.fromkeys(table.of(Kind.TEXT), "levels")
    settings = SiteSettings.beside(source.place, source.mapping).columns
    listed = [name for name, setting in settings.items() if setting.listed]
    return {name: keys[name] for name in listed or table.columns if name in keys}


def _explain_template(settings: StatisticsSettings, file: Path) -> Iterator[str]:
    yield (
        f"the plan is yours to write: fill in the two places marked FILL IN at the end of {file}, and check "
        "it with `ledgerfed config show`"
    )
    yield "the file has the names of your columns, and none of your values"
    if settings.privacy is None:
        yield f"privacy is open: every site's own figures are public. With {SECURE_SUM}, only totals are"
    else:
        yield f"privacy is {SECURE_SUM}: only totals over all members are opened"
