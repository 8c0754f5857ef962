"""The commands that take `--study`, and messages whose remedies name one of them.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
from typing import Final

OF_RESULTS: Final = ("results", "predict", "model", "models", "forecast", "accuracy")
"""Without `--study` these mean the root study, or else the only one."""
OF_RULES: Final = (
    *("config show", "config propose", "terms", "terms accept"),
    *("audit export", "audit report", "statement sign", "statement show"),
)
"""The same; in a consortium without any study they mean its own contract."""
OF_MEMBERS: Final = ("status", "peers", "motions", "remove", "statement check")
"""Without `--study` these mean the consortium."""
_COMMAND: Final = re.compile(
    rf"`ledgerfed (?:{'|'.join((*OF_RESULTS, *OF_RULES, *OF_MEMBERS))})(?: [^`]*)?(?=`)"
)
_HAS_A_PLACE: Final = re.compile(r" --(study|dir|bundle)\b")


def in_study(text: str, study: str) -> str:
    """Return the text with `--study` added to each command in backticks that takes it and has no place."""
    return _COMMAND.sub(
        lambda found: found[0] if _HAS_A_PLACE.search(found[0]) else f"{found[0]} --study {study}", text
    )
