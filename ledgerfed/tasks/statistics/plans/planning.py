"""Makes the plan that a federation binds, from the analyses and the codebook as a person writes them.

The plan holds only the columns that an analysis uses, so no site needs the others.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import lru_cache
from itertools import count
from numbers import Integral
from typing import Any, Final

from ledgerfed.consensus.totals.statistics.analyses import require_within_limits
from ledgerfed.data.modalities.labels import label
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.statistics.analysis_plan import (
    COX,
    MAX_MIN_CELL,
    MAX_TIMES,
    ROUND_TO,
    Analysis,
    AnalysisPlan,
    Curves,
    Describe,
    Regression,
)
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.protocol.statistics.fit_methods import ATE
from ledgerfed.protocol.statistics.validation import VALIDATE, Validation
from ledgerfed.protocol.versions import RULES, RULES_9, RULES_10, RULES_11, plan_rules
from ledgerfed.tasks.statistics.options import Controls
from ledgerfed.tasks.statistics.plans.derived_columns import codebook_of, with_sources
from ledgerfed.tasks.statistics.plans.entries import written_analysis
from ledgerfed.tasks.statistics.plans.expressions import columns_in, condition, conditions_in, evaluated
from ledgerfed.tasks.statistics.plans.model_plan import require_true_to_model
from ledgerfed.tasks.statistics.plans.planned_fits import (
    COX_KEYS,
    GLM_KEYS,
    Entry,
    competing_of,
    default_edges,
    propensity_of,
    regression_of,
    require_estimand_used,
    text_of,
    time_edges,
    weights_of,
)
from ledgerfed.tasks.statistics.plans.planned_validation import VALIDATION_KEYS, validation_of
from ledgerfed.tasks.statistics.plans.precedence import unambiguous
from ledgerfed.tasks.statistics.plans.variables import (
    Codebook,
    find,
    items_of,
    millionths,
    range_from_zero,
    require_binary,
    require_consistent,
    require_known,
    require_levels,
    texts_of,
    times_of,
    written,
)
from ledgerfed.tasks.statistics.site_sums.cases import columns_of
from ledgerfed.tasks.statistics.subsets import narrowed

_INCIDENCE: Final = "cumulative_incidence"
_OF_CURVES: Final = ("time", "event", "by", "times", "weights_col", "propensity", "estimand")
_KEYS: Final = {
    "describe": ("columns", "by", "categorical"),
    "kaplan_meier": _OF_CURVES,
    _INCIDENCE: (*_OF_CURVES, "competing"),
    "glm": GLM_KEYS,
    COX: COX_KEYS,
    VALIDATE: VALIDATION_KEYS,
}
NEEDED_RULES: Final = 0
"""In place of a version: the first whose results for this plan are those of the newest."""
_TICKS: Final = 20
_MOST_ROWS_PER_COLUMN: Final = 1 << 20
_AGAIN: Final = "do not take part, and ask the founder to make the plan with ledgerfed"


def make_plan(
    analyses: Sequence[Mapping[str, Any]],
    columns: Mapping[str, Any],
    *,
    rules: int | None = NEEDED_RULES,
    risk_model: CertifiedModel | None = None,
    **chosen: Any,
) -> AnalysisPlan:
    """Return the plan of `[[analysis]]` tables and a codebook `[columns]`, as in docs/how-to/statistics.md.

    `chosen` are `Controls`. With `rules=None` it is the plan that a study of rules 8 has, and with
    `round_to=None` the plan with flags of rules 7.

    Raises:
        InvalidValueError: anything in them is wrong; the line names the analysis or column, and the remedy.
    """
    controls, entries = Controls(**chosen), _named(analyses)
    if rules == NEEDED_RULES:
        is_censored = any(entry["kind"] == VALIDATE and "horizon" in entry for entry in entries.values())
        rules = RULES_11.version if is_censored else RULES_10.version
    codebook = codebook_of(columns, rules)
    has_flags, found = chosen.get("round_to", ROUND_TO) is None, list[Analysis]()
    named_rules = None if has_flags else rules
    if named_rules is not None:
        require_range("rules", named_rules, RULES_9.version, RULES.version)
    rule_set = plan_rules(named_rules, has_flags=has_flags)
    by_patient = controls.cluster_col is not None
    for name, entry in sorted(entries.items(), key=lambda item: item[1]["kind"] != "describe"):
        described = None if rule_set.opens_all_cells else [one for one in found if isinstance(one, Describe)]
        with _about(name):  # tables come first, as with flags the guards of a regression depend on them
            made = _analysis(
                name,
                entry,
                controls.subset,
                codebook,
                described,
                rules=rules,
                by_patient=by_patient,
                has_fine_bins=rule_set.has_fine_time_bins,
            )
            found.append(made)
    used = with_sources(
        (name for analysis in found for name in _columns_of(analysis)),
        {name: variable.expression for name, variable in codebook.items()},
    )
    plan = AnalysisPlan(
        variables=tuple(variable for name, variable in codebook.items() if name in used),
        min_cell=_whole("min_cell", controls.min_cell, MAX_MIN_CELL),
        rows_per_column=_whole("rows_per_column", controls.rows_per_column, _MOST_ROWS_PER_COLUMN),
        describe=tuple(one for one in found if isinstance(one, Describe)),
        curves=tuple(one for one in found if isinstance(one, Curves)),
        regressions=tuple(one for one in found if isinstance(one, Regression)),
        validations=tuple(analysis for analysis in found if isinstance(analysis, Validation)),
        round_to=None if has_flags else _whole("round_to", controls.round_to, MAX_MIN_CELL, least=1),
        min_sites=_whole("min_sites", controls.min_sites, MAX_MIN_CELL, least=2),
        id_col=controls.id_col,
        cluster_col=controls.cluster_col,
        visit_col=controls.visit_col,
        visit=None if controls.visit is None else label(controls.visit),
        rules=named_rules,
        risk_model=risk_model,
    )
    require_within_limits(plan)
    _require_rounding(plan)
    require_true_to_model(plan)
    return plan


@lru_cache(maxsize=8)
def require_derivable(plan: AnalysisPlan) -> None:
    """Refuse another organisation's plan unless `make_plan` gives the same for its formulas and codebook.

    Verifiers read terms and guards, and people read the formula. So a plan with other terms would compute
    what nobody has agreed to, and one with fewer guards would release small cells.

    Raises:
        InvalidValueError: it differs.
    """
    require_within_limits(plan)
    _require_rounding(plan)
    require_true_to_model(plan)
    codebook, earlier = plan.codebook, {one.name: one for one in plan.variables if one.expression is None}
    for variable in plan.variables:
        require_consistent(variable)
        if variable.expression is not None:
            evaluated(variable.expression, {}, earlier)
            earlier[variable.name] = variable
    for analysis in plan.analyses:
        with _about(analysis.name):
            _require_same(plan, analysis, codebook)


def _require_same(plan: AnalysisPlan, analysis: Analysis, codebook: Codebook) -> None:
    if isinstance(analysis, Curves):
        _, high = range_from_zero(find(codebook, analysis.time), "a time")
        if analysis.edges[-1] != high:
            raise InvalidValueError(f"its bins do not end with the range, at {written(high)}; {_AGAIN}")
    entry = written_analysis(analysis)
    described = None if plan.rule_set.opens_all_cells else plan.describe
    by_patient = plan.cluster_col is not None
    again = _analysis(
        analysis.name,
        entry,
        (),
        codebook,
        described,
        rules=plan.rules,
        by_patient=by_patient,
        has_fine_bins=plan.rule_set.has_fine_time_bins,
    )
    if isinstance(analysis, Regression) and again != analysis:
        raise InvalidValueError(f"its terms or guards do not follow from {analysis.formula!r}; {_AGAIN}")
    if plan.rule_set.rederives_all_analyses and again != analysis:
        raise InvalidValueError(f"its bins or filters are not those that its settings give; {_AGAIN}")


def _analysis(
    name: str,
    entry: Entry,
    of_all: Sequence[str],
    codebook: Codebook,
    described: Sequence[Describe] | None,
    *,
    rules: int | None,
    by_patient: bool,
    has_fine_bins: bool,
) -> Analysis:
    """Return an analysis with the filters `of_all` before its own; only one with flags has `described`."""
    subset = filters_of(of_all, entry, rules)
    for text in subset:
        condition(text, {}, codebook)
    if entry["kind"] == "describe":
        return replace(_describe(name, entry, codebook), subset=subset)
    if entry["kind"] == VALIDATE:
        return validation_of(name, entry, subset, codebook)
    if entry["kind"] in ("kaplan_meier", _INCIDENCE):
        require_estimand_used(entry)
        if entry["kind"] == _INCIDENCE:
            text_of(entry, "competing")
        return replace(
            _curves(name, entry, codebook, has_fine_bins=has_fine_bins),
            subset=subset,
            competing=competing_of(entry, codebook),
            weights=weights_of(entry, codebook),
            propensity=propensity_of(entry, narrowed(codebook, subset, rules), rules),
            estimand=entry.get("estimand", ATE),
        )
    rules = rules if described is None else None
    return regression_of(name, entry, subset, codebook, described, rules=rules, by_patient=by_patient)


def filters_of(of_all: Sequence[str], entry: Entry, rules: int | None = RULES.version) -> tuple[str, ...]:
    """Return an analysis's filters after those of the plan, each condition once."""
    texts = [
        unambiguous(text) if plan_rules(rules).evaluates_like_pandas else text
        for given in (of_all, entry.get("subset", ()))
        if not (isinstance(given, list | tuple) and not given)
        for text in texts_of(given, "subset", '["age >= 18"]')
    ]
    found = [part for text in texts for part in conditions_in(text)]
    if found != (again := [part for text in found for part in conditions_in(text)]):
        return filters_of(again, {}, rules)
    for text in (text for text in found if not columns_in(text)):
        raise InvalidValueError(f'the filter {text!r:.80} uses no column; write one as "age >= 18"')
    return tuple(dict.fromkeys(found))


