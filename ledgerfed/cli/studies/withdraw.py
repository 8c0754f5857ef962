"""`ledgerfed withdraw`: takes a patient or machine out of a member's training and predictions."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.tasks.withdrawal import WAIT_SECONDS, Withdrawal, require_withdrawals

if TYPE_CHECKING:
    from ledgerfed.tasks.site_withdrawal import SiteWithdrawal


def withdraw(
    ids: Annotated[
        list[str] | None,
        typer.Argument(metavar="[ID]...", help="The subjects' ids; default: list the withdrawals."),
    ] = None,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    wait: Annotated[
        float, typer.Option(min=0, help="Seconds to wait for the first model without them, if the node runs.")
    ] = WAIT_SECONDS,
    as_json: options.AsJson = False,
    study: Annotated[
        str | None, typer.Option(metavar="NAME", help="Only this study of a consortium; default: all.")
    ] = None,
) -> None:
    """Withdraw a subject, such as a patient, for good.

    It is kept out of all that your node has yet to compute, and its cached encodings are erased. Your files
    are not changed. The answer says of each study whether the withdrawal has reached it. For a risk model it
    names the first model without it, and what remains in the history; the same command gives its state later.

    To remove a member, use `ledgerfed remove`; to take your site out of a study, `ledgerfed study leave`.

    Example: ledgerfed withdraw P023
    """
    from ledgerfed.sdk.datasets import id_readers
    from ledgerfed.store.study_folders import is_study
    from ledgerfed.tasks.products import product_in
    from ledgerfed.tasks.site_withdrawal import answers_for_itself, has_studies, withdraw_everywhere

    tell = TerminalReporter(as_json=as_json)
    if study is not None:
        from ledgerfed.node.runtime.studies.choosing import named_directory

        directory = named_directory(directory, study)
    is_one_study = not has_studies(directory)  # also a study's folder; the root study's record is the site's
    if is_one_study and answers_for_itself(directory):
        _by_its_task(directory, ids, as_json=as_json)
    elif is_one_study and ids and not is_study(directory) and product_in(directory) is None:
        from ledgerfed.tasks.early_withdrawal import withdraw_before_founding

        _emit_answers(withdraw_before_founding(directory, ids), as_json=as_json)
    elif is_one_study:
        _in_one(directory, ids, wait, tell, as_json=as_json)
    elif ids:
        done = withdraw_everywhere(directory, ids, wait=wait, tell=tell, data_sets=id_readers)
        _emit_answers(done, as_json=as_json)
    else:
        _list_all(directory, as_json=as_json)


def _in_one(home: Path, ids: list[str] | None, wait: float, tell: TerminalReporter, *, as_json: bool) -> None:
    from ledgerfed.tasks.any_risk import open_any_risk

    require_withdrawals(home)
    member = open_any_risk(home, tell)
    found = member.withdraw(*ids, wait=wait) if ids else member.withdrawals()
    lines = [line for one in found for line in _lines(one)] or ["nobody has been withdrawn"]
    emit({"withdrawals": [*map(asdict, found)]}, as_json=as_json, lines=lines)


def _by_its_task(home: Path, ids: list[str] | None, *, as_json: bool) -> None:
    from ledgerfed.node.runtime.storage.withdrawal_record import read_record
    from ledgerfed.tasks.site_withdrawal import withdraw_from_study

    if ids:
        _emit_answers(withdraw_from_study(home, ids), as_json=as_json)
        return
    count = len(read_record(home).entries)
    line = f"withdrawn from this study: {count}; `ledgerfed withdraw ID` says what remains of one"
    emit({"withdrawals": [], "count": count}, as_json=as_json, lines=[line])


def _emit_answers(found: SiteWithdrawal, *, as_json: bool) -> None:
    from ledgerfed.tasks.site_withdrawal import Reach

    emit(found.document(), as_json=as_json, lines=found.lines())
    if any(one.reach is Reach.FAILED for one in found.studies):
        raise typer.Exit(1)


def _list_all(home: Path, *, as_json: bool) -> None:
    from ledgerfed.node.runtime.storage.withdrawal_record import read_record
    from ledgerfed.tasks.any_risk import open_any_risk
    from ledgerfed.tasks.site_withdrawal import risk_folders

    found = [
        (name, one)
        for name, folder in risk_folders(home).items()
        for one in open_any_risk(folder).withdrawals()
    ]
    count = len(read_record(home).entries)
    lines = [
        f"withdrawn at this site as a whole: {count}; `ledgerfed withdraw ID` says which studies have one"
    ]
    lines += (f"{name}: {line}" for name, one in found for line in _lines(one))
    document = {"withdrawals": [asdict(one) | {"study": name} for name, one in found], "site_wide": count}
    emit(document, as_json=as_json, lines=lines)


def _lines(one: Withdrawal) -> Iterator[str]:
    name = f"withdrawal {one.reference}" if one.id is None else f"{one.id} (withdrawal {one.reference})"
    yield f"{name}, since {one.withdrawn_at}: {one.state}"
    yield f"  {one.summary}"
    yield from (f"  remains: {line}" for line in one.remains)
    yield from (f"  {line}" for line in one.notes)
