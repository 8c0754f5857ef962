"""Makes the basis of a risk federation from the founder's data and choices."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.event_log import default_every
from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.dated_rows import find_dated_rows, with_date_rule
from ledgerfed.data.modalities.durations import clock_of, duration_text, parse_duration
from ledgerfed.data.modalities.encode import encode, has_codes_outside, settle
from ledgerfed.data.modalities.encoder import (
    Cases,
    Clock,
    Encoded,
    Feature,
    Flags,
    ModalityTable,
    Scale,
    Work,
)
from ledgerfed.data.modalities.patients.patient_counts import count_patients, number_patients
from ledgerfed.data.modalities.reading.described import described_table
from ledgerfed.data.modalities.reading.source import HOURS_APART
from ledgerfed.data.modalities.table_encoders.static import INDICATORS, indicator_of
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.display.notes import kind_of, subject_of
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import KNOWN_BEFORE, Encoding
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk.basis import AUTO, FLAG_SCALE, MAX_GROUPS, Column, RiskBasis
from ledgerfed.tasks.risk.model.baseline import KNOTS
from ledgerfed.tasks.risk.model.cases.cohort import cohort_of
from ledgerfed.tasks.risk.model.cases.data import (
    RiskData,
    Tables,
    encode_all,
    labelled,
    notes_of,
    read_tables,
    require_known,
)
from ledgerfed.tasks.risk.model.cases.event_tables import blank_lacking_lists, expected_in, timelines
from ledgerfed.tasks.risk.model.cases.one_table import (
    NAMED,
    attributes_modality,
    predictors_of,
    roles_of,
    split_off_attributes,
    with_named_columns,
)
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES, as_range, column_of, decimal, is_inflated
from ledgerfed.tasks.risk.model.cases.withdrawn_cases import drop_withdrawn_rows, for_training
from ledgerfed.tasks.risk.model.data_checks.checks import LEVELS, leading, off_by_a_factor
from ledgerfed.tasks.risk.model.data_checks.faults import require_no_fault, unanswered
from ledgerfed.tasks.risk.model.data_checks.follow_up_leakage import (
    find_later,
    leak_notes,
    require_prediction_times,
)
from ledgerfed.tasks.risk.model.features.chosen_predictors import require_chosen_used, unset_flags
from ledgerfed.tasks.risk.model.features.code_bounds import with_bounds
from ledgerfed.tasks.risk.model.features.default_indicators import with_indicators
from ledgerfed.tasks.risk.model.features.default_window import with_steady_statistics, with_window
from ledgerfed.tasks.risk.model.features.kept_columns import (
    kept_offers,
    kept_units,
    with_kept_predictors,
    with_regime,
)
from ledgerfed.tasks.risk.model.features.offers import Offer, offers_of, within_width
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.features.products import WIDEST, Founding
from ledgerfed.tasks.risk.model.features.rule_columns import proposals_of, rules_note
from ledgerfed.tasks.risk.model.privacy.minimum import Subjects
from ledgerfed.tasks.risk.options import usual_min_units

INTERVALS: Final = 4
"""A horizon is cut into so many intervals."""
LIMIT: Final = 4
"""A column is cut at so many scales from its centre, unless the model is plain."""
SHOWN: Final = 5
"""A message lists so many names, and counts the others."""
_NO_WORK: Final = Work()


@dataclass(frozen=True, slots=True, eq=False)
class Survey:
    """The founder's data, read and encoded.

    Attributes:
        options: the founder's choices, with their durations as texts.
        tables: the modalities as they were read, by name.
        outcomes: the cases with their outcomes.
        encodings: each modality's encoder with its settings.
        encoded: the cases' features, by modality.
        notes: which columns beside the outcomes cannot be predictors.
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
        InvalidValueError: the data cannot be used, or have a fault (`data_checks.faults`); or units are
            missing, and the founder publishes none.
    """
    surveyed = survey(data, options, work, from_entry=from_entry)

    # The founder's cases give units only if it publishes these, or their ranges.
    sources: list[Flags] = []
    if publish_units or coarse:
        sources.append(np.ones(len(surveyed.outcomes.y), np.bool_))
    basis, notes = basis_of(surveyed, sources, coarse=coarse, by_descent=by_descent)
    origins = {name: table.origin for name, table in surveyed.tables.items()}
    findings = *leak_notes(basis, surveyed.outcomes, surveyed.encoded, origins), *notes_of(surveyed.encoded)
    require_no_fault(unanswered(findings, data.confirmed))
    for encoding in surveyed.encodings:
        table, modality = surveyed.tables[encoding.name], surveyed.encoded[encoding.name]
        require_chosen_used(basis, encoding, table, modality, options.encoders.get(encoding.name, {}))

    if options.interactions:
        # The founder has no table of its partners' modalities, so these must not be encoded again.
        of_partners = basis.encodings[len(surveyed.encodings) :]
        pinned = encode_as_pinned(replace(surveyed, encodings=(*surveyed.encodings, *of_partners)), basis)
        cohort = cohort_of(basis, surveyed.outcomes, pinned.encoded, origins, data.confirmed)
        basis = basis.with_rules(proposals_of(basis, [cohort]))
        notes = (*notes, rules_note(basis))
    return basis, (*surveyed.notes, *notes)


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
    # 1. Read the tables. That of the outcomes may hold a modality too.
    chosen = dict(options.encoders)
    attributes = attributes_modality(options.encoders)
    roles = roles_of(data, options.outcome, options.horizon, member_col)
    data = split_off_attributes(data, attributes, with_named_columns(roles, chosen.get(attributes or "")))
    data.checks.require_no_fault()
    tables = dict(read_tables(data.modalities, data.id_col, data.time_col, member_col, settings=chosen))
    withdrawn = work.withdrawn()
    tables = dict(drop_withdrawn_rows(tables, withdrawn))  # no level, unit or count may follow from them
    notes: list[str] = []
    if attributes is not None:
        table = with_kept_predictors(attributes, tables[attributes], options)
        tables[attributes], chosen[attributes], notes = predictors_of(
            table, chosen[attributes], data.checks.owner_column
        )
    require_known([*options.encoders, *options.units], [*tables, *options.described])
    horizon = duration_text(options.horizon) if options.horizon else ""
    every = duration_text(options.every) if options.every else ""

    # 2. Choose each modality's encoder and its settings.
    key_columns = data.id_col, data.time_col, member_col
    encodings = tuple(
        settle(name, table, chosen.get(name), expected_in(table, data.outcomes, key_columns))
        for name, table in tables.items()
    )
    if horizon and from_entry:
        encodings = tuple(
            with_window(encoding, tables[encoding.name], chosen.get(encoding.name), horizon)
            for encoding in encodings
        )

    # 3. Make the cases. Without a horizon, the statistics of a log depend on where in it the cases lie.
    if horizon and not every:
        every = default_every([*timelines(encodings, tables).values()], horizon, from_entry=from_entry)
    outcomes = labelled(
        data, tables, options.outcome, horizon, every, member_col, from_entry=from_entry, encodings=encodings
    )
    _, outcomes = for_training(tables, outcomes, withdrawn)
    cases = outcomes.cases
    if not horizon:
        require_prediction_times(outcomes, data.time_col)
    encodings = tuple(with_date_rule(one, tables[one.name].clock, cases.clock) for one in encodings)
    _require_hours_read(outcomes, [tables[one.name] for one in encodings if one.dates_next_day])
    if from_entry and not horizon:
        encodings = tuple(
            with_steady_statistics(encoding, tables[encoding.name], chosen.get(encoding.name), cases)
            for encoding in encodings
        )

    # 4. Encode. Only the features show what is often missing, so what gains an indicator is encoded again.
    encoded = encode_all(encodings, tables, cases, work)
    if from_entry and not options.is_plain:
        without_indicators = encodings
        encodings = tuple(
            with_indicators(
                encoding,
                encoded[encoding.name],
                cases,
                outcomes.members,
                by_hand=options.units.get(encoding.name, ()),
            )
            for encoding in without_indicators
        )
        changed = [encoding for encoding in encodings if encoding not in without_indicators]
        changed_tables = {encoding.name: tables[encoding.name] for encoding in changed}
        encoded = {**encoded, **encode_all(changed, changed_tables, cases, work)}
    encoded = blank_lacking_lists(encodings, tables, encoded, cases.units, outcomes.members)

    # 5. Naming a predictor vouches for it. The settings remember that where it looks like a leak.
    if attributes is not None and (named := options.encoders[attributes].get(NAMED)):
        vouched = {*map(plain, with_named_columns(roles, {"variables": named}).predictors)}
        later = find_later(outcomes, encoded[attributes], options.outcome)
        suspects = (*later.times, *later.others, *later.unsure)
        known = [name for name in suspects if plain(name) in vouched]
        encodings = tuple(_with_known(one, known) if one.name == attributes else one for one in encodings)

    return Survey(
        options=replace(options, horizon=horizon, every=every),
        tables=tables,
        outcomes=outcomes,
        encodings=encodings,
        encoded=encoded,
        notes=tuple(notes),
    )


def _require_hours_read(outcomes: Outcomes, tables: Sequence[ModalityTable]) -> None:
    """Raise InvalidValueError if cases whose hours stand apart would know rows from later in their day."""
    columns = [subject_of(note) for note in outcomes.notes if kind_of(note) == HOURS_APART]
    for table in tables:
        if columns and find_dated_rows(table).any():
            raise InvalidValueError(
                f"{outcomes.origin} has its hours apart, in {columns[0]!r}, so a case would know the rows of "
                f"{table.origin} from later in its day; write the hours into the column of times, or remove "
                f"{columns[0]!r} if it is not the hour of the prediction"
            )


def _with_known(encoding: Encoding, names: Sequence[str]) -> Encoding:
    known = [*dict.fromkeys([*encoding.settings.get(KNOWN_BEFORE, ()), *names])]
    return replace(encoding, settings={**encoding.settings, KNOWN_BEFORE: known}) if known else encoding


def basis_of(
    found: Survey, sources: Sequence[Flags], *, coarse: bool = False, by_descent: bool = False
) -> tuple[RiskBasis, tuple[str, ...]]:
    """Return the basis, and notes; a feature's units come from the first of the `sources` that has them.

    Each source marks the cases of a member that publishes its units, or with `coarse` only their ranges
    (`units.as_range`); then no source is read if all units are given by hand. A model that is fitted
    `by_descent` may be wider.
    """
    options = found.options
    if coarse and _has_all_units_by_hand(found):
        sources = ()

    # 1. The columns that the founder's tables offer.
    offers: list[Offer] = []
    notes: list[str] = []
    subject = None if options.horizon else number_patients(found.outcomes.cases.clusters)
    for encoding in found.encodings:
        modality = found.encoded[encoding.name]
        origin = found.tables[encoding.name].origin
        # With several sources, all members' cases are here, and no partner can set a flag that they do not.
        chosen = options.encoders.get(encoding.name, {})
        unset = unset_flags(encoding, modality, chosen) if len(sources) == 1 else {}
        offered, unused = offer_columns(
            encoding, modality, sources, options, coarse=coarse, subject=subject, defaults=unset
        )
        offers += offered
        if unused:
            constant = "constant within each member" if len(sources) > 1 else "constant"
            why = (
                f"{constant}, or fewer than {FEWEST_VALUES} values; a centre and a scale in `units` keep them"
            )
            notes.append(f"{origin}: left out {_list_names(unused)} ({why})")

    # 2. Those of the modalities that only partners have: kept from an earlier study, or described.
    of_partners = [*options.lacking]
    for encoding in options.lacking:
        offers += kept_offers(encoding, options, coarse=coarse)
    for name in options.described:
        encoding, offered = _offer_described_modality(name, options, found.outcomes.cases.clock)
        of_partners.append(encoding)
        offers += offered
    of_partners = [with_date_rule(encoding, found.outcomes.cases.clock) for encoding in of_partners]

    # 3. Take the offers that fit, and give the room that is left to a regime.
    intercepts = _count_intercepts(found)
    reserved = max(INTERVALS, intercepts)
    taken, width_notes = within_width(offers, reserved, by_descent=by_descent)
    founding = Founding(
        options=options,
        encodings=found.encodings,
        encoded=found.encoded,
        outcomes=found.outcomes,
        sources=sources,
        coarse=coarse,
        by_descent=by_descent,
    )
    most_columns = MAX_WIDTH - reserved if by_descent else WIDEST
    taken, regime_notes = with_regime(founding, taken, room=most_columns - len(taken))
    notes += [*width_notes, *regime_notes]

    # 4. Number the groups that share a ridge. If they are too many, modality and shape alone make a group.
    groups = [*dict.fromkeys(offer.group for offer in taken)]
    if len(groups) > MAX_GROUPS:
        taken = [replace(offer, group=offer.group[:2]) for offer in taken]
        groups = [*dict.fromkeys(offer.group for offer in taken)]

    # 5. Pin the bounds of codes for a missing value, by the units that hold at all operating points.
    shared = [offer.column for offer in taken if offer.column.point is None]
    bounded = [with_bounds(encoding, found.encoded[encoding.name], shared) for encoding in found.encodings]

    basis = RiskBasis(
        outcome=options.outcome,
        encodings=(*bounded, *of_partners),
        columns=tuple(replace(offer.column, group=groups.index(offer.group)) for offer in taken),
        horizon=options.horizon,
        every=options.every,
        intervals=intercepts,
        limit=0 if options.is_plain else LIMIT,
        ridge=AUTO if options.ridge == AUTO else decimal(float(options.ridge)),
        site_intercepts=options.site_intercepts,
        min_events=options.min_events,
        min_units=options.min_units or usual_min_units(options.min_events),
        knots=() if found.outcomes.cases.since_entry is None else KNOTS,
    )
    return basis, tuple(notes)


def offer_columns(
    encoding: Encoding,
    modality: Encoded,
    sources: Sequence[Flags],
    options: RiskOptions,
    *,
    coarse: bool,
    subject: Subjects | None = None,
    defaults: Mapping[str, Column] | None = None,
) -> tuple[list[Offer], list[str]]:
    """Return the columns that a modality offers, and its variables that give none; no outcome is read."""
    new_units = _make_columns(encoding.name, modality, sources, options, coarse=coarse, subject=subject)
    # New units go before an earlier study's, and those before any default.
    columns = {**(defaults or {}), **_make_indicator_units(encoding)}
    columns |= kept_units(encoding.name, options, coarse=coarse) | new_units
    founder_cases = sources[0] if sources else None
    offers = [*offers_of(encoding, modality, columns, options, founder_cases)]
    used = {feature.variable for feature in modality.features if feature.name in columns}
    unused = [feature.variable for feature in modality.features if feature.variable not in used]
    return offers, [*dict.fromkeys(unused)]


def encode_as_pinned(found: Survey, basis: RiskBasis) -> Survey:
    """Return the survey as members encode it: the basis adds the bounds of codes for a missing value."""
    changed = [encoding for encoding in basis.encodings if encoding not in found.encodings]
    # The bounds change the features only of a table that has such a code.
    affected = [encoding for encoding in changed if has_codes_outside(encoding, found.tables[encoding.name])]
    affected_tables = {encoding.name: found.tables[encoding.name] for encoding in affected}
    encoded_again = encode_all(affected, affected_tables, found.outcomes.cases, _NO_WORK)
    return replace(found, encodings=basis.encodings, encoded={**found.encoded, **encoded_again})


def _offer_described_modality(name: str, options: RiskOptions, clock: Clock) -> tuple[Encoding, list[Offer]]:
    """Return the encoding and the offers of a modality without a file, for cases on this clock."""
    chosen = options.described[name]
    given = options.units.get(name, {})

    # Where the cases have no times, the modality's durations tell its clock.
    clocks = [clock, clock_of(chosen.get("window", "")), clock_of(chosen.get("delay", ""))]
    table_clock = next((known for known in clocks if known is not Clock.NONE), Clock.DATES)
    table = described_table(name, chosen, table_clock)
    encoding = settle(name, table, chosen)
    modality = encode(encoding, table, Cases(table.units, table.times, table.clock))

    without_units = [
        feature.variable
        for feature in modality.features
        if _make_column_by_hand(name, feature, given, default_flags=True) is None
    ]
    if without_units:
        raise InvalidValueError(
            f"{table.origin} has no `data`, so {without_units[0]!r} needs a centre and a scale, such as "
            f'units = {{"{without_units[0]}" = [80, 15]}}, or its `levels`'
        )
    columns = _make_columns(name, modality, sources=(), options=options, coarse=False)
    offers = [*offers_of(encoding, modality, columns, options, cases=None)]
    return with_bounds(encoding, modality, [*columns.values()]), offers


def _make_indicator_units(encoding: Encoding) -> dict[str, Column]:
    """Return units for the missing indicators, since a value may be missing only at the partners."""
    names = (indicator_of(variable).name for variable in encoding.settings.get(INDICATORS, ()))
    return {name: Column(encoding.name, name, "0", FLAG_SCALE, flag=True) for name in names}


def _count_intercepts(surveyed: Survey) -> int:
    """Return the number of the model's intercepts (`RiskBasis.intervals`)."""
    options, cases = surveyed.options, surveyed.outcomes.cases
    if cases.since_entry is None:
        return INTERVALS if options.horizon else 1
    # Unless cases overlap, an interval of the horizon is only a time since entry, which the knots cover.
    cases_overlap = parse_duration(options.every, cases.clock) < parse_duration(options.horizon, cases.clock)
    is_timed = any(table.clock is not Clock.NONE for table in surveyed.tables.values())
    if cases_overlap and is_timed:
        return len(KNOTS) + INTERVALS - 1
    return len(KNOTS)


