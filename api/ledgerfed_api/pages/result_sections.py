"""Any task's tables and figures as sections of a page, with the answer first and the method folded away."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from urllib.parse import quote

from jinja2 import ChoiceLoader, Environment, PackageLoader
from markupsafe import Markup

from ledgerfed.display.labels import Label, Labels
from ledgerfed.display.notes import Weight, weight_of
from ledgerfed.display.wording import is_for_it
from ledgerfed.protocol.statistics.analysis_plan import LONGEST_LABEL, Regression, Variable
from ledgerfed.protocol.statistics.plan_words import OF_A_MODEL
from ledgerfed.report.figures import phone_svg_of, svg_of
from ledgerfed.report.page_reader import PageReader
from ledgerfed.report.risk_sections import templates
from ledgerfed.report.scheme_results import ROUNDS_TABLE
from ledgerfed.results.csv_tables import file_stems
from ledgerfed.results.message_progress import MESSAGES
from ledgerfed.results.statistics.tables import AnalysisTable, table_of
from ledgerfed.results.statistics.text import NOT_FOR_PUBLICATION
from ledgerfed.results.study import SIZES
from ledgerfed.results.value import (
    MOST_ROWS,
    NOT_FINISHED,
    Figure,
    ForestPlot,
    Grid,
    Results,
    Table,
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Section:
    """A table as a page has it.

    Attributes:
        reader: whose labels include those of the table's terms.
        figures: each by its name in an address.
        warnings: the notes that may change a decision; `method` has the others.
        is_folded: whether it is background, and the study has other tables.
    """

    stem: str
    table: Table
    reader: PageReader
    grid: Grid
    figures: Mapping[str, Figure]
    warnings: Sequence[str]
    method: Sequence[str]
    is_folded: bool

    @property
    def leads_with_figures(self) -> bool:
        """Whether its curves are the answer, and its rows only their numbers."""
        has_only_curves = not any(isinstance(figure, ForestPlot) for figure in self.figures.values())
        return self.table.summary is not None or (
            has_only_curves and not isinstance(self.table, AnalysisTable)
        )


def page_sections(
    results: Results,
    reader: PageReader,
    path: str | None = None,
    *,
    is_document: bool = False,
    is_exact: bool = False,
    released: Results | None = None,
) -> Markup:
    """Return the sections as well-formed XML, in which all text is escaped.

    With the `path` of the results in the REST API, tables and figures have links to their files. What
    `is_document` has its long tables at the end, since paper cannot fold them away. The CSV files of
    what `is_exact` are so too. A figure's file is of the `released` results, so one that they lack has none.
    """
    query = "?exact=true" if is_exact else ""
    sections = [
        _section(stem, table, _reader_of_table(table, results, reader))
        for stem, table in results.by_stem().items()
    ]
    if all(section.is_folded for section in sections):
        sections = [replace(section, is_folded=False) for section in sections]
    has_file = {
        f"{stem}/{name}"
        for stem, table in (released or results).by_stem().items()
        if table.rows
        for name in file_stems([figure.title for figure in table.figures])
    }
    page = _templates().get_template("result_sections.html")
    return Markup(
        page.render(
            sections=sorted(sections, key=lambda section: section.is_folded),
            members=results.listed_members,
            csv_link=path and (lambda stem: f"{path}/{quote(stem)}.csv{query}"),
            figure_link=path and (lambda name: f"{path}/{quote(name)}.svg"),
            has_file=has_file,
            is_document=is_document,
            sizes=SIZES,
            exact=NOT_FOR_PUBLICATION,
            not_finished=NOT_FINISHED,
            most=MOST_ROWS,
        )
    )


@cache
def _templates() -> Environment:
    loader = ChoiceLoader([PackageLoader("ledgerfed_api.pages"), PackageLoader("ledgerfed.report")])
    environment = templates().overlay(loader=loader)
    functions = {"svg_of": svg_of, "phone_svg_of": phone_svg_of, "is_for_it": is_for_it}
    environment.globals = {**environment.globals, **functions}
    return environment


def _reader_of_table(table: Table, results: Results, reader: PageReader) -> PageReader:
    """Return the reader without units for a risk model's validation, which is a study with its own."""
    if "validation" not in results.details or not isinstance(table, AnalysisTable):
        return reader
    return replace(reader, labels={name: replace(label, unit="") for name, label in reader.labels.items()})


def _section(stem: str, table: Table, reader: PageReader) -> Section:
    method: list[str] = [note for note in table.notes if weight_of(note) is Weight.ROUTINE]
    if isinstance(table, AnalysisTable):
        table = _add_labels(table, reader.labels)
        if isinstance(fit := table.shows.analysis, Regression):
            method.append(f"the formula is {fit.formula}")
    terms = {term: Label(title=words) for term, words in table.labels.items()}
    reader = replace(reader, labels={**terms, **reader.labels})
    # A name by the title, and not by the position, since a release may leave out one of the figures.
    names = file_stems([figure.title for figure in table.figures])
    figures = (_name_series(figure, reader) for figure in table.labelled_figures)
    return Section(
        stem=stem,
        table=table,
        reader=reader,
        grid=table.page_grid or table.readable,
        figures={f"{stem}/{name}": figure for name, figure in zip(names, figures, strict=True)},
        warnings=[note for note in table.notes if weight_of(note) is not Weight.ROUTINE],
        method=method,
        is_folded=_is_background(table),
    )


def _is_background(table: Table) -> bool:
    """Return whether a table lists rounds, steps, or what a validation could read; its notes tell of that."""
    if table.kind == MESSAGES:
        return True
    if not isinstance(table, AnalysisTable):
        return table.name == ROUNDS_TABLE
    plan, analysis = table.shows.plan, table.shows.analysis
    if plan is None or analysis is None:
        return False
    return any(plan.inputs_of(validation) == analysis for validation in plan.validations)


def _add_labels(table: AnalysisTable, labels: Labels) -> AnalysisTable:
    """Return an analysis as it would be if its plan had these labels and units."""
    plan = table.shows.plan
    if plan is None:
        return table
    if plan.risk_model is not None:
        labels = {**labels, **{name: Label(title=words) for name, words in OF_A_MODEL.items()}}
    variables = tuple(
        _label_variable(variable, labels.get(variable.name, Label())) for variable in plan.variables
    )
    if variables == plan.variables:
        return table
    labelled = table_of(replace(table.shows, plan=replace(plan, variables=variables)))
    return replace(labelled, name=table.name, marking=table.marking)


def _label_variable(variable: Variable, label: Label) -> Variable:
    title, unit = (
        text if 0 < len(text) <= LONGEST_LABEL and text.isprintable() else None
        for text in (label.title, label.unit)
    )
    return replace(variable, label=variable.label or title, measured_in=variable.measured_in or unit)


def _name_series(figure: Figure, reader: PageReader) -> Figure:
    if not isinstance(figure, ForestPlot):
        curves = [replace(curve, label=reader.name(curve.label)) for curve in figure.curves]
        return replace(figure, title=reader.name(figure.title), curves=curves)
    estimates = [replace(estimate, label=reader.name(estimate.label)) for estimate in figure.estimates]
    return replace(figure, estimates=estimates)
