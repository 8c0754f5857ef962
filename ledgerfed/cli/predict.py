"""`ledgerfed predict` and `ledgerfed model`: what a member gets out of a risk federation."""

from __future__ import annotations

import warnings
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from ledgerfed.cli import options, risk_text
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.cli.studies.linked import predict_linked
from ledgerfed.display.printed_notes import printed_notes
from ledgerfed.errors import ConfigurationError, LedgerFedError
from ledgerfed.files import require_spared
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.task import LINKED

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.tasks.risk.certified import Certified
    from ledgerfed.tasks.risk.member import RiskMember
    from ledgerfed.tasks.transformer.risk_member import Blended, TransformerRiskMember


def predict(
    cases: Annotated[
        str | None, typer.Argument(help="Ids and times, or new patients; default: all ids at their newest.")
    ] = None,
    modality: options.Modalities = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    level: options.Level = risk_text.USUAL_LEVEL,
    top: Annotated[
        int | None, typer.Option(min=1, help="Only so many of the highest risks; default: 20 are printed.")
    ] = None,
    output: Annotated[
        Path | None,
        typer.Option("--output", "-o", help="Write them to this file: .csv, .xlsx, .json or .parquet."),
    ] = None,
    as_json: options.AsJson = False,
    round_number: Annotated[
        int | None, typer.Option("--round", min=0, help="Use the model of this round; default: the last.")
    ] = None,
    details: options.Details = False,
) -> None:
    """Rank your subjects, such as patients, by risk, with reasons.

    It uses the last certified model or that of --round, and the files that --modality names, or else the
    member's own. A value far from the model's range is named in its row.

    Run it where the member's node runs, or ran; it needs neither the node nor the chain. In a study of the
    task linked, only the service predicts, with its own model and without intervals or reasons.

    For the next values of a time series, use `ledgerfed forecast`. `ledgerfed model` shows the risk model
    itself.

    Example: ledgerfed predict cases.csv --modality labs=today.csv --top 10
    # The ten highest risks, with today's laboratory values

    Example: ledgerfed predict --study sepsis -o risks.csv
    # All your patients in one study of a consortium, into a file
    """
    from ledgerfed.data.tables.formats.write import checked_ending
    from ledgerfed.data.tables.read import files_of
    from ledgerfed.membership.modality_tables import named_places
    from ledgerfed.tasks.any_risk import open_any_risk
    from ledgerfed.tasks.products import product_in
    from ledgerfed.tasks.risk.member import RiskMember

    places = named_places(modality)
    if output is not None:
        given = (file for place in filter(None, (cases, *places.values())) for file in files_of(place))
        require_spared([*node_inputs(directory), *given], [output])
        checked_ending(output)
    if product_in(directory) == LINKED:
        if level != risk_text.USUAL_LEVEL:
            raise ConfigurationError(f"the service's risks have no intervals; leave out --level {level:g}")
        if round_number is not None:
            raise ConfigurationError(f"the service has one model; leave out --round {round_number}")
        predict_linked(directory, cases, places, top=top, output=output, as_json=as_json, details=details)
        return
    member = open_any_risk(directory, TerminalReporter(as_json=False))
    if isinstance(member, RiskMember):
        last = member.certified(round_number)
        found, (document, heading) = member.predictions(cases, places, level, last), _about(member, last)
    elif level != risk_text.USUAL_LEVEL:
        raise ConfigurationError(f"the Transformer's risks have no intervals; leave out --level {level:g}")
    else:
        blended = member.blended(round_number)
        found, (document, heading) = member.predictions(cases, places, blended), _of_blend(member, blended)
    every = risk_text.ranked(found.frame)
    risks = every if top is None else every.head(top)
    shown = (
        risk_text.risk_lines(every, level, top)
        if output is None
        else [risk_text.written_risks(risks, output)]
    )
    if as_json:
        document |= {"notes": list(found.notes), "risks": risk_text.json_columns(risks)}
    notes = printed_notes(found.notes, details=details)
    lines = [heading, *notes.alarms, *shown, *risk_text.kind_lines(every)]
    lines += [*risk_text.doubt_lines(every), *notes.others, risk_text.NO_DEVICE]
    emit(document, as_json=as_json, lines=lines)


