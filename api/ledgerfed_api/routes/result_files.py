"""REST routes for the files that a paper needs: the results as a document, each figure, and a risk model.

Rules:
- a document and a figure are made of the sections of the pages, by the same templates;
- they hold statistics only as released, also for those whose pages have exact figures. So a result that is
  held or refused is in none of them;
- a document has nothing that a task adds from the member's own rows.

The routes' docstrings are their descriptions in the OpenAPI document.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated, Any, Final, Literal

from fastapi import APIRouter, Path, Request
from fastapi.responses import Response
from markupsafe import Markup

from ledgerfed.display.wording import compose
from ledgerfed.errors import NotFoundError
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.report.figure_files import figure_file
from ledgerfed.report.page_reader import PageReader
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.risk_sections import predicted, risk_sections, templates
from ledgerfed.report.scheme_results import ODDS_RATIOS_TABLE, ROUNDS_TABLE
from ledgerfed.results.csv_tables import file_stems
from ledgerfed.results.risk.figures import NO_DEVICE
from ledgerfed.results.risk.heading import odds_in_words
from ledgerfed.results.value import ForestPlot
from ledgerfed.store.records import RoundRecord
from ledgerfed_api import risk_figures
from ledgerfed_api.access import gets_whole_models
from ledgerfed_api.downloads import mark_shown
from ledgerfed_api.pages.contexts import Page
from ledgerfed_api.pages.rendering import HEADERS, PageRoute
from ledgerfed_api.pages.result_sections import page_sections
from ledgerfed_api.replies import saved_as
from ledgerfed_api.rights import Content
from ledgerfed_api.routes.parameters import DeskOf, FederationId, RoundId
from ledgerfed_api.routes.results import ResultId
from ledgerfed_api.studies import results_of
from ledgerfed_api.validations import ask_for_released
from ledgerfed_api.view import View

router = APIRouter(prefix="/v1/federations/{federation}", route_class=PageRoute)
FigureName = Annotated[str, Path(description="The figure's name, as in the page's link", examples=["roc"])]
_KINDS: Final = {
    "pdf": "application/pdf",
    "html": "text/html",
    "svg": "image/svg+xml",
    "json": "application/octet-stream",
}


def _describe(tag: str, *endings: str) -> dict[str, Any]:
    content = {_KINDS[ending]: {"schema": {"type": "string", "format": "binary"}} for ending in endings}
    return {"tags": [tag], "response_class": Response, "responses": {200: {"content": content}}}


@router.get("/results.{ending}", summary="The released results", **_describe("results", "pdf", "html"))
def get_results_document(
    desk: DeskOf, federation: FederationId, ending: Literal["pdf", "html"], request: Request
) -> Response:
    """Tables, figures and methods as a document, without the audit's pages or any exact statistic."""
    ask_for_released(request)
    with desk.look(federation) as view:
        record, results, study = results_of(view, request, with_own=False)
        reader = replace(Page(view).reader(request), can_ask_it=False)
        name = view.newest_config().name
        saved = view.download_name(f"results.{ending}")
        of_model = _render_model(view, record, reader) if view.risk else Markup()
    # The rounds belong to the audit, and the model's own sections have its odds ratios.
    left_out = () if study else (ROUNDS_TABLE, ODDS_RATIOS_TABLE)
    tables = [table for table in results.tables if table.name not in left_out]
    kept = replace(results, tables=tables, lists_sizes=False)
    sections = page_sections(kept, reader, is_document=True) + of_model
    notes = [results.heading, *results.notes, NO_DEVICE if of_model else ""]
    template = templates().get_template("results_document.html")
    page = template.render(
        title=f"Results of “{name}”",
        notes=[*map(reader.say, notes)],
        source=f"Computed with ledgerfed, as certified in round {record.number}.",
        sections=Markup(str(sections).replace("<details", '<details open=""')),  # users' text is escaped
    )
    return _attach(pdf_of(page) if ending == "pdf" else page.encode(), saved)


