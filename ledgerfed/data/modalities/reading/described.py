"""A table in place of the file of a modality that a founder only describes, by its `variables`.

An encoder settles on a table, though its features follow from the settings alone. This table has the
variables' names and the kind of times; its values reach no setting and no unit.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.encoder import Clock, ModalityTable
from ledgerfed.errors import InvalidValueError

_ENCODERS: Final = ("window", "static", "autoregression")
_NO_FLAG_OR_CODE: Final = (2.5, 3.5)


def described_table(name: str, chosen: Mapping[str, Any], clock: Clock) -> ModalityTable:
    """Return the table for these settings; InvalidValueError: they cannot be completed without a file."""
    import pandas as pd

    origin, variables = f"[modalities.{name}]", chosen.get("variables")
    if (encoder := chosen.get("encoder", _ENCODERS[0])) not in _ENCODERS:
        raise InvalidValueError(
            f"{origin} has no `data`, which the encoder {encoder!r} needs; name a file, or let a member that "
            "has one add it with `ledgerfed study propose --from`"
        )
    if not (isinstance(variables, list) and variables and all(isinstance(one, str) for one in variables)):
        raise InvalidValueError(f'variables in {origin} is a list such as ["pulse"], got {variables!r:.80}')
    if "categories" in chosen:
        raise InvalidValueError(f"{origin} has no `data` to find its categories in; list their `levels`")
    frame = pd.DataFrame(dict.fromkeys(variables, _NO_FLAG_OR_CODE))
    return ModalityTable(origin, frame, np.array(["a", "b"], dtype=object), np.zeros(len(frame)), clock)
