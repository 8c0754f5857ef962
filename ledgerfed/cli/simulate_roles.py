"""Settles the task of `ledgerfed simulate` and the roles of a table's columns, or refuses with a command.

Rules:
- what the user gave stays. With `--task risk`, an outcome and a site that only one column can be are taken,
  with a note. The task, the event among other values, and a survival time are only ever proposed;
- a refusal says what was guessed, and ends in the first of the likely commands that passes a rehearsal: it
  reads the whole table, and its training begins;
- a table of patients is not forecast along its row numbers or survival times, unless that is asked for.

Internal: it may change in any release.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cached_property
from itertools import islice
from typing import Final

from ledgerfed.cli.simulate_line import OF_FORECASTS, Line, UnsettledTableError
from ledgerfed.cli.simulate_proposals import (
    Proposal,
    dated,
    forecast_proposals,
    named_columns,
    outcome_of,
    risk_proposals,
)
from ledgerfed.data.modalities.labels import listed
from ledgerfed.data.modalities.likely_roles import Evidence, LikelyRoles
from ledgerfed.data.modalities.source import open_source
from ledgerfed.data.tables.likely_series import is_in_order
from ledgerfed.data.tables.series_keys import holds_several
from ledgerfed.data.tables.spellings import Spelling
from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.protocol.task import FORECAST, RISK

Train = Callable[[Line, Callable[[str], None]], object]
"""Trains the federation of a command line, and tells a function each step."""
_TRAINING: Final = ("fitting ", "round ")
_NAME_OUTCOME: Final = "name the outcome with --target and its events with --event"
_MOST_OF_A_TASK: Final = 20


class Roles:
    """What a command line leaves open about its tables."""

    def __init__(self, line: Line, train: Train) -> None:
        self._line, self._train = line, train
        self._has_files = bool(line.files) and all(
            file.is_file() for file in line.files
        )  # a pipe is read once

    def settled(self) -> tuple[Line, list[str]]:
        """Return the line with the roles that are clear, and notes; InvalidValueError: one is not."""
        line = self._line
        if line["task"] == RISK:
            is_whole = line["target"] and line["member_col"]
            return (line, []) if is_whole or self._likely is None else self._of_risk(self._likely)
        if any(line.given("event predictors categories cases").values()) and self._is_new:
            raise _OpenRoleError("some of these options belong to --task risk")
        if self._may_be_risk and self._counts_patients():
            raise _OpenRoleError(f"{line.files[0]} holds no series; --task forecast reads it as such anyway")
        return line, []

    def refusal(self, error: InvalidValueError) -> LedgerFedError:
        """Return the error with a command that runs, if one is found; else that of the likeliest command."""
        line = self._line
        if not self._has_files or (not isinstance(error, _OpenRoleError) and self._fault(line) is None):
            return error
        faults, tried = list[tuple[Proposal, LedgerFedError]](), {str(line)}
        for one in self._proposals():
            if str(one.line) in tried:
                continue
            tried.add(str(one.line))
            if (fault := self._fault(one.line)) is None:
                said = f"{self._cause(error, one)}. This command {one.meaning}:"
                return UnsettledTableError(said, str(one.line))
            faults.append((one, fault))
        if (
            faults
            and faults[0][0].line["task"] == RISK
            and (isinstance(error, _OpenRoleError) or self._is_new)
        ):
            one, fault = faults[0]
            return InvalidValueError(f"{self._cause(error, one)}, but `{one.line}` fails: {fault}")
        if not faults and line["task"] is None and self._likely is not None and self._likely.has_persons:
            return InvalidValueError(f"{error}. For patients, {_NAME_OUTCOME}, after --task risk")
        return error

    @property
    def _may_be_risk(self) -> bool:
        line = self._line
        is_open = line["task"] != FORECAST and not any(line.given(OF_FORECASTS).values())
        return is_open and self._has_files and len(line.files) == 1

    @property
    def _is_new(self) -> bool:
        """Whether risks are the likely task, and were not asked for."""
        return self._line["task"] is None and self._has_cases

    @cached_property
    def _likely(self) -> LikelyRoles | None:
        """The table as a risk model reads it; None if it cannot, which the task itself then reports."""
        if not self._may_be_risk:
            return None
        from ledgerfed.tasks.risk.model.data import RiskData
        from ledgerfed.tasks.risk.model.own_settings import OUTCOMES, OwnSettings

        line = self._line
        data = RiskData(line.files[0], {}, line["series"] or "unique_id", line["time"] or "ds")
        member = line["member_col"] or "member"
        try:
            table = OwnSettings.of(data, None, member).table(OUTCOMES, data.outcomes)
            source = open_source(OUTCOMES, table, (data.id_col, member), data.time_col, timed=False)
        except LedgerFedError:
            return None
        return LikelyRoles(source, named_columns(line, source.frame.columns))

    @property
    def _has_cases(self) -> bool:
        """Whether the rows are rather patients or machines with an outcome than the steps of series."""
        if (likely := self._likely) is None:
            return False
        if named := outcome_of(self._line, likely):
            return likely.has_grades(named) and (len(likely.values[named]) == 2 or likely.has_persons)
        if self._line["target"] or not likely.outcomes:
            return False
        evidence = max(likely.outcomes.values())
        signs = (evidence > Evidence.TWO_VALUES, likely.has_persons)
        return evidence is Evidence.EVENT or (all(signs) if likely.has_dates else any(signs))

    def _counts_patients(self) -> bool:
        """Return whether the only times of a table of cases are its row numbers or survival times."""
        table = None if self._line["series"] or self._line["time"] else dated(self._line)
        if table is None or table.time is None or table.time == "ds":
            return False
        if table.columns[table.time].spelling is not Spelling.COUNT or holds_several(table, table.time):
            return False
        likely = self._likely
        return likely is not None and self._has_cases and (likely.has_persons or not is_in_order(table))

    def _of_risk(self, likely: LikelyRoles) -> tuple[Line, list[str]]:
        line, place, notes = self._line, likely.source.origin, list[str]()
        times = [] if any(line.given("horizon time predictors modality").values()) else likely.survival_times
        is_log = line["horizon"] and line["modality"]  # all its rows may be events
        if not (line["target"] or outcome_of(line, likely) or is_log):
            if not likely.outcomes:
                raise InvalidValueError(
                    f"{place} has no column with two values, such as 0 and 1, among "
                    f"{listed(likely.source.frame)}; {_NAME_OUTCOME}"
                )
            named = [name for name, evidence in likely.outcomes.items() if evidence >= Evidence.LABEL]
            if len(named) != 1 or times:
                raise _OpenRoleError(f"{place} leaves the outcome open")
            line = line.changed(target=named[0])
            notes.append(f"{place}: {named[0]!r} is taken for the outcome; --target names another")
        if not (line["member_col"] or line["members"] or likely.source.find("member")):
            if len(likely.sites) != 1:
                raise _OpenRoleError(f"{place} leaves the members open")
            line = line.changed(member_col=likely.sites[0])
            notes.append(f"{place}: each {likely.sites[0]!r} is a member; --member-col names another column")
        notes += [
            f"{place}: {name!r} is used as a predictor; if it is the time to the event or to censoring, name "
            f"it with --time, and add such as --horizon {likely.horizon(name)}"
            for name in times[:1]
        ]
        return line, notes

    def _proposals(self) -> Iterator[Proposal]:
        if self._line["task"] != RISK and not self._has_cases:
            yield from islice(forecast_proposals(self._line), _MOST_OF_A_TASK)
        likely = self._likely
        if likely is not None and (self._line["task"] == RISK or self._has_cases or not likely.has_dates):
            yield from islice(risk_proposals(self._line, likely), _MOST_OF_A_TASK)
        if self._is_new and likely is not None and likely.has_dates:
            yield from islice(forecast_proposals(self._line), _MOST_OF_A_TASK)

    def _cause(self, error: InvalidValueError, proposal: Proposal) -> str:
        if proposal.line["task"] == self._line["task"] or not self._has_cases:
            return str(error)
        return f"{self._line.files[0]} seems to hold patients or machines rather than series to forecast"

    def _fault(self, line: Line) -> LedgerFedError | None:
        """Return why a command does not get as far as training; None if it does."""
        try:
            with (
                suppress(_TrainingBegunError),
                warnings.catch_warnings(action="ignore", category=UserWarning),
            ):
                self._train(line, _stop_at_training)
        except LedgerFedError as error:
            return error
        return None


class _OpenRoleError(InvalidValueError):
    """The task or a role is neither given nor clear."""


class _TrainingBegunError(Exception):
    """Ends a rehearsal that has passed."""


def _stop_at_training(step: str) -> None:
    if step.startswith(_TRAINING):
        raise _TrainingBegunError
