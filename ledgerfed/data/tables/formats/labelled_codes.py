"""Finds the labelled values among measurements that stand for a missing one, whatever their labels say.

Nobody labels a measured weight of 888. But the ends of a scale have labels, and so has a top-coded age.

Rules:
- a column holds measurements if at least 3 different values lack a label, and more than have an ordinary one;
  or if only values that look like codes have labels;
- a value looks like a code if it is such as 77, 888, 98, 99.9 or -99; a 9 that is 2 or more above all
  unlabelled values; or negative where these are not;
- such a value is missing unless its label has a number, as "99 years" has. "888. Unknown" has none;
- any labelled value is missing if it lies 3 times their range away from at least 3 unlabelled ones;
- 0, an end of a scale whose other end has a label too, and a bound such as "90 or older" never are.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final

_FEWEST: Final = 3
_FAR: Final = 3.0
_REPEATED: Final = re.compile(r"([6-9])\1+|9+[678]")
_BOUND: Final = re.compile(
    r"[<>≤≥]|\d\s*\+|\b(or|and|oder|und|ou|et|o|y|over|above|under|below|than|least|most)\b", re.IGNORECASE
)


def codes_for_missing(labels: Mapping[float, str], unlabelled: Collection[float]) -> set[float]:
    """Return the labelled values that stand for a missing one; `unlabelled` are the different other ones."""
    ends = (min(unlabelled), max(unlabelled)) if unlabelled else None
    labels = {code: _without_code(code, text) for code, text in labels.items()}
    ordinary = {code for code in labels if not _looks_like_a_code(code, ends)}
    has_spread = len(unlabelled) >= _FEWEST
    if ordinary and not (has_spread and len(unlabelled) > len(ordinary)):
        return set()

    def is_missing(code: float, text: str) -> bool:
        has_number = any(map(str.isdigit, text))
        if not code or (has_number and _BOUND.search(text)) or _ends_a_scale(code, labels, ends):
            return False
        return (code not in ordinary and not has_number) or (has_spread and _is_far(code, ends))

    return {code for code, text in labels.items() if is_missing(code, text)}


def _without_code(code: float, text: str) -> str:
    """Return a label without its own value, as Stata's `numlabel` and SPSS's users add it."""
    own = re.escape(f"{code:.15g}")
    return re.sub(rf"^{own}(\s*[.:=)–-]\s*(?!\d)|\s+(?=[A-Z]))|[(\[]{own}[)\]]", "", text)


def _is_repeated(code: float) -> bool:
    return _REPEATED.fullmatch(f"{abs(code):.15g}".replace(".", "")) is not None


def _looks_like_a_code(code: float, ends: tuple[float, float] | None) -> bool:
    if _is_repeated(code) or ends is None:
        return _is_repeated(code)
    return code < 0 <= ends[0] or (code == 9 and ends[1] <= 7)


def _ends_a_scale(code: float, labels: Collection[float], ends: tuple[float, float] | None) -> bool:
    """Return whether a value is the nearest label on one side of the others, and has a counterpart."""
    if ends is None:
        return False
    low = max((one for one in labels if one < ends[0]), default=None)
    high = min((one for one in labels if one > ends[1]), default=None)
    if low is None or high is None or code not in (low, high):
        return False
    if _is_repeated(high):
        return low in (0, 1) and high - ends[1] <= 1
    return low >= 0 or low == -high


def _is_far(code: float, ends: tuple[float, float] | None) -> bool:
    return ends is not None and max(ends[0] - code, code - ends[1]) > _FAR * (ends[1] - ends[0])
