"""Turns the service's signals into columns, with a risk study's encoders and units but without outcomes."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from ledgerfed.data.modalities.dated_rows import with_date_rule
from ledgerfed.data.modalities.encode import has_codes_outside, settle
from ledgerfed.data.modalities.encoder import Cases, Encoded, Flags, Work
from ledgerfed.data.modalities.table_encoders.columns import OwnColumns
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.display.notes import Note, decisive, weight_of_loss
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.linked.model.tables import OUTCOME
from ledgerfed.tasks.risk.model.cases.data import Tables, encode_all, notes_of
from ledgerfed.tasks.risk.model.cases.one_table import Encoders
from ledgerfed.tasks.risk.model.cases.units import FEWEST_VALUES, Design, design_of
from ledgerfed.tasks.risk.model.features.code_bounds import with_bounds
from ledgerfed.tasks.risk.model.features.default_indicators import with_indicators
from ledgerfed.tasks.risk.model.features.default_window import with_steady_statistics
from ledgerfed.tasks.risk.model.features.founding import offer_columns
from ledgerfed.tasks.risk.model.features.offers import Offer, within_width
from ledgerfed.tasks.risk.model.features.options import RiskOptions

_USUAL: Final = RiskOptions()


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class Signals:
    """The encoded signals of some cases.

    Attributes:
        basis: the encoders, and each column's units.
        columns: the cases in these units [cases, features], 0 where a value is missing.
        has_signal: which cases have any value [cases].
        notes: what of the tables is not used.
    """

    basis: RiskBasis
    columns: Floats
    has_signal: Flags
    notes: tuple[str, ...]


def encode_signals(cases: Cases, tables: Tables, encoders: Encoders, work: Work) -> Signals:
    """Choose encoders and units, and return what was known of each case at its time.

    Raises:
        InvalidValueError: a table cannot be used, has none of the cases, or has nothing that varies.
    """
    encodings = [
        with_steady_statistics(
            settle(name, table, encoders.get(name), cases.units), table, encoders.get(name), cases
        )
        for name, table in tables.items()
    ]
    encodings = [with_date_rule(encoding, tables[encoding.name].clock, cases.clock) for encoding in encodings]
    encoded = encode_all(encodings, tables, cases, work)
    marked = [with_indicators(encoding, encoded[encoding.name], cases, None, ()) for encoding in encodings]
    encoded |= _encode_again([new for new in marked if new not in encodings], tables, cases, work)

    basis, on_columns = _choose_basis(marked, tables, encoded)
    # A prediction reads a code such as -999 as missing by the basis' bounds, so the users' rows must too.
    bounded = [
        new for new in basis.encodings if new not in marked and has_codes_outside(new, tables[new.name])
    ]
    encoded |= _encode_again(bounded, tables, cases, work)
    design = design_of(basis, encoded, len(cases))
    notes = (*notes_of(encoded), *on_columns, *notes_on_absence(basis, design, cases))
    return Signals(basis=basis, columns=design.X, has_signal=has_signal(design), notes=notes)


def has_signal(design: Design) -> Flags:
    """Return which cases [n] have any value that a column uses."""
    assert design.recorded is not None
    return np.asarray(~np.isnan(design.recorded).all(axis=1))


def notes_on_absence(basis: RiskBasis, design: Design, cases: Cases) -> Iterator[str]:
    """Yield a note for each modality that is lacking in cases that have another."""
    is_scored = has_signal(design)
    for name, is_present in zip(basis.modalities, design.present.T, strict=True):
        if (lacks := is_scored & ~is_present).any():
            yield Note(
                f"{name!r} has nothing on {lacks.sum():,} of {len(cases):,} people by their time, such as "
                f"{cases.units[lacks.argmax()]!r}; they count as average in it",
                "modality lacking",
                weight_of_loss(lacks.sum(), len(cases)),
            )


def _encode_again(encodings: list[Encoding], tables: Tables, cases: Cases, work: Work) -> dict[str, Encoded]:
    return encode_all(
        encodings, {encoding.name: tables[encoding.name] for encoding in encodings}, cases, work
    )


def _choose_basis(
    encodings: list[Encoding], tables: Tables, encoded: Mapping[str, Encoded]
) -> tuple[RiskBasis, list[str]]:
    """Return the basis of all features that vary, and notes on the others."""
    offers, notes = list[Offer](), list[str]()
    for encoding in encodings:
        modality, origin = encoded[encoding.name], tables[encoding.name].origin
        everybody = np.ones(len(modality.present), np.bool_)
        offered, unused = offer_columns(encoding, modality, [everybody], _USUAL, coarse=False)
        is_optional = encoding.encoder == OwnColumns.name and len(encodings) > 1
        if not offered and not is_optional:
            raise InvalidValueError(
                f"{origin} has nothing that differs between {FEWEST_VALUES} or more users, of what was known "
                f"at their times ({modality.present.sum():,} of {len(everybody):,} users have a row by "
                "then); check its values and times, or leave it out"
            )
        offers += offered
        if unused:
            why = f"constant, or fewer than {FEWEST_VALUES} values"
            notes.append(decisive(f"{origin}: left out {listed(unused)} ({why})", "predictors left out"))
    taken, on_width = within_width(offers, 1, by_descent=True)
    columns = tuple(replace(offer.column, group=0) for offer in taken)
    used = {column.modality for column in columns}
    pinned = (
        with_bounds(encoding, encoded[encoding.name], columns)
        for encoding in encodings
        if encoding.name in used
    )
    return RiskBasis(OUTCOME, tuple(pinned), columns), [*notes, *on_width]
