"""Makes the basis of a risk federation from the founder's data and choices."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.described import described_table
from ledgerfed.data.modalities.durations import clock_of, duration_text, parse_duration
from ledgerfed.data.modalities.encode import encode, has_codes_outside, settle
from ledgerfed.data.modalities.encoder import Cases, Clock, Encoded, Feature, Flags, Scale, Work
from ledgerfed.data.modalities.event_log import default_every
from ledgerfed.data.modalities.outcomes import Outcomes
from ledgerfed.data.modalities.static import INDICATORS, indicator_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk.basis import AUTO, FLAG_SCALE, MAX_GROUPS, Column, RiskBasis
from ledgerfed.released import keep_released
from ledgerfed.tasks.risk.model.baseline import KNOTS
from ledgerfed.tasks.risk.model.checks import LEVELS, leading, off_by_a_factor
from ledgerfed.tasks.risk.model.code_bounds import with_bounds
from ledgerfed.tasks.risk.model.cohort import cohort_of
from ledgerfed.tasks.risk.model.data import RiskData, Tables, encode_all, labelled, read_tables, require_known
from ledgerfed.tasks.risk.model.default_indicators import with_indicators
from ledgerfed.tasks.risk.model.default_window import with_steady_statistics, with_window
from ledgerfed.tasks.risk.model.event_tables import expected_in, timelines, without_lacking
from ledgerfed.tasks.risk.model.kept_columns import kept_offers, kept_units, with_kept_predictors, with_regime
from ledgerfed.tasks.risk.model.offers import Offer, offers_of, within_width
from ledgerfed.tasks.risk.model.one_table import chosen_modality, joined, knowing, predictors_of, roles_of
from ledgerfed.tasks.risk.model.options import RiskOptions
from ledgerfed.tasks.risk.model.products import WIDEST, Founding
from ledgerfed.tasks.risk.model.rule_columns import proposals_of, rules_note
from ledgerfed.tasks.risk.model.units import FEWEST_VALUES, as_range, column_of, decimal

INTERVALS: Final = 4
LIMIT: Final = 4
SHOWN: Final = 5
_NO_WORK: Final = Work()


@dataclass(frozen=True, slots=True, eq=False)
class Survey:
    """Outcomes and modalities, read and encoded by the founder's `options`, whose durations are texts.

    `notes` name the columns beside the outcomes that cannot be predictors.
    """

    options: RiskOptions
    tables: Tables
    outcomes: Outcomes
    encodings: tuple[Encoding, ...]
    encoded: Mapping[str, Encoded]
    notes: tuple[str, ...] = ()


def propose_basis(
    data: RiskData,
    options: RiskOptions,
    work: Work = _NO_WORK,
    *,
    publish_units: bool = True,
    coarse: bool = False,
    from_entry: bool = True,
    by_descent: bool = False,
) -> tuple[RiskBasis, tuple[str, ...]]:
    """Return the basis that a founder's data suggest, and notes on the features that it leaves out.

    `basis_of` explains `coarse` and `by_descent`, and `survey` `from_entry`.
    Raises:
        InvalidValueError: the data cannot be used; or units are missing, and the founder publishes none.
    """
    found = survey(data, options, work, from_entry=from_entry)
    sources = [np.ones(len(found.outcomes.y), np.bool_)] if publish_units or coarse else []
    basis, left_out = basis_of(found, sources, coarse=coarse, by_descent=by_descent)
    if options.interactions:
        origins = {name: table.origin for name, table in found.tables.items()}
        own = replace(found, encodings=(*found.encodings, *basis.encodings[len(found.encodings) :]))
        cohort = cohort_of(basis, found.outcomes, as_pinned(own, basis).encoded, origins, data.confirmed)
        basis = basis.with_rules(proposals_of(basis, [cohort]))
        left_out = *left_out, rules_note(basis)
    return basis, (*found.notes, *left_out)


def survey(
    data: RiskData,
    options: RiskOptions,
    work: Work,
    member_col: str | None = None,
    *,
    from_entry: bool = True,
) -> Survey:
    """Read the sources, choose each modality's encoder, and encode.

    With `from_entry`, a hazard depends on the time since entry, long logs get a window, and attributes that
    are often missing get an indicator, unless the model is plain.
    """
    own, chosen, notes = chosen_modality(options.encoders), dict(options.encoders), list[str]()
    roles = roles_of(data, options.outcome, options.horizon, member_col)
    data = joined(data, own, knowing(roles, chosen.get(own or "")))
    data.checks.require_no_fault()
    tables = dict(read_tables(data.modalities, data.id_col, data.time_col, member_col, chosen))
    if own is not None:
        tables[own] = with_kept_predictors(own, tables[own], options)
        tables[own], chosen[own], notes = predictors_of(tables[own], chosen[own])
    require_known([*options.encoders, *options.units], [*tables, *options.described])
    horizon = duration_text(options.horizon) if options.horizon else ""
    every = duration_text(options.every) if options.every else ""
    keys = data.id_col, data.time_col, member_col
    encodings = tuple(
        settle(name, table, chosen.get(name), expected_in(table, data.outcomes, keys))
        for name, table in tables.items()
    )
    if horizon and from_entry:
        encodings = tuple(with_window(e, tables[e.name], chosen.get(e.name), horizon) for e in encodings)
    if horizon and not every:
        every = default_every([*timelines(encodings, tables).values()], horizon, from_entry=from_entry)
    outcomes = labelled(
        data, tables, options.outcome, horizon, every, member_col, from_entry=from_entry, encodings=encodings
    )
    if from_entry and not horizon:
        encodings = tuple(
            with_steady_statistics(e, tables[e.name], chosen.get(e.name), outcomes.cases) for e in encodings
        )
    encoded = encode_all(encodings, tables, outcomes.cases, work)
    if from_entry and not options.is_plain:
        marked = tuple(
            with_indicators(
                e, encoded[e.name], outcomes.cases, outcomes.members, options.units.get(e.name, ())
            )
            for e in encodings
        )
        changed, encodings = [one for one in marked if one not in encodings], marked
        again = encode_all(changed, {e.name: tables[e.name] for e in changed}, outcomes.cases, work)
        encoded = {**encoded, **again}
    encoded = without_lacking(encodings, tables, encoded, outcomes.cases.units, outcomes.members)
    return Survey(
        replace(options, horizon=horizon, every=every), tables, outcomes, encodings, encoded, tuple(notes)
    )


def basis_of(
    found: Survey, sources: Sequence[Flags], *, coarse: bool = False, by_descent: bool = False
) -> tuple[RiskBasis, tuple[str, ...]]:
    """Return the basis, and notes; a feature's units come from the first of the `sources` that has them.

    Each source marks the cases of a member that publishes its units, or with `coarse` only their ranges
    (`units.as_range`); then no source is read if all units are given by hand. A model that is fitted
    `by_descent` may be wider.
    """
    options, offers, notes = found.options, list[Offer](), list[str]()
    sources = () if coarse and _is_by_hand(found) else sources
    for encoding in found.encodings:
        modality, origin = found.encoded[encoding.name], found.tables[encoding.name].origin
        offered, unused = offer_columns(encoding, modality, sources, options, coarse=coarse)
        offers += offered
        if unused:
            why = f"constant, or fewer than {FEWEST_VALUES} values; give `units` to keep them"
            notes.append(f"{origin}: left out {_listed(unused)} ({why})")
    offers += (offer for one in options.lacking for offer in kept_offers(one, options, coarse=coarse))
    described = [_described(name, options, found.outcomes.cases.clock) for name in options.described]
    offers += (offer for _, offered in described for offer in offered)
    of_partners = *options.lacking, *(encoding for encoding, _ in described)
    intercepts = max(INTERVALS, _intercepts(found))
    taken, on_width = within_width(offers, intercepts, by_descent=by_descent)
    founding = Founding(options, found.encodings, found.encoded, found.outcomes, sources, coarse, by_descent)
    room = (MAX_WIDTH - intercepts if by_descent else WIDEST) - len(taken)
    taken, on_regime = with_regime(founding, taken, room)
    notes += [*on_width, *on_regime]
    shared = [offer.column for offer in taken if offer.column.point is None]
    groups = [*dict.fromkeys(offer.group for offer in taken)]
    if len(groups) > MAX_GROUPS:
        taken = [replace(offer, group=offer.group[:2]) for offer in taken]
        groups = [*dict.fromkeys(offer.group for offer in taken)]
    basis = RiskBasis(
        options.outcome,
        (*(with_bounds(one, found.encoded[one.name], shared) for one in found.encodings), *of_partners),
        tuple(replace(offer.column, group=groups.index(offer.group)) for offer in taken),
        options.horizon,
        options.every,
        intervals=_intercepts(found),
        limit=0 if options.is_plain else LIMIT,
        ridge=AUTO if options.ridge == AUTO else decimal(float(options.ridge)),
        site_intercepts=options.site_intercepts,
        min_events=options.min_events,
        min_units=options.min_units,
        knots=() if found.outcomes.cases.since_entry is None else KNOTS,
    )
    return basis, tuple(notes)


def offer_columns(
    encoding: Encoding, modality: Encoded, sources: Sequence[Flags], options: RiskOptions, *, coarse: bool
) -> tuple[list[Offer], list[str]]:
    """Return the columns that a modality offers, and its variables that give none; no outcome is read."""
    columns = _columns(encoding.name, modality, sources, options, coarse=coarse)
    columns = _indicator_units(encoding) | kept_units(encoding.name, options, coarse=coarse) | columns
    offers = [*offers_of(encoding, modality, columns, options, sources[0] if sources else None)]
    used = {f.variable for f in modality.features if f.name in columns}
    return offers, [*dict.fromkeys(f.variable for f in modality.features if f.variable not in used)]


def as_pinned(found: Survey, basis: RiskBasis) -> Survey:
    """Return the survey as members encode it: the basis adds the bounds of codes for a missing value."""
    changed = [one for one in basis.encodings if one not in found.encodings]
    changed = [one for one in changed if has_codes_outside(one, found.tables[one.name])]
    again = encode_all(
        changed, {one.name: found.tables[one.name] for one in changed}, found.outcomes.cases, _NO_WORK
    )
    return replace(found, encodings=basis.encodings, encoded={**found.encoded, **again})


def _described(name: str, options: RiskOptions, clock: Clock) -> tuple[Encoding, list[Offer]]:
    """Return the encoding and the offers of a modality without a file, for cases on this clock."""
    chosen, given = options.described[name], options.units.get(name, {})
    clocks = clock, *(clock_of(chosen.get(key, "")) for key in ("window", "delay")), Clock.DATES
    table = described_table(name, chosen, next(one for one in clocks if one is not Clock.NONE))
    encoding = settle(name, table, chosen)
    modality = encode(encoding, table, Cases(table.units, table.times, table.clock))
    if bare := [one.variable for one in modality.features if not _by_hand(name, one, given, flags=True)]:
        raise InvalidValueError(
            f"{table.origin} has no `data`, so {bare[0]!r} needs a centre and a scale, such as "
            f'units = {{"{bare[0]}" = [80, 15]}}, or its `levels`'
        )
    columns = _columns(name, modality, (), options, coarse=False)
    offers = [*offers_of(encoding, modality, columns, options, None)]
    return with_bounds(encoding, modality, [*columns.values()]), offers


def _indicator_units(encoding: Encoding) -> dict[str, Column]:
    """Return units for the missing indicators, since a value may be missing only at the partners."""
    names = (indicator_of(variable).name for variable in encoding.settings.get(INDICATORS, ()))
    return {name: Column(encoding.name, name, "0", FLAG_SCALE, flag=True) for name in names}


def _intercepts(found: Survey) -> int:
    """Return their number. Unless cases overlap, an interval of the horizon is only a time since entry."""
    options, cases = found.options, found.outcomes.cases
    if cases.since_entry is None:
        return INTERVALS if options.horizon else 1
    overlap = parse_duration(options.every, cases.clock) < parse_duration(options.horizon, cases.clock)
    is_timed = any(table.clock is not Clock.NONE for table in found.tables.values())
    return len(KNOTS) + (INTERVALS - 1 if overlap and is_timed else 0)


def _is_by_hand(found: Survey) -> bool:
    """Return whether there are units by hand, and for every feature that needs them."""
    given = found.options.units
    return bool(given) and all(
        _by_hand(name, feature, given.get(name, {}), flags=True)
        for name, modality in found.encoded.items()
        for feature in modality.features
    )


def _columns(
    name: str, modality: Encoded, sources: Sequence[Flags], options: RiskOptions, *, coarse: bool
) -> dict[str, Column]:
    """Return the column of each feature that has units, by the feature's name."""
    given, columns = options.units.get(name, {}), dict[str, Column]()
    if strangers := given.keys() - {word for f in modality.features for word in (f.name, f.variable)}:
        names = [*dict.fromkeys(f.variable for f in modality.features)]
        raise InvalidValueError(f"units: {name!r} has no {min(strangers)!r}; name one of {_listed(names)}")
    usual = {feature.variable: _usual(name, modality, k, sources) for k, feature in leading(modality)}
    by_hand = {f.name: _by_hand(name, f, given, flags=not sources) for f in modality.features}
    for k, feature in enumerate(modality.features):
        column = by_hand[feature.name]
        if column is None and not sources:
            raise InvalidValueError(
                f"{feature.name!r} of {name!r} has no standardisation: set publish_units = true to tell all "
                "members your rounded means and spreads, or give a centre and a scale under `units`"
            )
        values = (
            modality.values[cases & modality.present, k] for cases in usual.get(feature.variable, sources)
        )
        offered = (column_of(name, feature, own, plain=options.is_plain, coarse=coarse) for own in values)
        if (column := column or next(filter(None, offered), None)) is not None:
            columns[feature.name] = column
    widened = _widened(modality, columns)
    if not coarse:
        return widened
    return {feature: by_hand[feature] or as_range(column) for feature, column in widened.items()}


