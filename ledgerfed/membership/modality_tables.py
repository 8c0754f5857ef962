"""The `[modalities.NAME]` tables of `federation.toml`, and the files that a member names for modalities."""

from __future__ import annotations

import json
import math
import os
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.protocol.encoding import BOUNDS, Encoding
from ledgerfed.protocol.risk.basis import Column

Places = Mapping[str, str]
"""Maps the name of a modality to a member's own file, or database URL."""
_BARE_KEY: Final = re.compile(r"[A-Za-z0-9_-]+")
_HEAD: Final = """
[modalities.{name}]
data = {data}  # your own file; it stays on this machine
"""
_OWN_HEAD: Final = """
[modalities.{name}]  # without `data`, these are columns of each member's table of outcomes
"""
_KEPT_HEAD: Final = """
[modalities.{name}]
kept = true  # you have no file of it, so it stays as the earlier study has it; remove the table to drop it
"""
_KEPT_COLUMNS: Final = """\
kept_columns = [  # from the earlier study, with their public units, since your files do not give them
{}]
"""
_USUAL_COLUMN: Final = {"log_shift": None, "shape": "linear", "group": 0, "flag": False}
_OWN_COLUMNS: Final = "columns"
"""The encoder that needs no file of its own."""
_ENCODER: Final = """\
encoder = {encoder}  # every member encodes its own file by this encoder, with the settings below
"""


@dataclass(frozen=True, slots=True)
class ModalitySettings:
    """What the founder says of a modality: its own file, and the encoder with the settings that it `chose`.

    `weights` is the hash that the encoder's weights must have, empty for any. `units` maps features to a
    centre and a scale. A modality that the founder lacks is described by its `variables`, or is `kept` from
    an earlier study with all settings. `kept_columns` are those of an earlier risk model.
    """

    data: str
    chosen: Mapping[str, Any] = field(default_factory=dict)
    weights: str = ""
    units: Mapping[str, tuple[float, float]] = field(default_factory=dict)
    kept: bool = False
    kept_columns: tuple[Column, ...] = ()

    @property
    def is_own(self) -> bool:
        """Whether the founder has the modality, in a file or in its table of outcomes."""
        return bool(self.data) or (self.chosen.get("encoder") == _OWN_COLUMNS and not self.kept)

    def encoding(self, name: str) -> Encoding:
        """Return the encoding of a modality that is `kept`; InvalidValueError: it is malformed."""
        settings = dict(self.chosen)
        return Encoding(name, settings.pop("encoder"), settings, self.weights)

    def require_weights(self, encoding: Encoding) -> None:
        """Raise ConfigurationError if the modality's encoder has other weights here than are named."""
        if self.weights not in ("", encoding.weights):
            raise ConfigurationError(
                f"[modalities.{encoding.name}] names the weights {self.weights}, and its encoder has "
                f"{encoding.weights or 'none'} here; install those weights, or remove the line"
            )


class UnknownModalityError(ConfigurationError):
    """A member `names` modalities that are not `known`; an open model that adds them `needs_units`."""

    names: Sequence[str] = ()
    known: Sequence[str] = ()
    needs_units: bool = False

    def lack(self, study: str) -> str:
        """Return what a study lacks, without a remedy."""
        has = f", only {', '.join(self.known)}" if self.known else ""
        return f"{study!r} has no modality {' or '.join(map(repr, self.names))}{has}"


def kept_settings(encoding: Encoding) -> ModalitySettings:
    """Return the settings that keep this encoding, for a member without a file of it."""
    return ModalitySettings(
        "", {**encoding.settings, "encoder": encoding.encoder}, encoding.weights, kept=True
    )


def kept_notes(modalities: Mapping[str, ModalitySettings]) -> list[str]:
    """Return a note on each modality that is kept from an earlier study."""
    return [
        f"kept for the members that have it: the modality {n!r}" for n, one in modalities.items() if one.kept
    ]


