"""A risk model's card: what the verified record says on each item of TRIPOD+AI, and what authors must add.

Numbers and order are those of the checklist (Collins, Moons, Dhiman and others, BMJ 2024;385:e078378). The
card states only what a bundle holds, so it is no completed checklist.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from ledgerfed.audit.model_validations import ModelValidations
from ledgerfed.audit.report import AuditReport
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.words import Names
from ledgerfed.protocol.risk.basis import AUTO, Shape
from ledgerfed.report.findings import main_limits, pluralize
from ledgerfed.report.risk_sections import predicted
from ledgerfed.results.risk.defence_notes import notes_on
from ledgerfed.results.risk.figures import NO_DEVICE, RiskFigures, modality_use

_ITEMS: Final = {
    "Title and introduction": (
        ("1", "Title", "Whom the model is for."),
        ("2", "Abstract", "A summary of the study."),
        ("3", "Background", "The clinical problem, earlier models, intended users, and known inequalities."),
        ("4", "Objectives", "Whether the paper develops the model, evaluates it, or both."),
    ),
    "Methods": (
        ("5", "Data", "Each site's source, why it suits, and the dates of enrolment and follow-up."),
        ("6", "Participants", "The sites' settings and places, who was eligible, and their treatments."),
        ("7", "Data preparation", "How each site extracted, cleaned and checked its tables."),
        ("8", "Outcome", "Its clinical definition, when and by whom it was assessed, and any blinding."),
        ("9", "Predictors", "Why these were chosen, and how, when and by whom they were measured."),
        ("10", "Sample size", "Why there are enough patients, for the fit and for the validation."),
        ("11", "Missing data", "How much was missing, why, and whom the sites left out beforehand."),
        ("12a–c", "Model building", "Why this kind of model, and any settings that were tried before."),
        ("12d–g", "Evaluation", "Why these measures, and any recalibration that followed."),
        ("13", "Class imbalance", "Any sampling by outcome in the sites' tables."),
        ("14", "Fairness", "Which groups could be disadvantaged, and what was done about it."),
        ("15", "Model output", "Any threshold for a decision, and its reason."),
        ("16", "Training and evaluation", "How their settings, eligibility and definitions differ."),
        ("17", "Ethics", "The committees' approvals, and the patients' consent or its waiver."),
    ),
    "Open science and involvement": (
        ("18", "Open science", "Funders, competing interests, protocol, registration, and access to data."),
        ("19", "Patients and public", "What part they had in the study, if any."),
    ),
    "Results": (
        ("20", "Participants", "A flow diagram, and Table 1 of both cohorts; the task statistics makes one."),
        ("21", "Numbers analysed", "The number of patients, where only cases are recorded."),
        ("22", "Model specification", "Where others get the model, and on which terms."),
        ("23", "Performance", "Results for the subgroups that matter, if section 1 lacks them."),
        ("24", "Model updating", "Any model that was changed after a validation, and how well it does."),
    ),
    "Discussion": (
        ("25", "Interpretation", "What the results mean beside earlier work, also for fairness."),
        ("26", "Limitations", "Bias, precision, and whom the results do not apply to."),
        ("27", "Use in care", "Who uses the model, with what training, and what should be studied next."),
    ),
}
"""By section: an item's number, its topic, and what no record can say."""
_STATED: Final = {"3": "purpose", "5": "data", "6": "people", "26": "limits", "27": "oversight"}
"""By item, the question of the members' signed statements that bears on it."""


@dataclass(frozen=True, slots=True)
class CardItem:
    """One item of the checklist.

    Attributes:
        number: its number there, such as "7" or "12a–c".
        topic: what it is about.
        recorded: what the verified history says on it; empty if nothing.
        to_add: what a paper's authors must add.
    """

    number: str
    topic: str
    recorded: str
    to_add: str


def model_card(report: AuditReport, validations: ModelValidations, name: Names) -> dict[str, list[CardItem]]:
    """Return the items by section, for an audit that has passed and has a risk model."""
    assert report.risk is not None
    # Each source gives sentences by the number of an item.
    sources = (
        _describe_study(report, report.risk, name),
        _describe_fit(report.risk),
        _describe_validations(validations),
        _cite_statements(report),
    )
    card: dict[str, list[CardItem]] = {}
    for section, items in _ITEMS.items():
        card[section] = []
        for number, topic, to_add in items:
            recorded = _join_sentences(source.get(number, "") for source in sources)
            card[section].append(CardItem(number, topic, recorded, to_add))
    return card


def _describe_study(report: AuditReport, risk: RiskFigures, name: Names) -> dict[str, str]:
    senders = [name(member.index) for member in report.members if member.took_part]
    recorded = {
        "1": f"A multivariable model of the risk of {predicted(risk.basis)}, by federated learning.",
        "6": f"Updates of {pluralize(len(senders), 'site')} were admitted: {', '.join(senders)}.",
        "18": "The software is ledgerfed. The audit bundle replays every round.",
        "26": main_limits(report),
    }
    if report.charter is not None:
        recorded["4"] = f"The signed purpose: “{report.charter.charter.proposal.purpose}”."
        recorded["18"] += " The members signed the settings before the first round (“Approved settings”)."
    return recorded


