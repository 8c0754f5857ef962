"""Risk prediction from one table that has the outcomes and the attributes together.

The attributes are a modality with the encoder "columns". It needs no table of its own: in training it is read
from the table of outcomes, and in a prediction from that of the cases.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from ledgerfed.data.modalities.encoder import ModalityTable
from ledgerfed.data.modalities.named import categories_in, named_in
from ledgerfed.data.modalities.patients.patient_table import PatientTable, Roles, open_patients
from ledgerfed.data.modalities.reading.source import Data, Source
from ledgerfed.data.modalities.table_encoders.columns import (
    OwnColumns,
    chosen_columns,
    unusable,
    without_columns,
)
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES
from ledgerfed.tasks.risk.model.data_checks.role_checks import LogError, RoleChecks

ATTRIBUTES: Final = "attributes"
NAMED: Final = "named"
"""The founder's setting with the predictors that it has named, and so vouches for; no encoder gets it."""
Names = str | Sequence[str] | None
Encoders = Mapping[str, Mapping[str, Any]]


def attributes_settings(
    modalities: object, predictors: Names = None, ignore: Names = None, categories: Names = None
) -> dict[str, dict[str, Any]]:
    """Return the encoder settings of the attributes in a table of outcomes, by their modality's name.

    There are none if the model has other `modalities`, and no column is named.
    Raises:
        InvalidValueError: one of the modalities has the name of the attributes.
    """
    given = {"variables": predictors, NAMED: predictors, "ignore": ignore, "categories": categories}
    named = {}
    for key, names in given.items():
        if names is None:
            continue
        setting = names if isinstance(names, str) else [*names]
        if setting:
            named[key] = setting
    if modalities is not None and not isinstance(modalities, Mapping):
        return {}  # `read_tables` says what is wrong
    if modalities and not named:
        return {}
    if modalities and ATTRIBUTES in modalities:
        raise InvalidValueError(
            f"the columns of the table of outcomes are the modality {ATTRIBUTES!r}; give your other table "
            "another name"
        )
    return {ATTRIBUTES: {"encoder": OwnColumns.name, **named}}


def with_attributes_settings(encoders: Encoders, own: Encoders) -> Encoders:
    """Return the settings by modality, with those of `attributes_settings` added."""
    merged = dict(encoders)
    for name, settings in own.items():
        merged[name] = {**encoders.get(name, {}), **settings}
    return merged


def attributes_modality(encoders: Encoders) -> str | None:
    """Return the modality that a founder's settings take from the table of outcomes, if any."""
    for name, settings in encoders.items():
        if settings.get("encoder") == OwnColumns.name:
            return name
    return None


def attributes_encoding(encodings: Iterable[Encoding]) -> Encoding | None:
    """Return the encoding of the attributes that stand in the table of outcomes, if a model has such."""
    return next((encoding for encoding in encodings if encoding.encoder == OwnColumns.name), None)


def split_off_attributes(data: RiskData, name: str | None, roles: Roles) -> RiskData:
    """Return the data with the modality `name` taken from the outcomes, unless it has a table of its own.

    Raises:
        NotFoundError: a column is missing, or the ids by which further modalities are joined.
        InvalidValueError: it is no table.
    """
    if name is None or name in data.modalities:
        return data
    table = open_patients("outcomes", data.outcomes, roles)
    if not roles.predictors:
        _require_not_too_wide(table.attributes())
    table = table.for_training()
    if not data.modalities:
        table = table.with_ids_by_member()
    elif not table.has_ids or table.source.find(roles.id_col) is None:
        raise InvalidValueError(
            f"{table.source.origin} has no column {roles.id_col!r}, and further modalities are joined by it; "
            "name the column of ids with --series, or `id_col` in Python"
        )
    attributes = table.attributes()
    predictors = {*attributes.frame.columns} - {table.id_col, attributes.find(data.time_col)}
    if not predictors:
        raise InvalidValueError(
            f"{table.source.origin} has no attributes beside its outcomes, and a risk model needs a "
            "modality; add columns to it, or a table such as --modality labs=labs.csv"
        )
    return replace(
        data,
        outcomes=table.source,
        modalities={name: attributes, **data.modalities},
        id_col=table.id_col,
        is_joint=True,
        has_ids=table.has_ids,
        checks=RoleChecks.of(table, data.recoded),
    )


def _require_not_too_wide(attributes: Source) -> None:
    """Refuse more measured columns than a model can have, before the checks that take long for each."""
    numbers = attributes.frame.select_dtypes("number")
    if len(numbers.columns) <= MAX_WIDTH:
        return
    measured = int((numbers.nunique() >= FEWEST_VALUES).sum())
    if measured > MAX_WIDTH:
        raise InvalidValueError(
            f"{attributes.origin} has {measured:,} columns of numbers that vary, and a risk model has at "
            f"most {MAX_WIDTH:,} coefficients; choose some with --predictors, or `variables`"
        )


def roles_of(data: RiskData, outcome: str, horizon: object, member_col: str | None = None) -> Roles:
    """Return the columns of a table of outcomes that are no attributes."""
    return Roles(outcome, data.id_col, data.time_col, member_col, survival=bool(horizon))


