"""The settings of a new study, from the keywords of `study propose`.

They are suggested by a table, taken over from a predecessor, or read from a file. The first two also go
through a file, so what is signed is what `--write` and `--file` would give.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.layout.new_study import new_study
from ledgerfed.display.notes import reworded
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.join_client import require_named
from ledgerfed.membership.own_client import TRANSFORMER as BUILT_IN_CLIENT
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.proposal import Proposal, Request, write_proposal
from ledgerfed.node.runtime.storage.directory import JOINED
from ledgerfed.node.runtime.studies.overview import summary_named
from ledgerfed.node.runtime.studies.review.wording import root_settings
from ledgerfed.options import Scope
from ledgerfed.protocol.task import FORECAST
from ledgerfed.sdk.init import Wanted, task_request
from ledgerfed.sdk.keywords import ModelKeywords, Place
from ledgerfed.sdk.listed_columns import through_codebooks
from ledgerfed.sdk.own_files import OwnFiles, inherited_files, own_files
from ledgerfed.sdk.signature import declared
from ledgerfed.sdk.task_options import chosen_among
from ledgerfed.sdk.values import source_of
from ledgerfed.store.validator_sight import read_validator_sight
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.tasks.products import inputs_of
from ledgerfed.transport.crowd import CROWD

UNWRITTEN: Final = Path("the file that --write makes")
"""What notes call the settings' file if the proposer has asked for none."""
WINDOW_SECONDS_WITHOUT_HOST: Final = 25
"""The contract passes a lost machine's turn on only after half a window; a crowd needs the longer one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Asked:
    """The study `name` of so many `members`, as the site in `home` asks for it with its `table`.

    It starts with at `least` so many members.
    """

    home: Path
    name: str
    members: int
    least: int
    table: Place
    given: Mapping[str, Any]
    tell: Reporter


@dataclass(frozen=True, slots=True, kw_only=True)
class Notes:
    """Sentences on how the proposer's table was read, and on what was chosen."""

    of_table: tuple[str, ...] = ()
    of_choices: tuple[str, ...] = ()

    def __iter__(self) -> Iterator[str]:
        return iter((*self.of_table, *self.of_choices))


def column_naming(given: Mapping[str, Any]) -> AbstractContextManager[None]:
    """Return `new_study`, unless the proposal takes the names of its columns from a stored predecessor."""
    names_columns = any(given.get(key) for key in ("target", "time", "series"))
    return new_study(is_new=given["predecessor"] is None or names_columns)


def write_study_settings(asked: Asked, file: Path, called: Path) -> Notes:
    """Write the settings into a new `file`, and return notes, in which it is `called` so.

    It raises what `ledgerfed.init` raises.
    """
    given = asked.given
    wanted = Wanted.of(given)
    if given["predecessor"] is None:
        source = source_of(asked.table, given)
        source = through_codebooks(asked.home, source, wanted.modalities, is_series=wanted.task == FORECAST)
        task, request = task_request(
            file, source, asked.name, asked.members, wanted, asked.tell, least=asked.least
        )
        propose: Callable[[Request], Proposal] = task.propose
    else:
        propose, request = _successor(asked, given["predecessor"], wanted, file)
    request = replace(request, site=asked.home)
    if asked.members < CROWD and read_validator_sight(asked.home) is not None:
        request = replace(request, window_seconds=WINDOW_SECONDS_WITHOUT_HOST)
    with column_naming(given):
        written = write_proposal(lambda request: propose(replace(request, file=called)), request)
    return Notes(of_table=_for_a_study(written.table_notes), of_choices=_for_a_study(written.choices))


def _for_a_study(notes: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(reworded(note, note.replace("`ledgerfed config show`", "--dry-run")) for note in notes)


def require_only_file(table: Place, given: Mapping[str, Any]) -> None:
    """Raise ConfigurationError if a keyword says what the settings' file says."""
    usual, values = {key: option for key, (_, option) in declared(ModelKeywords).items()}, dict(given)
    named = [
        option.name or key for key, option in usual.items() if values[key] not in (option.default, [], {})
    ]
    named += chosen_among(given, Scope.FOUNDING)
    named += [key for key in ("task", "privacy") if values[key] is not None]
    if table or named:
        what = "the table" if table else f"--{named[0].replace('_', '-')}"
        raise ConfigurationError(
            f"{given['file']} has the settings and your files; leave {what} out, or put it there"
        )


def _successor(
    asked: Asked, predecessor: str, wanted: Wanted, file: Path
) -> tuple[Callable[[Request], Proposal], Request]:
    earlier, files = _earlier(asked, predecessor)
    files = files.changed(source_of(asked.table, asked.given), wanted.modalities, wanted.client)
    wanted = replace(wanted, task=earlier.task_name(), modalities=files.modalities, client=files.client)
    if isinstance(earlier, NetworkDecisions) and (builtin := earlier.require_basis().builtin) is not None:
        wanted = replace(
            wanted, task=inputs_of(builtin), client=replace(wanted.client, client=BUILT_IN_CLIENT)
        )
    if asked.given["task"] not in (None, wanted.task, earlier.task_name()):
        raise ConfigurationError(
            f"{predecessor!r} runs the task {wanted.task!r}, and so does a study that starts from its "
            "settings; leave --task out, or give the other task's settings with --file"
        )
    source = through_codebooks(asked.home, files.source, files.modalities, is_series=wanted.task == FORECAST)
    task, request = task_request(
        file, source, asked.name, asked.members, wanted, asked.tell, least=asked.least
    )
    privacy = _privacy(earlier, request.privacy, asked.members)
    earlier = replace(
        earlier,
        name=asked.name,
        members=asked.members,
        privacy=privacy,
        closed=False,
        anchor_every=0,
        anchor_chain="",
    )
    return lambda request: task.succeed(request, earlier), replace(request, privacy=privacy)


def _earlier(asked: Asked, predecessor: str) -> tuple[Settings, OwnFiles]:
    """Return a predecessor's settings, and the files that this site has brought to it."""
    summary = summary_named(asked.home, predecessor)
    if summary.is_root:
        return root_settings(asked.home), own_files(asked.home).without_consent()
    record = StudyBook(asked.home).named(predecessor)
    if not (record.folder / JOINED).exists():
        require_named(record.proposal.task, asked.given["task"] and record.proposal.task)
    return settings_of(record.proposal), inherited_files(asked.home, predecessor)


def _privacy(earlier: Settings, asked: SecureSettings | None, members: int) -> SecureSettings | None:
    """Return the mode that is asked for, with the earlier terms of secure sums where they still apply."""
    before = earlier.privacy
    if asked is None or before is None:
        return asked
    if members < earlier.members:
        before = replace(before, holders=None, min_members=None)
    if asked.epsilon is None:
        return replace(before, batches=asked.batches or before.batches)
    delta = asked.delta or before.delta
    return replace(asked, holders=before.holders, min_members=before.min_members, delta=delta)
