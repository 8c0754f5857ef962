"""What `ledgerfed simulate --task risk` prints of a trained federation."""

from __future__ import annotations

import warnings
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict
from typing import TYPE_CHECKING, Final

from ledgerfed.cli import risk_text
from ledgerfed.cli.output import aligned, emit
from ledgerfed.cli.simulations.line import Line
from ledgerfed.cli.simulations.text import FEW_ROWS, report, verdict, with_gains
from ledgerfed.display.notes import distinct, from_warnings, kind_of

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.tasks.risk.simulation.result import RiskSimulation

WIDEST: Final = -100.0
"""An interval from a gain to twice the log loss says nothing, and is printed as a dash."""


def print_report(federation: RiskSimulation, line: Line, notes: Sequence[str]) -> None:
    """Print whether joining pays, with the training's notes; with cases or an output also the risks."""
    from ledgerfed.data.modalities.table_encoders.variables import UNUSED_COLUMNS
    from ledgerfed.tasks.risk.simulation.single_predictors import describe_predictors

    level = line.level[0] if line.level else 95
    output, details = line.output, line.details
    with warnings.catch_warnings(record=True) as warned:
        warnings.simplefilter("always", UserWarning)
        found = {
            "compare": federation.compare(),
            "compare_certified": federation.compare(certified=True).query("model == 'certified'"),
            "coefficients": federation.coefficients(level),
            "rounds": federation.rounds(),
            "members": federation.cases(),
        }
        splits = federation.splits
        if line.by_modality:
            found["by_modality"] = federation.compare(by="modality")
        if line.cases is not None or output is not None:
            found["risks"] = risk_text.ranked(federation.predict(line.cases, level=level))
    notes = distinct((*notes, *from_warnings(warned)))
    document: dict[str, object] = {"notes": notes}
    document |= {name: risk_text.json_columns(frame) for name, frame in found.items()}
    document["heading"] = federation.heading
    document["privacy"] = federation.privacy
    document["privacy_heading"] = federation.privacy_heading
    document["gain"] = splits.gain().document()
    document["splits"] = len(splits.each)
    document["gains_without_signal"] = splits.gains_without_signal()
    document["single_predictors"] = [*map(asdict, federation.single_predictors)]
    tables = [*_tables(federation, found, level, details=details)]
    tables[0] += describe_predictors(federation.single_predictors)
    last = [] if details else ["for calibration and odds ratios, add --details; --json has all"]
    if len(federation.basis.modalities) > 1 and not line.by_modality:
        last.append("--by-modality shows what each modality adds")
    if line.cases is None:  # the notes of the training have named these columns
        notes = [note for note in notes if note in federation.notes or kind_of(note) != UNUSED_COLUMNS]
    if (risks := found.get("risks")) is not None:
        notes = [*notes, *risk_text.kind_lines(risks)]
        last = [*risk_text.doubt_lines(risks), risk_text.NO_DEVICE, *last]
        if output is None:
            tables.append([*risk_text.risk_lines(risks, level, None)])
        else:
            last.append(risk_text.written_risks(risks, output))
    first, notes = [*_verdict(federation)], [*federation.held_out().summary()[1:], *notes]
    heading = [federation.heading, federation.privacy_heading]
    lines = report(first, *tables, notes=notes, last=last, heading=heading, details=details)
    emit(document, as_json=line.json, lines=lines)


def _verdict(federation: RiskSimulation) -> Iterator[str]:
    splits = federation.splits
    gain, counted = splits.gain(), len(federation.held_out().with_both_outcomes())
    answer, *evidence = verdict(gain, "the log loss", counted)
    if (baseline := splits.unbeaten_baseline()) is not None:
        answer = (
            "It is not clear whether joining pays: the federated model is not shown to predict better than "
            f"{baseline}, though its log loss is {gain.size()} than with local models."
        )
    yield answer
    yield from evidence
    if evidence and len(splits.each) > 1:
        drawn = "members and folds" if federation.has_random_members else "folds"
        yield f"It averages {len(splits.each)} random splits into {drawn}; the table shows the first."
    elif evidence and splits.is_beyond_doubt():
        yield "One split into folds was enough to put that beyond doubt."
    if others := len(federation.members) - counted:
        lack = "lack one of the outcomes"
        if federation.basis.horizon:
            lack += ", or followed too few to the horizon to be measured; an earlier horizon may help"
        yield f"It leaves out {others} of {len(federation.members)} members, which {lack}."
    if federation.has_random_members:
        yield "The members are random parts of one table. Real sites differ more, and may gain less."


def _tables(
    federation: RiskSimulation, found: Mapping[str, pd.DataFrame], level: float, *, details: bool
) -> Iterator[list[str]]:
    from ledgerfed.protocol.statistics.certified_model import is_validated_at_entry
    from ledgerfed.results.risk.heading import horizon_in_words
    from ledgerfed.tasks.risk.model.personalisation.model_kinds import LEGEND

    legend = f"{LEGEND}; `centralized` to all members' rows"
    if details:
        yield [
            *risk_text.counted_lines(found["members"]),
            f"on each member's held-out subjects, after {len(found['rounds'])} rounds:",
            *risk_text.table_lines(federation.compare(certified=True)),
            legend,
        ]
    else:
        lines = [*_by_member(federation.compare(certified=True)), legend]
        if federation.basis.horizon and not is_validated_at_entry(federation.basis):
            lines.append(
                "a case is a subject at one time; it counts as an event if that happens within "
                f"the next {horizon_in_words(federation.basis)}"
            )
        yield lines
    if "by_modality" in found:
        yield [
            "the personal model on each modality alone, and on all together; the gain is over all together:",
            *risk_text.table_lines(found["by_modality"]),
            *federation.summary(by="modality"),
        ]
    if details or not federation.basis.is_penalised:
        yield risk_text.ratio_lines(found["coefficients"], federation.basis, level, risk_text.SHOWN)


def _by_member(compared: pd.DataFrame) -> list[str]:
    """Return a row for each of the first members, with the AUROC of each model."""
    from ledgerfed.tasks.risk.model.measures.measuring import AUROC_OF_TIME
    from ledgerfed.tasks.risk.model.measures.time_alone import TIME_ALONE

    models = {str(name): risk_text.columns_of(rows) for name, rows in compared.groupby("model", sort=False)}
    own = models["federated"]
    aurocs = {TIME_ALONE: own[AUROC_OF_TIME]} if AUROC_OF_TIME in own else {}
    aurocs |= {name: rows["auroc"] for name, rows in models.items()}
    columns = {
        **{name: own[name] for name in ("member", "cases", "events")},
        **{
            name: ["-" if auroc is None else f"{auroc:.3f}" for auroc in of_members]
            for name, of_members in aurocs.items()
        },
        **{name: values for name, values in own.items() if name.startswith("gain")},
    }
    ends = zip(own["gain-lo-95"], own["gain-hi-95"], strict=True)
    columns["gain-lo-95"] = [
        None if low is None or (low < WIDEST and high > 0) else low for low, high in ends
    ]
    members = len(own["member"])
    lines = [
        "AUROC on each member's held-out subjects, and the personal model's gain in log loss:",
        *aligned({name: values[:FEW_ROWS] for name, values in with_gains(columns).items()}),
    ]
    if members > FEW_ROWS:
        lines.append(f"the first {FEW_ROWS} of {members:,} members")
    if None in columns["gain-lo-95"][:FEW_ROWS]:
        lines.append("a dash stands for an interval that is missing, or too wide to say anything")
    return lines
