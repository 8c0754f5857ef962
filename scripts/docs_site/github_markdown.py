"""A MkDocs hook that has Python-Markdown read a page as GitHub does, so that one text serves both.

Rules:
- headings get GitHub's anchors;
- a list or a table may follow a line of text directly;
- what belongs to a list's item may be indented by two or three spaces;
- in a table, code may have an escaped `|`.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from mkdocs.config.defaults import MkDocsConfig

ITEM: Final = re.compile(r"(?:[-*]|\d+\.) ")
FENCE: Final = re.compile(r" *(`{3,})[^`]*$")
CODE: Final = re.compile(r"`[^`]*`")


def anchors() -> Callable[[str, str], str]:
    """Return what gives the headings of one page their anchors, numbered where they repeat."""
    seen: Counter[str] = Counter()

    def anchor(heading: str, separator: str) -> str:
        slug = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)
        seen[slug] += 1
        return slug if seen[slug] == 1 else f"{slug}-{seen[slug] - 1}"

    return anchor


def _lines(page: str) -> Iterator[str]:
    fence, padding, before, in_block = "", "", "", False
    for line in page.splitlines():
        if fence:
            fence = "" if line.strip() == fence else fence
            yield padding + line
            continue
        if item := ITEM.match(line):
            if before and (not padding or in_block):
                yield ""
            padding, in_block = " " * max(1, 4 - item.end()), False
            yield line
        else:
            if line[:1].strip():
                padding = ""
            if opening := FENCE.match(line):
                fence = opening[1]
            is_row = line.lstrip().startswith("|")
            if is_row and before and not before.lstrip().startswith("|"):
                yield ""
            in_block = in_block or is_row or bool(fence) or not line
            yield padding + (CODE.sub(lambda code: code[0].replace(r"\|", "|"), line) if is_row else line)
        before = line


def on_page_markdown(markdown: str, config: MkDocsConfig, **_: object) -> str:
    """Return the page in Python-Markdown's dialect."""
    config.mdx_configs["toc"]["slugify"] = anchors()
    return "\n".join(_lines(markdown))