def settings_of(encoding: Encoding, place: str) -> ModalitySettings:
    """Return the settings that choose this encoding again, for a member's own file."""
    chosen = {name: value for name, value in encoding.settings.items() if name != BOUNDS}
    return ModalitySettings(place, {"encoder": encoding.encoder, **chosen}, encoding.weights)


def named_places(texts: Iterable[str] | None, *, may_drop: bool = False) -> dict[str, str]:
    """Return the places that `--modality NAME=PATH` names; InvalidValueError: one is malformed or doubled.

    If a member `may_drop` a modality, `NAME=` has an empty place.
    """
    places: dict[str, str] = {}
    for text in texts or ():
        name, equals, place = text.partition("=")
        has_place = bool(place or (may_drop and equals))
        if not name.strip() or not has_place or "://" in name:
            raise InvalidValueError(f"--modality wants NAME=PATH, such as labs=labs.csv, got {text!r}")
        if name.strip() in places:
            raise InvalidValueError(f"--modality names {name.strip()!r} twice; give each modality one table")
        places[name.strip()] = place
    return places


def as_places(modalities: Mapping[str, str | os.PathLike[str]] | None) -> dict[str, str]:
    """Return the places that a Python caller names; InvalidValueError: one is no path or URL."""
    for name, place in (modalities or {}).items():
        if not isinstance(place, str | os.PathLike):
            raise InvalidValueError(
                f"a node reads {name!r} from a file, got a {type(place).__name__}; write it to one"
            )
    return {name: os.fspath(place) for name, place in (modalities or {}).items()}


def require_among(names: Iterable[str], known: Sequence[str], *, needs_units: bool = False) -> None:
    """Raise UnknownModalityError if a modality is named that is none of those `known` to the federation."""
    if new := [name for name in names if name not in known]:
        has = f"only {', '.join(known)}; use one of these names" if known else "nor any other; leave it out"
        error = UnknownModalityError(
            f"the federation has no modality {new[0]!r}, {has}, or add it by `ledgerfed study propose --from`"
        )
        error.names, error.known, error.needs_units = new, known, needs_units
        raise error


def resolved_places(places: Mapping[str, str | os.PathLike[str]] | None) -> dict[str, str]:
    """Return the places with absolute paths, so that later commands work from any directory."""
    return {name: Source(_expanded(place)).resolved().place for name, place in as_places(places).items()}


def read_modalities(tables: object, file: Path) -> dict[str, ModalitySettings]:
    """Return what the key `modalities` of a file says; InvalidValueError: it is malformed."""
    if not isinstance(tables, dict) or not all(isinstance(table, dict) for table in tables.values()):
        raise InvalidValueError('each modality is a table such as [modalities.labs] with data = "labs.csv"')
    return {name: _settings(name, dict(table), file) for name, table in tables.items()}


def file_text(name: str, place: str) -> str:
    """Return the table of a modality, with only its file."""
    return (_HEAD if place else _OWN_HEAD).format(name=toml_key(name), data=spelled(place))


def modality_text(encoding: Encoding, place: str) -> str:
    """Return the table of a modality, with all settings of its encoder."""
    text = file_text(encoding.name, place) + _ENCODER.format(encoder=spelled(encoding.encoder))
    chosen = {
        name: value for name, value in encoding.settings.items() if name != BOUNDS
    }  # they follow the units
    text += "".join(f"{toml_key(name)} = {spelled(value)}\n" for name, value in chosen.items())
    if encoding.weights:
        text += f"weights = {spelled(encoding.weights)}  # the hash of the encoder's pretrained weights\n"
    return text


