"""The settings of a risk study's successor, and a finished model's settings in words."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.display.wording import Wording, compose, join
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.data_use import modality_holds
from ledgerfed.membership.modality_tables import ModalitySettings, kept_notes, settings_of, spelled
from ledgerfed.membership.settings_words import plain_value
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.options import given_for
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.encoding import BOUNDS
from ledgerfed.protocol.risk.basis import AUTO, Column, RiskBasis, Shape, regime_in_words
from ledgerfed.protocol.versions import RULES, numbered_rules
from ledgerfed.results.risk.feature_words import column_words
from ledgerfed.tasks.risk.cohort_files import has_attributes
from ledgerfed.tasks.risk.init import proposal_of, risk_founder
from ledgerfed.tasks.risk.model.cases.one_table import ATTRIBUTES, NAMED, attributes_encoding
from ledgerfed.tasks.risk.model.features.options import regime_setting
from ledgerfed.tasks.risk.model.predictions.needed_history import history_in_words
from ledgerfed.tasks.risk.options import DESCENT, ONE_PASS, RiskPlan
from ledgerfed.tasks.risk.partners_modalities import kept_from
from ledgerfed.tasks.risk.settings import RiskDecisions

_OF_VARIABLES: Final = ("variables", "levels", "flags", "ordered", "missing")
"""The settings of an encoder that list its variables, or have them as keys."""
_WITH_UNITS: Final = (Shape.LINEAR, Shape.PRODUCT)


def succeed(request: Request, earlier: RiskDecisions) -> Proposal:
    """Return the earlier model with the predictors and modalities that the request adds or ignores.

    The shared units are made anew, from the proposer's files. What these lack is kept as it was.
    """
    basis = earlier.require_basis()
    source = replace(request.source, target=request.source.target or earlier.target)
    asked = risk_founder(replace(request, source=source))
    own = attributes_encoding(basis.encodings)
    names_columns = any(request.options.get(key) for key in ("predictors", "categories", "ignore"))
    has_own = names_columns or has_attributes(source, request.modalities, basis)
    modalities = {
        one.name: settings_of(one, request.modalities.get(one.name, ""))
        for one in basis.encodings
        if (one is own and has_own) or one.name in request.modalities
    }
    modalities = kept_from(basis, modalities)
    if own is not None and has_own:
        modalities[own.name] = _with_predictors(modalities[own.name], request.options)
    added = {
        name: one
        for name, one in asked.modalities.items()
        if name not in modalities and not (name == ATTRIBUTES and own is not None)
    }
    fit = request.options.get("fit", _fit(earlier))
    units = tuple(dict.fromkeys([*(earlier.measured_in or ()), *request.options.get("measured_in", ())]))
    decisions = replace(
        earlier,
        target=source.target or earlier.target,
        basis=None,
        fit=fit,
        rules=RULES.version,
        measured_in=units or None,
    )
    inherited = earlier.outcome_event if decisions.target == earlier.target else None
    decisions = replace(decisions, outcome_event=request.options.get("outcome_event") or inherited)
    founder = replace(
        asked,
        decisions=decisions,
        modalities=modalities | added,
        plan=_plan(
            earlier, request.options, lacks_regime=any(modalities[p.modality].kept for p in basis.points)
        ),
    )
    proposal = proposal_of(founder, request)
    return replace(proposal, table_notes=(*proposal.table_notes, *kept_notes(modalities)))


def _fit(earlier: RiskDecisions) -> str:
    """Return the fit by descent, unless the earlier study had batches, which only one pass takes."""
    return DESCENT if earlier.privacy is None or earlier.privacy.batches is None else ONE_PASS


def _plan(earlier: RiskDecisions, options: Mapping[str, Any], *, lacks_regime: bool) -> RiskPlan:
    """Return the plan that gives the earlier basis, with the settings that are chosen anew."""
    basis = earlier.require_basis()
    kept = {name: getattr(basis, name) for name in field_names(RiskPlan) if hasattr(basis, name)}
    kept["min_units"] = earlier.chosen_min_units
    could_bend = any(not column.flag for column in basis.columns) and basis.is_penalised
    kept["nonlinear"] = _bends(basis) or not could_bend
    kept["regime"] = AUTO if lacks_regime else regime_setting(basis.points)
    # One intercept for all sites was the default of earlier rules, and a fit in one pass has no choice.
    was_default = earlier.rules is None or not numbered_rules(earlier.rules).frees_site_intercepts
    if was_default or (earlier.privacy is not None and not earlier.by_descent):
        del kept["site_intercepts"]
    if options.get("horizon", basis.horizon) != basis.horizon:
        del kept["every"]
    return RiskPlan(**kept | given_for(RiskPlan, options))


def _bends(basis: RiskBasis) -> bool:
    return any(column.shape is Shape.DEVIATION for column in basis.columns)


def _with_predictors(earlier: ModalitySettings, options: Mapping[str, Any]) -> ModalitySettings:
    """Return the settings of the table's columns with the `predictors` and `categories`, less `ignore`."""
    chosen, categories = dict(earlier.chosen), _names(options.get("categories", ()))
    known = {plain(name): name for name in chosen["variables"]}
    ignored = _names(options.get("ignore", ()))
    for name in ignored:
        if plain(name) not in known:
            raise ConfigurationError(
                f"the earlier study has no predictor {name!r} to ignore, only {', '.join(known.values())}"
            )
    for key in filter(chosen.__contains__, (*_OF_VARIABLES, "indicators")):
        gone = {*map(plain, ignored if key == "variables" else [*ignored, *categories])}
        kept = [name for name in chosen[key] if plain(name) not in gone]
        chosen[key] = {name: chosen[key][name] for name in kept} if isinstance(chosen[key], Mapping) else kept
    if added := [name for name in _names(options.get("predictors", ())) if plain(name) not in known]:
        chosen["variables"] += added
        chosen.pop("flags", None)  # found again, among the new predictors too
    chosen[NAMED] = _names(options.get("predictors", ()))
    return replace(earlier, chosen=chosen | ({"categories": categories} if categories else {}))


