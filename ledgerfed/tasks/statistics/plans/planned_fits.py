"""Makes a regression of a plan from its `[[analysis]]`, whose keys have statsmodels' and lifelines' names."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from decimal import Context
from typing import Any, Final

from ledgerfed.data.modalities.labels import listed
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.statistics.analysis_plan import (
    BINOMIAL,
    COX,
    GAUSSIAN,
    MILLION,
    POISSON,
    TIME_BINS,
    Describe,
    Regression,
    Term,
)
from ledgerfed.protocol.statistics.fit_methods import (
    BY_MEMBER,
    CHOICES,
    FIXED,
    HC0,
    KM,
    NONROBUST,
    Category,
    Methods,
    Shape,
    Spline,
)
from ledgerfed.protocol.versions import plan_rules
from ledgerfed.tasks.statistics.guards import Guard
from ledgerfed.tasks.statistics.plans.design import Model, model_of
from ledgerfed.tasks.statistics.plans.formula import CATEGORY, SPLINE, parse, parse_factor, spelled_column
from ledgerfed.tasks.statistics.plans.terms import is_category, numeric_term, reference_level
from ledgerfed.tasks.statistics.plans.variables import (
    Codebook,
    find,
    range_from_zero,
    require_binary,
    require_levels,
    texts_of,
)
from ledgerfed.tasks.statistics.subsets import narrowed

_SHARED: Final = ("offset", "cov_type", "site_effects", "heterogeneity", "propensity", "estimand")
GLM_KEYS: Final = ("formula", "family", "exposure", "freq_weights", "var_weights", *_SHARED)
COX_KEYS: Final = (
    "formula",
    "event",
    "strata",
    "entry",
    "weights_col",
    "baseline",
    "ph_test",
    "competing",
    *_SHARED,
)
WEIGHTS: Final = ("freq_weights", "var_weights", "weights_col")
_EXAMPLES: Final = {
    "competing": "died",
    "by": "arm",
    "time": "days",
    "event": "dead",
    "formula": "y ~ age + C(arm)",
}
_LARGEST_OFFSET: Final = 1_000 * MILLION
Entry = Mapping[str, Any]


def regression_of(
    name: str,
    entry: Entry,
    subset: tuple[str, ...],
    codebook: Codebook,
    described: Sequence[Describe] | None,
    *,
    rules: int | None,
    by_patient: bool = False,
) -> Regression:
    """Return a regression on the rows that pass the filters; InvalidValueError: the entry has a mistake."""
    is_cox, narrower = entry["kind"] == COX, narrowed(codebook, subset, rules)
    family, event = (COX, text_of(entry, "event")) if is_cox else (entry.get("family", GAUSSIAN), None)
    if not is_cox and not (isinstance(family, str) and family in (GAUSSIAN, BINOMIAL, POISSON)):
        raise InvalidValueError(f'family is "{GAUSSIAN}", "{BINOMIAL}" or "{POISSON}", got {family!r:.80}')
    formula = text_of(entry, "formula")
    model = model_of(formula, family, event, codebook=narrower, described=described, rules=rules)
    methods, offset = _methods(entry, codebook, by_patient=by_patient), _offset(entry, family, narrower)
    columns = model.columns[methods.site_effects == FIXED :]
    outcome = model.outcome.term
    if offset is not None and family == GAUSSIAN:
        outcome = replace(outcome, low=outcome.low - offset.high, high=outcome.high - offset.low)
    compared = _compared(entry.get("heterogeneity", False), replace(model, columns=columns))
    return replace(
        _plain(name, formula, event, model),
        outcome=outcome,
        terms=tuple(column.term for column in columns),
        **_structure(formula, replace(model, columns=columns), narrower, rules),
        subset=subset,
        methods=replace(methods, heterogeneity=compared),
        offset=offset,
        weights=weights_of(entry, codebook),
        propensity=propensity_of(entry, narrower, rules),
        edges=tuple(sorted({0, *time_edges(outcome.high), outcome.high})) if methods.needs_life_table else (),
    )


def time_edges(high: int) -> list[int]:
    """Return the inner edges of a life table; in a long range they are whole numbers, as most times are."""
    unit = MILLION if high >= TIME_BINS * MILLION else 1
    return [whole for edge in default_edges(high) if (whole := -(-edge // unit) * unit) < high]


def default_edges(high: int) -> list[int]:
    """Return inner edges of three digits that are closest at the start, where most are at risk."""
    rounding = Context(prec=3)
    edges = (int(rounding.divide(high * step**2, TIME_BINS**2)) for step in range(1, TIME_BINS))
    return [edge for edge in edges if edge < high]


def text_of(entry: Entry, key: str) -> str:
    """Return the text of a key; InvalidValueError: it has none."""
    text = entry.get(key)
    if not isinstance(text, str) or not text:
        found = "is missing" if text is None else f"is {text!r:.80}"
        example = {"propensity": "treated ~ age"}.get(key) or _EXAMPLES.get(key, "COLUMN")
        raise InvalidValueError(f'{key} {found}; write one text, such as {key} = "{example}"')
    return text


def _plain(name: str, formula: str, event: str | None, model: Model) -> Regression:
    return Regression(
        name=name,
        family=model.family,
        formula=formula,
        outcome=model.outcome.term,
        event=event,
        terms=tuple(column.term for column in model.columns),
        guards=tuple(guard.name for guard in model.guards),
        cross_table=tuple(cell.name for cell in model.cross_table),
    )


def _structure(text: str, model: Model, codebook: Codebook, rules: int | None) -> dict[str, Any]:
    """Return what a plan of these rules says of a formula besides its terms and guards."""
    formula, columns = parse(text), model.columns
    categories, splines = list[Category](), list[Spline]()
    for factor in formula.factors:
        name, levels = factor.column, codebook[factor.column].levels
        if plan_rules(rules).drops_terms and is_category(factor, codebook):
            reference = reference_level(factor, levels)
            order = [reference, *(level for level in range(len(levels)) if level != reference)]
            guards = (model.guards.index(Guard("", frozenset({(name, level)}))) for level in order)
            terms = (
                tuple(at for at, one in enumerate(columns) if (name, level) in one.levels)
                for level in order[1:]
            )
            categories.append(Category(name, tuple(levels[at] for at in order), tuple(guards), tuple(terms)))
        if factor.piece == 1:
            own = {one for one in formula.factors if one.column == name and one.transform in ("", SPLINE)}
            used = {at: one for at, one in enumerate(columns) if own & {*one.numbers}}
            alone = tuple(at for at, one in used.items() if len((*one.numbers, *one.levels)) == 1)
            splines.append(Spline(name, factor.knots, alone, interacts=len(alone) < len(used)))
    shapes = (
        Shape(model.guards.index(guard), tuple(sorted({*map(columns.index, resting)})))
        for guard, resting in model.shapes.items()
    )
    has_powers = any(factor.transform in (SPLINE, "square", "cube") for factor in formula.factors)
    has_products = any(len(column.numbers) > 1 for column in columns)
    return {
        "categories": tuple(categories),
        "splines": tuple(splines),
        "shapes": tuple(shapes),
        "narrows_ranges": plan_rules(rules).narrows_ranges and (has_powers or has_products),
    }


def grouping_of(entry: Entry, codebook: Codebook) -> str | None:
    """Return the column `by`, if there is one; InvalidValueError: it has no levels."""
    if "by" not in entry:
        return None
    by = text_of(entry, "by")
    require_levels(find(codebook, by), "by")
    return by


def competing_of(entry: Entry, codebook: Codebook) -> str | None:
    """Return the column of the competing event, if there is one; InvalidValueError: it cannot be that."""
    if "competing" not in entry:
        return None
    name = text_of(entry, "competing")
    if name == entry.get("event"):
        raise InvalidValueError(
            f"{name!r} is both the event and the competing one; derive a column for each under [columns], as "
            'in relapse = "status == 1" and died = "status == 2"'
        )
    require_binary(find(codebook, name), "a competing event")
    return name


def require_estimand_used(entry: Entry) -> None:
    """Raise InvalidValueError if an estimand is chosen without a propensity."""
    if "estimand" in entry and "propensity" not in entry:
        raise InvalidValueError(
            'estimand chooses the weights of a model; add one as propensity = "treated ~ age"'
        )


def _methods(entry: Entry, codebook: Codebook, *, by_patient: bool) -> Methods:
    is_robust = by_patient or "propensity" in entry or "competing" in entry
    chosen: dict[str, Any] = {"cov_type": HC0 if is_robust else NONROBUST}
    chosen |= {key: entry[key] for key in CHOICES if key in entry}
    if isinstance(chosen.get("ph_test"), bool):
        chosen["ph_test"] = KM if chosen["ph_test"] else None
    effects = chosen.pop("site_effects", None) if entry["kind"] == COX else None
    if effects and (effects != FIXED or entry.get("baseline", BY_MEMBER) != BY_MEMBER):
        raise InvalidValueError(
            f"a Cox model has no intercept, so site_effects = {effects!r:.80} has no use; by default each "
            'member has its own baseline, and with baseline = "common", cov_type = "cluster" allows for sites'
        )
    require_estimand_used(entry)
    strata = texts_of(entry["strata"], "strata", '["sex"]') if "strata" in entry else ()
    for column in strata:
        require_levels(find(codebook, column), "strata")
    start = text_of(entry, "entry") if "entry" in entry else None
    if start is not None:
        range_from_zero(find(codebook, start), "an entry")
    if by_patient and "freq_weights" in entry:
        raise InvalidValueError(
            "with a cluster_col, a row is of one patient; use var_weights, or leave it out"
        )
    chosen |= {"competing": competing_of(entry, codebook), "by_patient": by_patient}
    return Methods(**chosen, strata=strata, entry=start, frequencies="freq_weights" in entry)


def _offset(entry: Entry, family: str, codebook: Codebook) -> Term | None:
    if "exposure" in entry and (family != POISSON or "offset" in entry):
        raise InvalidValueError("exposure is the logarithmic offset of a Poisson model; give offset alone")
    if "exposure" in entry:
        factor = parse_factor(f"np.log({spelled_column(text_of(entry, 'exposure'))})")
    elif "offset" in entry:
        text = text_of(entry, "offset")
        factor = parse_factor(spelled_column(text) if text in codebook else text)
    else:
        return None
    if factor.transform == CATEGORY:
        raise InvalidValueError(f"an offset is a number, and {factor.name} a category; name a column")
    term = numeric_term(factor.name, (factor,), codebook)
    if family != GAUSSIAN and max(-term.low, term.high) > _LARGEST_OFFSET:
        raise InvalidValueError(
            f"the offset {factor.name} can exceed 1,000, and is on the scale of logarithms; write "
            f"np.log({factor.name}), or narrow its range"
        )
    return term


def weights_of(entry: Entry, codebook: Codebook) -> Term | None:
    """Return the column of weights, if there is one; InvalidValueError: there are two kinds of weights."""
    named = [key for key in (*WEIGHTS, "propensity") if key in entry]
    if len(named) > 1:
        raise InvalidValueError(f"{named[0]} and {named[1]} both weight the rows; keep one")
    for key in {*named} & {*WEIGHTS}:
        name = text_of(entry, key)
        return Term(name, 0, range_from_zero(find(codebook, name), "a weight")[1], is_indicator=False)
    return None


def propensity_of(entry: Entry, codebook: Codebook, rules: int | None) -> Regression | None:
    """Return the propensity model, if there is one."""
    if "propensity" not in entry:
        return None
    formula = text_of(entry, "propensity")
    model = model_of(formula, BINOMIAL, None, codebook=codebook, described=None, rules=rules)
    fit = replace(_plain("propensity", formula, None, model), **_structure(formula, model, codebook, rules))
    levels = codebook[parse(formula).outcome.column].levels
    return replace(
        fit, outcome=replace(fit.outcome, name=f"{fit.outcome.name} = {levels[1] if levels else 1}")
    )


def _compared(given: object, model: Model) -> tuple[int, ...]:
    """Return the positions of the terms that are named, or that are of a named column alone."""
    uses = {
        at: (
            column.term.name,
            {*(one.column for one in column.numbers), *(name for name, _ in column.levels)},
        )
        for at, column in enumerate(model.columns)
        if column.numbers or column.levels
    }
    if isinstance(given, bool):
        return tuple(uses) if given else ()
    found: set[int] = set()
    for wanted in texts_of(given, "heterogeneity", '["arm"]'):
        own = {
            at for at, (name, columns) in uses.items() if {wanted} == columns or name.startswith(f"{wanted}[")
        }
        if not (own := {at for at, (name, _) in uses.items() if name == wanted} or own):
            names = listed([name for name, _ in uses.values()])
            raise InvalidValueError(
                f"heterogeneity names {wanted!r:.80}, which is no term; choose among {names}"
            )
        found |= own
    return tuple(sorted(found))