def with_named_columns(roles: Roles, settings: Mapping[str, Any] | None) -> Roles:
    """Return the roles with the predictors and categories that the attributes' settings name, if any."""

    def add_parts(names: Iterable[str]) -> tuple[str, ...]:
        # A text with commas may be one heading or a list of them, so it counts as both.
        return tuple(part for name in names for part in (name, *name.split(",")))

    predictors = named_in(settings or {})
    categories = categories_in(settings or {})
    return replace(roles, predictors=add_parts(predictors), categories=add_parts(categories))


def split_off_attributes_by_basis(
    basis: RiskBasis, data: RiskData, member_col: str | None = None
) -> RiskData:
    """Return `joined` for a federation that exists."""
    encoding = attributes_encoding(basis.encodings)
    roles = roles_of(data, basis.outcome, basis.horizon, member_col)
    if encoding is None or encoding.name in data.modalities:
        return data
    roles = with_named_columns(roles, encoding.settings)
    if data.modalities:  # a member with other tables may lack this modality
        table = open_patients("outcomes", data.outcomes, roles)
        if not has_predictors(encoding, table.source):
            return data
    return split_off_attributes(data, encoding.name, roles)


def with_ids(basis: RiskBasis, data: RiskData) -> Data:
    """Return the table of outcomes; if it has the attributes too, with ids or row numbers under `id_col`."""
    encoding = attributes_encoding(basis.encodings)
    if encoding is None:
        return data.outcomes
    roles = with_named_columns(roles_of(data, basis.outcome, basis.horizon), encoding.settings)
    return _rename_id_column(open_patients("outcomes", data.outcomes, roles)).source


def for_test(basis: RiskBasis, data: RiskData, member_col: str) -> RiskData:
    """Return the data of test cases; their attributes are those in their table of outcomes, if it has any."""
    encoding = attributes_encoding(basis.encodings)
    roles = roles_of(data, basis.outcome, basis.horizon, member_col)
    if encoding is None:
        return data
    roles = with_named_columns(roles, encoding.settings)
    cases, modalities = prediction_tables(basis, data.outcomes, data.modalities, roles)
    table = open_patients("outcomes", data.outcomes, roles)
    if (log := table.machine_log()) is not None:
        raise LogError(table.source.origin, log)
    table = _rename_id_column(table)
    # The outcomes need the ids that `prediction_tables` has given the attributes.
    if cases is not None and has_predictors(encoding, table.source) and modalities.keys() == {encoding.name}:
        table = table.with_ids_by_member()
    return replace(
        data,
        outcomes=table.source,
        modalities=modalities,
        is_joint=True,
        has_ids=table.has_ids,
        checks=RoleChecks(),  # earlier findings are about the table for training
    )


def predictors_of(
    table: ModalityTable, chosen: Mapping[str, Any], owner_column: str | None = None
) -> tuple[ModalityTable, dict[str, Any], list[str]]:
    """Return the founder's table without what is ignored or no predictor, its settings, and notes.

    The `owner_column` tells which rows are one subject's, and is a predictor only if it is chosen.
    """
    table, settings = chosen_columns(table, {key: chosen[key] for key in chosen if key != NAMED})
    if owner_column is not None and not settings.get("variables"):
        table = without_columns(table, [owner_column])
    notes = unusable(table, settings)
    return without_columns(table, [*notes]), settings, [*notes.values()]


def prediction_tables(
    basis: RiskBasis, cases: Data | None, modalities: Mapping[str, Data], roles: Roles
) -> tuple[Data | None, Mapping[str, Data]]:
    """Return the cases and modalities of a prediction; cases that have attributes are predicted by these.

    Raises:
        InvalidValueError: the cases have neither attributes nor ids.
    """
    encoding = attributes_encoding(basis.encodings)
    if encoding is None or not isinstance(modalities, Mapping):
        return cases, modalities
    roles = with_named_columns(roles, encoding.settings)
    if cases is not None:
        table = _rename_id_column(open_patients("cases", cases, roles))
        if has_predictors(encoding, table.source):
            # Other tables are joined by the ids, which must then stay as they are.
            other_modalities = modalities.keys() - {encoding.name}
            if not other_modalities:
                table = table.with_ids_by_member()
            return table.cases(), {**modalities, encoding.name: _extract_attributes(table)}
        if not table.has_ids:
            raise InvalidValueError(
                f"{table.source.origin} has neither ids nor any of the predictors "
                f"{listed(encoding.settings['variables'])}; name the columns as the federation does"
            )
        cases = table.source

    # The cases have no attributes, but these may come in a table of their own.
    if encoding.name not in modalities:
        return cases, modalities
    table = _rename_id_column(open_patients(encoding.name, modalities[encoding.name], roles))
    return cases, {**modalities, encoding.name: _extract_attributes(table)}


def has_predictors(own: Encoding, source: Source) -> bool:
    """Return whether a table has any of the attributes of a model."""
    return any(map(source.find, own.settings["variables"]))


def _extract_attributes(table: PatientTable) -> Source:
    return replace(table.attributes(), notes=table.source.notes)


def _rename_id_column(table: PatientTable) -> PatientTable:
    """Return the table with its ids under the heading by which all tables of a prediction are read."""
    frame = table.source.frame.rename(columns={table.id_col: table.roles.id_col})
    return replace(table, source=replace(table.source, frame=frame), id_col=table.roles.id_col)
