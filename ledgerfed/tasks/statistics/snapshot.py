"""A member's rows on its node: its table, and the snapshot from which it answers every sum of the plan.

Two sums over rows that differ would show the difference, and a fit would not converge on them.

Rules:
- an approval copies the plan's columns, and later changes of the table do not reach the study. A member that
  has joined without one copies them when its node first starts;
- that start makes the copy the snapshot. It loses whoever withdraws until the member's first answer leaves;
- then the ids are dropped, and the snapshot is final: it never changes again.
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
from ledgerfed.tasks.statistics.identifying_levels import single_level_notes
from ledgerfed.tasks.statistics.model_rows import read_model_rows
from ledgerfed.tasks.statistics.plans.plan_file import require_known_keys
from ledgerfed.tasks.statistics.rows import Rows
from ledgerfed.tasks.statistics.site_file import read_rows

FOLDER: Final = "statistics"
SNAPSHOT: Final = f"{FOLDER}/rows.npz"
APPROVED: Final = f"{FOLDER}/approved.npz"
_CLIENT_FIELDS: Final = ("options", "size")
_SOURCE_FIELDS: Final = ("mapping", "place", "query", "sheet", "time_format", "where", "ignore")
"""A study uses only these fields of `OwnClient` and of `Source`."""


def require_only_table(
    source: Source, modalities: Places, client: OwnClient, plan: AnalysisPlan | None = None
) -> None:
    """Raise a LedgerFedError if a member names anything but one table and the options of a study.

    The files for a `plan` with a risk model are judged by that model's task.
    """
    if plan is not None and plan.risk_model is not None:
        source = Source(source.place)
        modalities = {}
    unused = [name for name in field_names(Source) if name not in _SOURCE_FIELDS and getattr(source, name)]
    unused += [
        name for name in field_names(OwnClient) if name not in _CLIENT_FIELDS and getattr(client, name)
    ]
    if modalities:
        unused.append("modality")
    if unused:
        flag = unused[0].replace("_", "-")
        raise ConfigurationError(f"a study reads one table, whose columns the plan names; leave out --{flag}")
    require_known_keys(client.options, (*SummingTask.OPTIONS, NAMED), "option of a study")


def table_rows(site: Site, plan: AnalysisPlan) -> Rows:
    """Return the rows of a member's table, and tell it how they were read.

    Raises:
        LedgerFedError: it names no table, or the table does not fit the codebook.
    """
    if not site.source.place:
        raise ConfigurationError("this member's rows are part of the study; name your table")
    rows = _read_current_rows(site, plan)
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
        _save_rows(rows, site.home / APPROVED)


def snapshot_rows(site: Site, plan: AnalysisPlan) -> Rows:
    """Return the rows of the snapshot, which the first call makes; say if the table has others by now.

    Raises:
        LedgerFedError: the snapshot is damaged; or there is none, and the table fits neither plan nor size.
    """
    path = site.home / SNAPSHOT
    if not path.exists():
        _take_snapshot(site, plan)
    rows, _ = _drop_withdrawn(site, for_good=False)
    difference = _describe_difference(site, plan, rows)
    if difference is not None:
        site.tell.once(
            "note",
            f"{difference}. The node answers from its snapshot {path}, since all sums of a plan must have "
            "the same rows. If it has given no answer from that file, delete it to use the table",
        )
    return rows


def settle_rows(site: Site) -> bool:
    """Make the snapshot final, and return whether it has lost a patient since it was last read."""
    _, has_changed = _drop_withdrawn(site, for_good=True)
    return has_changed


def is_final(home: Path) -> bool:
    """Return whether a study's rows can lose no further patient; StoreError: the snapshot is damaged."""
    return (home / SNAPSHOT).exists() and not Rows.load(home / SNAPSHOT)[0].ids


def leaves_out(home: Path, unit: str) -> bool:
    """Return whether a withdrawn patient is in no answer of a study; raises as `is_final`."""
    if not (home / SNAPSHOT).exists():
        return True
    rows, _ = Rows.load(home / SNAPSHOT)
    return bool(rows.ids) or read_record(home).withdrawn.mark(unit) in rows.left_out


def _drop_withdrawn(site: Site, *, for_good: bool) -> tuple[Rows, bool]:
    """Return the snapshot, less the withdrawn unless it is final, and whether it has lost any."""
    path = site.home / SNAPSHOT
    with locked(consortium_home(site.home) / LOCK):  # a withdrawal comes before this, or finds the result
        rows, _ = Rows.load(path)
        if not rows.ids:
            return rows, False
        withdrawn = read_record(site.home).withdrawn
        kept = replace(rows.without(withdrawn), left_out=tuple(sorted(withdrawn.marks)))
        has_changed = len(kept) < len(rows)
        if for_good or has_changed:
            _save_rows(replace(kept, ids=()) if for_good else kept, path)
    for note in kept.notes[len(rows.notes) :]:
        site.tell.once("table", note)
    return kept, has_changed


def _take_snapshot(site: Site, plan: AnalysisPlan) -> None:
    approved_path = site.home / APPROVED
    rows = None
    if not approved_path.exists():  # the member has joined without an approval
        rows = table_rows(site, plan)
    # A new approval comes before the snapshot, or finds it.
    with locked(consortium_home(site.home) / LOCK):
        if rows is None:
            rows, _ = Rows.load(approved_path)
        _require_size(site, rows)
        _save_rows(rows, site.home / SNAPSHOT)
        approved_path.unlink(missing_ok=True)


def _read_current_rows(site: Site, plan: AnalysisPlan) -> Rows:
    """Return the rows that the member's files have now, without those of withdrawn patients."""
    model = plan.risk_model
    rows = read_rows(site.source, plan) if model is None else read_model_rows(site, plan, model)
    return rows.without(read_record(site.home).withdrawn)


def _save_rows(rows: Rows, path: Path) -> None:
    path.parent.mkdir(mode=0o700, exist_ok=True)
    rows.save(path, b"")


def _require_size(site: Site, rows: Rows) -> None:
    """Raise InvalidValueError if a table has outgrown the size with which its member joined."""
    file = require_founded(site.home)
    address = own_signer(site.home).address
    size = sum(file.config.size_of(index) for index, known in enumerate(file.addresses) if known == address)
    if size > 0 and len(rows) > size:  # a member of the size 0 is in no sum
        raise InvalidValueError(
            f"your table has {len(rows)} rows by now, and you joined with the size {size}, which cannot "
            "change; bring back the table that you joined with"
        )


def _describe_difference(site: Site, plan: AnalysisPlan, snapshot: Rows) -> str | None:
    try:
        current = _read_current_rows(site, plan)
    except LedgerFedError as error:
        return f"your table cannot be used now: {error}"
    if current.digest != snapshot.digest:
        return "your table has changed since its rows were copied"
    return None
