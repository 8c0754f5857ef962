"""Settles how a modality is encoded, and encodes it. What is checked here holds for every encoder."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from numbers import Integral, Real
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.dated_rows import as_known
from ledgerfed.data.modalities.durations import duration_text
from ledgerfed.data.modalities.encoder import (
    Cases,
    Clock,
    Encoded,
    Feature,
    FetchingEncoder,
    ModalityTable,
    Work,
)
from ledgerfed.data.modalities.imaging import image_files
from ledgerfed.data.modalities.named import named_in
from ledgerfed.data.modalities.options import Options
from ledgerfed.data.modalities.reading.clocks import require_same_clock, time_text
from ledgerfed.data.modalities.reading.redcap import is_export, tidied
from ledgerfed.data.modalities.registry import load_encoder
from ledgerfed.data.modalities.signals import recording_files
from ledgerfed.data.modalities.table_encoders.code_lists import lists_events
from ledgerfed.data.modalities.table_encoders.code_settings import chosen_bounds, chosen_codes, codes_outside
from ledgerfed.data.modalities.table_encoders.event_rows import BIRTH
from ledgerfed.data.modalities.table_encoders.tabular import kept_variables
from ledgerfed.data.modalities.table_encoders.variables import Variables
from ledgerfed.data.tables.values.labels import among, counted, label
from ledgerfed.display.notes import Note, decisive, distinct, weight_of_loss
from ledgerfed.errors import ConfigurationError, InvalidValueError, LedgerFedError
from ledgerfed.protocol.encoding import KNOWN_BEFORE, Encoding, Settings

_BY_SUFFIX: Final = {"bands": recording_files.SUFFIXES, "image": image_files.SUFFIXES}
_EVENTS: Final = "events"
_OF_VARIABLES: Final = ("static", "columns", "window", "autoregression", _EVENTS)
_SAMPLE: Final = 20
"""So many cells of a column are looked at to see whether it names files."""


def settle(
    name: str, table: ModalityTable, chosen: Mapping[str, Any] | None = None, expected: Collection[str] = ()
) -> Encoding:
    """Return the encoding of a modality: the `chosen` settings, and for the others what suits the table.

    The key "encoder" of `chosen` names the encoder. Without it, paths of recordings get "bands", paths of
    images "image", a list of codes and MEDS "events", another table with times "window", and one without
    "static". A list is also told by the `expected` units that have no row in it.
    Raises:
        NotFoundError: there is no such encoder.
        InvalidValueError: a setting is unknown or malformed, or the table does not suit the encoder.
    """
    settings = {key: _pinnable(value) for key, value in (chosen or {}).items() if value is not None}
    kind = str(settings.pop("encoder", "") or _default(table, settings, expected))
    known_before = Options(kind, settings, settings, table).names(KNOWN_BEFORE)
    settings.pop(KNOWN_BEFORE, None)
    encoder = load_encoder(kind)
    with _one_line(kind, table):
        settings = _pinnable(encoder.settle(_prepared(kind, table, settings), settings))
        if known_before:
            settings[KNOWN_BEFORE] = known_before
        return Encoding(name, kind, settings, encoder.weights(settings))


def encode(encoding: Encoding, table: ModalityTable, cases: Cases, work: Work = Work()) -> Encoded:  # noqa: B008
    """Return the features of the cases, NaN for those without the modality; the notes include the table's.

    Raises:
        ConfigurationError: this machine has other weights, or the encoder fails or breaks its interface.
        InvalidValueError: the table's times or ids do not go with those of the cases, or it cannot be used.
    """
    encoder = load_encoder(encoding.encoder)
    require_same_clock(table, table.origin, cases, "the cases")
    table = as_known(encoding, _prepared(encoding.encoder, table, encoding.settings), cases)
    notes = (*table.notes, *_unmatched(table, cases))
    with _one_line(encoding.encoder, table):
        settings = encoding.settings
        if isinstance(encoder, FetchingEncoder):
            settings = encoder.with_weights(settings, encoding.weights)
        if (weights := encoder.weights(settings)) != encoding.weights:
            raise ConfigurationError(
                f"the encoder {encoding.encoder!r} of {encoding.name!r} has the weights {weights or 'none'} "
                f"here, but the federation pinned {encoding.weights or 'none'}; install the same weights"
            )
        found = _checked(encoding.encoder, encoder.encode(table, cases, settings, work), cases)
    if encoding.encoder in _OF_VARIABLES:
        _require_named(encoding, found)
    notes = (*notes, *found.notes, *_timing(table, cases, found))
    return Encoded(found.features, found.values, found.present, tuple(distinct(notes)))


def variables_read(encoding: Encoding, table: ModalityTable) -> Variables:
    """Return a table's variables as the encoder "window" reads them."""
    settings = encoding.settings
    return kept_variables(_prepared(encoding.encoder, table, settings), settings["variables"])


