"""What the service and a hospital add to the certified results: the answer, and what stands behind it.

Only the member gets these: a hospital's scores are about single patients.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from ledgerfed.display.notes import Note, decisive, kind_of, reworded, routine
from ledgerfed.display.wording import Wording, compose
from ledgerfed.protocol.replay.words import Names
from ledgerfed.results.csv_tables import OwnId
from ledgerfed.results.value import Grid, Results, Table
from ledgerfed.tasks.linked.folder import HospitalReport, LinkedFolder, ServiceReport
from ledgerfed.tasks.linked.member import (
    EXPERIMENTAL,
    NO_SIGNAL,
    LinkedMember,
    describe_contradiction,
    doubts_of_model,
    open_member,
)

SHOWN_SCORES: Final = 10
"""So many patients are printed, and stand on a page; JSON and CSV have all."""
FAILED: Final = "failed"
PREDICT: Final = Wording(
    "`ledgerfed predict new.csv --modality NAME=FILE` gives new users' risks, and "
    "`ledgerfed models --export model.json` writes the model."
)
USE_SCORES: Final = Wording(
    "`ledgerfed results --csv tables` writes the scores; give them to a risk study with "
    "`--modality service=tables/scores.csv`.",
    "The CSV file of the scores is a modality for a risk study.",
)
_ON_NOISE: Final = "the hospitals have added noise to their counts; ± is its standard deviation"
_ON_NEW_PATIENTS: Final = (
    "these are a modality for a risk study; for a new patient, ask the service for a score"
)
_ON_OWN_EVENTS: Final = (
    "a score is the service's log odds, less what the patient's own outcome has added to it on average; use "
    "it to train a risk model, and not as a risk"
)


def local_results(home: Path, certified: Results) -> Results:
    """Return the results with the member's answer first; ConfigurationError: one of its files is damaged."""
    member, folder = open_member(home), LinkedFolder(home)
    if member.is_service:
        service_report = folder.read_service_report()
        if service_report is None:
            return replace(certified, heading="There is no model yet.")
        return _add_service_results(certified, member, service_report)
    hospital_report = folder.read_hospital_report()
    if hospital_report is None:
        return replace(certified, heading="There are no scores yet.")
    return _add_hospital_results(certified, member, hospital_report)


def describe_model(report: ServiceReport) -> str:
    """Return what a model rests on. The counts have noise, so more than two digits would mislead."""
    patients, events = (float(f"{max(count, 0):.2g}") for count in (report.patients, report.events))
    return f"about {patients:,.0f} linked patients, about {events:,.0f} of them with the event"


def _add_service_results(certified: Results, member: LinkedMember, report: ServiceReport) -> Results:
    name = member.names()
    hospitals = _hospital_table(report, name)
    if report.failure:
        why = _word_failure(report.failure)
        model = Table.of_records(
            (), name="model", heading="Model", title="The service's model", status=FAILED, problem=why
        )
        answered = replace(certified, heading=compose("There is no model: {}.", why))
        return answered.with_tables(model, hospitals)

    doubts = doubts_of_model(report, name)
    on_files = [_word_note_on_files(note) for note in report.notes if note not in doubts]
    counts = {
        "users": report.users,
        "linked_patients": round(report.patients),
        "linked_patients_noise": round(report.patients_noise),
        "events": round(report.events),
        "events_noise": round(report.events_noise),
    }
    shown = (
        f"{report.users:,}",
        f"{report.patients:,.0f} ± {report.patients_noise:,.0f}",
        f"{report.events:,.0f} ± {report.events_noise:,.0f}",
    )
    model = Table.of_records(
        [{**counts, "model": member.model_hash}],
        name="model",
        heading="Model",
        title="The service's model",
        basis="Only this site has it. Programs get its risks by POST /v1/linked-risks.",
        grid=Grid(("users", "linked patients", "with the event"), (shown,)),
        notes=(*doubts, _ON_NOISE, EXPERIMENTAL, *on_files),
    )
    heading = f"There is a model, from {describe_model(report)}."
    if report.uses_contradicting:
        heading += f" It may be wrong: {describe_contradiction(report, name)}."
    if NO_SIGNAL in map(kind_of, doubts):
        heading += " Its risks may be no better than chance."
    return _put_first(certified, heading, PREDICT).with_tables(model, hospitals)