def _names(given: str | Sequence[str]) -> list[str]:
    texts = [given] if isinstance(given, str) else given
    return [name.strip() for text in texts for name in text.split(",") if name.strip()]


def basis_in_words(basis: RiskBasis) -> dict[str, str]:
    """Return outcome, predictors and model by subject."""
    within = f", within {basis.horizon}; a case every {basis.every}" if basis.horizon else ""
    units = [_scale_in_words(basis, column) for column in basis.columns if column.shape in _WITH_UNITS]
    return {
        "outcome": f"{basis.outcome}{within}",
        **dict(_predictors(basis)),
        **{f"history of {name}": words for name, words in history_in_words(basis).items()},
        "ridge": basis.ridge,
        "intercept": "one for each member" if basis.site_intercepts else "shared",
        "shape": "linear, and the size of deviations" if _bends(basis) else "linear",
        **({"regime": regime_in_words(basis.points)} if basis.points else {}),
        **({"interactions": _rules_in_words(basis)} if basis.rules else {}),
        "cut": f"at {basis.limit} scales from the centre" if basis.limit else "nowhere",
        "ranges" if basis.has_ranges else "units": join("; ", units),
    }


def _rules_in_words(basis: RiskBasis) -> str:
    listed = join("; ", (column_words(basis, column) for column in basis.columns if column.rule))
    return compose("each approval may add rules, which take the places of the last of these: {}", listed)


def _scale_in_words(basis: RiskBasis, column: Column) -> str:
    """Return a column's centre and scale; a site's people are not told those of a flag, which has no unit."""
    numbers = f" {column.centre} ± {column.scale}"
    if column.flag:
        return Wording(column.label + numbers)
    logarithm = "" if column.log_shift is None else "logarithm of "
    return Wording(column.label + numbers, logarithm, column_words(basis, column), numbers)


def _predictors(basis: RiskBasis) -> Iterator[tuple[str, str]]:
    for one in basis.encodings:
        others = {key: value for key, value in one.settings.items() if key not in (*_OF_VARIABLES, BOUNDS)}
        parts = [
            f"encoder {one.encoder}",
            others and spelled(others),
            one.weights and f"weights {one.weights}",
        ]
        yield f"modality {one.name}", Wording(", ".join(map(str, filter(None, parts))), modality_holds(one))
        variables, levels, missing = (one.settings.get(key) for key in ("variables", "levels", "missing"))
        for name in variables if isinstance(variables, list) else ():
            kind = _listed(levels[name]) if isinstance(levels, Mapping) and name in levels else "a number"
            if isinstance(missing, Mapping) and name in missing:
                kind = compose("{}, missing {}", kind, _listed(missing[name]))
            subject = f"predictor {name} of {one.name}"
            yield Wording(subject, subject if basis.encodings[1:] else f"predictor {name}"), kind


def _listed(values: object) -> str:
    return Wording(spelled(values), plain_value(values))