def _has_all_units_by_hand(surveyed: Survey) -> bool:
    """Return whether there are units by hand, and for every feature that needs them."""
    given = surveyed.options.units
    if not given:
        return False
    return all(
        _make_column_by_hand(name, feature, given.get(name, {}), default_flags=True) is not None
        for name, modality in surveyed.encoded.items()
        for feature in modality.features
    )


def _make_columns(
    name: str,
    modality: Encoded,
    sources: Sequence[Flags],
    options: RiskOptions,
    *,
    coarse: bool,
    subject: Subjects | None = None,
) -> dict[str, Column]:
    """Return the column of each feature that has units, by the feature's name.

    `subject` [n] numbers that of each case. Units are published, so they need FEWEST_VALUES subjects with a
    value, unless their source has fewer in all, as a plant with three machines has.
    """
    given = options.units.get(name, {})
    variables = [*dict.fromkeys(feature.variable for feature in modality.features)]
    unknown = given.keys() - {*variables, *(feature.name for feature in modality.features)}
    if unknown:
        raise InvalidValueError(
            f"units: {name!r} has no {min(unknown)!r}; name one of {_list_names(variables)}"
        )
    sources_by_variable = {
        feature.variable: _skip_sources_in_other_units(name, modality, position, sources)
        for position, feature in leading(modality)
    }
    by_hand = {
        feature.name: _make_column_by_hand(name, feature, given, default_flags=not sources)
        for feature in modality.features
    }

    # Units by hand go first, and then those of the first source in which the feature has any.
    columns: dict[str, Column] = {}
    inflated: set[str] = set()
    for position, feature in enumerate(modality.features):
        column = by_hand[feature.name]
        if column is not None:
            columns[feature.name] = column
            continue
        if not sources:
            raise InvalidValueError(
                f"{feature.name!r} of {name!r} has no standardisation: set publish_units = true to tell all "
                "members your rounded means and spreads, or give a centre and a scale under `units`"
            )
        for cases in sources_by_variable.get(feature.variable, sources):
            values = modality.values[cases & modality.present, position]
            if subject is not None:
                with_value = count_patients(subject[cases & modality.present], ~np.isnan(values))
                if with_value < FEWEST_VALUES <= count_patients(subject, cases):
                    continue
            column = column_of(name, feature, values, plain=options.is_plain, coarse=coarse)
            if column is not None:
                columns[feature.name] = column
                if is_inflated(feature, values):
                    inflated.add(feature.name)
                break

    widened = _widen_narrow_scales(modality, columns)
    if not coarse:
        return widened
    # Of units that come from cases, only the range may be published.
    return {
        feature: by_hand[feature] or as_range(column, inflated=feature in inflated)
        for feature, column in widened.items()
    }


