"""Makes a regression of a plan from its `[[analysis]]`, whose keys have statsmodels' and lifelines' names."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from decimal import Context
from typing import Any, Final

from ledgerfed.data.tables.conditions.where import name_in_condition
from ledgerfed.data.tables.values.labels import listed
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
    HC1,
    KM,
    NO_EFFECTS,
    NONROBUST,
    RANDOM,
    Category,
    Methods,
    Shape,
    Spline,
)
from ledgerfed.protocol.versions import plan_rules
from ledgerfed.tasks.statistics.guards import Guard
from ledgerfed.tasks.statistics.plans.design import Model, model_of
from ledgerfed.tasks.statistics.plans.formula import (
    CATEGORY,
    SPLINE,
    Factor,
    Formula,
    parse,
    parse_factor,
    spelled_column,
)
from ledgerfed.tasks.statistics.plans.terms import DesignColumn, is_category, numeric_term, reference_level
from ledgerfed.tasks.statistics.plans.variables import (
    Codebook,
    find_variable,
    format_millionths,
    range_from_zero,
    require_binary,
    require_levels,
    texts_of,
)
from ledgerfed.tasks.statistics.subsets import narrow_codebook

_SHARED_KEYS: Final = ("offset", "cov_type", "site_effects", "heterogeneity", "propensity", "estimand")
GLM_KEYS: Final = ("formula", "family", "exposure", "freq_weights", "var_weights", *_SHARED_KEYS)
COX_KEYS: Final = (
    "formula",
    "event",
    "strata",
    "entry",
    "weights_col",
    "baseline",
    "ph_test",
    "competing",
    *_SHARED_KEYS,
)
WEIGHTS: Final = ("freq_weights", "var_weights", "weights_col")
_EXAMPLES: Final = {
    "competing": "died",
    "by": "arm",
    "contrasts": "arm",
    "covariance": "exchangeable",
    "visit": "visit",
    "time": "days",
    "event": "dead",
    "formula": "y ~ age + C(arm)",
    "propensity": "treated ~ age",
}
_LARGEST_OFFSET: Final = 1_000 * MILLION
"""Outside a gaussian model an offset is a logarithm, so a larger one has surely not been logged."""
_EDGE_DIGITS: Final = 3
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
    # 1. The model of the formula, without the levels that the filters exclude.
    narrower = narrow_codebook(codebook, subset, rules)
    event: str | None = None
    if entry["kind"] == COX:
        family = COX
        event = text_of(entry, "event")
    else:
        family = entry.get("family", GAUSSIAN)
        if not (isinstance(family, str) and family in (GAUSSIAN, BINOMIAL, POISSON)):
            raise InvalidValueError(
                f'family is "{GAUSSIAN}", "{BINOMIAL}" or "{POISSON}", got {family!r:.80}'
            )
    formula = text_of(entry, "formula")
    model = model_of(formula, family, event, codebook=narrower, described=described, rules=rules)

    # 2. What the methods and the offset change in it.
    if plan_rules(rules).compares_within_sites:
        entry = {**_choose_defaults(entry, model, by_patient=by_patient), **entry}
    methods = _read_methods(entry, codebook, by_patient=by_patient)
    offset = _read_offset(entry, family, narrower)
    fitted = model
    if methods.site_effects == FIXED:  # each site's own intercept replaces the shared one
        fitted = replace(model, columns=model.columns[1:])
    outcome = model.outcome.term
    if offset is not None and family == GAUSSIAN:  # such a model fits the outcome less the offset
        outcome = replace(outcome, low=outcome.low - offset.high, high=outcome.high - offset.low)
    compared_terms = _select_compared_terms(entry.get("heterogeneity", False), fitted)
    edges: tuple[int, ...] = ()
    if methods.needs_life_table:
        edges = tuple(sorted({0, *time_edges(outcome.high), outcome.high}))

    return replace(
        _make_plain_regression(name, formula, event, model),
        outcome=outcome,
        terms=tuple(column.term for column in fitted.columns),
        **_describe_structure(formula, fitted, narrower, rules),
        subset=subset,
        methods=replace(methods, heterogeneity=compared_terms),
        offset=offset,
        weights=weights_of(entry, codebook),
        propensity=propensity_of(entry, narrower, rules),
        edges=edges,
    )


def time_edges(high: int) -> list[int]:
    """Return the inner edges of a life table; in a long range they are whole numbers, as most times are."""
    unit = MILLION if high >= TIME_BINS * MILLION else 1
    rounded_up = [(edge + unit - 1) // unit * unit for edge in default_edges(high)]
    return [edge for edge in rounded_up if edge < high]


def default_edges(high: int) -> list[int]:
    """Return inner edges of three digits that are closest at the start, where most are at risk."""
    rounding = Context(prec=_EDGE_DIGITS)
    edges = (int(rounding.divide(high * step**2, TIME_BINS**2)) for step in range(1, TIME_BINS))
    return [edge for edge in edges if edge < high]


def text_of(entry: Entry, key: str) -> str:
    """Return the text of a key; InvalidValueError: it has none."""
    text = entry.get(key)
    if not isinstance(text, str) or not text:
        problem = "is missing" if text is None else f"is {text!r:.80}"
        example = _EXAMPLES.get(key, "COLUMN")
        raise InvalidValueError(f'{key} {problem}; write one text, such as {key} = "{example}"')
    return text


def _make_plain_regression(name: str, formula: str, event: str | None, model: Model) -> Regression:
    return Regression(
        name=name,
        family=model.family,
        formula=formula,
        outcome=model.outcome.term,
        event=event,
        terms=tuple(column.term for column in model.columns),
        guards=tuple(guard.name for guard in model.guards),
        cross_table=tuple(cell.name for cell in model.cross_table),
        interaction_cells=tuple(cell.name for cell in model.interaction_cells),
    )


def _describe_structure(text: str, model: Model, codebook: Codebook, rules: int | None) -> dict[str, Any]:
    """Return the fields of a `Regression` that say which of its terms and guards belong together."""
    formula = parse(text)
    rule_set = plan_rules(rules)
    categories: list[Category] = []
    splines: list[Spline] = []
    for factor in formula.factors:
        if rule_set.drops_terms and is_category(factor, codebook):
            categories.append(_describe_category(factor, model, codebook))
        if factor.piece == 1:  # each spline has exactly one first piece
            splines.append(_describe_spline(factor, formula, model))

    shapes: list[Shape] = []
    for guard, resting_columns in model.shapes.items():
        positions = {model.columns.index(column) for column in resting_columns}
        shapes.append(Shape(guard=model.guards.index(guard), terms=tuple(sorted(positions))))

    has_powers = any(factor.transform in (SPLINE, "square", "cube") for factor in formula.factors)
    has_products = any(len(column.numbers) > 1 for column in model.columns)
    return {
        "categories": tuple(categories),
        "splines": tuple(splines),
        "shapes": tuple(shapes),
        "narrows_ranges": rule_set.narrows_ranges and (has_powers or has_products),
    }


def _describe_category(factor: Factor, model: Model, codebook: Codebook) -> Category:
    name = factor.column
    levels = codebook[name].levels
    reference = reference_level(factor, levels)
    contrasts = [index for index in range(len(levels)) if index != reference]
    reference_first = [reference, *contrasts]
    # Guards that differ only in their names are equal, so one without a name finds that of a level.
    guards = [Guard(name="", levels=frozenset({(name, index)})) for index in reference_first]
    terms = [
        tuple(position for position, column in enumerate(model.columns) if (name, index) in column.levels)
        for index in contrasts
    ]
    return Category(
        column=name,
        levels=tuple(levels[index] for index in reference_first),
        guards=tuple(map(model.guards.index, guards)),
        terms=tuple(terms),
    )


def _describe_spline(first_piece: Factor, formula: Formula, model: Model) -> Spline:
    name = first_piece.column
    # The bare column is the spline's linear part.
    parts = {
        factor for factor in formula.factors if factor.column == name and factor.transform in ("", SPLINE)
    }
    main_effects: list[int] = []
    interacts = False
    for position, column in enumerate(model.columns):
        if parts.isdisjoint(column.numbers):
            continue
        if len(column.numbers) + len(column.levels) == 1:
            main_effects.append(position)
        else:
            interacts = True
    return Spline(column=name, knots=first_piece.knots, terms=tuple(main_effects), interacts=interacts)


def grouping_of(entry: Entry, codebook: Codebook) -> str | None:
    """Return the column `by`, if there is one; InvalidValueError: it has no levels."""
    if "by" not in entry:
        return None
    by = text_of(entry, "by")
    require_levels(find_variable(codebook, by), "by")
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
    require_binary(find_variable(codebook, name), "a competing event")
    return name


def require_estimand_used(entry: Entry) -> None:
    """Raise InvalidValueError if an estimand is chosen without a propensity."""
    if "estimand" in entry and "propensity" not in entry:
        raise InvalidValueError(
            'estimand chooses the weights of a model; add one as propensity = "treated ~ age"'
        )


def _choose_defaults(entry: Entry, model: Model, *, by_patient: bool) -> dict[str, str]:
    """Return the methods that a model has from rules 13 on, unless its entry names others."""
    defaults = {}
    # A Cox model has a baseline for each member, and `y ~ 1` asks for the intercept itself.
    if model.family != COX and len(model.columns) > 1:
        defaults["site_effects"] = FIXED
    # A random intercept takes no robust errors, and those by patient are robust already.
    if entry.get("site_effects") == RANDOM or by_patient:
        return defaults
    if model.family == POISSON:
        # Counts seldom vary as little as Poisson's. HC0 is too small beside the intercepts of small sites.
        defaults["cov_type"] = HC1
    elif "var_weights" in entry or "weights_col" in entry:  # these hold for precisions and sampling weights
        defaults["cov_type"] = HC0
    return defaults


def _read_methods(entry: Entry, codebook: Codebook, *, by_patient: bool) -> Methods:
    # The model's own errors assume independent rows without estimated weights.
    is_robust = by_patient or "propensity" in entry or "competing" in entry
    chosen: dict[str, Any] = {"cov_type": HC0 if is_robust else NONROBUST}
    chosen |= {key: entry[key] for key in CHOICES if key in entry}
    if isinstance(chosen.get("ph_test"), bool):
        chosen["ph_test"] = KM if chosen["ph_test"] else None
    if entry["kind"] != COX and chosen.get("site_effects") == NO_EFFECTS:
        del chosen["site_effects"]
    if entry["kind"] == COX:
        effects = chosen.pop("site_effects", None)
        # A baseline for each member already is a fixed effect of the site.
        is_implied = effects == FIXED and entry.get("baseline", BY_MEMBER) == BY_MEMBER
        if effects and not is_implied:
            raise InvalidValueError(
                f"a Cox model has no intercept, so site_effects = {effects!r:.80} has no use; by default "
                'each member has its own baseline, and with baseline = "common", cov_type = "cluster" allows '
                "for sites"
            )
    require_estimand_used(entry)

    strata = texts_of(entry["strata"], "strata", '["sex"]') if "strata" in entry else ()
    for column in strata:
        require_levels(find_variable(codebook, column), "strata")
    entry_column = None
    if "entry" in entry:
        entry_column = text_of(entry, "entry")
        range_from_zero(find_variable(codebook, entry_column), "an entry")  # raises if it can be negative
    if by_patient and "freq_weights" in entry:
        raise InvalidValueError(
            "with a cluster_col, a row is of one patient; use var_weights, or leave it out"
        )
    return Methods(
        **chosen,
        competing=competing_of(entry, codebook),
        by_patient=by_patient,
        strata=strata,
        entry=entry_column,
        frequencies="freq_weights" in entry,
    )


def _read_offset(entry: Entry, family: str, codebook: Codebook) -> Term | None:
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
    least = find_variable(codebook, factor.column).low
    if factor.transform == "log" and least is not None and least <= 0:  # log1p would be another model
        raise InvalidValueError(
            f"the offset {factor.name} needs values above 0, and the range of {factor.column!r} begins at "
            f"{format_millionths(least)}; leave out the rows without exposure by subset = "
            f"{json.dumps(f'{name_in_condition(factor.column)} > 0', ensure_ascii=False)}"
        )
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
    if not named or named[0] not in WEIGHTS:
        return None
    name = text_of(entry, named[0])
    _, high = range_from_zero(find_variable(codebook, name), "a weight")
    return Term(name, 0, high, is_indicator=False)


def propensity_of(entry: Entry, codebook: Codebook, rules: int | None) -> Regression | None:
    """Return the propensity model, if there is one."""
    if "propensity" not in entry:
        return None
    formula = text_of(entry, "propensity")
    model = model_of(formula, BINOMIAL, None, codebook=codebook, described=None, rules=rules)
    fit = _make_plain_regression("propensity", formula, None, model)
    fit = replace(fit, **_describe_structure(formula, model, codebook, rules))
    # The outcome's name says who counts as treated: as for any event, that is the second level, or 1.
    levels = codebook[parse(formula).outcome.column].levels
    treated = levels[1] if levels else "1"
    return replace(fit, outcome=replace(fit.outcome, name=f"{fit.outcome.name} = {treated}"))


def _select_compared_terms(heterogeneity: object, model: Model) -> tuple[int, ...]:
    """Return the positions of the terms on which the sites are compared; `True` stands for all slopes."""
    slopes = {position: column for position, column in enumerate(model.columns) if not column.is_intercept}
    if isinstance(heterogeneity, bool):
        return tuple(slopes) if heterogeneity else ()
    selected: set[int] = set()
    for wanted in texts_of(heterogeneity, "heterogeneity", '["arm"]'):
        # A term's exact name wins, so "age" means the linear term even beside its square.
        positions = {position for position, column in slopes.items() if column.term.name == wanted}
        if not positions:
            positions = {position for position, column in slopes.items() if _belongs_to(column, wanted)}
        if not positions:
            names = listed([column.term.name for column in slopes.values()])
            raise InvalidValueError(
                f"heterogeneity names {wanted!r:.80}, which is no term; choose among {names}"
            )
        selected |= positions
    return tuple(sorted(selected))


def _belongs_to(column: DesignColumn, name: str) -> bool:
    """Return whether a term is of this column of the table alone, or begins with this factor's level."""
    sources = {factor.column for factor in column.numbers} | {source for source, _ in column.levels}
    return sources == {name} or column.term.name.startswith(f"{name}[")
