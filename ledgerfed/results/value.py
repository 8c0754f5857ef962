"""The results of any task as plain values: tables, figures as data, and notes.

`Results` holds `Table`s. A table has its rows with all digits, for JSON and CSV; a `Grid` of texts, for
people; and any figures (`LineChart`, `ForestPlot`), which hold numbers and leave the drawing to others.

Rules:
- a scheme (the kind of update that a federation exchanges) makes `Results` from certified documents alone; a
  task may add what only its own member knows;
- the command line, REST, the dashboard and the report render them, and never ask which task made them;
- names stay as users gave them. Whoever prints them makes them safe (`display.text`).
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from itertools import pairwise
from math import isfinite
from typing import Any, ClassVar, Final, Self

from ledgerfed.display.numbers import readable
from ledgerfed.display.printed_notes import printed_notes
from ledgerfed.display.text import in_columns, visible
from ledgerfed.display.wording import Wording
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.results.csv_tables import file_stems

Cell = str | int | float | None
"""None stands where there is no number: it is unknown, undefined or redacted."""
DONE, RUNNING = "done", "running"
NO_FIGURE: Final = "–"
"""What people see in a cell that is None."""
NOT_FINISHED: Final = "No result yet: its sums are not all in."
MOST_ROWS: Final = 1000
"""So many rows of a table are shown to people; JSON and CSV have all."""


@dataclass(frozen=True, slots=True)
class Grid:
    """A table as people read it, with every cell already formatted.

    Attributes:
        header: the names of the columns.
        rows: a text for each column; the first names the row.
        title: what a page calls the grid.
    """

    header: tuple[str, ...]
    rows: tuple[tuple[str, ...], ...]
    title: str = "Table"

    def lines(self) -> list[str]:
        """Return the header and the first MOST_ROWS rows as aligned lines, which steer no terminal."""
        columns = zip(self.header, *self.rows[:MOST_ROWS], strict=True)
        lines = [line.rstrip() for line in in_columns(columns)]
        if self.cut:
            lines.append(self.cut)
        return lines

    @property
    def cut(self) -> str:
        """The sentence that says that not all rows are shown; empty if all are."""
        if len(self.rows) <= MOST_ROWS:
            return ""
        extent = f"The first {MOST_ROWS:,} of {len(self.rows):,} rows"
        return Wording(f"{extent}; `ledgerfed results --csv` writes all.", f"{extent}; the CSV file has all.")


@dataclass(frozen=True, slots=True)
class Curve:
    """One line of a chart. Any sequences of numbers are stored as tuples of floats.

    Attributes:
        label: its name in the legend.
        x: the positions of its points.
        y: the value at each.
        lower: the lower end of an interval at each point; empty if there are no intervals.
        upper: the upper ends, likewise.

    Raises:
        InvalidValueError: it has no point, the lengths differ, or a number is not finite.
    """

    label: str
    x: Sequence[float]
    y: Sequence[float]
    lower: Sequence[float] = ()
    upper: Sequence[float] = ()

    def __post_init__(self) -> None:
        for name in ("x", "y", "lower", "upper"):
            object.__setattr__(self, name, tuple(map(float, getattr(self, name))))
        points = len(self.x)
        values_fit = points > 0 and len(self.y) == points
        intervals_fit = len(self.lower) == len(self.upper) and len(self.lower) in (0, points)
        are_finite = all(map(isfinite, (*self.x, *self.y, *self.lower, *self.upper)))
        if not (values_fit and intervals_fit and are_finite):
            raise InvalidValueError(
                f"the curve {self.label!r} has {len(self.x)} x and {len(self.y)} y; give finite numbers, as "
                "many of each, and as many or no ends of intervals"
            )


@dataclass(frozen=True, slots=True, kw_only=True)
class LineChart:
    """A figure of curves on common axes.

    Attributes:
        KIND: its `kind` in JSON.
        title: the figure's title.
        x_title: the title of the horizontal axis.
        y_title: the title of the vertical axis.
        curves: its lines.
        caption: a sentence on how to read it.
        of_shares: whether the values are from 0 to 1, and are shown in per cent.
    """

    KIND: ClassVar[str] = "lines"
    title: str
    x_title: str
    y_title: str
    curves: Sequence[Curve]
    caption: str = ""
    of_shares: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class CalibrationPlot(LineChart):
    """Observed shares over predicted risks, drawn as points with intervals around the diagonal."""


@dataclass(frozen=True, slots=True, kw_only=True)
class MeansChart(LineChart):
    """Each group's means, drawn as points with intervals; `ticks` has the place and name of each level."""

    ticks: Sequence[tuple[float, str]]

    def offsets(self) -> list[float]:
        """Return how far each curve stands beside the ticks, so that no interval hides another."""
        nearest = min((right[0] - left[0] for left, right in pairwise(self.ticks)), default=1)
        return [nearest * 0.3 * ((at + 0.5) / len(self.curves) - 0.5) for at in range(len(self.curves))]