def _columns_of(analysis: Analysis) -> Iterator[str]:
    yield from (name for text in analysis.subset for name in columns_in(text))
    if isinstance(analysis, Describe):
        yield from filter(None, (*analysis.columns, analysis.by))
    elif isinstance(analysis, Validation):
        yield from analysis.columns
    else:
        yield from columns_of(analysis)


def _require_rounding(plan: AnalysisPlan) -> None:
    if plan.round_to is not None and plan.round_to < (least := min(plan.min_cell, ROUND_TO)):
        raise InvalidValueError(
            f"with round_to = {plan.round_to}, a group's size less its other cells gives a redacted count "
            f"back; set it to {least} or more, or set min_cell = 0 to release exact counts"
        )


def _named(analyses: object) -> dict[str, Entry]:
    """Return the analyses by name, each with a known kind and only its keys; None counts as left out."""
    named: dict[str, Entry] = {}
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
        require_known(entry, ("name", "kind", *_KEYS[kind], "subset"), f"the analysis {name!r}")
        named[name] = entry
    return named


@contextmanager
def _about(name: str) -> Iterator[None]:
    try:
        yield
    except InvalidValueError as error:
        raise InvalidValueError(f"analysis {name!r:.80}: {error}") from error


def _describe(name: str, entry: Entry, codebook: Codebook) -> Describe:
    columns = texts_of(entry.get("columns"), "columns", '["age", "sex"]')
    for column in columns:
        find(codebook, column)
    by = _by(entry, codebook)
    if by in columns:
        raise InvalidValueError(f"{by!r} makes the groups, whose sizes are shown; leave it out of columns")
    categorical = texts_of(entry["categorical"], "categorical", '["grade"]') if "categorical" in entry else ()
    for column in categorical:
        if column not in columns:
            raise InvalidValueError(f"categorical has {column!r}, which is not described; add it to columns")
        require_levels(codebook[column], "categorical")
    return Describe(name, columns, by, tuple(one for one in categorical if codebook[one].is_numeric))


