"""Builds the `Results` of a federation that trains a model: tables, figures and notes that any face renders.

They come from certified documents alone, so members and auditors get the same. `results.study` builds those
of a study with a fixed plan. `compose` and `Wording` make texts that also have a plain wording for a site's
people.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from math import isnan, prod
from typing import TYPE_CHECKING, Final

from ledgerfed.display.notes import kind_of, routine
from ledgerfed.display.wording import Wording, compose
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.results.network.checks import gaps_in_checks, setting_lines, warnings_of
from ledgerfed.results.network.credit import cautions
from ledgerfed.results.risk.defence_notes import is_grave, notes_on
from ledgerfed.results.risk.feature_words import change_words, term_words
from ledgerfed.results.risk.figures import NO_DEVICE, NOISY, ROUNDS, RiskFigures
from ledgerfed.results.risk.heading import certified_heading, odds_in_words, units_in_words
from ledgerfed.results.risk.odds_ratios import OddsRatio, in_round_steps
from ledgerfed.results.value import Estimate, ForestPlot, Grid, Results, Table

if TYPE_CHECKING:
    from ledgerfed.audit.report import AuditReport

NO_ROUND: Final = "No round is certified yet."
MOST_ESTIMATES: Final = 20
"""The most rows of a forest plot."""
ROUNDS_TABLE: Final = "rounds"
ODDS_RATIOS_TABLE: Final = "odds-ratios"
_ROUNDS_HEADER: Final = ("round", "admitted", "rejected", "model")


def audited_results(report: AuditReport, name: Names) -> Results:
    """Return the results that a verification has computed again; it must have passed."""
    assert report.config is not None
    if report.study is not None:
        return report.study.results(name)
    proposal = report.charter.charter.proposal if report.charter else None
    return model_results(report.config, report.manifests, name, report.risk, proposal)


def model_results(
    config: FederationConfig,
    manifests: Sequence[Manifest],
    name: Names,
    risk: RiskFigures | None = None,
    proposal: StudyProposal | None = None,
) -> Results:
    """Return what the certified rounds show to every member.

    Args:
        config: the federation's configuration.
        manifests: the outcome of each certified round, oldest first, with a verdict on each member.
        name: gives a member's name for its index.
        risk: the figures of a risk model; None for another task, and before there is a model.
        proposal: the signed proposal of a consortium's study, which may name the event that is predicted.
    """
    model = to_hex(manifests[-1].model if manifests else config.genesis_model().hash())
    state = f"The newest certified round is {manifests[-1].round}." if manifests else NO_ROUND
    tables = [*_tabulate_risk_model(risk, name), *_tabulate_tensors(config)]
    if manifests:
        tables.append(_tabulate_rounds(manifests, name))
    # A study with a plan has the same keys.
    details = {"state": "running", "sums": 0, "model": model, "members": []}

    # Of a network: members whose updates raised the others' loss, and what that check may have missed.
    warnings = [compose("Warning: {}.", warning.text) for warning in warnings_of(config, manifests, name)]
    gaps = [compose("Caution: {}.", gap) for gap in gaps_in_checks(config, manifests, name)]
    heading = certified_heading(config.risk, manifests, proposal) if config.risk else ""
    return Results(
        heading=heading,
        tables=tables,
        notes=(
            state,
            *warnings,
            *gaps,
            *cautions(manifests, name),
            *(units_in_words(proposal) if config.risk else ()),
        ),
        details=details,
    )


def odds_ratio_table(basis: RiskBasis, terms: Sequence[OddsRatio], notes: Iterable[str]) -> Table:
    """Return a risk model's terms, with a forest plot of those that are most standard errors from zero.

    The `basis` describes the model's columns. A term's `modality` is the source of its feature, such as
    laboratory values; an intercept has none. Of the `notes`, all but the grave ones are marked as routine.
    """
    shown = in_round_steps(basis, terms)
    with_intervals = [term for term in shown if term.modality and not isnan(term.lower) and term.std_error]
    with_intervals.sort(key=lambda term: -abs(term.coefficient / term.std_error))
    clearest = with_intervals[:MOST_ESTIMATES]
    words = {(column.modality, column.label): term_words(basis, column) for column in basis.columns}
    changes = {(column.modality, column.label): change_words(basis, column) for column in basis.columns}
    estimates = [
        Estimate(words[term.modality, term.feature], term.odds_ratio, term.lower, term.upper)
        for term in clearest
    ]
    figure = ForestPlot(
        title="Odds ratios",
        x_title="odds ratio",
        estimates=estimates,
        caption=f"With 95 % intervals; the clearest first, and at most {MOST_ESTIMATES}.",
        of_ratios=True,
    )
    return Table.of_records(
        (
            term.document() | _as_shown(restated, changes.get((term.modality, term.feature), ""))
            for term, restated in zip(terms, shown, strict=True)
        ),
        name=ODDS_RATIOS_TABLE,
        heading="Odds ratios",
        title=compose(
            "Odds ratios of {}{} (certified model)",
            odds_in_words(basis),
            ", with 95 % intervals" if clearest else Wording(", with 95 % intervals"),
        ),
        notes=(
            *(note if is_grave(note) else routine(note, kind_of(note)) for note in notes),
            NO_DEVICE,
        ),
        figures=[figure] if clearest else [],
        grid=_build_odds_ratio_grid(shown, {key: label.plain for key, label in words.items()}),
        page_grid=_build_odds_ratio_grid(shown, words),
    )


def _as_shown(term: OddsRatio, change: str) -> dict[str, float | str]:
    """Return the further columns of CSV and JSON that have the figures of the page, with all digits."""
    return {
        "shown_per": term.per,
        "shown_odds_ratio": term.odds_ratio,
        "shown_lower": term.lower,
        "shown_upper": term.upper,
        "shown_for": str(change).replace("+ ", "per "),  # a spreadsheet reads a leading plus as a formula
    }


def _build_odds_ratio_grid(terms: Sequence[OddsRatio], words: Mapping[tuple[str, str], str]) -> Grid:
    """Return the features' odds ratios as journals print them; intercepts and coefficients are in the CSV."""
    features = [term for term in terms if term.modality]
    has_modalities = len({term.modality for term in features}) > 1
    has_intervals = not all(isnan(term.lower) for term in features)
    header = ["Predictor", "Odds ratio (95 % CI)" if has_intervals else "Odds ratio"]
    if has_modalities:
        header.append("From")
    rows = [
        (words[term.modality, term.feature], term.text, term.modality)[: len(header)] for term in features
    ]
    return Grid(tuple(header), tuple(rows))