def modalities_text(modalities: Mapping[str, ModalitySettings], encodings: Sequence[Encoding]) -> str:
    """Return the tables of a founder's modalities; those with one of the `encodings` have all settings."""
    settled, text = {one.name: one for one in encodings}, ""
    for name in dict.fromkeys([*settled, *modalities]):
        one = modalities[name]
        if one.kept:
            settings = {**one.chosen, **({"weights": one.weights} if one.weights else {})}
            text += _KEPT_HEAD.format(name=toml_key(name))
            text += "".join(f"{toml_key(key)} = {spelled(value)}\n" for key, value in settings.items())
        elif name in settled:
            text += modality_text(settled[name], one.data)
        elif one.data:
            text += file_text(name, one.data)
        if one.kept_columns:
            text += _KEPT_COLUMNS.format("".join(map(_column_line, one.kept_columns)))
    return text


def _column_line(column: Column) -> str:
    usual = _USUAL_COLUMN | {"modality": column.modality}
    return f"    {spelled({k: value for k, value in column.document().items() if value != usual.get(k)})},\n"


def spelled(value: object) -> str:
    """Return a value as TOML writes it; a JSON text, number or boolean is one of TOML too."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{toml_key(key)} = {spelled(item)}" for key, item in value.items()) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(spelled, value)) + "]"
    return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")


def toml_key(name: str) -> str:
    """Return a name as TOML writes a key."""
    return name if _BARE_KEY.fullmatch(name) else spelled(name)


def _expanded(place: str | os.PathLike[str]) -> str:
    return os.path.expanduser(os.fspath(place))


def _settings(name: str, table: dict[str, Any], file: Path) -> ModalitySettings:
    where = f"[modalities.{toml_key(name)}]"
    place, weights, units = table.pop("data", None), table.pop("weights", ""), table.pop("units", {})
    kept, columns = table.pop("kept", False), _columns(name, table.pop("kept_columns", []), where)
    if kept is not False and (kept is not True or place is not None or units or "encoder" not in table):
        raise InvalidValueError(
            f"kept in {where} is true, with an `encoder` and without `data` or `units`; to use a file of "
            f"yours, write the settings again with --modality {name}=FILE"
        )
    has_no_file = place is None and (kept or "variables" in table or table.get("encoder") == _OWN_COLUMNS)
    if not has_no_file and (not isinstance(place, str) or not place):
        raise InvalidValueError(
            f'data in {where} names your file, such as "{name}.csv"; got {place!r}. If only partners have '
            "this modality, list its `variables` instead"
        )
    if not isinstance(weights, str):
        raise InvalidValueError(f"weights in {where} is a hash as text, got {weights!r}")
    if not isinstance(units, dict):
        raise InvalidValueError(f'units in {where} is a table such as {{"age" = [60, 15]}}, got {units!r}')
    data = "" if has_no_file else place if "://" in place else str(file.parent / _expanded(place))
    return ModalitySettings(data, table, weights, _units(units, where), kept, columns)


def _columns(name: str, listed: object, where: str) -> tuple[Column, ...]:
    remedy = "leave it as --write has made it"
    if not isinstance(listed, list) or not all(isinstance(one, dict) for one in listed):
        raise InvalidValueError(f"kept_columns in {where} is a list of tables, got {listed!r:.80}; {remedy}")
    try:
        return tuple(Column.from_document(_USUAL_COLUMN | one | {"modality": name}) for one in listed)
    except InvalidValueError as error:
        raise InvalidValueError(f"kept_columns in {where}: {error}; {remedy}") from error


def _units(units: Mapping[str, Any], where: str, prefix: str = "") -> dict[str, tuple[float, float]]:
    """Return the centre and scale of each feature; TOML nests a name with a dot unless it is quoted."""
    found: dict[str, tuple[float, float]] = {}
    for feature, pair in units.items():
        if isinstance(pair, dict):
            found |= _units(pair, where, f"{prefix}{feature}.")
            continue
        is_pair = isinstance(pair, list) and len(pair) == 2
        if not is_pair or not all(type(v) in (int, float) and math.isfinite(v) for v in pair) or pair[1] <= 0:
            raise InvalidValueError(
                f"the unit of {prefix + feature!r} in {where} is a centre and a scale above zero, such as "
                f"[60, 15]; got {pair!r}"
            )
        found[prefix + feature] = float(pair[0]), float(pair[1])
    return found
