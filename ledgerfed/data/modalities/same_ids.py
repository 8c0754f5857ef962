"""Which ids the privacy rules take for one patient, machine or series.

A spreadsheet writes an id again in another case, or without its leading zeros. So ids with the same `plain`
spelling count as one wherever values are spent, clipped or counted towards a least cohort. Tables are still
joined, and predictions made, by the ids as they are written.

Internal: it may change in any release.
"""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterable
from functools import lru_cache
from typing import Final

_PADDING: Final = re.compile(r"(?<![0-9])0+(?=[0-9])|(?<=[0-9])[.,]0+$")


@lru_cache(maxsize=1 << 17)
def plain(name: str) -> str:
    """Return an id in lower case, with single spaces and without zeros that pad a number.

    A second application can change the result again, so store ids as they are written.
    """
    return _PADDING.sub("", " ".join(unicodedata.normalize("NFKC", name).casefold().split()))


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
