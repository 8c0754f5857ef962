"""What a risk model reads at a site, and which patients stand behind it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from ledgerfed.data.modalities.named import named_in, names_of
from ledgerfed.display.wording import Wording, column_name, compose
from ledgerfed.membership.data_use import DataUse, KnownBy, Patients, Read, columns_read, modality_reads
from ledgerfed.membership.wanted_columns import A_FLAG, AN_EVENT, NUMBERS_IN, TIMES, WantedColumn
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.withdrawal_record import read_record
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import RiskBasis, read_risk_basis
from ledgerfed.tasks.risk.cohort_files import risk_data
from ledgerfed.tasks.risk.model.cases.data import labelled, read_tables
from ledgerfed.tasks.risk.model.cases.one_table import attributes_encoding, split_off_attributes_by_basis
from ledgerfed.tasks.risk.model.cases.own_settings import OUTCOMES
from ledgerfed.tasks.risk.model.secure.fit_patients import MOST_ANSWERS, MOST_FITS
from ledgerfed.tasks.risk.options import unit_key
from ledgerfed.tasks.table_patients import named_patients, table_patients


def data_use(config: FederationConfig) -> DataUse:
    """Return the use of a member's cases by the linear model."""
    basis = read_risk_basis(config.basis)
    result = _result_in_words(basis, ("", ""), {})
    return DataUse(reads=reads(basis), results=(result,), how_often=tuple(_how_often(config)))


def with_named_event(
    use: DataUse, basis: RiskBasis, event: tuple[str, str], units: Mapping[str, str]
) -> DataUse:
    """Return the use with the outcome's label and the unit of its horizon, as far as a study names them."""
    (table, *others), (label, _) = use.reads, event
    if label:
        table = replace(table, columns=(Wording(basis.outcome, label), *table.columns[1:]))
    return replace(use, reads=(table, *others), results=(_result_in_words(basis, event, units),))


def _result_in_words(basis: RiskBasis, event: tuple[str, str], units: Mapping[str, str]) -> str:
    """Return what is computed, with the `event`'s label and level if it has these."""
    label, level = event
    risk: str = Wording(
        f"the risk of {basis.outcome!r}", "the risk that ", column_name(basis.outcome), " is 1"
    )
    if level:
        risk = f"the risk that {label} is “{level}”"
    within = f" within {basis.horizon}" if basis.horizon else ""
    if basis.horizon[-1:].isdigit() and TIMES in units:
        within += f" {units[TIMES]}"
    return compose("a model of {}{}, with {} features", risk, within, len(basis.columns))


def risk_in_words(basis: RiskBasis) -> str:
    """Return what a basis predicts."""
    within = f" within {basis.horizon}" if basis.horizon else ""
    return f"the risk of {basis.outcome!r}{within}"


def reads(basis: RiskBasis) -> tuple[Read, ...]:
    """Return the columns of the table of outcomes, and the modalities, that a basis names."""
    own = attributes_encoding(basis.encodings)
    columns = basis.outcome, *(columns_read(own) if own else ())
    source = Wording("a table of outcomes, with any ids and times", "outcomes, ids and times")
    table = Read(source, tuple(map(column_name, columns)))
    return table, *modality_reads(one for one in basis.encodings if one is not own)


def wanted_columns(basis: RiskBasis) -> tuple[WantedColumn, ...]:
    """Return the outcome, and the columns that the basis names of each table."""
    own = attributes_encoding(basis.encodings)
    wanted = [WantedColumn(OUTCOMES, basis.outcome, AN_EVENT)]
    for encoding in basis.encodings:
        table = OUTCOMES if encoding is own else encoding.name
        levels, flags = encoding.settings.get("levels"), names_of(encoding.settings.get("flags")) or ()
        for name in named_in(encoding.settings):
            own_levels = tuple(names_of(levels.get(name)) or ()) if isinstance(levels, Mapping) else ()
            wanted.append(
                WantedColumn(table, name, A_FLAG if name in flags else ", ".join(own_levels), own_levels)
            )
    return tuple(wanted)


def with_event(wanted: Sequence[WantedColumn], label: str, level: str) -> tuple[WantedColumn, ...]:
    """Return the columns with the outcome's `label`, and its `level` that is the event, if it has one."""
    expects = f"1 if {label} is {level!r}, else 0"
    return tuple(
        replace(column, expects=expects, label=label, event=level) if level and column.is_event else column
        for column in wanted
    )


def with_units(
    wanted: Sequence[WantedColumn], units: Mapping[str, str], basis: RiskBasis
) -> tuple[WantedColumn, ...]:
    """Return the columns with the units of their numbers, and each table's times if these have one."""
    own = attributes_encoding(basis.encodings)
    tables = (OUTCOMES, *(encoding.name for encoding in basis.encodings if encoding is not own))
    times = [WantedColumn(table, TIMES, label="Time") for table in tables if unit_key(table, TIMES) in units]
    named = []
    for column in (*wanted, *times):
        unit = units.get(unit_key(column.table, column.name))
        named.append(
            replace(column, expects=f"{NUMBERS_IN}{unit}") if unit and not column.expects else column
        )
    return tuple(named)


def patients(site: Site, basis: RiskBasis) -> Patients:
    """Return the patients or machines that have a case and are not withdrawn; nothing is encoded."""
    source, basis = site.source, replace(basis, outcome=site.source.target or basis.outcome)
    data = split_off_attributes_by_basis(basis, risk_data(source, site.modalities))
    if not data.has_ids:
        query = (source.query or OUTCOMES) if "://" in source.place else None
        return table_patients(replace(source, query=query), by_heading=True)
    tables = read_tables(data.modalities, data.id_col, data.time_col) if basis.horizon else {}
    units = labelled(
        data,
        tables,
        basis.outcome,
        basis.horizon,
        basis.every,
        from_entry=bool(basis.knots),
        encodings=basis.encodings,
    ).cases.units
    kept = units[~read_record(site.home).withdrawn.among(units)]
    return named_patients(KnownBy.IDS, f"the ids in {data.id_col!r}", kept.tolist())


def _how_often(config: FederationConfig) -> Iterator[str]:
    privacy = config.privacy
    if privacy is not None and privacy.noise is not None:
        yield f"{privacy.batches} sums, and then nothing more; a patient enters one of them at most"
        return
    if privacy is None:
        yield "an update in every round until the fit has converged, and again when cases or members change"
    elif config.has_descent:
        yield (
            f"a fit has {privacy.steps} steps on the same patients, and this site answers {MOST_ANSWERS} of "
            "its sums at most"
        )
        yield f"it is refitted when cases or members change; a patient is in {MOST_FITS} fits at most"
    else:
        yield f"one sum for each batch, {privacy.batches} at first; a patient enters one sum, ever"
    yield "there is no end date: patients who are added to the table are used until the study is closed"
