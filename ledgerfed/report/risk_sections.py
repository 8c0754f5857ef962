"""Renders the sections about a risk model, secure sums and a network, for the report and the dashboard alike.

Each function hands its figures to a Jinja template in `templates/`. A risk model's basis
(`protocol.risk.basis`) names each column's modality and encoder; the encoder "window" sums up the values
before a prediction in a few statistics.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from functools import cache
from typing import Final

from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup

from ledgerfed.audit.networks import Design
from ledgerfed.audit.task_words import words_of
from ledgerfed.display.text import on_page
from ledgerfed.display.wording import column_name, compose
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.protocol.statement import ANSWERS
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.report import risk_plots
from ledgerfed.report.page_reader import PageReader
from ledgerfed.report.prose import continued, nested, prose, sentence
from ledgerfed.results.risk.defence_notes import is_grave, notes_on
from ledgerfed.results.risk.feature_words import change_words, term_words
from ledgerfed.results.risk.figures import NOISY, UNREPORTED, RiskFigures, modality_use
from ledgerfed.results.risk.heading import about_cases, horizon_in_words, odds_in_words, span_of_fit
from ledgerfed.results.risk.odds_ratios import in_round_steps
from ledgerfed.results.sums import SumFigures, given_up_words, verified_words

_OF_WINDOWS: Final = {
    "last": "the newest value",
    "first": "the oldest value",
    "recent": "the mean of the newest values",
    "initial": "the mean of the oldest values",
    "change": "recent minus initial",
    "std": "the standard deviation",
    "recent_std": "the standard deviation of the newest values",
    "count": "the number of values, plus one",
    "age": "the time since the newest value",
}
"""The statistics of the encoder "window" whose names do not say it."""
_AT_ENTRY: Final = "Each subject, such as a patient, is one case here, measured at its entry."
_MOST_TENSORS: Final = 100
"""So many of a network's tensors are listed."""


def risk_sections(
    figures: RiskFigures,
    name: Callable[[int], str],
    *,
    reader: PageReader | None = None,
    figure_link: Callable[[str], str] | None = None,
) -> Markup:
    """Return the sections as well-formed XML, in which all text is escaped; `name` names a registry index.

    For a dashboard's `reader`, features are in words, the odds ratios come first, and the method is folded
    away. `figure_link` gives the address of a figure's file by its name.
    """
    basis, last = figures.basis, figures.rounds[-1]
    # Under secure aggregation (`hidden`), only a fit by descent has counts of each member to show.
    has_counts = last.is_by_descent or not last.hidden
    # `defences` say which safeguards changed the result.
    notes = notes_on(figures.defences, name) if figures.defences else []
    columns = {(column.modality, column.label): column for column in basis.columns}
    words = None
    if reader is not None:
        words = {key: reader.name(term_words(basis, column)) for key, column in columns.items()}
    return Markup(
        templates()
        .get_template("risk.html")
        .render(
            figures=figures,
            shown_terms=in_round_steps(basis, figures.terms),
            last=last,
            said=last.validation,
            notes=notes,
            has_grave_notes=any(map(is_grave, notes)),
            reader=reader,
            words=words,
            members=figures.defences.members if figures.defences and has_counts else (),
            modalities=modality_use(basis, last.summaries),
            changes={key: change_words(basis, column) for key, column in columns.items()},
            meanings=_explain_names(basis, is_in_words=reader is not None),
            about_cases=_AT_ENTRY if is_validated_at_entry(basis) else about_cases(basis),
            odds_of=reader.name(odds_in_words(basis)) if reader else odds_in_words(basis),
            span_of_fit=span_of_fit(basis),
            unreported=UNREPORTED,
            noisy=NOISY,
            figure_link=figure_link,
            plots=risk_plots,
            name=name,
            listed=lambda nodes: ", ".join(map(name, nodes)),
            spelled=lambda settings: json.dumps(settings, ensure_ascii=False),
        )
    )


def sum_sections(figures: SumFigures, name: Callable[[int], str]) -> Markup:
    """Return the sections about secure sums, in the form of `risk_sections`."""
    return Markup(
        templates()
        .get_template("sums.html")
        .render(
            figures=figures,
            verified=verified_words(figures.config),
            given_up=given_up_words(figures.config),
            name=name,
            listed=lambda nodes: ", ".join(map(name, nodes)),
        )
    )


def network_sections(design: Design, traffic: str = "") -> Markup:
    """Return the sections about a network, in the form of `risk_sections`; only an audit knows `traffic`."""
    page = templates().get_template("network.html")
    return Markup(page.render(design=design, traffic=traffic, most=_MOST_TENSORS))


@cache
def templates() -> Environment:
    """Return the templates of the report."""
    environment = Environment(
        loader=PackageLoader("ledgerfed.report"),
        autoescape=True,
        finalize=on_page,
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.filters.update(prose=prose, sentence=sentence, continued=continued, nested=nested)
    return environment


def predicted(basis: RiskBasis) -> str:
    """Return what the risk is that of, to follow "the risk of"."""
    if not basis.horizon:
        return compose("the outcome “{}”", column_name(basis.outcome))
    return compose("an event within {}", horizon_in_words(basis))


def questions(config: FederationConfig | None) -> Mapping[str, str]:
    """Return the questions of a statement in the words of a federation's task."""
    if config is None:
        return ANSWERS
    results = words_of(config).results
    return {key: question.replace("forecasts", results) for key, question in ANSWERS.items()}


def _read_statistic(basis: RiskBasis, column: Column) -> str:
    """Return which statistic of a window a column holds; empty if it is of another encoder, or a flag."""
    encoder = basis.encodings[basis.modalities.index(column.modality)].encoder
    return column.feature.rpartition(".")[2] if encoder == "window" and not column.flag else ""


def _explain_names(basis: RiskBasis, *, is_in_words: bool) -> dict[str, str]:
    """Return what the parts of the features' names mean; a statistic that `is_in_words` needs no meaning."""
    used = set() if is_in_words else {_read_statistic(basis, column) for column in basis.columns}
    meanings = {f".{name}": meaning for name, meaning in _OF_WINDOWS.items() if name in used}
    if any(column.shape is Shape.DEVIATION for column in basis.columns):
        meanings["unusually high or low" if is_in_words else "deviation of"] = (
            "how far a value is from the usual one, up or down; this odds ratio multiplies the feature's own"
        )
    if basis.rules:
        meanings["above, not above"] = (
            "a rule; its odds ratio is for cases that meet all its conditions. A missing value is not above"
        )
    if basis.points:
        meanings[f"at {basis.points[0].variable}"] = (
            "an operating point; the odds ratio holds for the cases there"
        )
    return meanings
