"""Plays the faults of a schedule on validators."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import closing
from functools import partial
from pathlib import Path

from support.faults.play import play_trial
from support.faults.schedule import Fault
from support.validators.besu import besu_command
from support.validators.clique import clique_command
from support.validators.faults import FAULTS
from support.validators.machines import machines_in
from support.validators.trial import ValidatorTrial


def play_on_validators(
    seed: int, faults: Sequence[Fault], folder: Path, patience: float, *, besu: Path | None, is_timed: bool
) -> bool:
    """Return whether all invariants hold, in an empty folder. It needs `machine.isolate` first.

    `besu` has the file system of Besu's image; without it, the validators are the stand-ins.
    """
    client = partial(besu_command, besu) if besu else clique_command
    options = "--validators"
    if besu:
        options += f" --besu {besu}"
    if not is_timed:
        options += " --untimed"
    kinds = {fault.kind for fault in faults}
    has_clocks = any(kind.startswith("clock") for kind in kinds)
    with (
        machines_in(folder, client, has_disks="full-disk" in kinds, has_clocks=has_clocks) as consortium,
        closing(ValidatorTrial(consortium, patience, is_timed=is_timed)) as trial,
    ):
        return play_trial(trial, seed, faults, FAULTS, replay=f' ARGS="{options}"')
