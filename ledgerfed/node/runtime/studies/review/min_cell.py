"""Tells a site that has relied on the earlier meaning of `min_cell` what it means now.

Rules:
- a site has relied on it if its directory is older than that meaning, and its policy has `min_cohort` or one
  of its studies has flags that merge cells;
- such a site's node sends nothing to a plan without flags until its operator has accepted the NOTICE.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path
from typing import Final

from ledgerfed.files import write_whole
from ledgerfed.membership.studies.policy import Policy
from ledgerfed.node.runtime.storage.directory import MIN_CELL_ACCEPTED
from ledgerfed.node.runtime.studies.review.overlap import SiteStudy
from ledgerfed.protocol.task import STATISTICS

NOTICE: Final = (
    "min_cell, which min_cohort limits, no longer keeps a small count from being opened. In a new statistics "
    "plan, members and holders of a bundle see every count, and the first matrix of a model however few its "
    "rows; min_cell now limits what is released to others"
)
REMEDY: Final = "To accept that, run `ledgerfed policy accept`"
HELD: Final = f"this site sends nothing until it accepts a change: {NOTICE}. {REMEDY}"


def is_awaited(home: Path, policy: Policy, studies: Iterable[SiteStudy]) -> bool:
    """Return whether the operator of a consortium's directory has yet to accept the NOTICE."""
    if is_accepted(home):
        return False
    plans = (one.outline for one in studies if one.outline.task == STATISTICS)
    return policy.min_cohort > 1 or any(one.round_to is None and (one.cohort or 0) > 1 for one in plans)


def is_accepted(home: Path) -> bool:
    """Return whether the operator knows the NOTICE, or the directory is younger than it."""
    return (home / MIN_CELL_ACCEPTED).exists()


def accept(home: Path) -> None:
    """Note in a consortium's directory that its operator knows the NOTICE."""
    write_whole(home / MIN_CELL_ACCEPTED, b"")
