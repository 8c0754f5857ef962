"""What `ledgerfed simulate` asks and notes about the roles in a table of patients or machines."""

from __future__ import annotations

from typing import Final

from ledgerfed.cli.simulations.line import Line, ask, some_columns
from ledgerfed.cli.simulations.unsettled import UnsettledTableError
from ledgerfed.data.modalities.patients.id_columns import find_ids
from ledgerfed.data.modalities.patients.likely_roles import Evidence, LikelyRoles
from ledgerfed.data.modalities.reading.redcap import is_own
from ledgerfed.data.modalities.reading.source import Source
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.values.labels import listed
from ledgerfed.display.notes import Note

LISTED_OUTCOMES: Final = 10
_LISTED_PREDICTORS: Final = 60


def question_on_roles(
    asked: Line, line: Line, roles: LikelyRoles, outcome: str | None, ids: str | None, hints: list[str]
) -> UnsettledTableError:
    """Return the question that ends in a completed `line`; `ids` are those that repeat, if any do."""
    hints = [*_on_outcomes(roles), *hints] if outcome is None else [*hints]
    others = [name for name, evidence in roles.outcomes.items() if evidence >= Evidence.CONDITION]
    if outcome and not asked.target and (others := [name for name in others if name != outcome]):
        hints.append(f"--target could also be {some_columns(others)}.")
    if not line.predictors and not line.modality:
        hints.append(
            "Which columns are known only after the outcome? Add those to --ignore, or they are predictors: "
            f"{some_columns(_free_columns(line, roles, outcome), _LISTED_PREDICTORS)}."
        )
    has_time = line.time or (line.horizon and roles.source.find("ds"))
    if not has_time and not any("--time" in hint for hint in hints):
        hints.append("A time to the event or to censoring belongs in --time, with --horizon.")
    question = "Which column is the outcome?" if outcome is None else "Please confirm its columns' roles."
    meaning = ", ".join(_meaning(asked, line, outcome, ids))
    finding = f"{roles.source.origin} seems to hold subjects, such as patients or machines."
    return ask(f"{finding} {question}", line, hints, meaning)


def notes_on_roles(asked: Line, line: Line, source: Source, ids: str | None) -> list[str]:
    """Return a note on each role that was added to a line which runs at once."""
    texts = {
        "target": f"{line.target!r} is taken for the outcome; --target names another",
        "member_col": f"each {line.member_col!r} is a member; --member-col names another column",
        "members": "no column of sites was found that would do; --member-col names one",
        "series": f"{ids!r} repeats with other values and no time, so each row is a case of its own",
    }
    changes = line.changes_from(asked)
    return [Note(f"{source.origin}: {text}", name) for name, text in texts.items() if name in changes]


def _meaning(asked: Line, line: Line, outcome: str | None, ids: str | None) -> list[str]:
    event = " or ".join(line.event or ["1 or yes"])
    parts = [f"predicts {outcome!r} = {event}"]
    if line.time and line.horizon:
        parts.append(f"reads {line.time!r} as the time to the event or to censoring")
    if ids:
        parts.append(f"takes each row as a case though {ids!r} repeats")
    if later := [name for name in line.ignore or () if name not in (asked.ignore or ())]:
        names = [name for text in later for name in text.split(",")]
        parts.append(f"leaves out {listed(names)} as known only afterwards")
    if "min_events" in line.changes_from(asked):
        parts.append(f"lets an update rest on {line.min_events} events")
    if line.members:
        parts.append(f"and splits the rows into {line.members} members at random")
    else:
        parts.append(f"and makes each {repr(line.member_col) if line.member_col else 'site'} a member")
    return parts


def _free_columns(line: Line, roles: LikelyRoles, outcome: str | None) -> list[str]:
    """Return the columns that have no role, and are neither ids, dates nor REDCap's own."""
    frame = roles.source.frame
    taken = [*roles.taken, *line.named_columns(frame.columns), outcome, find_ids(frame, [outcome]), "member"]
    names = [name for name in frame if name not in taken and not is_own(name)]
    names = [name for name in names if not name.lower().startswith(UNNAMED)]
    return [name for name in names if frame[name].dtype.kind != "M" and frame[name].nunique() > 1]


def _on_outcomes(roles: LikelyRoles) -> list[str]:
    hints = []
    if outcomes := [*roles.outcomes]:
        shown = (f"{name!r} ({', '.join(sorted(roles.values(name)))})" for name in outcomes[:LISTED_OUTCOMES])
        more = f", and {len(outcomes) - LISTED_OUTCOMES} more" if outcomes[LISTED_OUTCOMES:] else ""
        hints.append(f"--target could be {', '.join(shown)}{more}.")
        hints.append(
            "Add --event with the value that is the event, unless its values are 0 and 1, or no and yes."
        )
    else:
        hints.append(
            f"No column looks like an event, such as 0 and 1: {some_columns([*roles.source.frame])}."
        )
    hints.append("A continuous --target gets the call of a regression; --task forecast reads time series.")
    return hints
