"""Which ids the privacy rules take for one patient, machine or series.

A spreadsheet writes an id again in another case, or without its leading zeros. So ids with the same `plain`
spelling count as one wherever values are spent, clipped or counted towards a least cohort. Tables are still
joined, and predictions made, by the ids as they are written.

Two sites also group an id's digits differently, so ids are linked between sites by their `compact` spelling.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable
from functools import lru_cache
from itertools import pairwise
from typing import Final

DISTINCTIVE_DIGITS: Final = 8
"""Health and insurance numbers have more digits, and a site's number with a running one has fewer."""
_PADDING: Final = re.compile(r"(?<![0-9])0+(?=[0-9])|(?<=[0-9])[.,]0+$")
_COMPACT_PADDING: Final = re.compile(r"(?<![0-9])(?<![0-9][.,])0+(?=[0-9])|(?<=[0-9])[.,]0+$")
"""As `_PADDING`, but `1.02` stays apart from `1.2`."""
_SEPARATOR_CATEGORIES: Final = frozenset({"Pd", "Pc", "Cf"})
"""Unicode's dashes, its underscores, and its invisible characters, such as the soft hyphen."""
_OTHER_SEPARATORS: Final = frozenset("/\N{FRACTION SLASH}\N{DIVISION SLASH}\N{BIG SOLIDUS}\N{MINUS SIGN}")


@lru_cache(maxsize=1 << 17)
def plain(name: str) -> str:
    """Return an id in lower case, with single spaces and without zeros that pad a number.

    A second application can change the result again, so store ids as they are written.
    """
    return _PADDING.sub("", " ".join(unicodedata.normalize("NFKC", name).casefold().split()))


@lru_cache(maxsize=1 << 17)
def compact(name: str) -> str:
    """Return the spelling by which an id is linked between sites; a second application changes nothing.

    It is in lower case, without spaces, dashes, underscores, slashes or repeated dots, and then without zeros
    that pad a number. So `943 076 5919` is `9430765919`, and `P-007` is `p7`. The price is that `1-02` and
    `10-2` are one id too, and `1-2` is another. An id of separators alone gives the empty string.
    """
    while True:
        shorter = _COMPACT_PADDING.sub("", "".join(_groups(name)))
        if shorter == name:
            return name
        name = shorter


def is_distinctive(name: str) -> bool:
    """Return whether an id's separators tell it from no other patient's id, so that `compact` loses nothing.

    That holds for `P-007` and for a long number such as `943 076 5919`, but `1-23` may not be `12-3`.
    """
    groups = _groups(name.strip())
    if sum(character.isdigit() for group in groups for character in group) >= DISTINCTIVE_DIGITS:
        return True
    return all(groups) and all(left[-1].isdigit() != right[0].isdigit() for left, right in pairwise(groups))


def _groups(name: str) -> list[str]:
    """Return what stands between an id's separators, in lower case."""
    folded = unicodedata.normalize("NFKC", name).casefold()
    if folded.isalnum():
        return [folded]
    if folded.count(".") > 1:  # one dot may be a decimal point, and several group digits
        folded = folded.replace(".", " ")
    return "".join(" " if _is_separator(character) else character for character in folded).split(" ")


def _is_separator(character: str) -> bool:
    if character.isspace() or character in _OTHER_SEPARATORS:
        return True
    return unicodedata.category(character) in _SEPARATOR_CATEGORIES


def spellings(names: Iterable[str]) -> dict[str, list[str]]:
    """Return the different ids, ascending, by their plain spelling."""
    found: dict[str, list[str]] = {}
    for name in sorted({*names}):
        found.setdefault(plain(name), []).append(name)
    return found


def count_different(names: Iterable[str]) -> int:
    """Return for how many patients, machines or series the ids stand."""
    return len({*map(plain, names)})


def merged_note(names: Iterable[str], kind: str) -> str | None:
    """Return the line that says which ids count as one `kind`, such as "series"; None if none do."""
    merged = [group for group in spellings(names).values() if len(group) > 1]
    if not merged:
        return None
    return (
        f"{sum(map(len, merged)):,} ids count as {len(merged):,} in the privacy rules, since they differ "
        f"only in case, spaces or zeros, such as {merged[0][0]!r} and {merged[0][1]!r}; write each {kind} "
        "with one id, and different ones with ids that differ otherwise"
    )
