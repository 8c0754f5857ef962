"""The choices of a risk or forecast study as a draft's settings, back, and in words.

Rules:
- a risk study names the predictors of its main table, and ignores those that it leaves out of further ones;
- a successor has the earlier study's predictors, unless it ignores them; so one that is unticked is ignored;
- a horizon on a column of numbers is in that column's unit, and one on dates names its unit.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ledgerfed.data.modalities.cases.later_columns import names_follow_up
from ledgerfed.data.tables.conditions.levels import are_numbers
from ledgerfed.protocol.task import FORECAST, RISK
from ledgerfed.sdk.codebook.entries import OUTCOMES, Codebook, ColumnKind, Entry
from ledgerfed.sdk.drafting.answers import Mistakes, number_text, read_number, read_whole_number
from ledgerfed.sdk.drafting.choices import Event, TaskChoices
from ledgerfed.sdk.drafting.columns import Columns, find_column, offered_columns
from ledgerfed.sdk.drafting.events import chosen_level
from ledgerfed.sdk.drafting.plan_words import Fact
from ledgerfed.sdk.drafting.questions import Ask, Question
from ledgerfed.sdk.drafting.task_questions import DURATION_UNITS, TASK_QUESTIONS
from ledgerfed.sdk.drafts import FieldError, offered_settings
from ledgerfed.tasks.risk.options import unit_key

_DURATION: Final = re.compile(r"([0-9.]+) ?([a-z ]*)")
_LARGEST: Final = 1_000_000


def setting_options(question: Question, columns: Columns) -> dict[str, str]:
    """Return the words for each value that a setting's list offers."""
    options = dict(question.options)
    if question.key == "regime":
        options |= {column.name: column.title for column in columns.values() if column.is_number}
    elif question.key == "family":
        from ledgerfed.tasks.forecast.families.registry import registry

        options |= {family.name: family.name.upper() for family in registry() if family.problem is None}
    return options


def further_tables(codebook: Codebook | None) -> list[str]:
    """Return the modalities of a data set that have a listed variable."""
    return [*dict.fromkeys(entry.table for entry in further_variables(codebook).values())]


def further_variables(codebook: Codebook | None) -> dict[str, Entry]:
    """Return the listed variables of a data set's modalities, each by its name as TABLE.NAME."""
    if codebook is None:
        return {}
    tables = dict.fromkeys(entry.table for entry in codebook.entries if entry.table != OUTCOMES)
    return {unit_key(table, entry.name): entry for table in tables for entry in codebook.variables(table)}


def write_settings(
    task: str, chosen: TaskChoices, codebook: Codebook | None, earlier: TaskChoices | None = None
) -> tuple[dict[str, Any], str]:
    """Return a draft's settings and its event; `earlier` are the choices of its predecessor.

    Raises:
        FormError: the choices have mistakes.
    """
    mistakes, columns, event = Mistakes(), offered_columns(codebook), ""
    settings: dict[str, Any] = {}
    roles = {"target": chosen.target.column, "series": chosen.series, "time": chosen.time}
    for role, name in roles.items():
        place = (task, "target", "column") if role == "target" else (task, role)
        with mistakes.noting():
            if role == "target" and not name:
                raise FieldError("Choose a column.", *place)
            if name in settings.values():
                raise FieldError("This column has another role already. Choose another.", *place)
            if name:
                is_inherited = role == "target" and earlier is not None and name == earlier.target.column
                is_looked_up = codebook is not None and not is_inherited
                settings[role] = find_column(columns, name, *place).name if is_looked_up else name

    target = columns.get(chosen.target.column)
    if task == RISK:
        with mistakes.noting():
            event = chosen_level(chosen.target, target, task, "target") if target and target.levels else ""
        with mistakes.noting():
            settings |= _write_predictors(chosen, codebook, earlier)
    elif target and target.unit:
        settings["unit"] = target.unit
    if chosen.horizon:
        with mistakes.noting():
            settings["horizon"] = _write_horizon(task, chosen, columns)
    elif task == RISK and earlier and earlier.horizon:
        settings["horizon"] = ""
    has_follow_up = task == RISK and chosen.time in columns and columns[chosen.time].is_number
    if has_follow_up and not chosen.horizon:
        mistakes.add(FieldError("Say within what time the event counts.", task, "horizon"))
    for question in TASK_QUESTIONS[task].settings:
        if text := chosen.settings.get(question.key):
            with mistakes.noting():
                settings[question.key] = _write_setting(task, question.key, text)
    mistakes.raise_any()
    return settings, event


def read_settings(
    task: str,
    settings: Mapping[str, Any],
    event: str,
    codebook: Codebook | None,
    earlier: TaskChoices | None = None,
) -> TaskChoices:
    """Return the choices of a draft's settings; what these leave open is as in the `earlier` study."""
    before, columns = earlier or TaskChoices(), offered_columns(codebook)
    rarer = {question.key for question in TASK_QUESTIONS[task].settings}
    chosen = replace(
        before,
        target=Event(str(settings.get("target", before.target.column)), event),
        series=str(settings.get("series", before.series)),
        time=str(settings.get("time", before.time)),
        settings={key: _setting_text(value) for key, value in settings.items() if key in rarer},
    )
    if "horizon" in settings:
        text = _setting_text(settings["horizon"])
        amount, unit = parts.groups() if (parts := _DURATION.fullmatch(text)) else (text, "")
        unit = f"{unit}s" if f"{unit}s" in DURATION_UNITS.values() else unit
        is_on_dates = chosen.time in columns and columns[chosen.time].kind is ColumnKind.DATE
        is_default = is_on_dates and unit == DURATION_UNITS[""]
        chosen = replace(chosen, horizon=amount, horizon_unit="" if is_default else unit)
    if task == FORECAST:
        target = columns.get(chosen.target.column)
        usual = ("unit", target.unit if target else "")  # it then follows a change of the target
        return replace(chosen, settings=dict(item for item in chosen.settings.items() if item != usual))

    named, categories = _names(settings.get("predictors", ())), _names(settings.get("categories", ()))
    ignored = _names(settings.get("ignore", ()))
    left_out = tuple(name for name in ignored if name in further_variables(codebook))
    if not (named or earlier) and (
        not further_tables(codebook) or len(ignored) > len(left_out) or categories
    ):
        offered, roles = (
            TASK_QUESTIONS[RISK].fields["predictors"],
            (chosen.target.column, chosen.series, chosen.time),
        )
        named = [
            column.name for column in columns.values() if offered.takes(column) and column.name not in roles
        ]
    predictors = dict.fromkeys(
        name for name in (*before.predictors, *named, *categories) if name not in ignored
    )
    numbers = (name for name in categories if name not in columns or columns[name].is_number)
    return replace(chosen, predictors=tuple(predictors), categories=tuple(numbers), left_out=left_out)


