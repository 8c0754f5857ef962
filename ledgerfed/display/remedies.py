"""Makes the commands that a message names work as typed in one study of a consortium.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from typing import Final

OF_A_STUDY: Final = (
    *("results", "predict", "model", "models", "forecast", "accuracy", "terms accept", "terms"),
    *("audit export", "audit report", "config show", "config propose", "statement sign", "statement show"),
)
"""The commands that mean a consortium's only study unless `--study` names one."""
OF_EITHER: Final = ("status", "peers", "motions", "remove", "withdraw", "statement check")
"""The commands that mean the consortium itself unless `--study` names a study."""
_COMMAND: Final = re.compile(rf"`ledgerfed (?:{'|'.join((*OF_A_STUDY, *OF_EITHER))})(?: [^`]*)?(?=`)")
_NAMES_ITS_PLACE: Final = re.compile(r" --(study|dir|bundle)\b")


def in_study(text: str, study: str) -> str:
    """Return the text with `--study` added to each command in backticks that takes it and has no place."""
    return _COMMAND.sub(
        lambda found: found[0] if _NAMES_ITS_PLACE.search(found[0]) else f"{found[0]} --study {study}", text
    )
