"""What a plan of analyses reads at a site."""

from __future__ import annotations

from dataclasses import replace
from itertools import chain, repeat

from ledgerfed.display.labels import Label
from ledgerfed.display.wording import Wording, abridged, column_name, compose, plain_of
from ledgerfed.membership.data_use import DataUse, Read
from ledgerfed.membership.naming_consent import NAMED, WHAT_NAMING_OPENS, can_name_sites
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.certified_model import MODEL_RISK, CertifiedModel
from ledgerfed.results.statistics.validation.model import note_epsilon
from ledgerfed.tasks.statistics.model_rows import task_of_model
from ledgerfed.tasks.statistics.plans.model_plan import further_names
from ledgerfed.tasks.statistics.settings import analysis_in_words
from ledgerfed.tasks.statistics.wanted_columns import wanted_columns


def data_use(plan: AnalysisPlan) -> DataUse:
    """Return the codebook's columns, and the analyses."""
    joins = "" if plan.has_flags else ", and with its visits to join a patient's rows"
    table = f"one table, in all its rows (and its ids, only for this site's own record of patients{joins})"
    table = Wording(table, "all rows of one table (any ids stay at this site), in these columns")
    labels = {variable.name: Label(title=variable.label or "") for variable in plan.variables}
    results = [Wording(words, plain_of(words, labels)) for words in map(analysis_in_words, plan.analyses)]
    shorts = chain([_kinds_in_words(plan)], repeat(""))  # the first short form speaks for all
    results = [*map(abridged, results, shorts)]
    if can_name_sites(plan):
        option = Wording(f" (--option {NAMED}=true)")
        naming = compose("only if this site consents{}: {}", option, WHAT_NAMING_OPENS)
        results.append(abridged(naming, ""))  # a page has all of it beside the box that gives the consent
    read = [variable for variable in plan.variables if variable.expression is None]
    columns = tuple(Wording(variable.name, variable.label or variable.name) for variable in read)
    use = DataUse(
        reads=(Read(abridged(table, "all rows (ids stay here)"), columns),),
        results=tuple(results),
        how_often=(
            "one answer for each sum until the plan is complete, and then nothing more; a model takes a sum "
            "for each of its steps",
            "every sum has the same rows: the approval copies these columns, and later changes of the table "
            "do not reach the study. A patient who is withdrawn before it starts is dropped",
        ),
    )
    return use if plan.risk_model is None else _add_model(use, plan, plan.risk_model)


def _kinds_in_words(plan: AnalysisPlan) -> str:
    """Return such as "1 descriptive table, 2 regressions"."""
    counts = {
        "descriptive table": len(plan.describe),
        "regression": len(plan.regressions),
        "survival plot": len(plan.curves),
        "validation": len(plan.validations),
    }
    kinds = ", ".join(f"{count} {kind}{'s' if count > 1 else ''}" for kind, count in counts.items() if count)
    return f"{kinds}, with row filters" if any(analysis.subset for analysis in plan.analyses) else kinds


def wanted_with_model(plan: AnalysisPlan, model: CertifiedModel) -> tuple[WantedColumn, ...]:
    """Return the columns of the model's study, and the plan's further ones in the table of outcomes."""
    task, training = task_of_model(model)
    of_model = task.wanted_columns(training)
    names = {*further_names(plan, model.basis)} - {column.name for column in of_model}
    further = (column for column in wanted_columns(plan) if column.name in names)
    return *of_model, *(replace(column, table=of_model[0].table) for column in further)


def _add_model(use: DataUse, plan: AnalysisPlan, model: CertifiedModel) -> DataUse:
    task, training = task_of_model(model)
    reads = [*task.data_use(training).reads]
    further = further_names(plan, model.basis)
    if further:
        reads.append(
            Read(abridged("further columns of these tables", "also"), tuple(map(column_name, further)))
        )
    parts = "its coefficients" if training.has_descent else "its coefficients, their information matrix"
    of_model = (
        f"the proposal shows the model to all members of the consortium, also to those outside "
        f"{model.study!r}, and to whoever gets this study's audit bundle: {parts}, and its round's pooled "
        "totals and verdicts on each site. These are statistics of the training patients, and not anonymous"
    )
    of_one_site = (
        "if only one site has patients outside the training, the external figures are that site's own; the "
        "same holds for the training's"
    )
    warnings = (
        abridged(of_model, "the whole consortium and auditors get the model, which is not anonymous"),
        abridged(of_one_site, "figures on new or training patients may be one site's"),
        *(abridged(note, "the training's privacy bound (epsilon) ends") for note in note_epsilon(training)),
    )
    scoring = compose("at this site, each case's {} by {}", Wording(MODEL_RISK, "risk"), model.label)
    in_short = f"how well the model of {model.study!r} predicts"
    if any(analysis.subset for analysis in plan.analyses):
        in_short += ", with row filters"
    results = (abridged(scoring, in_short), *(abridged(result, "") for result in use.results))
    return replace(use, reads=tuple(reads), results=results, warnings=warnings)
