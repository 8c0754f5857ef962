"""Notes on the validation of a certified risk model: where its risks come from, and how sound they are.

In such a study, each site computes its patients' risks with a model that another federation has trained.
On patients of that training whose risks are not held out, it measures the *apparent* performance, which its
result calls so. A Table 1 of the same plan counts the rows by kind of risk (`RiskKind`) and by how well
their predictors were read (`PredictorsRead`). These counts are the *inputs* of the validation.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Final

from ledgerfed.display.notes import alarm, decisive
from ledgerfed.display.wording import compose
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.certified_model import (
    MODEL_RISK,
    PredictorsRead,
    RiskKind,
    is_validated_at_entry,
)
from ledgerfed.protocol.statistics.plan_words import name_column

_INPUT_WORDS: Final = {
    RiskKind.HELD_OUT: "of training patients with held-out risks: each site took a fifth of its patients out "
    "of the model in turn, by an approximate Newton step. Predictors and penalties were not chosen anew",
    RiskKind.APPARENT: "of training patients whose risks are not held out",
    RiskKind.UNCERTAIN: "that a site could not tell from its training patients; they count as such, and "
    "their risks are not held out",
    PredictorsRead.LACKING: "from sites that lack a predictor altogether, or cannot read it; there the "
    "figures are those of the model without it",
    PredictorsRead.SUSPECTED: "from sites that may record a predictor in another unit or coding",
    PredictorsRead.SPARSE: "from sites at which a predictor is often missing or unreadable",
    PredictorsRead.MISSING: "with a missing or unreadable predictor, which the model takes as unknown",
    PredictorsRead.DOUBTFUL: "with a value outside the range that the model expects",
}
"""What follows "the data have 12 rows" for each input. New patients, and rows with all predictors, need no
note."""


def note_inputs(plan: AnalysisPlan, inputs: Mapping[str, int | None]) -> Iterator[str]:
    """Yield the notes on the plan's model, and one for each input that limits the validation.

    `inputs` has the number of rows of each input that has any; in a release, None in place of the number.
    """
    if inputs:
        yield from _note_model(plan)
    for level, words in _INPUT_WORDS.items():
        if level not in inputs:
            continue
        rows = inputs[level]
        if rows is None:
            amount = "rows"
        elif rows == 1:
            amount = "1 row"
        else:
            amount = f"{rows:,} rows"
        yield f"the data have {amount} {words}"


def _note_model(plan: AnalysisPlan) -> Iterator[str]:
    """Yield which model gave the risks and what a row is, if the plan has a model."""
    model = plan.risk_model
    if model is None:
        return
    template = "{} is that of {}; no site has recalibrated it"
    yield decisive(compose(template, name_column(MODEL_RISK), model.label))
    yield from note_case_definition(model.basis)
    if model.basis.site_intercepts:
        yield "the training gave each site an intercept of its own, which these risks lack"
    yield from note_epsilon(FederationConfig.from_bytes(model.configuration.encode()))


def name_apparent(inputs: Collection[str], *, has_external: bool) -> str:
    """Return "apparent" or "partly apparent" for the figures of a group with the training's patients.

    It is empty if no risk is known to be apparent. The group `has_external` patients, or only trained ones.
    """
    if RiskKind.APPARENT not in inputs:
        return ""
    is_mixed = has_external or RiskKind.HELD_OUT in inputs or RiskKind.UNCERTAIN in inputs
    return "partly apparent" if is_mixed else "apparent"


def note_case_definition(basis: RiskBasis) -> Iterator[str]:
    """Yield a note on what a row is, if the model predicts an event within a horizon."""
    if is_validated_at_entry(basis):
        yield f"each patient counts once, with the risk at entry for the horizon {basis.horizon}"
    elif basis.horizon:
        yield f"a row is a prediction for the horizon {basis.horizon}, made at most every {basis.every}"
        if basis.knots:
            yield (
                "the time since entry alone can rank such rows, so an AUROC above 0.5 does not show that the "
                "predictors help; each site's results of the training have the AUROC of that time"
            )


def note_epsilon(training: FederationConfig) -> Iterator[str]:
    """Yield a warning if the model was trained with differential privacy, which a validation lacks."""
    if training.privacy is not None and training.privacy.noise is not None:
        yield alarm(
            "this validation adds no noise, and is outside the epsilon of "
            f"{training.privacy.noise.epsilon} of {training.name!r}: that no longer bounds what is "
            "disclosed of a patient who is in both"
        )
