"""The line with which every risk result begins: the event, the patients and the predictors.

All three come from the model's basis (`protocol.risk.basis`), where the table of outcomes is one of the
modalities. A `Wording` is a text that also has a plain form for a site's people, with the titles, levels and
units of their codebook; `compose` and `join` keep both.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from ledgerfed.display.labels import LevelOf, TitleOf, UnitOf
from ledgerfed.display.wording import Wording, column_name, compose, join
from ledgerfed.protocol.canonical import parse_canonical
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.risk.basis import RiskBasis, Shape
from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
from ledgerfed.results.risk.feature_words import parts_of
from ledgerfed.results.risk.subjects import subjects_of

MOST_NAMED: Final = 40
"""So many predictors are named, for a reader to spot one that does not belong."""
_DECLARED: Final = "as the members declare"
_OWN_COLUMNS: Final = "columns"
"""The encoder of the predictors that stand in the table of outcomes."""


def risk_heading(
    basis: RiskBasis,
    event: str = "",
    *,
    events: int | None = None,
    cases: int | None = None,
    units: int | None = None,
    units_with_event: int = 0,
    time_unit: str = "",
    noun: str = "subjects",
    may_have_noise: bool = False,
) -> Wording:
    """Return such as "Predicting died = 1 (312 events) in 2,450 subjects from 1 predictor: age."

    Args:
        basis: it has the horizon and the predictors.
        event: the outcome with its values that are the event; by default its 1.
        events: how many cases have the event; None if that is not known.
        cases: how many there are; None if that is not known.
        units: the patients or machines that they are of; None where members only declare their cases.
        units_with_event: how many of those have a case with the event.
        time_unit: that of a horizon which is a bare number, if the study names it.
        noun: what the units are.
        may_have_noise: whether declared events may have noise, as in the refit of a descent.
    """
    about = "about " if may_have_noise else ""
    if events is None or cases is None:
        counts = ""
    elif units is None and is_validated_at_entry(basis):  # members declare periods at risk, not patients
        counts = f" ({about}{_pluralize(events, 'event')} over all follow-up, {_DECLARED})"
    elif units is None:
        counts = f" ({about}{_pluralize(events, 'event')}) in {_pluralize(cases, 'case')}"
        counts += f", {_DECLARED},"
        return compose("{} {}", _sentence(basis, event, counts, time_unit), about_cases(basis))
    elif units == cases:
        counts = f" ({_pluralize(events, 'event')}) in {units:,} {noun}"
    else:
        counts = f" in {units:,} {noun} ({units_with_event:,} with the event)"
        of_cases = _describe_cases(noun, cases, f"{events:,}")
        return compose("{} {}", _sentence(basis, event, counts, time_unit), of_cases)
    return _sentence(basis, event, counts, time_unit)


def certified_heading(
    basis: RiskBasis, manifests: Sequence[Manifest], proposal: StudyProposal | None = None
) -> Wording:
    """Return the heading of the newest model of these rounds; a study's `proposal` may name the event."""
    settings = {} if proposal is None else parse_canonical(proposal.settings.encode())
    label, _, level = str(settings.get("outcome_event") or "").partition("=")
    event = f"{label.strip()} = {level.strip()}" if level else ""
    times = _units_of(proposal).get("ds", "")
    newest = next((manifest for manifest in reversed(manifests) if manifest.fit is not None), None)
    if newest is None or newest.fit is None or not newest.fit.cases:  # differential privacy counts nothing
        return risk_heading(basis, event, time_unit=times)
    fit, subjects = newest.fit, subjects_of(newest)
    is_hidden = fit.information is not None
    if subjects is None:
        return risk_heading(
            basis, event, events=fit.events, cases=fit.cases, time_unit=times, may_have_noise=is_hidden
        )

    declared = f"in {subjects.count:,} subjects"
    events = subjects.qualifier + _pluralize(subjects.with_event, "event")
    if is_validated_at_entry(basis):
        return _sentence(basis, event, f" ({events} within that time) {declared}, {_DECLARED},", times)
    if subjects.count == fit.cases:
        return _sentence(basis, event, f" ({events}) {declared}, {_DECLARED},", times)
    counts = f" {declared} ({subjects.qualifier}{subjects.with_event:,} with the event), {_DECLARED},"
    of_cases = _describe_cases("subjects", fit.cases, f"{'about ' if is_hidden else ''}{fit.events:,}")
    return compose("{} {}", _sentence(basis, event, counts, times), of_cases)


