"""The names by which a figure or a prediction says which risk model it is of."""

from __future__ import annotations

from typing import Final

from ledgerfed.display.wording import Wording

KIND: Final = "model_kind"
"""The column with these names."""
CERTIFIED: Final = "certified"
PERSONAL: Final = "personal"
LOCAL: Final = "local"
FEDERATED: Final = "federated"
"""What the column `model` of a comparison calls the personal model."""
LEGEND: Final = Wording(
    "`certified` is the global model, as it is exported; `federated` is the member's personal model, which "
    "adapts the certified one to its own outcomes; `local` is fitted to these alone",
    "the personal model adapts the certified one to this site's own outcomes; the local one is fitted to "
    "these alone",
)


def kind_of(model: str) -> str:
    """Return the kind of a comparison's `model`."""
    return PERSONAL if model == FEDERATED else model