def _usual(name: str, modality: Encoded, k: int, sources: Sequence[Flags]) -> Sequence[Flags]:
    """Return the sources from the first one whose units of a feature most of those that record it share."""
    values = [own for cases in sources if len(own := modality.values[cases, k])]
    recorded = sum(int((~np.isnan(own)).sum() >= FEWEST_VALUES) for own in values)
    for place, own in enumerate(values):
        column = column_of(name, modality.features[k], own, plain=False)
        if column and 2 * sum(off_by_a_factor(column, other) is not None for other in values) <= recorded:
            return sources[place:]
    return sources


def _by_hand(
    name: str, feature: Feature, given: Mapping[str, tuple[float, float]], *, flags: bool
) -> Column | None:
    """Return the column with the units given for a feature or its variable; `flags` need none."""
    if feature.name in given:
        centre, scale = given[feature.name]
    elif feature.scale is Scale.FLAG:
        return Column(name, feature.name, "0", FLAG_SCALE, flag=True) if flags else None
    elif feature.variable not in given:
        return None
    elif feature.scale is Scale.MEASUREMENT:
        centre, scale = given[feature.variable]
        centre = centre if feature.statistic in LEVELS else 0
    else:
        centre, scale = 0, 1
    flag = feature.scale is Scale.FLAG
    return Column(name, feature.name, decimal(float(centre)), decimal(float(scale)), flag=flag)


def _widened(modality: Encoded, columns: Mapping[str, Column]) -> dict[str, Column]:
    """Return the columns with no value of a variable on less than half the scale of its first.

    A founder with two machines has two initial values of a sensor, which say nothing about its spread.
    """
    first = {feature.variable: columns.get(feature.name) for _, feature in leading(modality)}
    found = dict(columns)
    for feature in modality.features:
        lead, column = first.get(feature.variable), columns.get(feature.name)
        if lead and column and feature.statistic in LEVELS and 2 * _spread(column) < _spread(lead):
            centre = column.centre if column.log_shift == lead.log_shift else lead.centre
            scale = decimal(float(lead.scale) / 2)
            found[feature.name] = replace(lead, feature=feature.name, centre=centre, scale=scale)
    return found


def _spread(column: Column) -> float:
    """Return a column's scale in recorded units."""
    return float(column.scale) * (1.0 if column.log_shift is None else float(np.exp(float(column.centre))))


def _listed(names: Sequence[str]) -> str:
    more = f" and {len(names) - SHOWN} more" if len(names) > SHOWN else ""
    return ", ".join(map(repr, names[:SHOWN])) + more


keep_released(__name__)