def describe_settings(
    task: str, settings: Mapping[str, Any], event: str, codebook: Codebook | None
) -> Iterator[Fact]:
    """Yield a draft's settings in words."""
    columns, questions = offered_columns(codebook), TASK_QUESTIONS[task]

    captions = {name: f"{entry.title} ({entry.table})" for name, entry in further_variables(codebook).items()}
    captions |= {name: column.caption for name, column in columns.items()}

    def titles(names: Iterable[str]) -> str:
        return "\n".join(captions.get(name, name) for name in names)

    for key, question in questions.fields.items():
        if key == "target":
            title = titles([str(settings[key])]) if key in settings else "Found in the data"
            yield question.label, f"{title} is “{event}”" if event else title
        elif key == "horizon" and settings.get(key):
            time = columns.get(str(settings.get("time")))
            unit = time.unit if task == RISK and time and time.is_number else ""
            yield question.label, f"{_setting_text(settings[key])} {unit}".strip()
        elif key == "categories":
            if numbers := [
                name
                for name in _names(settings.get(key, ()))
                if name not in columns or columns[name].is_number
            ]:
                yield question.label, titles(numbers)
        elif settings.get(key):
            yield (
                question.label,
                titles(_names(settings[key]) if question.ask is Ask.COLUMNS else [str(settings[key])]),
            )
    if settings.get("ignore"):
        yield "Not used", titles(_names(settings["ignore"]))
    if tables := further_tables(codebook):
        yield "Further tables", ", ".join(tables)
    for question in questions.settings:
        if question.key in settings:
            text = _setting_text(settings[question.key])
            yield question.label, setting_options(question, columns).get(text, text)


def _write_predictors(
    chosen: TaskChoices, codebook: Codebook | None, earlier: TaskChoices | None
) -> dict[str, Any]:
    columns, place = offered_columns(codebook), (RISK, "predictors")
    inherited = earlier.predictors if earlier else ()
    further = further_variables(codebook)
    for name in chosen.left_out:
        if name not in further:
            raise FieldError(f"The codebook no longer lists “{name}”. Untick it.", RISK, "left_out")
    if not chosen.predictors and not further.keys() - {*chosen.left_out}:
        raise FieldError("Tick at least one predictor.", *place)
    categories = []
    for name in chosen.predictors:
        title = columns[name].title if name in columns else name
        if name in (chosen.target.column, chosen.series, chosen.time):
            raise FieldError(f"“{title}” has another role already. Untick it.", *place)
        is_looked_up = codebook is not None and name not in inherited
        levels = find_column(columns, name, *place).levels if is_looked_up else ()
        # A tick vouches for a predictor, as --predictors does, but whoever ticks all has not meant that.
        if name not in inherited and not levels and (names_follow_up(name) or names_follow_up(title)):
            raise FieldError(
                f"“{title}” seems to be the follow-up time. Untick it, or make it the time.", *place
            )
        if (levels and are_numbers(levels)) or name in chosen.categories:
            categories.append(name)
    settings = {
        "predictors": [name for name in chosen.predictors if name not in inherited],
        "categories": categories,
        "ignore": [*(name for name in inherited if name not in chosen.predictors), *chosen.left_out],
    }
    return {key: names for key, names in settings.items() if names}


def _write_horizon(task: str, chosen: TaskChoices, columns: Columns) -> int | str:
    if task == FORECAST:
        return read_whole_number(chosen.horizon, 1, _LARGEST, task, "horizon")
    if (amount := read_number(chosen.horizon, task, "horizon")) <= 0:
        raise FieldError("Give a time above 0.", task, "horizon")
    time = columns.get(chosen.time)
    if time is None:
        if columns and not chosen.time:
            raise FieldError("Choose the column that says when the event happened.", task, "time")
        return f"{number_text(amount)} {chosen.horizon_unit}".strip()
    unit = (chosen.horizon_unit or DURATION_UNITS[""]) if time.kind is ColumnKind.DATE else ""
    return f"{number_text(amount)} {unit}".strip()


def _write_setting(task: str, key: str, text: str) -> Any:
    declared, place = offered_settings(task)[key], (task, "settings", key)
    if declared.kind is bool:
        return text == "true"
    if declared.kind is int:
        return read_whole_number(text, declared.least or 1, _LARGEST, *place)
    return read_number(text, *place) if declared.kind is float else text


def _setting_text(value: object) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    return number_text(value) if isinstance(value, int | float) else str(value)


def _names(given: str | Sequence[str]) -> list[str]:
    texts = [given] if isinstance(given, str) else given
    return [name.strip() for text in texts for name in str(text).split(",") if name.strip()]
