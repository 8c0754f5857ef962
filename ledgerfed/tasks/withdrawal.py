"""A withdrawn patient or machine as its member is told of it, and the federations that withdraw none."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.protocol.network.basis import NETWORK
from ledgerfed.protocol.task import FORECAST, RISK, STATISTICS
from ledgerfed.tasks.products import product_in

ERASED, OBSTACLE = "erased encodings", "obstacle to rounds"
"""Kinds of notes on a withdrawal."""
WAIT_SECONDS: Final = 300.0
_REMEDIES: Final = {
    NETWORK: "its members' own clients read the data; remove the examples from your client's. What the "
    "network has learnt from them stays in its weights",
    FORECAST: "it forecasts, and leaves the series out when it next reads your table; delete the forecasts "
    "that you stored of it. Its earlier updates and the models made from them stay in the history",
    STATISTICS: "it is a study, and all sums of its plan have the same rows: one without a patient would "
    "show that patient by difference. The totals stay in the history; leave the rows out of the next study",
}


class State(StrEnum):
    """What the certified rounds and the member's journal show of a withdrawn patient or machine."""

    WAITING = "waiting"
    OUT = "out"
    NEVER_IN = "never-in"
    STAYS = "stays"
    MAY_STAY = "may-stay"


@dataclass(frozen=True, slots=True)
class Withdrawal:
    """A withdrawal's `state`, the same in a `summary`, and what `remains` of the unit in the history.

    `reference` names it in place of the id, which is not stored; `id` is None unless the caller gave it.
    `first_round` and `first_model` are those of the first refit without the unit, once its state is "out".
    `rounds` are those in which an update or a sum had it, or may have. `files` are the member's tables that
    still have rows of it, under these `spellings`. `notes` say what was erased, and what is left to do.
    """

    reference: str
    withdrawn_at: str
    state: State
    summary: str
    first_round: int | None = None
    first_model: str | None = None
    rounds: tuple[int, ...] = ()
    remains: tuple[str, ...] = ()
    id: str | None = None
    spellings: tuple[str, ...] = ()
    files: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


def require_withdrawals(home: Path) -> None:
    """Raise ConfigurationError with the remedy if a directory's federation predicts no risks."""
    product = product_in(home)
    if product is None or product == RISK:
        return
    if product in (STATISTICS, FORECAST):
        raise ConfigurationError(
            "only a risk model's member withdraws by itself; use `lf.consortium(DIRECTORY).withdraw(ID)`, or "
            "the command `ledgerfed withdraw ID`"
        )
    raise ConfigurationError(f"nobody can be withdrawn from the federation of {home}: {remedy_of(product)}")


def remedy_of(product: str) -> str:
    """Return how a patient is taken out of a federation that predicts no risks, and what stays."""
    of_others = f"its task {product!r} has no withdrawals; remove the rows from your table"
    return _REMEDIES.get(product, f"{of_others}. What was sent of them stays in the history")


def units_of(ids: Sequence[str | int]) -> list[str]:
    """Return each id once, as a text; InvalidValueError: there is none, or one is no id."""
    from ledgerfed.data.modalities.patients.same_ids import plain
    from ledgerfed.data.tables.values.labels import label

    if not ids or not all(isinstance(one, str | int) or hasattr(one, "item") for one in ids):
        raise InvalidValueError(f"name each subject by its id, such as 'P023'; got {ids!r:.80}")
    return [*{plain(unit): unit for unit in map(label, ids)}.values()]


def with_other_studies(directory: Path, withdrawal: Withdrawal) -> Withdrawal:
    """Return a withdrawal from one study, with a note on the site's others that have the id, or may."""
    from ledgerfed.store.study_folders import consortium_home, study_folders

    if withdrawal.id is None or not study_folders(consortium_home(directory)):
        return withdrawal
    from ledgerfed.node.runtime.studies.review.overlap import recorded_ids, site_studies

    others = (one for one in site_studies(directory) if not (one.folder and one.folder.samefile(directory)))
    names = ", ".join(one.name for one in others if any(recorded_ids(one, [withdrawal.id])))
    note = f"it is, or may be, also in: {names}; the command withdraw without --study covers all studies"
    return replace(withdrawal, notes=(*withdrawal.notes, note)) if names else withdrawal


class WithoutWithdrawals:
    """What a member of a federation that predicts no risks answers to a withdrawal."""

    directory: Path

    def withdraw(self, *ids: str | int, wait: float = WAIT_SECONDS) -> None:
        """Raise ConfigurationError, which says how to take the data out."""
        del ids, wait
        require_withdrawals(self.directory)