def _describe_fit(risk: RiskFigures) -> dict[str, str]:
    """Return the items on the model. Its `basis` lists the columns; a modality is one source of features."""
    basis, last = risk.basis, risk.rounds[-1]
    modalities = (
        f"{use.encoding.name} ({pluralize(use.columns, 'column')}, encoder “{use.encoding.encoder}”)"
        for use in modality_use(basis, last.summaries)
    )
    preparation = "All sites use the same encoders, and one centre and scale for each feature."
    if limit := last.fit.limit or basis.limit:
        preparation += f" Values are cut at {limit} scales from the centre."
    if risk.defences and notes_on(risk.defences):
        preparation += " “What changed the result” lists the safeguards that acted."
    outcome = f"The column “{basis.outcome}”, with or without the event."
    if basis.horizon:
        outcome = f"From an event log: {predicted(basis)}. Censoring is taken to be uninformative."
    numbers = last.describe_size(basis)
    if risk.is_noisy:
        numbers = "Under differential privacy, the fit's cases and events are not counted."
    return {
        "7": preparation,
        "8": outcome,
        "9": f"By modality: {'; '.join(modalities)}. “Odds ratios” names the features.",
        "10": f"There are {pluralize(len(basis.columns), 'candidate column')}; item 21 has the cases.",
        "11": "A missing value is taken as the feature's centre, and a missing modality as its regression "
        "on the others. There is no multiple imputation.",
        "12a–c": _describe_method(risk),
        "13": "ledgerfed does not resample cases to balance the outcomes.",
        "15": "A probability. The model has no threshold.",
        "21": numbers,
        "27": f"A prediction names implausible and unread values in its doubts. {NO_DEVICE}",
    }


def _describe_method(risk: RiskFigures) -> str:
    basis, last = risk.basis, risk.rounds[-1]
    model = "A discrete-time hazard model with a logit link" if basis.horizon else "A logistic regression"
    penalty = "without a penalty"
    if basis.is_penalised:
        penalty = "with an automatic ridge penalty" if basis.ridge == AUTO else f"with ridge {basis.ridge}"
    if last.is_by_descent:
        fitting = "gradient descent on bounded gradients, under secure aggregation"
    elif last.hidden:
        fitting = "one pass over bounded updates, under secure aggregation"
    else:
        fitting = "Newton steps on open updates"
    sentences = [f"{model} {penalty}, fitted by {fitting}."]
    if basis.site_intercepts:
        sentences.append("Each site had an intercept of its own; the model's fits their overall event rate.")
    if risk.is_noisy:
        sentences.append("Noise was added for differential privacy.")
    if not last.fit.converged:
        sentences.append("The fit is not finished.")
    if logarithms := sum(column.log_shift is not None for column in basis.columns):
        sentences.append(f"Columns on a logarithmic scale: {logarithms}.")
    if nonlinear := sum(column.shape is not Shape.LINEAR for column in basis.columns):
        sentences.append(f"Candidate columns for non-linear effects and interactions: {nonlinear}.")
    return _join_sentences(sentences)


def _describe_validations(validations: ModelValidations) -> dict[str, str]:
    """Return the items on the studies that have measured the certified model on sites' data."""
    recorded = {
        "22": f"The model of round {validations.round} has the hash {to_hex(validations.fitted.model)}. "
        f"`ledgerfed models --study NAME --export model.json --round {validations.round}` writes it.",
        "23": _join_sentences(validations.sentences()),
        "24": "Members predict with personal models, adapted to their own cases. This card is of the "
        "certified model.",
    }
    if not (measured := validations.measured):
        return recorded
    analyses = [analysis for study in measured for analysis in study.analyses]
    recorded["12d–g"] = (
        "Each site computed the model's risks on its own rows. The measures are the AUROC, the Brier score, "
        "calibration (intercept, slope and plot) and net benefit. With enough sites, their spread is "
        "estimated by DerSimonian and Laird's method."
    )
    if any(analysis.horizon for analysis in analyses):
        recorded["12d–g"] += " Cases are weighted for censoring."
    if subgroups := sorted({analysis.by for analysis in analyses if analysis.by}):
        recorded["14"] = f"The validation has subgroups by {', '.join(subgroups)}."
    recorded["6"] = _join_sentences(f"In “{study.name}”: {', '.join(study.sites)}." for study in measured)
    recorded["16"] = "The validation in section 1 tells the patients of the training from the others."
    recorded["21"] = "Section 1 has those of the validation."
    return recorded


def _cite_statements(report: AuditReport) -> dict[str, str]:
    """Return a pointer for each item on which a member's newest signed statement has an answer."""
    answers = [summary.statement.answers for summary in report.statements if summary.is_last]
    return {
        number: "Members have signed statements on this (“Governance”)."
        for number, question in _STATED.items()
        if any(answer.get(question) for answer in answers)
    }


def _join_sentences(sentences: Iterable[str]) -> str:
    return " ".join(filter(None, sentences))