def _hospital_table(report: ServiceReport, name: Names) -> Table:
    rows = []
    for hospital in sorted((*report.used, *report.left_out)):
        if hospital in report.left_out:
            rows.append((name(hospital), "left out", report.left_out[hospital]))
        elif hospital in report.contradicting:
            rows.append((name(hospital), "used", "it contradicts the others' or cannot be true"))
        else:
            rows.append((name(hospital), "opened" if report.failure else "used", ""))
    return Table(
        name="hospitals",
        heading="Hospitals",
        title="What became of each hospital's reply",
        header=("hospital", "reply", "remark"),
        rows=rows,
    )


def _add_hospital_results(certified: Results, member: LinkedMember, report: HospitalReport) -> Results:
    named = {"name": "scores", "heading": "Scores", "title": "The service's scores of your linked patients"}
    if report.failure:
        heading = f"This hospital has no scores: {report.failure}."
        if report.is_used:
            heading += " Its reply is behind the service's model."
        failed = Table.of_records((), **named, status=FAILED, problem=report.failure)
        return replace(certified, heading=heading).with_tables(failed)

    header, rows = member.score_rows()
    withdrawn = max(report.linked - len(rows), 0)
    notes: list[str] = []
    if not report.is_used:
        notes.append(decisive("the service says that this hospital's reply is not behind its model"))
    if withdrawn:
        notes.append(f"linked patients who have withdrawn since are left out ({withdrawn:,})")
    notes += [_ON_NEW_PATIENTS, EXPERIMENTAL, routine(_ON_OWN_EVENTS)]
    if not rows:
        heading = f"None of this hospital's {report.patients:,} patients has a score."
        problem = "no patient is linked; check with the service that both use the same ids and times"
        if withdrawn:
            problem = "all linked patients have withdrawn"
        failed = Table.of_records((), **named, status=FAILED, problem=problem)
        return replace(certified, heading=heading).with_tables(failed)

    cut = f"The first {SHOWN_SCORES} of {len(rows):,} are shown; the CSV file has all."
    scores = Table(
        name=named["name"],
        heading=named["heading"],
        title=named["title"],
        header=header,
        rows=[(OwnId(row[0]), *row[1:]) for row in rows],
        grid=_first_scores(header, rows),
        basis=cut if len(rows) > SHOWN_SCORES else "",
        marking="About single patients: not for publication.",
        notes=notes,
    )
    heading = f"{len(rows):,} of this hospital's {report.patients:,} patients are linked, and have a score."
    return _put_first(certified, heading, USE_SCORES).with_tables(scores)


def _first_scores(header: Sequence[str], rows: Sequence[Sequence[str | float]]) -> Grid:
    shown = tuple((*map(str, row[:-1]), f"{row[-1]:.2f}") for row in rows[:SHOWN_SCORES])
    return Grid(("id", "time", "score") if "ds" in header else ("id", "score"), shown)


def _put_first(certified: Results, heading: str, next_step: str) -> Results:
    """Return the results with the answer, and with what to do next behind the plan's state."""
    return replace(certified, heading=heading, notes=(*certified.notes[:1], next_step, *certified.notes[1:]))


def _word_failure(failure: str) -> Wording:
    """Return why there is no model; a site's people get it without the remedy, which names commands."""
    return Wording(failure, failure.partition("; ")[0], is_for_it=True)


def _word_note_on_files(note: str) -> Note:
    """Return a note on the service's tables; a site's people get it without its paths."""
    return reworded(note, Wording(note, "the node has a note on the service's data for your IT"))