def _skip_sources_in_other_units(
    name: str, modality: Encoded, position: int, sources: Sequence[Flags]
) -> Sequence[Flags]:
    """Return the sources from the first one whose units of a feature most of those that record it share."""
    selections = (modality.values[cases, position] for cases in sources)
    values_by_source = [values for values in selections if len(values)]
    recording = sum(int((~np.isnan(values)).sum() >= FEWEST_VALUES) for values in values_by_source)
    for place, values in enumerate(values_by_source):
        column = column_of(name, modality.features[position], values, plain=False)
        if column is None:
            continue
        disagreeing = sum(off_by_a_factor(column, other) is not None for other in values_by_source)
        if 2 * disagreeing <= recording:
            return sources[place:]
    return sources


def _make_column_by_hand(
    name: str, feature: Feature, given: Mapping[str, tuple[float, float]], *, default_flags: bool
) -> Column | None:
    """Return the column with the units given for a feature or its variable; None if there are none.

    With `default_flags`, a flag needs none.
    """
    is_flag = feature.scale is Scale.FLAG
    if feature.name in given:
        centre, scale = given[feature.name]
    elif is_flag:
        return Column(name, feature.name, "0", FLAG_SCALE, flag=True) if default_flags else None
    elif feature.variable not in given:
        return None
    elif feature.scale is Scale.MEASUREMENT:
        centre, scale = given[feature.variable]
        if feature.statistic not in LEVELS:  # a change or a spread does not lie near the variable's centre
            centre = 0
    else:  # the feature is not in the variable's unit of measurement
        centre, scale = 0, 1
    return Column(name, feature.name, decimal(float(centre)), decimal(float(scale)), flag=is_flag)


