"""A modality whose rows name files: which column has them, and which files a case may use.

Rules:
- a case uses the newest file of its unit that is known at its time;
- of several equally new files, such as two views of one examination, it gets the mean of the features.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path
from types import ModuleType

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.encoder import Cases, ModalityTable, Texts
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.tables.values.labels import counted, label
from ledgerfed.display.notes import Note, weight_of_loss
from ledgerfed.errors import ConfigurationError, InvalidValueError

Positions = npt.NDArray[np.intp]


@dataclass(frozen=True, slots=True, eq=False)
class FileTable:
    """The rows of a modality that name a file: the `names` as they are written, with unit and time."""

    origin: str
    folder: Path
    names: Texts
    units: Texts
    times: Floats
    notes: tuple[str, ...]

    def __len__(self) -> int:
        return len(self.names)

    def path(self, row: int) -> Path:
        """Return where the file of a row is."""
        return self.folder / os.path.expanduser(str(self.names[row]))

    def refusal(self, row: int, problem: object) -> InvalidValueError:
        """Return the error for a row's file; the `problem` goes on after its name, and ends with a remedy."""
        said = " ".join(str(problem).split())
        return InvalidValueError(f"{self.origin}: {self.path(row)} of {self.units[row]!r} {said}")

    @contextmanager
    def blaming(self, row: int) -> Iterator[None]:
        """Put the table, file and unit of a row before the message of an InvalidValueError."""
        try:
            yield
        except InvalidValueError as error:
            raise self.refusal(row, error) from error

    def note(self, rows: Collection[int], what: str) -> tuple[str, ...]:
        """Return a note that says `what` of the files in these rows; none if there are no rows."""
        if not len(rows):
            return ()
        return (
            Note(
                f"{self.origin}: {len(rows)} of {len(self)} files, such as {self.names[min(rows)]}: {what}",
                what,
                weight_of_loss(len(rows), len(self)),
            ),
        )


def file_table(table: ModalityTable, column: str, suffixes: Collection[str], what: str) -> FileTable:
    """Return the files in a table's `column`; without one, in the column whose values are files.

    Raises:
        InvalidValueError: there is no such column, or there are several.
    """
    cells = {str(name): _texts(table, name) for name in table.frame.columns}
    if column and column not in cells:
        raise InvalidValueError(
            f"{table.origin} has no column {column!r}; set column to the one with the paths of the {what}"
        )
    found = [column] if column else _columns_of_files(cells, table.folder, suffixes)
    if len(found) > 1:
        raise InvalidValueError(
            f"{table.origin} has paths of {what} in the columns {', '.join(found)}; set column to one of them"
        )
    if not found or not (named := cells[found[0]] != "").any():
        raise InvalidValueError(
            f"{table.origin} names no {what} in its columns {', '.join(cells) or '(none)'}; add a column "
            f"path, with files that end in {', '.join(suffixes)}"
        )
    notes: list[str] = []
    if not named.all():
        notes.append(
            Note(
                f"{table.origin}: left out {counted(int((~named).sum()), 'row')} with no path in {found[0]}, "
                f"such as that of {table.units[~named][0]!r}",
                "rows left out",
                weight_of_loss(int((~named).sum()), len(named)),
            )
        )
    if others := [name for name in cells if name != found[0]]:
        notes.append(f"{table.origin}: the columns {', '.join(others)} are not used, only {found[0]} is")
    names, units, times = cells[found[0]][named], table.units[named], table.times[named]
    return FileTable(table.origin, table.folder, names, units, times, tuple(notes))


def _texts(table: ModalityTable, column: object) -> Texts:
    """Return a column as text. Unlike an id, a path keeps its Unicode form, by which Linux finds the file."""
    cells = table.frame[column].astype(object).fillna("")
    return np.array([str(c).strip() if isinstance(c, str | Path) else label(c) for c in cells], object)


def _columns_of_files(cells: dict[str, Texts], folder: Path, suffixes: Collection[str]) -> list[str]:
    """Return the columns that name files: by their endings, or else because they exist, or else `path`."""
    first = {name: [value for value in values if value][:20] for name, values in cells.items()}
    for is_file in (
        lambda value: value.lower().endswith(tuple(suffixes)),
        lambda value: any(os.path.isfile(folder / f"{value}{suffix}") for suffix in ("", *suffixes)),
    ):
        if found := [name for name, values in first.items() if any(map(is_file, values))]:
            return found
    return [name for name in cells if name.lower() == "path"]


def newest(files: FileTable, known: Floats, cases: Cases) -> dict[int, Positions]:
    """Return for each row that is used the positions of its cases; row i is `known[i]` from that time on."""
    rows_of, used = by_unit(files.units), dict[int, Positions]()
    for unit, asking in by_unit(cases.units).items():
        if (rows := rows_of.get(unit)) is None:
            continue
        rows = rows[np.argsort(known[rows], kind="stable")]
        dated = np.maximum.accumulate(files.times[rows])
        count = np.searchsorted(known[rows], cases.times[asking], "right")
        for last in np.unique(count[count > 0]):
            chosen = rows[:last][files.times[rows[:last]] == dated[last - 1]]
            for row in chosen.tolist():
                used[row] = np.concatenate([used.get(row, asking[:0]), asking[count == last]])
    return dict(sorted(used.items()))


def by_unit(units: Texts) -> dict[str, Positions]:
    """Return where each unit stands."""
    found = defaultdict(list)
    for at, unit in enumerate(units):
        found[unit].append(at)
    return {unit: np.array(positions) for unit, positions in found.items()}


def unused(files: FileTable, used: Collection[int], cases: Cases) -> tuple[str, ...]:
    """Return a note on the files of the cases' units that no case uses."""
    asked = set(cases.units)
    rows = [row for row, unit in enumerate(files.units) if unit in asked and row not in used]
    return files.note(rows, "not used, since a case takes the newest file that is known at its time")


def mean_by_case(parts: Iterable[tuple[Positions, Floats]], cases: int, width: int) -> Floats:
    """Return [cases, width] from the features that files give to their cases; NaN where none gives any."""
    sums, counts = np.zeros((cases, width)), np.zeros((cases, width))
    for positions, values in parts:
        sums[positions] += np.nan_to_num(values)
        counts[positions] += ~np.isnan(values)
    return np.divide(sums, counts, out=np.full_like(sums, np.nan), where=counts > 0)


def require_file(path: Path) -> None:
    """Refuse a file that is missing or empty; the message goes on after the file's name."""
    if not os.path.isfile(path):
        raise InvalidValueError(
            "is not there; correct the path, which starts at the table's folder unless it is absolute"
        )
    if not path.stat().st_size:
        raise InvalidValueError("is empty; copy the file again, or remove its row")


def unreadable(what: str, reason: object) -> InvalidValueError:
    """Return the error for a file that a library refuses; the message goes on after the file's name."""
    return InvalidValueError(f"cannot be read as {what} ({reason}); copy the file again, or remove its row")


def optional(module: str, purpose: str) -> ModuleType:
    """Import a library of an extra; ConfigurationError: it is not installed, or does not load."""
    try:
        return import_module(module)
    except (ImportError, OSError, RuntimeError) as error:
        reason = "" if isinstance(error, ModuleNotFoundError) else f" ({' '.join(str(error).split())})"
        raise ConfigurationError(f"{purpose} needs {module}{reason}: pip install {module}") from error
