"""Reads the files of Stata, SPSS and SAS with pyreadstat, with what they declare about their columns."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.data.tables.formats.sheets import require_shape, require_size
from ledgerfed.data.tables.formats.statistics_times import SAS, SPSS, STATA, time_reading
from ledgerfed.data.tables.formats.value_labels import Keeps, with_labels
from ledgerfed.data.tables.table import find_name
from ledgerfed.display.notes import on_column
from ledgerfed.errors import InvalidValueError, LedgerFedError

STATISTICS: Final = {".dta": STATA, ".sav": SPSS, ".zsav": SPSS, ".por": SPSS, ".sas7bdat": SAS, ".xpt": SAS}
"""The program of each ending."""
_CARD: Final = 80
"""Transport files are written in records of so many bytes. They do not say how many rows they have."""
_SINGLE: Final = 2**24
"""Single precision holds all whole numbers up to this one."""
_WESTERN: Final = "WINDOWS-1252"


def read_statistics(
    path: Path, *, series: bool, target: str | None = None, keeps: Keeps | None = None
) -> tuple[dict[str, Sequence[Any]], list[str]]:
    """Return the values of each column, None where one is missing, and notes on how they were read.

    `series` says that they are a table of series. The column `target` keeps its codes, and `keeps`
    names the labelled values that are not missing.
    Raises:
        InvalidValueError: pyreadstat is not installed, or the file cannot be read or is too large.
    """
    program = STATISTICS[path.suffix.lower()]
    if not find_spec("pyreadstat"):
        raise InvalidValueError(
            f'{path} is a file of {program}; to read it: pip install "ledgerfed[statistics]"'
        )
    require_size(str(path), path.stat().st_size)
    with _one_line(path, program):
        stored, meta, notes = _stored(path, series)
    labels, kept = _labels(path, meta), target and find_name(stored, target)
    columns = {}
    for name, cells in stored.items():
        values, said = _column(cells, name, meta, path)
        if name in labels and name != kept:
            stays = partial(keeps or (lambda *_: False), name)
            values, of_labels = with_labels(values, labels[name], series=series, keeps=stays)
            said += of_labels
        columns[name] = values
        notes += [on_column(str(path), name, one) for one in said]
    return columns, notes


def catalog_of(path: Path) -> Path | None:
    """Return the file with the value labels of a SAS data set: the one of its name, or SAS's default."""
    if path.suffix.lower() != ".sas7bdat":
        return None
    return next(
        filter(Path.is_file, (path.with_suffix(".sas7bcat"), path.with_name("formats.sas7bcat"))), None
    )


@contextmanager
def _one_line(path: Path, program: str) -> Iterator[None]:
    try:
        yield
    except LedgerFedError:
        raise
    except Exception as error:
        reason = str(error).partition("\n")[0]
        raise InvalidValueError(
            f"{path} cannot be read as a file of {program}, or is being written: {reason}; save it again"
        ) from error


def _stored(path: Path, series: bool) -> tuple[Mapping[str, Sequence[Any]], Any, list[str]]:
    """Return the columns as they are stored, pyreadstat's metadata, and a note on the encoding."""
    import pyreadstat

    readers: dict[str, Callable[..., Any]] = {
        ".dta": partial(pyreadstat.read_dta, user_missing=True),
        ".sav": partial(pyreadstat.read_sav, user_missing=True),
        ".zsav": partial(pyreadstat.read_sav, user_missing=True),
        ".por": pyreadstat.read_por,
        ".sas7bdat": partial(pyreadstat.read_sas7bdat, user_missing=True),
        ".xpt": pyreadstat.read_xport,
    }
    suffix = path.suffix.lower()
    if suffix == ".xpt" and path.stat().st_size % _CARD:
        raise ValueError("it ends within a record")
    reader = partial(readers[suffix], str(path), output_format="dict", disable_datetime_conversion=True)

    def read(**encoding: str) -> tuple[Any, Any]:
        _, shape = reader(metadataonly=True, **encoding)
        require_shape(str(path), shape.number_rows or 0, shape.number_columns, series=series)
        columns, meta = reader(**encoding)
        require_shape(str(path), meta.number_rows or 0, meta.number_columns, series=series)
        return columns, meta

    try:
        return *read(), []
    except (UnicodeDecodeError, pyreadstat.ReadstatError) as error:
        if suffix == ".por" or not (isinstance(error, UnicodeDecodeError) or "encoding" in str(error)):
            raise
    return *read(encoding=_WESTERN), [f"{path}: its text is not UTF-8, and is read as Windows-1252"]


def _labels(path: Path, meta: Any) -> Mapping[str, Mapping[Any, str]]:
    """Return the value labels of each column, without those of Stata's and SAS's missing values."""
    import pyreadstat

    labels = meta.variable_value_labels
    if catalog := catalog_of(path):
        with _one_line(catalog, SAS):
            formats = pyreadstat.read_sas7bcat(str(catalog), output_format="dict")[1].value_labels
        labels = {name: formats[one] for name, one in meta.variable_to_label.items() if one in formats}
    return {
        name: {
            code: text
            for code, text in own.items()
            if isinstance(code, str) == (meta.readstat_variable_types[name] == "string")
            and not _is_declared(code, name, meta)
        }
        for name, own in labels.items()
    }


def _is_declared(value: Any, name: str, meta: Any) -> bool:
    """Return whether the file declares a value as missing: by SPSS's ranges, or as a letter among numbers."""
    if isinstance(value, str) and meta.readstat_variable_types[name] != "string":
        return True
    return any(span["lo"] <= value <= span["hi"] for span in meta.missing_ranges.get(name, ()))


def _column(cells: Sequence[Any], name: str, meta: Any, path: Path) -> tuple[Sequence[Any], list[str]]:
    """Return a column without its declared missing values, with dates and with numbers as they were typed."""
    different = {cell for cell in cells if cell is not None and cell == cell and cell != ""}
    declared = {cell for cell in different if _is_declared(cell, name, meta)}
    kind, said = meta.readstat_variable_types[name], []
    if declared:
        spelled = (
            f".{value}" if kind != "string" and isinstance(value, str) else str(_whole(value))
            for value in declared
        )
        rows = sum(cell in declared for cell in cells)
        noun = "rows" if rows > 1 else "row"
        said.append(f"declared as missing in {rows:,} {noun}: {', '.join(sorted(spelled)[:5])}")
    different -= declared
    display = meta.original_variable_types.get(name) or ""
    read = None if kind == "string" else time_reading(STATISTICS[path.suffix.lower()], display)
    if read is None and kind == "float" and any(_SINGLE < abs(value) < np.inf for value in different):
        said.append(
            f"stored in single precision, which rounds numbers above {_SINGLE:,}; store an id as long"
        )
    try:
        meant = {cell: (read or (_single if kind == "float" else _whole))(cell) for cell in different}
    except (OverflowError, ValueError) as error:
        raise InvalidValueError(
            f"{path}, {name!r} has the format {display} of a date or time, and holds "
            f"{max(different, key=abs):g}, which is none; correct it, or declare it as missing"
        ) from error
    return [*map(meant.get, cells)], said


def _whole(value: Any) -> Any:
    """Return a whole number without decimals, as an id is written."""
    return int(value) if isinstance(value, float) and value.is_integer() and abs(value) < 2**63 else value


def _single(value: float) -> Any:
    """Return the shortest decimal of a number in single precision: 13.1, not 13.100000381."""
    return _whole(value if value.is_integer() else float(str(np.float32(value))))
