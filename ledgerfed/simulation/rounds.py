"""Trains a federation on the given panels, and returns each member's models."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from time import time
from typing import Final

import numpy as np

from ledgerfed.errors import ConfigurationError, InvalidValueError, RoundAbortedError
from ledgerfed.exchange import Basis
from ledgerfed.forecasting.cold_start import fewest_values
from ledgerfed.forecasting.forecaster import Forecaster, forecaster, trained
from ledgerfed.membership.defaults import configuration
from ledgerfed.membership.settings import FEWEST_MEMBERS
from ledgerfed.protocol.configuration import SAMPLES_PER_COLUMN, FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.series import Panel
from ledgerfed.simulation.dry_run import DryRun
from ledgerfed.training.local import LocalModel, PreparedSeries, own_family, prepare_and_fit, windows
from ledgerfed.training.update import UpdateMaker, honest_update

NAME: Final = "simulation"
_Decided = tuple[GlobalModel, tuple[Manifest, ...], tuple[str, ...]]
"""The last certified model, the manifests of the certified rounds, and why others were aborted."""


@dataclass(frozen=True, slots=True, eq=False)
class Played:
    """The result of simulated rounds.

    `model` is the last certified model, on the columns of `basis`; `members` are the members' models, by
    registry index. `decided` are the manifests of the certified rounds; `given_up` has the reason for each
    aborted round.
    """

    members: tuple[Forecaster, ...]
    basis: Basis
    model: GlobalModel
    decided: tuple[Manifest, ...]
    given_up: tuple[str, ...]


def play(
    panels: Sequence[Panel],
    basis: Basis,
    ahead: int,
    attacks: Mapping[int, UpdateMaker],
    rounds: int,
    on_progress: Callable[[str], None],
    workspace: Path | None = None,
) -> Played:
    """Return the members' models after `rounds` rounds on all but the last `ahead` rows of their panels.

    A panel with too few rows for a model of its own is left out, as in a deployed federation. If fewer than
    four are left, there are no rounds and no shared model. `on_progress` is called for each member that has
    fitted its own model, and after each round. With a `workspace`, a new directory, the rounds run on a chain
    in it, and it can be served and audited afterwards.
    Raises:
        InvalidValueError: no panel has enough rows for any forecast, or fewer than four have for a chain.
        ConfigurationError: the workspace is not empty.
    """
    if workspace is not None and workspace.exists() and any(workspace.iterdir()):
        raise ConfigurationError(f"{workspace} is not empty; choose another directory")
    able = _who_trains(panels, basis, ahead, on_progress)
    hostile = {place: attacks[index] for place, index in enumerate(able) if index in attacks}
    config = configuration(NAME, basis, max(len(able), FEWEST_MEMBERS))
    if workspace is not None:
        series = [panels[index] for index in able]
        decided = _on_ledger(workspace, config, series, basis, ahead, hostile, rounds, on_progress)
    else:
        prepared, models = [prepared for prepared, _ in able.values()], [local for _, local in able.values()]
        run = DryRun(config, prepared, models, hostile)
        decided = _in_memory(run, rounds if len(able) >= FEWEST_MEMBERS else 0, on_progress)
    members = [
        trained(panels[index], basis, ahead, decided[0])  # on the covariates that serve it
        if basis.observed
        else forecaster(panels[index], *found, ahead, decided[0])
        for index, found in able.items()
    ]
    return Played(tuple(members), basis, *decided)


def _in_memory(run: DryRun, rounds: int, on_progress: Callable[[str], None]) -> _Decided:
    decided, given_up = list[Manifest](), list[str]()
    for number in range(1, rounds + 1):
        outcome = run.play()
        if isinstance(outcome, RoundAbortedError):
            given_up.append(str(outcome))
        else:
            decided.append(outcome.manifest())
        on_progress(f"round {number} is over")
    return run.models[-1], tuple(decided), tuple(given_up)


def _on_ledger(
    workspace: Path,
    config: FederationConfig,
    panels: Sequence[Panel],
    basis: Basis,
    ahead: int,
    attacks: Mapping[int, UpdateMaker],
    rounds: int,
    on_progress: Callable[[str], None],
) -> _Decided:
    from ledgerfed.ledger.keys import demo_key
    from ledgerfed.runtime.devnet import own_chain
    from ledgerfed.simulation.federation import Member, simulated_nodes

    if len(panels) < FEWEST_MEMBERS:
        raise InvalidValueError(
            f"only {len(panels)} series have enough rows for a model of their own; a federation on a ledger "
            f"needs {FEWEST_MEMBERS}"
        )
    family, split = own_family(basis).name, partial(windows, basis=basis, ahead=ahead)
    members = tuple(
        Member(panel, family, demo_key(0, place), attacks.get(place, honest_update))
        for place, panel in enumerate(panels)
    )
    with (
        own_chain(workspace, clock=lambda: int(time())) as url,
        simulated_nodes(workspace, url, config, members, basis, split) as federation,
    ):
        for number in range(1, rounds + 1):
            federation.run(number)
            on_progress(f"round {number} is over")
        first = federation.agents[0]
        model, decided = first.base_model(), first.manifests()
    certified = {manifest.round for manifest in decided}
    missing = (number for number in range(1, rounds + 1) if number not in certified)
    return model, decided, tuple(f"round {number} was not certified" for number in missing)


def _who_trains(
    panels: Sequence[Panel], basis: Basis, ahead: int, on_progress: Callable[[str], None]
) -> dict[int, tuple[PreparedSeries, LocalModel]]:
    """Return the prepared rows and own model of each panel with enough rows, by its position.

    Raises:
        InvalidValueError: none has enough for any forecast.
    """
    able: dict[int, tuple[PreparedSeries, LocalModel]] = {}
    for index, panel in enumerate(panels):
        try:
            prepared, local = prepare_and_fit(panel, basis, ahead)
        except InvalidValueError:
            continue
        least = SAMPLES_PER_COLUMN * prepared.train.basis.width  # gate V5 refuses an update of fewer rows
        if prepared.train.rows.sum() >= least:
            able[index] = prepared, local
            on_progress(f"{panel.name} has fitted its own model")
    most = max(int((~np.isnan(panel.target[: len(panel) - ahead])).sum()) for panel in panels)
    if not able and most < (fewest := fewest_values(panels[0].frequency)):
        raise InvalidValueError(
            f"a series needs {fewest} values to be forecast, and none has more than {most}"
        )
    return able