def _tabulate_risk_model(risk: RiskFigures | None, name: Names) -> Iterator[Table]:
    if risk is not None:
        defence_notes = notes_on(risk.defences, name) if risk.defences else []
        noise_notes = [NOISY] if risk.is_noisy else []
        yield odds_ratio_table(risk.basis, risk.terms, [*defence_notes, *noise_notes])


def _tabulate_tensors(config: FederationConfig) -> Iterator[Table]:
    if config.network is not None:
        rows = [
            (tensor.name, " × ".join(map(str, tensor.shape)), prod(tensor.shape))
            for tensor in config.network.tensors
        ]
        yield Table(
            name="tensors",
            heading="Tensors",
            title="The model's tensors",
            header=("name", "shape", "values"),
            rows=rows,
            notes=setting_lines(config),
        )


def _tabulate_rounds(manifests: Sequence[Manifest], name: Names) -> Table:
    rows = []
    for manifest in manifests[-ROUNDS:]:
        admitted = sum(verdict.admitted for verdict in manifest.verdicts)
        left_out = (verdict for verdict in manifest.verdicts if verdict.is_left_out)
        reasons = "; ".join(f"{name(verdict.index)} {verdict.reason.words}" for verdict in left_out)
        rows.append((manifest.round, admitted, reasons, to_hex(manifest.model)))
    # The grid is the table as people see it, with only the beginning of each hash.
    short = tuple((str(number), str(count), who, f"{model[:10]}…") for number, count, who, model in rows)
    title = f"The newest certified rounds, at most {ROUNDS}"
    grid = Grid(_ROUNDS_HEADER, short)
    return Table(
        name=ROUNDS_TABLE, heading="Rounds", title=title, header=_ROUNDS_HEADER, rows=rows, grid=grid
    )
