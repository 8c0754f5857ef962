"""The settings of a new study, from the keywords of `study propose`: suggested by a table, or in a file."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from ledgerfed.commands.founding import init_options_of
from ledgerfed.commands.init import task_request
from ledgerfed.commands.keywords import ModelKeywords, Place, ProposeKeywords
from ledgerfed.commands.signature import declared
from ledgerfed.commands.values import source_of
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.settings_file import read_study_settings
from ledgerfed.protocol.task import FORECAST
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.proposal import Written, write_proposal

UNWRITTEN: Final = Path("the file that --write makes")
"""What notes call the settings' file if the proposer has asked for none."""


def study_settings(name: str, table: Place, given: ProposeKeywords, members: int, tell: Reporter) -> Written:
    """Return the settings of a study of so many `members`, with notes; raises what `ledgerfed.init` does."""
    if (file := given["file"]) is not None:
        _require_only_file(table, given)
        return Written(read_study_settings(Path(file), name, members), (), ())
    wanted = replace(init_options_of(given), task=given["task"] or FORECAST, privacy=given["privacy"])
    with TemporaryDirectory() as scratch:  # through a file, so that --write and --file give the same
        path = Path(scratch, "study.toml")
        source = source_of(table, given)
        task, request = task_request(path, source, name, members, wanted, tell, of_study=True)
        written = write_proposal(lambda asked: task.propose(replace(asked, file=UNWRITTEN)), request)
        return Written(read_study_settings(path, name, members), written.table_notes, written.choices)


def _require_only_file(table: Place, given: ProposeKeywords) -> None:
    usual = {key: option for key, (_, option) in declared(ModelKeywords).items()}
    values = dict(given)
    named = [option.name or key for key, option in usual.items() if values[key] not in (option.default, [])]
    named += [key for key in ("task", "privacy") if values[key] is not None]
    if table or named:
        what = "the table" if table else f"--{named[0].replace('_', '-')}"
        raise ConfigurationError(f"{given['file']} has all settings and your files; put {what} there")