def model(
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    level: options.Level = risk_text.USUAL_LEVEL,
    top: Annotated[
        int, typer.Option(min=1, help="Print so many terms, the clearest first; --json has all.")
    ] = risk_text.SHOWN,
    as_json: options.AsJson = False,
    reset_drift: Annotated[
        bool, typer.Option("--reset-drift", help="Make all present cases the baseline for warnings of drift.")
    ] = False,
    details: options.Details = False,
) -> None:
    """Show the risk model: odds ratios, rounds, and your gain.

    It measures the certified model, your personal one and your local one on your own held-out
    subjects, and says whether the certified model has drifted on later outcomes.

    `ledgerfed predict` applies this model. `ledgerfed models` exports it, and lists forecasting models and
    a network's. For the regressions of a statistics study, use `ledgerfed results`.

    Example: ledgerfed model --dir ledgerfed-node
    """
    from ledgerfed.tasks.any_risk import open_any_risk
    from ledgerfed.tasks.risk.member import NoOwnCasesWarning, RiskMember
    from ledgerfed.tasks.risk.model.personalisation.model_kinds import LEGEND

    member = open_any_risk(directory, TerminalReporter(as_json=False))
    if not isinstance(member, RiskMember):
        if reset_drift:
            raise ConfigurationError("the Transformer's drift is not watched; leave out --reset-drift")
        _show_blend(member, as_json=as_json)
        return
    if reset_drift:
        member.reset_drift()
    document, heading = _about(member, member.certified())
    # The comparison below says what is wrong with the member's files.
    with warnings.catch_warnings(action="ignore", category=NoOwnCasesWarning):
        ratios = member.coefficients(level)
    rounds = member.rounds()
    document |= {"coefficients": risk_text.json_columns(ratios), "rounds": risk_text.json_columns(rounds)}
    if member.privacy is not None:
        document["units"] = [column.document() for column in member.basis.columns]
    try:
        notes = [*member.model_notes(member.cohort())]
    except LedgerFedError:  # the comparison below reads the same files, and says what is wrong with them
        notes = [*member.model_notes()]
    cases = member.cases()
    document["members"] = risk_text.json_columns(cases)
    document["needed_history"] = member.needed_history
    printed = printed_notes(notes, details=details)
    lines = [heading, *printed.alarms, *risk_text.history_lines(member.basis), ""]
    lines += [*risk_text.counted_lines(cases), *risk_text.ratio_lines(ratios, member.basis, level, top)]
    lines += [
        "",
        *risk_text.round_lines(rounds),
        *risk_text.sum_lines(member.privacy),
        "",
    ]
    try:
        compared = member.compare(certified=True)
    except LedgerFedError as error:
        document |= {"compare": None, "notes": [str(error), *notes]}
        lines.append(f"no comparison with your local model: {error}")
    else:
        document |= {"compare": risk_text.json_columns(compared[:-1]), "notes": notes}
        document["compare_certified"] = risk_text.json_columns(compared[-1:])
        lines += [risk_text.comparison_heading(member.privacy), *_measure_lines(compared), LEGEND]
    document["drift"], of_drift = _drift(member)
    document["drift_note"] = of_drift[-1]
    emit(document, as_json=as_json, lines=[*lines, "", *of_drift, *printed.others])


def _drift(member: RiskMember) -> tuple[dict[str, list[Any]] | None, list[str]]:
    """Return the certified model's measures by period, as JSON and as lines that end with the verdict."""
    import pandas as pd

    from ledgerfed.tasks.risk.drift.watch import measure_drift

    try:
        drift = measure_drift(member)
    except LedgerFedError as error:
        return None, [f"Drift is not measured: {error}"]
    periods = pd.DataFrame(drift.rows())
    table = risk_text.table_lines(periods) if drift.arrival.any() else []
    return risk_text.json_columns(periods), [*table, drift.verdict()]


def _show_blend(member: TransformerRiskMember, *, as_json: bool) -> None:
    """Print what `model` does for the Transformer, which has no odds ratios."""
    blended = member.blended()
    document, heading = _of_blend(member, blended)
    document["rounds"] = risk_text.json_columns(member.rounds())
    try:
        compared = member.compare(blended)
    except LedgerFedError as error:
        document |= {"compare": None, "notes": [str(error)]}
        lines = [f"no comparison with your linear model: {error}"]
    else:
        document |= {"compare": risk_text.json_columns(compared), "notes": []}
        caveat = "on those cases; the ensemble's weight was chosen on them, which flatters it:"
        lines = [caveat, *_measure_lines(compared)]
    emit(document, as_json=as_json, lines=[heading, "", *lines, "", "`ledgerfed models` lists the rounds"])


def _of_blend(member: TransformerRiskMember, last: Blended) -> tuple[dict[str, Any], str]:
    """Return which Transformer answers and with what weight, as JSON keys and as a line."""
    basis, ensemble = member.basis, last.ensemble
    keys = {"outcome": basis.outcome, "horizon": basis.horizon, "round": last.round, "model": last.model}
    line = (
        f"the risk of {risk_text.outcome_in_words(basis)}, by the model of round {last.round} ({last.model})"
    )
    return keys | {"transformer_weight": ensemble.weight}, f"{line}; {ensemble.in_words()}"


def _about(member: RiskMember, last: Certified) -> tuple[dict[str, Any], str]:
    """Return which model answers, as JSON keys and as a line."""
    basis, digest, converged = member.basis, to_hex(last.model.hash()), last.fit.converged
    keys = {"outcome": basis.outcome, "horizon": basis.horizon, "round": last.round, "model": digest}
    line = f"the risk of {risk_text.outcome_in_words(basis)}, by the model of round {last.round} ({digest})"
    if (progress := member.progress()) is not None and not progress.is_done:
        line += f"; a newer one is under way ({progress.words})"
    unfinished = "has not converged yet"
    if member.privacy is not None:
        done = sum(one.fit is not None and one.round <= last.round for one in member.manifests())
        unfinished = f"has {done} of its {member.privacy.batches} planned sums"
    return keys | {"converged": converged}, line + ("" if converged else f", which {unfinished}")


def _measure_lines(compared: pd.DataFrame) -> list[str]:
    from ledgerfed.tasks.risk.model.measures.measuring import CENSORED, WEIGHTED

    lines = [*risk_text.table_lines(compared)]
    if CENSORED in compared:
        lines.append(WEIGHTED)
    return lines