@dataclass(frozen=True, slots=True)
class Estimate:
    """One row of a forest plot. A number that is None is beyond all bounds.

    Attributes:
        label: what is estimated.
        value: the point estimate.
        lower: the lower end of its interval.
        upper: the upper end.
    """

    label: str
    value: float | None
    lower: float | None
    upper: float | None


@dataclass(frozen=True, slots=True, kw_only=True)
class ForestPlot:
    """A figure with a row for each estimate, and a vertical line to compare them with.

    Attributes:
        KIND: its `kind` in JSON.
        title: the figure's title.
        x_title: what the estimates are, such as "odds ratio".
        estimates: its rows, from the top.
        caption: a sentence on how to read it.
        of_ratios: whether the estimates are ratios, which stand on a logarithmic axis around 1.
        reference: where the line stands; None puts it at no effect.
        summaries: how many of the last rows summarise the others.
    """

    KIND: ClassVar[str] = "forest"
    title: str
    x_title: str
    estimates: Sequence[Estimate]
    caption: str = ""
    of_ratios: bool = False
    reference: float | None = None
    summaries: int = 0

    @property
    def line_at(self) -> float:
        """The value at which the line stands."""
        no_effect = 1.0 if self.of_ratios else 0.0
        return no_effect if self.reference is None else self.reference