def _curves(name: str, entry: Entry, codebook: Codebook, *, has_fine_bins: bool) -> Curves:
    time, event = text_of(entry, "time"), text_of(entry, "event")
    if time == event:
        raise InvalidValueError(f"{time!r} is both the time and the event; name two columns")
    _, high = range_from_zero(find(codebook, time), "a time")
    require_binary(find(codebook, event), "an event")
    asked = _asked_times(entry["times"], time, high) if "times" in entry else ()
    inner = (*(asked or _ticks(high)), *time_edges(high)) if has_fine_bins else (asked or default_edges(high))
    edges = tuple(sorted({0, *inner, high}))
    return Curves(name, time, event, _by(entry, codebook), edges, asked if has_fine_bins else ())


def _ticks(high: int) -> tuple[int, ...]:
    """Return the multiples of a round step, some of which stand in for asked times."""
    steps = (digit * 10**power for power in count() for digit in (1, 2, 5))
    step = next(step for step in steps if high // step <= _TICKS)
    return tuple(range(step, high, step))


def _asked_times(given: object, time: str, high: int) -> tuple[int, ...]:
    times = {round(millionths(one, "times")) for one in times_of(given)}
    for one in sorted(times):
        if not 0 <= one <= high:
            raise InvalidValueError(
                f"times has {written(one)}, and {time!r} runs from 0 to {written(high)}; leave that time "
                "out, or widen the range"
            )
    if len(times - {0}) > MAX_TIMES:
        raise InvalidValueError(f"it asks for {len(times)} times; give 1 to {MAX_TIMES} times")
    return tuple(sorted(times))


def _by(entry: Entry, codebook: Codebook) -> str | None:
    if "by" not in entry:
        return None
    by = text_of(entry, "by")
    require_levels(find(codebook, by), "by")
    return by


def _whole(name: str, value: object, most: int, least: int = 0) -> int:
    if isinstance(value, float) and value.is_integer():  # as R writes every number
        value = int(value)
    if isinstance(value, bool) or not isinstance(value, Integral) or not least <= int(value) <= most:
        raise InvalidValueError(f"{name} is a whole number from {least} to {most:,}, got {value!r:.80}")
    return int(value)
