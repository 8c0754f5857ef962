"""The commands that take `--study`, and messages whose remedies name one of them."""

from __future__ import annotations

import re
from typing import Final

from ledgerfed.display.wording import Wording

OF_RESULTS: Final = ("results", "predict", "model", "models", "forecast", "accuracy")
"""Without `--study` these mean the root study, or else the only one."""
OF_RULES: Final = (
    *("config show", "config propose", "terms", "terms accept"),
    *("audit export", "audit hashes", "audit move", "audit report", "statement sign", "statement show"),
)
"""The same; in a consortium without any study they mean its own contract."""
OF_MEMBERS: Final = ("status", "peers", "motions", "remove", "statement check")
"""Without `--study` these mean the consortium."""
_NAMES: Final = "|".join(sorted((*OF_RESULTS, *OF_RULES, *OF_MEMBERS), key=len, reverse=True))
_QUOTED: Final = re.compile(rf"`ledgerfed (?:{_NAMES})(?: [^`]*)?(?=`)")
_BARE: Final = re.compile(rf"(?:^|(?<= ))ledgerfed (?:{_NAMES})(?= |$)")
_HAS_A_PLACE: Final = re.compile(r" --(study|dir|bundle)\b")


def in_study(text: str, study: str) -> str:
    """Return the text with `--study` added to each command that takes it and names no place.

    A command stands in backticks, or goes on to the end of the text.
    """
    if isinstance(text, Wording):
        return Wording(in_study(str(text), study), text.plain, is_for_it=text.is_for_it)
    option = f" --study {study}"

    def complete_bare(command: re.Match[str]) -> str:
        has_place = _HAS_A_PLACE.search(command.string, command.end())
        return command[0] if has_place else command[0] + option

    def complete_quoted(command: re.Match[str]) -> str:
        has_place = _HAS_A_PLACE.search(command[0])
        return command[0] if has_place else command[0] + option

    return _QUOTED.sub(complete_quoted, _BARE.sub(complete_bare, text))
