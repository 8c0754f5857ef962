"""What `ledgerfed predict` and `ledgerfed models` do for the service of the task `linked`."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from ledgerfed.cli import risk_text
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.display.printed_notes import printed_notes


def predict_linked(
    directory: Path,
    cases: str | None,
    modalities: Mapping[str, str],
    *,
    top: int | None,
    output: Path | None,
    as_json: bool,
    details: bool,
) -> None:
    """Print or write the risks by the service's model; NotFoundError: this site has none."""
    from ledgerfed.tasks.linked.member import EXPERIMENTAL, open_member
    from ledgerfed.tasks.linked.results import describe_model

    member = open_member(directory, TerminalReporter(as_json=False))
    predictions = member.predictions(cases, modalities)
    ranked = risk_text.ranked(predictions.frame)
    risks = ranked if top is None else ranked.head(top)
    if output is None:
        shown = [*risk_text.risk_lines(ranked, risk_text.USUAL_LEVEL, top)]
    else:
        shown = [risk_text.written_risks(risks, output)]
    document = {
        "model": member.model_hash,
        "notes": [*predictions.notes],
        "risks": risk_text.json_columns(risks),
    }
    notes = printed_notes(predictions.notes, details=details)
    heading = (
        f"the risk of the hospitals' outcome, by the model from {describe_model(member.service_report())}"
    )
    lines = [heading, *notes.alarms, *shown, *risk_text.doubt_lines(ranked), *notes.others]
    lines += [EXPERIMENTAL, risk_text.NO_DEVICE]
    emit(document, as_json=as_json, lines=lines)


def export_linked_model(directory: Path, path: Path, *, as_json: bool) -> None:
    """Write the service's model, and say what the file is not; NotFoundError: this site has none."""
    from ledgerfed.tasks.linked.member import open_member

    exported = open_member(directory).export(path)
    notes = printed_notes(exported["notes"], details=True)
    document = {"file": str(path), "model": exported["model"], "notes": exported["notes"]}
    wrote = f"wrote {path}: the service's model {exported['model']}"
    emit(document, as_json=as_json, lines=[*notes.alarms, wrote, *notes.others])
