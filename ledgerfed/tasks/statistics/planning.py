"""Makes the plan that a federation binds, from the analyses and the codebook as a person writes them.

The plan holds only the columns that an analysis uses, so no site needs the others.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from decimal import Context
from numbers import Integral
from typing import Any, Final

from ledgerfed.consensus.totals.statistics.analyses import require_within_limits
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.analysis_plan import (
    BINOMIAL,
    COX,
    GAUSSIAN,
    MAX_MIN_CELL,
    POISSON,
    ROUND_TO,
    TIME_BINS,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)
from ledgerfed.tasks.statistics.design import model_of
from ledgerfed.tasks.statistics.formula import parse
from ledgerfed.tasks.statistics.variables import (
    Codebook,
    codebook_of,
    find,
    items_of,
    millionths,
    range_from_zero,
    require_binary,
    require_consistent,
    require_known,
    require_levels,
    written,
)

_KEYS: Final = {
    "describe": ("columns", "by"),
    "kaplan_meier": ("time", "event", "by", "times"),
    "glm": ("formula", "family"),
    COX: ("formula", "event"),
}
_EXAMPLES: Final = {"by": "arm", "time": "days", "event": "dead", "formula": "y ~ age + C(arm)"}
_MOST_ROWS_PER_COLUMN: Final = 1 << 20
_AGAIN: Final = "do not take part, and ask the founder to make the plan with ledgerfed"
_Entry = Mapping[str, Any]


def make_plan(
    analyses: Sequence[Mapping[str, Any]],
    columns: Mapping[str, Mapping[str, Any]],
    *,
    min_cell: int = 5,
    round_to: int | None = ROUND_TO,
    rows_per_column: int = 10,
) -> AnalysisPlan:
    """Return the plan of `[[analysis]]` tables and a codebook `[columns]`, as in docs/how-to/statistics.md.

    Without `round_to` it is the plan with flags that a study founded under rules 7 has.
    Raises:
        InvalidValueError: anything in them is wrong; the line names the analysis or column, and the remedy.
    """
    codebook, entries = codebook_of(columns), _named(analyses)
    describe, curves, regressions = list[Describe](), list[Curves](), list[Regression]()
    described = describe if round_to is None else None
    for name, entry in sorted(entries.items(), key=lambda item: item[1]["kind"] != "describe"):
        with _about(name):  # tables come first, as with flags the guards of a regression depend on them
            if entry["kind"] == "describe":
                describe.append(_describe(name, entry, codebook))
            elif entry["kind"] == "kaplan_meier":
                curves.append(_curves(name, entry, codebook))
            else:
                regressions.append(_regression(name, entry, codebook, described))
    used = {name for table in describe for name in (*table.columns, table.by)}
    used |= {name for one in curves for name in (one.time, one.event, one.by)}
    used |= {name for fit in regressions for name in (*parse(fit.formula).columns, fit.event)}
    plan = AnalysisPlan(
        variables=tuple(variable for name, variable in codebook.items() if name in used),
        min_cell=_whole("min_cell", min_cell, MAX_MIN_CELL),
        rows_per_column=_whole("rows_per_column", rows_per_column, _MOST_ROWS_PER_COLUMN),
        describe=tuple(describe),
        curves=tuple(curves),
        regressions=tuple(regressions),
        round_to=None if round_to is None else _whole("round_to", round_to, MAX_MIN_CELL, least=1),
    )
    require_within_limits(plan)
    _require_rounding(plan)
    return plan


def require_derivable(plan: AnalysisPlan) -> None:
    """Refuse another organisation's plan unless `make_plan` gives the same for its formulas and codebook.

    Verifiers read terms and guards, and people read the formula. So a plan with other terms would compute
    what nobody has agreed to, and one with fewer guards would release small cells.

    Raises:
        InvalidValueError: it differs.
    """
    require_within_limits(plan)
    _require_rounding(plan)
    codebook = {variable.name: variable for variable in plan.variables}
    for variable in plan.variables:
        require_consistent(variable)
    for curves in plan.curves:
        with _about(curves.name):
            _, high = range_from_zero(find(codebook, curves.time), "a time")
            require_binary(find(codebook, curves.event), "an event")
            if curves.edges[-1] != high:
                raise InvalidValueError(f"its bins do not end with the range, at {written(high)}; {_AGAIN}")
    for fit in plan.regressions:
        given = {"family": fit.family} if fit.has_intercept else {"event": fit.event}
        with _about(fit.name):
            entry = {"kind": fit.kind, "formula": fit.formula, **given}
            if _regression(fit.name, entry, codebook, plan.describe if plan.has_flags else None) != fit:
                raise InvalidValueError(f"its terms or guards do not follow from {fit.formula!r}; {_AGAIN}")


def _require_rounding(plan: AnalysisPlan) -> None:
    if plan.round_to is not None and plan.round_to < (least := min(plan.min_cell, ROUND_TO)):
        raise InvalidValueError(
            f"with round_to = {plan.round_to}, a group's size less its other cells gives a redacted count "
            f"back; set it to {least} or more, or set min_cell = 0 to release exact counts"
        )


def _named(analyses: object) -> dict[str, _Entry]:
    """Return the analyses by name, each with a known kind and only its keys; None counts as left out."""
    named: dict[str, _Entry] = {}
    if not analyses:
        raise InvalidValueError('the plan has no analysis; add one under [[analysis]], as kind = "describe"')
    for number, given in enumerate(items_of(analyses, "analysis", "the tables [[analysis]]"), 1):
        entry = {k: v for k, v in given.items() if v is not None} if isinstance(given, Mapping) else {}
        kind = entry.get("kind")
        if not isinstance(kind, str) or kind not in _KEYS:
            found = "no kind" if kind is None else f"the kind {kind!r:.80}"
            raise InvalidValueError(f"analysis {number} has {found}; set kind to one of {', '.join(_KEYS)}")
        name = entry.get("name", kind)
        if not isinstance(name, str) or not name.strip():
            raise InvalidValueError(f'analysis {number} has the name {name!r:.80}; write one as "table1"')
        if name in named:
            raise InvalidValueError(f"two analyses are called {name!r}; give each a name of its own")
        require_known(entry, ("name", "kind", *_KEYS[kind]), f"the analysis {name!r}")
        named[name] = entry
    return named


@contextmanager
def _about(name: str) -> Iterator[None]:
    try:
        yield
    except InvalidValueError as error:
        raise InvalidValueError(f"analysis {name!r:.80}: {error}") from error


def _describe(name: str, entry: _Entry, codebook: Codebook) -> Describe:
    given = entry.get("columns")
    columns = [given] if isinstance(given, str) else items_of(given, "columns", '["age", "sex"]')
    for column in columns:
        if not isinstance(column, str):
            raise InvalidValueError(f'columns lists names in quotes, such as "age"; got {column!r:.80}')
        find(codebook, column)
    by = _by(entry, codebook)
    if by in columns:
        raise InvalidValueError(f"{by!r} makes the groups, whose sizes are shown; leave it out of columns")
    return Describe(name, tuple(columns), by)


def _curves(name: str, entry: _Entry, codebook: Codebook) -> Curves:
    time, event = _text(entry, "time"), _text(entry, "event")
    if time == event:
        raise InvalidValueError(f"{time!r} is both the time and the event; name two columns")
    _, high = range_from_zero(find(codebook, time), "a time")
    require_binary(find(codebook, event), "an event")
    inner = _chosen_edges(entry["times"], time, high) if "times" in entry else _default_edges(high)
    return Curves(name, time, event, _by(entry, codebook), tuple(sorted({0, *inner, high})))


def _default_edges(high: int) -> list[int]:
    """Return edges of three digits that are closest at the start, where most are at risk."""
    rounding = Context(prec=3)
    edges = (int(rounding.divide(high * step**2, TIME_BINS**2)) for step in range(1, TIME_BINS))
    return [edge for edge in edges if edge < high]


def _chosen_edges(given: object, time: str, high: int) -> list[int]:
    edges = [round(millionths(edge, "times")) for edge in items_of(given, "times", "[30, 90, 365]")]
    for edge in edges:
        if not 0 <= edge <= high:
            raise InvalidValueError(
                f"times has {written(edge)}, and {time!r} runs from 0 to {written(high)}; leave that time "
                "out, or widen the range"
            )
    return edges


def _regression(
    name: str, entry: _Entry, codebook: Codebook, described: Sequence[Describe] | None
) -> Regression:
    formula, is_cox = _text(entry, "formula"), entry["kind"] == COX
    family, event = (COX, _text(entry, "event")) if is_cox else (entry.get("family", GAUSSIAN), None)
    if not is_cox and not (isinstance(family, str) and family in (GAUSSIAN, BINOMIAL, POISSON)):
        raise InvalidValueError(f'family is "{GAUSSIAN}", "{BINOMIAL}" or "{POISSON}", got {family!r:.80}')
    model = model_of(formula, family, event, codebook=codebook, described=described)
    return Regression(
        name=name,
        family=family,
        formula=formula,
        outcome=model.outcome.term,
        event=event,
        terms=tuple(column.term for column in model.columns),
        guards=tuple(guard.name for guard in model.guards),
        cross_table=tuple(cell.name for cell in model.cross_table),
    )


def _by(entry: _Entry, codebook: Codebook) -> str | None:
    if "by" not in entry:
        return None
    by = _text(entry, "by")
    require_levels(find(codebook, by), "by")
    return by


def _text(entry: _Entry, key: str) -> str:
    text = entry.get(key)
    if not isinstance(text, str) or not text:
        found = "is missing" if text is None else f"is {text!r:.80}"
        raise InvalidValueError(f'{key} {found}; write one text, such as {key} = "{_EXAMPLES[key]}"')
    return text


def _whole(name: str, value: object, most: int, least: int = 0) -> int:
    if isinstance(value, bool) or not isinstance(value, Integral) or not least <= int(value) <= most:
        raise InvalidValueError(f"{name} is a whole number from {least} to {most:,}, got {value!r:.80}")
    return int(value)