Figure = LineChart | ForestPlot


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """One result, with all that is shown of it. While it is RUNNING, or has a `problem`, it has no rows.

    Attributes:
        name: what commands, URLs and files call it.
        title: what it is, in words.
        header: the names of the columns.
        rows: a cell for each column, with all digits. NaN and infinity are stored as None, numpy's numbers as
            Python's, and whatever is neither a text nor a number as its text.
        notes: remarks for the reader; each may have a kind and a weight (`display.notes`).
        figures: its charts.
        kind: the sort of result, such as "describe" or "cox".
        status: DONE, RUNNING, or another word for how it ended.
        problem: why it has no result, with the remedy.
        basis: a sentence on what it rests, such as the numbers of rows and events.
        marking: a sentence on whom it is meant for.
        grid: the rows as people read them; None stands for `rows` with few digits.
        summary: a short grid, behind which a page folds the long one away.
        details: further keys of its JSON object.
        parts: further tables of the same result.
        labels: what a page calls a row, by the row's name.
        short_labels: what a page calls an estimate in a forest plot, by its label.
        headline: sentences that come before all numbers.
        heading: what a page shows in place of a `name` that only programs use.
        page_grid: what a page shows in place of a `grid` that has such names.

    Raises:
        InvalidValueError: a row does not fit the header.
    """

    name: str
    title: str
    header: Sequence[str]
    rows: Sequence[Sequence[Cell]]
    notes: Sequence[str] = ()
    figures: Sequence[Figure] = ()
    kind: str = "table"
    status: str = DONE
    problem: str | None = None
    basis: str = ""
    marking: str = ""
    grid: Grid | None = None
    summary: Grid | None = None
    details: Mapping[str, Any] = field(default_factory=dict)
    parts: Sequence[Table] = ()
    labels: Mapping[str, str] = field(default_factory=dict)
    short_labels: Mapping[str, str] = field(default_factory=dict)
    headline: Sequence[str] = ()
    heading: str = ""
    page_grid: Grid | None = None

    def __post_init__(self) -> None:
        object.__setattr__(self, "rows", tuple(tuple(map(_to_cell, row)) for row in self.rows))
        for row in self.rows:
            if len(row) != len(self.header):
                raise InvalidValueError(
                    f"the table {self.name!r} has {len(self.header)} columns, and the row {row!r:.80}; give "
                    "each row a cell for each column"
                )

    @classmethod
    def of_records(cls, records: Iterable[Mapping[str, Any]], **fields: Any) -> Self:
        """Return the table whose rows are given by the names of their columns; a missing cell is None."""
        records = list(records)
        header = tuple(dict.fromkeys(name for record in records for name in record))
        rows = [[record.get(name) for name in header] for record in records]
        return cls(header=header, rows=rows, **fields)

    @property
    def readable(self) -> Grid:
        """The rows for people: the `grid`, or else `rows` with few digits."""
        if self.grid is not None:
            return self.grid
        return Grid(tuple(self.header), tuple(tuple(map(_format_cell, row)) for row in self.rows))

    @property
    def labelled_figures(self) -> tuple[Figure, ...]:
        """The figures for a page, on which the rows of forest plots have their `short_labels`."""
        figures: list[Figure] = []
        for figure in self.figures:
            if isinstance(figure, ForestPlot):
                estimates = [
                    replace(estimate, label=self.short_labels.get(estimate.label, estimate.label))
                    for estimate in figure.estimates
                ]
                figures.append(replace(figure, estimates=estimates))
            else:
                figures.append(figure)
        return tuple(figures)

    @property
    def why_empty(self) -> str:
        """Why there is nothing to export."""
        why = "its sums are not all in; try again later" if self.status == RUNNING else self.problem
        return f"{self.name!r} has no table: {why or '; '.join(self.notes)}"

    def lines(self, *, has_all_notes: bool = True) -> list[str]:
        """Return it for a terminal: its title, and its rows with notes, or why it has none.

        Without `has_all_notes`, only the weightiest notes are printed, and the others are counted.
        """
        lines = [f"{self.name}: {self.title}"]
        if self.status == RUNNING:
            lines.append(NOT_FINISHED)
        elif self.problem is not None:
            lines.append(f"No result: {self.problem}")
        else:
            notes = printed_notes(self.notes, details=has_all_notes)
            lines += notes.alarms
            lines += self.headline
            # A terminal cannot fold a long grid away, so it leaves it out if further tables can stand for it.
            is_folded = self.summary is not None and bool(self.parts)
            if self.rows and not is_folded:
                lines += self.readable.lines()
            for part in self.parts:
                lines.append(f"{part.title}:")
                lines += part.readable.lines()
            lines += [line for line in (self.basis, *notes.others, self.marking) if line]
        return [visible(line) for line in lines]

    def document(self) -> dict[str, Any]:
        """Return the JSON object. Every table has the keys of an analysis; `details` fill them in."""
        parts = [
            {
                "name": part.name,
                "title": part.title,
                "header": list(part.header),
                "rows": [list(row) for row in part.rows],
            }
            for part in self.parts
        ]
        return {
            "name": self.name,
            "kind": self.kind,
            "title": self.title,
            "status": self.status,
            "problem": self.problem,
            "rows_used": None,
            "left_out": None,
            "logrank": None,
            "pulls": [],
            "released": False,
            "header": list(self.header),
            "rows": [list(row) for row in self.rows],
            "notes": list(self.notes),
            "headline": list(self.headline),
            "figures": [{"kind": figure.KIND, **_tuples_to_lists(asdict(figure))} for figure in self.figures],
            "stratified_logrank": None,
            "parts": parts,
            **self.details,
        }


