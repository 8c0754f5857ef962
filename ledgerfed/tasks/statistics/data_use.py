"""What a plan of analyses reads at a site."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.display.labels import Label
from ledgerfed.display.wording import Wording, compose, plain_of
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
    joins = ", and with its visits to join a patient's rows" if plan.rule_set.joins_visits else ""
    table = f"one table, in all its rows (and its ids, only for this site's own record of patients{joins})"
    labels = {variable.name: Label(title=variable.label or "") for variable in plan.variables}
    results = [Wording(words, plain_of(words, labels)) for words in map(analysis_in_words, plan.analyses)]
    if can_name_sites(plan):
        option = Wording(f" (--option {NAMED}=true)")
        results.append(compose("only if this site consents{}: {}", option, WHAT_NAMING_OPENS))
    read = [variable for variable in plan.variables if variable.expression is None]
    columns = tuple(Wording(variable.name, variable.label or variable.name) for variable in read)
    use = DataUse(
        reads=(Read(table, columns),),
        results=tuple(results),
        how_often=(
            "one answer for each sum until the plan is complete, and then nothing more; a model takes a sum "
            "for each of its steps",
            "every sum has the same rows: the approval copies these columns, and later changes of the table "
            "do not reach the study. A patient who is withdrawn before it starts is dropped",
        ),
    )
    return use if plan.risk_model is None else _add_model(use, plan, plan.risk_model)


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
        reads.append(Read("further columns of these tables", further))
    parts = "its coefficients" if training.has_descent else "its coefficients, their information matrix"
    warnings = (
        f"the proposal shows the model to all members of the consortium, also to those outside "
        f"{model.study!r}, and to whoever gets this study's audit bundle: {parts}, and its round's pooled "
        "totals and verdicts on each site. These are statistics of the training patients, and not anonymous",
        "if only one site has patients outside the training, the external figures are that site's own; the "
        "same holds for the training's",
        *note_epsilon(training),
    )
    scoring = compose("at this site, each case's {} by {}", Wording(MODEL_RISK, "risk"), model.label)
    results = (scoring, *use.results)
    return replace(use, reads=tuple(reads), results=results, warnings=warnings)
