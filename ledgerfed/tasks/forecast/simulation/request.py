"""What a forecast simulation is asked for, as one value that `lf.simulate` and the commands each build."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from numbers import Integral
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.dates.timing import Timing
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import checked_horizon
from ledgerfed.membership.secure_settings import require_mode
from ledgerfed.node.simulation.mode import Mode, WhyOpen, choose_mode
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.tasks.forecast.defaults import BATCHES
from ledgerfed.tasks.forecast.simulation.choices import Families
from ledgerfed.tasks.forecast.simulation.played import PlayClient

ROUNDS: Final = 2
MOST_BATCHES: Final = 64


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class ForecastRequest:
    """The tables and the choices of a simulation. `lf.simulate` documents the fields under the same names.

    It is checked for all that can be told without reading the tables; `member_series` checks the rest.

    Attributes:
        horizon: how many rows ahead to forecast, which the public functions call `h`.
        rounds: None for the default of the linear model.
        privacy: None for the default, which depends on the members.
        play_client: trains the Transformer in place of the linear model.
    """

    df: Any
    horizon: int

    # How the tables are read.
    id_col: str | Sequence[str]
    time_col: str
    target_col: str
    timing: Timing
    ignore: frozenset[str]
    keep_unusual: bool
    where: str | None = None
    X_df: Any = None
    modalities: Mapping[str, Any]
    encoders: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    cache: Path | None = None

    # Who the members are.
    member_col: str | None
    n_members: int | None
    families: Families
    byzantine: Mapping[Any, str]

    # How they train.
    rounds: int | None
    privacy: str | None
    workspace: Path | None = None
    play_client: PlayClient | None = None

    def __post_init__(self) -> None:
        object.__setattr__(self, "horizon", checked_horizon(self.horizon))  # numpy's integers become int
        if self.privacy is not None:
            require_mode(self.privacy)
        asks_to_hide = self.privacy == SECURE_SUM
        has_other_attacks = any(attack != "sign flip" for attack in self.byzantine.values())
        if self.play_client is not None and (self.is_on_ledger or asks_to_hide or has_other_attacks):
            raise InvalidValueError(
                'the Transformer is simulated in memory, with open updates and the attack "sign flip"; leave '
                "out workspace, privacy and other attacks"
            )
        is_count = isinstance(self.rounds, Integral) and self.rounds >= 0
        if self.play_client is None and self.rounds is not None and not is_count:
            raise InvalidValueError(f"rounds is a whole number from 0, got {self.rounds!r}")
        self.timing.checked()

    @property
    def is_on_ledger(self) -> bool:
        """Whether the rounds run on a chain."""
        return self.workspace is not None

    def mode_among(self, members: int) -> Mode:
        """Return whether so many members hide their updates."""
        obstacle = None
        if self.play_client is not None:
            obstacle = WhyOpen.NETWORK
        elif self.byzantine:
            obstacle = WhyOpen.FORECAST_ATTACK
        return choose_mode(self.privacy, members, obstacle)

    def rounds_in(self, mode: Mode) -> int:
        """How many rounds to play; with secure sums, the most batches that a history is cut into."""
        if not mode.is_hidden:
            return ROUNDS if self.rounds is None else self.rounds
        return BATCHES if self.rounds is None else min(int(self.rounds), MOST_BATCHES)
