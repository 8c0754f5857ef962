"""The sections about a risk model, secure sums and a network, the same in the report and on the dashboard."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from functools import cache
from math import exp
from typing import Final

from jinja2 import Environment, PackageLoader, StrictUndefined
from markupsafe import Markup

from ledgerfed.audit import risk_plots
from ledgerfed.audit.networks import Design
from ledgerfed.audit.prose import continued, nested, prose, sentence
from ledgerfed.audit.results.defence_notes import notes_on
from ledgerfed.audit.results.figures import NOISY, UNREPORTED, RiskFigures, modality_use
from ledgerfed.audit.sums import SumFigures, given_up_words, verified_words
from ledgerfed.audit.task_words import words_of
from ledgerfed.display.text import on_page
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk_basis import Column, RiskBasis, Shape
from ledgerfed.protocol.statement import ANSWERS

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
_MOST_TENSORS: Final = 100


def risk_sections(figures: RiskFigures, name: Callable[[int], str], *, is_wide: bool = False) -> Markup:
    """Return the sections as well-formed XML, in which all text is escaped; `name` names a registry index.

    If the page `is_wide`, as paper is, the forest plot has its labels beside its rows.
    """
    basis, last = figures.basis, figures.rounds[-1]
    has_counts = last.is_by_descent or not last.hidden
    return Markup(
        templates()
        .get_template("risk.html")
        .render(
            figures=figures,
            last=last,
            said=last.validation,
            notes=notes_on(figures.defences, name) if figures.defences else [],
            members=figures.defences.members if figures.defences and has_counts else (),
            modalities=modality_use(basis, last.summaries),
            changes={(column.modality, column.label): _change(basis, column) for column in basis.columns},
            meanings=_meanings(basis),
            unreported=UNREPORTED,
            noisy=NOISY,
            is_wide=is_wide,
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
        loader=PackageLoader("ledgerfed.audit"),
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
        return f"the outcome “{basis.outcome}”"
    return f"an event within {basis.horizon}" + " time units" * basis.horizon[-1].isdigit()


def questions(config: FederationConfig | None) -> Mapping[str, str]:
    """Return the questions of a statement in the words of a federation's task."""
    if config is None:
        return ANSWERS
    results = words_of(config).results
    return {key: question.replace("forecasts", results) for key, question in ANSWERS.items()}


def _statistic(basis: RiskBasis, column: Column) -> str:
    """Return which statistic of a window a column holds; empty if it is of another encoder, or a flag."""
    encoder = basis.encodings[basis.modalities.index(column.modality)].encoder
    return column.feature.rpartition(".")[2] if encoder == "window" and not column.flag else ""


def _meanings(basis: RiskBasis) -> dict[str, str]:
    """Return what the parts of this basis's names of features mean."""
    used = {_statistic(basis, column) for column in basis.columns}
    found = {f".{name}": meaning for name, meaning in _OF_WINDOWS.items() if name in used}
    if any(column.shape is Shape.DEVIATION for column in basis.columns):
        found["deviation of"] = (
            "the distance from the usual value, up or down, whose odds ratio multiplies that of the feature"
        )
    if basis.rules:
        found["above, not above"] = (
            "a rule; its odds ratio is for cases that meet all its conditions. A missing value is not above"
        )
    if basis.points:
        found[f"at {basis.points[0].variable}"] = (
            "an operating point; the odds ratio holds for the cases there"
        )
    return found


def _change(basis: RiskBasis, column: Column) -> str:
    """Return the change of a feature that its odds ratio is for; that of a logarithm is a factor."""
    if column.flag or column.shape is Shape.POINT:
        return "yes against no"
    scale, centre = float(column.scale), float(column.centre)
    is_factor = column.log_shift is not None or _statistic(basis, column) == "count"
    if is_factor:
        scale, centre = exp(min(scale, 700)), exp(min(centre, 700)) - float(column.log_shift or 0)
    by = f"× {scale:.3g}" if is_factor else f"+ {scale:g}"
    return by if column.shape is not Shape.DEVIATION else f"{by.removeprefix('+ ')} further from {centre:.4g}"
