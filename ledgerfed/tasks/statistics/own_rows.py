"""A member's rows on its node: its table, and the snapshot from which it answers every sum of the plan.

Two sums over rows that differ would show the difference, and a fit would not converge on them.

Rules:
- an approval copies the plan's columns, and later changes of the table do not reach the study. A member that
  has joined without one copies them when its node first starts;
- that start drops whoever has withdrawn, and the ids. What is left is the snapshot, which never changes.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, ConflictError, InvalidValueError, LedgerFedError
from ledgerfed.membership.modality_tables import Places
from ledgerfed.membership.naming_consent import NAMED
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.node.runtime.storage.withdrawal_record import LOCK, read_record
from ledgerfed.node.runtime.summing import SummingTask
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.store.lock import locked
from ledgerfed.store.study_folders import consortium_home
from ledgerfed.tasks.statistics.model_rows import read_model_rows
from ledgerfed.tasks.statistics.own_levels import single_level_notes
from ledgerfed.tasks.statistics.plans.plan_file import require_known
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_file import read_rows

FOLDER: Final = "statistics"
SNAPSHOT: Final = f"{FOLDER}/rows.npz"
APPROVED: Final = f"{FOLDER}/approved.npz"
_OF_CLIENT: Final = ("options", "size")
_OF_SOURCE: Final = ("mapping", "place", "query", "sheet")


def require_only_table(
    source: Source, modalities: Places, client: OwnClient, plan: AnalysisPlan | None = None
) -> None:
    """Raise a LedgerFedError if a member names anything but one table and the options of a study.

    The files for a `plan` with a risk model are judged by that model's task.
    """
    if plan is not None and plan.risk_model is not None:
        source, modalities = Source(source.place), {}
    unused = [name for name in field_names(Source) if name not in _OF_SOURCE and getattr(source, name)]
    unused += [name for name in field_names(OwnClient) if name not in _OF_CLIENT and getattr(client, name)]
    unused += ["modality"] if modalities else []
    for name in unused:
        raise ConfigurationError(
            f"a study reads one table, whose columns the plan names; leave out --{name.replace('_', '-')}"
        )
    require_known(client.options, (*SummingTask.OPTIONS, NAMED), "option of a study")


def table_rows(site: Site, plan: AnalysisPlan) -> Rows:
    """Return the rows of a member's table, and tell it how they were read.

    Raises:
        LedgerFedError: it names no table, or the table does not fit the codebook.
    """
    if not site.source.place:
        raise ConfigurationError("this member's rows are part of the study; name your table")
    rows = _present(site, plan)
    for note in (*rows.notes, *single_level_notes(plan, rows)):
        site.tell.once("table", note)
    return rows


def freeze_rows(site: Site, plan: AnalysisPlan) -> None:
    """Copy the rows that the member approves, in place of those of an earlier approval.

    Raises:
        ConflictError: the study has started with those in the meantime.
    """
    rows = table_rows(site, plan)
    with locked(consortium_home(site.home) / LOCK):
        if (site.home / SNAPSHOT).exists():
            raise ConflictError(
                "the study has just started with the rows that you approved before; for others, propose a "
                "successor"
            )
        _save(rows, site.home / APPROVED)


def snapshot_rows(site: Site, plan: AnalysisPlan) -> Rows:
    """Return the rows of the snapshot, which the first call makes; say if the table has others by now.

    Raises:
        LedgerFedError: the snapshot is damaged; or there is none, and the table fits neither plan nor size.
    """
    path = site.home / SNAPSHOT
    if not path.exists():
        _take_snapshot(site, plan)
    rows, _ = Rows.load(path)
    if (difference := _difference(site, plan, rows)) is not None:
        site.tell.once("note", f"{difference}. {_kept(path)}")
    return rows


def _take_snapshot(site: Site, plan: AnalysisPlan) -> None:
    approved = site.home / APPROVED
    unapproved = None if approved.exists() else table_rows(site, plan)
    # A withdrawal or a new approval comes before the snapshot, or finds it.
    with locked(consortium_home(site.home) / LOCK):
        rows = Rows.load(approved)[0] if unapproved is None else unapproved
        _require_size(site, rows)
        kept = rows.without(read_record(site.home).withdrawn)
        _save(replace(kept, ids=()), site.home / SNAPSHOT)
        approved.unlink(missing_ok=True)
    for note in kept.notes[len(rows.notes) :]:
        site.tell.once("table", note)


def _present(site: Site, plan: AnalysisPlan) -> Rows:
    model = plan.risk_model
    rows = read_rows(site.source, plan) if model is None else read_model_rows(site, plan, model)
    return rows.without(read_record(site.home).withdrawn)


def _save(rows: Rows, path: Path) -> None:
    path.parent.mkdir(mode=0o700, exist_ok=True)
    rows.save(path, b"")


def _require_size(site: Site, rows: Rows) -> None:
    """Raise InvalidValueError if a table has outgrown the size with which its member joined."""
    file, address = require_founded(site.home), own_signer(site.home).address
    size = sum(file.config.size_of(index) for index, known in enumerate(file.addresses) if known == address)
    if len(rows) > size > 0:
        raise InvalidValueError(
            f"your table has {len(rows)} rows by now, and you joined with the size {size}, which cannot "
            "change; bring back the table that you joined with"
        )


def _difference(site: Site, plan: AnalysisPlan, kept: Rows) -> str | None:
    try:
        now = _present(site, plan)
    except LedgerFedError as error:
        return f"your table cannot be used now: {error}"
    return None if now.digest == kept.digest else "your table has changed since its rows were copied"


def _kept(path: Path) -> str:
    return (
        f"The node answers from its snapshot {path}, since all sums of a plan must have the same rows. If it "
        "has given no answer from that file, delete it to use the table"
    )