def has_codes_outside(encoding: Encoding, table: ModalityTable) -> bool:
    """Return whether the encoding's bounds may leave out a value of the table; False only if they do not."""
    if encoding.encoder != "window":  # the others' tables are short, or have no one column of values
        return True
    settings, found = encoding.settings, variables_read(encoding, table)
    options = Options(encoding.encoder, settings, settings, table)
    return any(
        {*codes_outside(variable.numbers(), bounds)} - {*chosen_codes(options).get(name, ())}
        for name, bounds in chosen_bounds(options).items()
        if (variable := found.find(name)) is not None
    )


def _require_named(encoding: Encoding, encoded: Encoded) -> None:
    """Raise ConfigurationError for a feature of anything that the member was not shown."""
    shown = {*named_in(encoding.settings)}
    if encoding.settings.get("age"):
        shown.add(BIRTH)
    for feature in encoded.features:
        if label(feature.variable) not in shown:
            raise ConfigurationError(
                f"the modality {encoding.name!r} would use {feature.variable!r}, which its settings do not "
                "name; nothing of it is used. Ask the proposer for a successor that names it"
            )


def _pinnable(value: Any) -> Any:
    """Return a setting with texts in place of fractions, durations and paths."""
    if isinstance(value, Mapping):
        return {str(key): _pinnable(item) for key, item in value.items()}
    if isinstance(value, timedelta | np.timedelta64):
        return duration_text(value)
    if hasattr(value, "tolist"):
        return _pinnable(value.tolist())
    if isinstance(value, list | tuple | range | set | frozenset):
        return [_pinnable(item) for item in (sorted(value) if isinstance(value, set | frozenset) else value)]
    if isinstance(value, Real) and not isinstance(value, Integral):
        return label(float(value))
    return os.fspath(value) if isinstance(value, os.PathLike) else value


def _prepared(kind: str, table: ModalityTable, settings: Settings) -> ModalityTable:
    """Return the table as an encoder takes it: only "events" knows rows without a time among others."""
    if kind != _EVENTS and table.clock is not Clock.NONE and (static := table.times == -np.inf).any():
        note = f"{table.origin}: left out {counted(int(static.sum()), 'row')} without a time"
        table = replace(table[~static], notes=(*table.notes, note))
    if kind not in _OF_VARIABLES or not is_export(table.frame):
        return table
    named = {key: settings.get(key, []) for key in ("variables", "attributes", "categories", "levels")}
    names = {
        key: [*map(label, one)] if isinstance(one, list | Mapping) else [label(one)]
        for key, one in named.items()
    }
    pinned = [name for some in names.values() for name in some]
    return tidied(table, pinned, [*names["categories"], *names["levels"]])


def _default(table: ModalityTable, chosen: Settings, expected: Collection[str]) -> str:
    """Return the encoder for a table; settings of variables say that it is none of events."""
    kind = _inferred(table)
    if kind not in _OF_VARIABLES:
        return kind
    of_variables = chosen.keys() & {"variables", "categories", "levels", "flags"}
    are_events = chosen.keys() & {"codes", "column"} or (not of_variables and lists_events(table, expected))
    return _EVENTS if are_events else kind