def _describe_cases(noun: str, cases: int, events: str) -> str:
    return f"The {noun} give {cases:,} cases, one for each time of prediction; {events} have the event."


def units_in_words(proposal: StudyProposal | None) -> list[str]:
    """Return a sentence with the units that a risk study's proposal names; none if it names none."""
    units = {"times" if name == "ds" else name: unit for name, unit in _units_of(proposal).items()}
    named = [
        compose("{} in {}", column_name(name), unit)
        for name, unit in units.items()
        if not name.endswith(".ds")
    ]
    return [compose("Units: {}.", join("; ", named))] if named else []


def _units_of(proposal: StudyProposal | None) -> dict[str, str]:
    settings = {} if proposal is None else parse_canonical(proposal.settings.encode())
    pairs = (str(text).partition("=") for text in settings.get("measured_in") or ())
    return {name.strip(): unit.strip() for name, _, unit in pairs}


def horizon_in_words(basis: RiskBasis, time_unit: str = "") -> str:
    """Return the horizon with a unit; a bare number is in that of the column of times."""
    if not basis.horizon[-1].isdigit():
        return basis.horizon
    if time_unit:
        return f"{basis.horizon} {time_unit}"
    return Wording(f"{basis.horizon} time units", basis.horizon, UnitOf("ds", otherwise="time units"))


def odds_in_words(basis: RiskBasis) -> str:
    """Return what a model's odds are those of, to follow "odds ratios of"."""
    outcome = column_name(basis.outcome)
    if not basis.horizon:
        return compose("the outcome “{}”", outcome)
    if basis.parts == 1:
        return compose("“{}” within {}", outcome, horizon_in_words(basis))
    template = "the hazard of “{}” in each of {} intervals that together span {}"
    return compose(template, outcome, basis.parts, horizon_in_words(basis))


def about_cases(basis: RiskBasis | None) -> str:
    """Return the sentences that explain what a case of this model's fit is."""
    if basis is not None and is_validated_at_entry(basis):
        return (
            "A case is one subject, such as a patient, at risk for one horizon. So a patient who is followed "
            "for longer is several cases."
        )
    return (
        "A case is one subject, such as a patient, at one time, such as a visit. So a patient can be several "
        "cases, and one death several events."
    )


def span_of_fit(basis: RiskBasis | None) -> str:
    """Return what follows a fit's number of events: with a horizon, it also counts those after the first."""
    return " over all follow-up" if basis is not None and basis.horizon else ""


def _sentence(basis: RiskBasis, event: str, counts: str, time_unit: str) -> Wording:
    outcome = basis.outcome
    event = event or Wording(f"{outcome} = 1", TitleOf(outcome), " = ", LevelOf(outcome, "1"))
    if basis.horizon:
        event = compose("{} within {}", event, horizon_in_words(basis, time_unit))
    return compose("Predicting {}{} from {}.", event, counts, _describe_predictors(basis))


def _describe_predictors(basis: RiskBasis) -> Wording:
    """Return the columns of the table of outcomes that the model reads, and its other modalities."""
    own = {encoding.name for encoding in basis.encodings if encoding.encoder == _OWN_COLUMNS}
    features = [column for column in basis.columns if column.shape is Shape.LINEAR]
    variables = dict.fromkeys(
        parts_of(basis, column.modality, column.feature).variable
        for column in features
        if column.modality in own
    )
    modalities = dict.fromkeys(column.modality for column in features if column.modality not in own)
    parts = []
    if variables:
        named = _join_names([column_name(variable) for variable in variables])
        parts.append(compose("{}: {}", _pluralize(len(variables), "predictor"), named))
    if modalities:
        noun = "modality" if len(modalities) == 1 else "modalities"
        parts.append(compose("{} {}: {}", len(modalities), noun, _join_names([*modalities])))
    return join("; and ", parts)


def _join_names(names: Sequence[str]) -> Wording:
    if len(names) <= MOST_NAMED + 1:
        return join(", ", names)
    return join(", ", [*names[:MOST_NAMED], f"and {len(names) - MOST_NAMED:,} more"])


def _pluralize(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