def _widen_narrow_scales(modality: Encoded, columns: Mapping[str, Column]) -> dict[str, Column]:
    """Return the columns with no value of a variable on less than half the scale of its first.

    A founder with two machines has two initial values of a sensor, which say nothing about its spread.
    """
    first_columns = {feature.variable: columns.get(feature.name) for _, feature in leading(modality)}
    widened = dict(columns)
    for feature in modality.features:
        first = first_columns.get(feature.variable)
        column = columns.get(feature.name)
        if first is None or column is None or feature.statistic not in LEVELS:
            continue
        if 2 * _compute_recorded_scale(column) < _compute_recorded_scale(first):
            # The column takes over the first's logarithm, and its centre holds only under the same one.
            centre = column.centre if column.log_shift == first.log_shift else first.centre
            scale = decimal(float(first.scale) / 2)
            widened[feature.name] = replace(first, feature=feature.name, centre=centre, scale=scale)
    return widened


def _compute_recorded_scale(column: Column) -> float:
    """Return a column's scale in recorded units."""
    if column.log_shift is None:
        return float(column.scale)
    return float(column.scale) * float(np.exp(float(column.centre)))  # the slope of exp at the centre


def _list_names(names: Sequence[str]) -> str:
    more = f" and {len(names) - SHOWN} more" if len(names) > SHOWN else ""
    return ", ".join(map(repr, names[:SHOWN])) + more