@router.get("/results/{result_id}/{name}.svg", summary="A result's figure", **_describe("results", "svg"))
def get_result_figure(
    desk: DeskOf, federation: FederationId, result_id: ResultId, name: FigureName, request: Request
) -> Response:
    """With its title, on white. Of statistics, every role gets the released figure."""
    ask_for_released(request)
    with desk.look(federation) as view:
        is_statistics = isinstance(view.newest_config().plan, AnalysisPlan)
        _, certified, _ = results_of(view, request, with_own=False)
        results = certified if is_statistics else results_of(view, request, with_own=True)[1]
        reader = Page(view).reader(request)
        stem, table = results.named(result_id)
        # A figure that is named as its table needs the name only once.
        saved = view.download_name(f"{stem}.svg" if name.casefold() == stem else f"{stem}-{name}.svg")
    if not table.rows:
        raise NotFoundError(table.why_empty)
    # Notes from the member's own rows belong only to a figure that is made of those rows too.
    table = next((shared for shared in certified.tables if shared.figures == table.figures), table)
    notes = [*map(reader.name, (table.basis, *table.notes, table.marking))]
    is_first = file_stems([figure.title for figure in table.figures])[:1] == [name]
    # Only the table's title names the outcome of a forest plot.
    heading = reader.name(table.title) if is_first and isinstance(table.figures[0], ForestPlot) else ""
    summary = table.summary if is_first else None
    file = figure_file(page_sections(results, reader), f"{stem}/{name}", notes, summary, heading=heading)
    return _attach(file, saved)


@router.get("/rounds/{round_id}/figures/{name}.svg", summary="A model's figure", **_describe("risk", "svg"))
def get_model_figure(
    desk: DeskOf, federation: FederationId, round_id: RoundId, name: FigureName, request: Request
) -> Response:
    """One of the page `/model`: odds-ratios, roc, calibration, gain, steps or log-loss."""
    with desk.look(federation) as view:
        basis, reader = risk_figures.require_risk(view), Page(view).reader(request)
        record = view.round(round_id)
        sections = _render_model(view, record, reader)
        saved = view.download_name(f"{name}-round-{record.number}.svg")
    if name == ODDS_RATIOS_TABLE:
        heading = reader.name(compose("Odds ratios of {}", odds_in_words(basis)))
        return _attach(figure_file(sections, name, [NO_DEVICE], heading=heading), saved)
    subject = reader.name(compose("The model gives the risk of {}.", predicted(basis)))
    return _attach(figure_file(sections, name, [subject, NO_DEVICE]), saved)


@router.get("/rounds/{round_id}/export", summary="The risk model as a file", **_describe("risk", "json"))
def get_model_export(desk: DeskOf, federation: FederationId, round_id: RoundId, request: Request) -> Response:
    """The JSON file of `ledgerfed models --export`; its precision only for those who get whole models."""
    from ledgerfed.tasks.risk.model.predictions.export import export_bytes, export_model

    with desk.look(federation) as view:
        founding = risk_figures.require_risk(view)
        record = risk_figures.fitting_round(view, view.round(round_id))
        model, fit = risk_figures.fitted(view, record)
        basis = risk_figures.basis_of(view, record).cut_at(fit.limit or founding.limit)
        unlearned = risk_figures.defences_of(view, record).unlearned
        is_whole = gets_whole_models(request, view.store.directory)
        saved = view.download_name(f"model-round-{record.number}.json")
    if is_whole:
        mark_shown(request.scope, Content.UPDATES)
    document = export_model(basis, model, fit, record.number, with_precision=is_whole, unlearned=unlearned)
    return _attach(export_bytes(document), saved)


def _render_model(view: View, record: RoundRecord, reader: PageReader) -> Markup:
    """Return the sections of the page `/model`, without links; none if the round has left no model."""
    figures = risk_figures.figures_of(view, risk_figures.fitting_round(view, record))
    return risk_sections(figures, Page(view).name, reader=reader) if figures else Markup()


def _attach(body: bytes, file_name: str) -> Response:
    return Response(body, 200, {**HEADERS, **saved_as(file_name)}, _KINDS[file_name.rpartition(".")[2]])
