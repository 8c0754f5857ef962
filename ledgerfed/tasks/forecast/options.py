"""The settings of the task `forecast` (`ledgerfed.options`); what is None follows from the table."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.options import Scope, setting


@dataclass(frozen=True, slots=True)
class ForecastOptions:
    """What a founder may choose in place of what its table suggests."""

    horizon: int | None = setting(None, "The forecast horizon, in time steps.")
    ignore: tuple[str, ...] = setting(
        (), "Columns that the model must not use.", scope=Scope.SIMULATION, metavar="COLUMNS"
    )
    every: str | None = setting(
        None, 'There is a round when so much is new, such as "7 days".', scope=Scope.FOUNDING
    )
    unit: str | None = setting(
        None, 'What the target counts, such as "riders"; the same for everybody.', scope=Scope.FOUNDING
    )
    min_series: int | None = setting(
        None,
        "A member with fewer series sends nothing; set 5 or more if each is a person.",
        scope=Scope.FOUNDING,
    )
    family: str = setting(
        "auto",
        'Your local model: "auto" selects one for each series; `ledgerfed models` lists the names.',
        scope=Scope.FOUNDING,
    )


GROUPS: Final = (ForecastOptions,)
