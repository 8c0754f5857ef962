"""What the directory of a node that trains the Transformer for forecasts holds for its member."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ledgerfed.tasks.forecast.member import Member
from ledgerfed.tasks.network.member import open_network

if TYPE_CHECKING:
    import pandas as pd


class TransformerForecastMember(Member):
    """A member's forecasts, with the learning curves of the Transformer; made by `ledgerfed.open`."""

    def history(self) -> pd.DataFrame:
        """Return the member's training and held-out loss, a row for each round and stage."""
        return open_network(self.directory).history()