def _inferred(table: ModalityTable) -> str:
    for name in table.frame.columns:
        cells = [label(cell) for cell in table.frame[name].dropna().head(_SAMPLE)]
        for kind, suffixes in _BY_SUFFIX.items():
            if 2 * sum(cell.lower().endswith(suffixes) for cell in cells) > len(cells):
                return kind
        if 2 * sum(os.path.isfile(table.folder / f"{cell}.hea") for cell in cells) > len(cells):
            return "bands"
    return "static" if table.clock is Clock.NONE else "window"


@contextmanager
def _one_line(kind: str, table: ModalityTable) -> Iterator[None]:
    try:
        yield
    except LedgerFedError:
        raise
    except Exception as error:
        reason = str(error).partition("\n")[0]
        raise ConfigurationError(
            f"the encoder {kind!r} failed on {table.origin}: {type(error).__name__}: {reason}; "
            "check the table and the settings, or tell the encoder's authors"
        ) from error


def _unmatched(table: ModalityTable, cases: Cases) -> Iterator[str]:
    """Yield a note on the rows whose unit has no case; InvalidValueError: those are all rows."""
    if not len(cases) or not len(table.units):
        return
    strangers = ~among(list(set(cases.units)), table.units)
    if strangers.all():
        raise InvalidValueError(
            f"no id of {table.origin} is that of a case: it has such as {table.units[0]!r}, "
            f"the cases such as {cases.units[0]!r}; write the ids alike in both tables"
        )
    if strangers.any():
        rows, example = counted(int(strangers.sum()), "row"), table.units[strangers.argmax()]
        text = f"{table.origin}: left out {rows} whose ids have no case, such as {example!r}"
        yield Note(text, "ids without a case", weight_of_loss(int(strangers.sum()), len(strangers)))


def _timing(table: ModalityTable, cases: Cases, found: Encoded) -> Iterator[str]:
    if table.clock is Clock.NONE or not len(cases) or not len(table.units):
        return
    if cases.clock is Clock.NONE:
        yield decisive(
            f"{table.origin} has times and the cases have none, so all its rows are used; "
            "if some were recorded after the outcome, give each case the time of its prediction",
            "cases without times",
        )
    elif not found.present.any():
        yield decisive(
            f"{table.origin}: no case has a value that is known at its time. The table begins at "
            f"{time_text(table.times.min(), table)}, the cases end at {time_text(cases.times.max(), cases)}",
            "no value in time",
        )


def _checked(kind: str, found: Encoded, cases: Cases) -> Encoded:
    """Return what an encoder returned, as arrays of the promised types."""

    def broken(what: str) -> ConfigurationError:
        return ConfigurationError(f"the encoder {kind!r} returned {what}; tell its authors")

    if not isinstance(found, Encoded) or not all(isinstance(one, Feature) for one in found.features):
        raise broken(f"a {type(found).__name__} that is no Encoded with a Feature for each column")
    values, present = np.asarray(found.values, dtype=np.float64), np.asarray(found.present, dtype=np.bool_)
    if values.shape != (len(cases), len(found.features)) or present.shape != (len(cases),):
        raise broken(
            f"values of shape {values.shape} and `present` of shape {present.shape} "
            f"for {counted(len(cases), 'case')} and {counted(len(found.features), 'feature')}"
        )
    for name, count in Counter(feature.name for feature in found.features).items():
        if count > 1:
            raise broken(f"{count} features named {name!r}")
    if (infinite := np.isinf(values)).any():
        case, column = np.argwhere(infinite)[0]
        raise broken(f"an infinite {found.features[column].name!r} for {cases.units[case]!r}, not NaN")
    if not np.isnan(values[~present]).all():
        values = np.where(present[:, None], values, np.nan)
    return Encoded(tuple(found.features), values, present, tuple(found.notes))