@dataclass(frozen=True, slots=True, kw_only=True)
class Results:
    """All results of one federation.

    Attributes:
        heading: a line that comes before all else.
        tables: the results, in the order in which they are shown.
        notes: remarks on all of them.
        details: further keys of the JSON object. Under the scheme `sum`, which statistics use, `members` has
            each member's `name` and its `size`, a public upper bound on its rows.
        lists_sizes: whether people are shown these sizes.
    """

    heading: str = ""
    tables: Sequence[Table] = ()
    notes: Sequence[str] = ()
    details: Mapping[str, Any] = field(default_factory=dict)
    lists_sizes: bool = True

    @property
    def listed_members(self) -> Sequence[Mapping[str, Any]]:
        """The members whose sizes people are shown."""
        return self.details.get("members", ()) if self.lists_sizes else ()

    def with_tables(self, *tables: Table) -> Self:
        """Return the results with these tables first, in place of any of their names."""
        names = {table.name for table in tables}
        others = [table for table in self.tables if table.name not in names]
        return replace(self, tables=(*tables, *others))

    def with_notes(self, *notes: str) -> Self:
        """Return the results with further notes."""
        return replace(self, notes=(*self.notes, *notes))

    def by_stem(self) -> dict[str, Table]:
        """Return each table by its *stem*: its name, made unique and safe for a file or a URL."""
        stems = file_stems([table.name for table in self.tables])
        return dict(zip(stems, self.tables, strict=True))

    def named(self, wanted: str) -> tuple[str, Table]:
        """Return the stem and the table that has this name or stem.

        Raises:
            NotFoundError: there is none; the message lists the names.
        """
        for stem, table in self.by_stem().items():
            if wanted in (stem, table.name):
                return stem, table
        names = ", ".join(repr(table.name) for table in self.tables)
        remedy = f"choose one of {names}" if names else "there are none yet"
        raise NotFoundError(f"the results have no table {wanted!r:.80}; {remedy}")

    def document(self) -> dict[str, Any]:
        """Return all of it as one JSON object, in which a table's `id` is its stem."""
        tables = [table.document() | {"id": stem} for stem, table in self.by_stem().items()]
        heading = {"heading": self.heading} if self.heading else {}
        return {**heading, **self.details, "notes": list(self.notes), "results": tables}

    def lines(self, *, has_all_notes: bool = True) -> Iterator[str]:
        """Yield all of it for a terminal, with an empty line before each table."""
        if self.heading:
            yield visible(self.heading)
        yield from self.notes
        if self.listed_members:
            sizes = ", ".join(f"{member['name']} {member['size']}" for member in self.listed_members)
            yield f"Sizes (at most so many rows): {sizes}"
        for table in self.tables:
            yield ""
            yield from table.lines(has_all_notes=has_all_notes)


def _to_cell(value: Any) -> Cell:
    """Return a value as JSON and CSV can hold it."""
    if hasattr(value, "item"):  # one of numpy's numbers
        value = value.item()
    if value is None:
        return None
    if isinstance(value, float):
        return value if isfinite(value) else None
    if isinstance(value, str | int) and not isinstance(value, bool):
        return value
    return str(value)


def _format_cell(cell: Cell) -> str:
    if cell is None:
        return NO_FIGURE
    return readable(cell) if isinstance(cell, float) else str(cell)


def _tuples_to_lists(value: Any) -> Any:
    """Return nested values with a list in place of each tuple, as they come back from JSON."""
    if isinstance(value, dict):
        return {key: _tuples_to_lists(inner) for key, inner in value.items()}
    if isinstance(value, list | tuple):
        return [_tuples_to_lists(inner) for inner in value]
    return value
