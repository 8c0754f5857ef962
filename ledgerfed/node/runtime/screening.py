"""Gives the results of statistics and validations as their reader may have them. Every way out passes here.

Rules:
1. a member gets them redacted and rounded, and never held;
2. exact figures must be asked for. The interface that was asked records that;
3. anybody else, and any file for a release, gets them redacted and rounded, and without the results that
   output checking has flagged, until the site releases those. That needs no `site.toml`;
4. a bundle has no site, so nothing that its own check flags is released from it;
5. whoever runs a simulation has all its rows: it is exact by default, and nothing of it is held.
"""

from __future__ import annotations

from dataclasses import replace
from enum import Enum, auto
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.errors import StoreError
from ledgerfed.node.runtime.storage.showcase import is_simulated
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.task import STATISTICS

if TYPE_CHECKING:
    from ledgerfed.results.study import Study


class Tier(Enum):
    """How much of a study's results a reader gets, by rules 1 to 3."""

    MEMBER = auto()
    EXACT = auto()
    OUTSIDE = auto()


def screen_study(folder: Path | None, exact: Study, tier: Tier) -> Study:
    """Return the study in a folder for the readers of a tier; a bundle's has no `folder`.

    Raises:
        StoreError: the site's releases cannot be read, and the readers are outside.
    """
    is_simulation = folder is not None and is_simulated(folder)
    if is_simulation or exact.config.task_name != STATISTICS:  # a plug-in's totals have no rule
        return replace(exact, is_released=tier is Tier.OUTSIDE)

    study = replace(exact, is_released=tier is not Tier.EXACT, is_for_members=tier is not Tier.OUTSIDE)
    try:
        held, refused = task_for(exact.config).held_results(folder, exact)
    except StoreError as error:
        if tier is Tier.OUTSIDE:
            raise
        return replace(study, check_failure=f"It is not known which results were refused: {error}.")
    return replace(study, held=held, refused=refused)
