"""A MkDocs hook that takes the navigation from the index pages, so that GitHub and the site have one list.

A table row that begins with a link is an entry, and a second-level heading begins a group. A page that no
such row names is missing from the navigation, which fails the build.
"""

from __future__ import annotations

import posixpath
import re
from pathlib import Path
from typing import Final

from mkdocs.config.defaults import MkDocsConfig
from repository_links import place_of

type Entry = str | dict[str, str | list[Entry]]

PARTS: Final = ("tutorial", "how-to", "operate", "audit", "reference", "protocol", "measurements", "develop")
"""The folders with the parts' index pages. A part serves one kind of reader, with pages of any folder."""
TITLE: Final = re.compile(r"^# (.+)", re.M)
GROUP_OR_ROW: Final = re.compile(r"^## (?P<group>.+)|^\| \[(?P<name>[^\]]+)\]\((?P<page>[^)#]+)\)", re.M)


def part_of(docs: Path, folder: str) -> Entry:
    """Return the navigation of the part whose index page is in `folder`."""
    index = f"{folder}/index.md"
    text = (docs / index).read_text("utf-8")
    entries: list[Entry] = [index]
    group = entries
    for found in GROUP_OR_ROW.finditer(text):
        if found["group"]:
            group = []
            entries.append({found["group"]: group})
        else:
            group.append({found["name"]: place_of(posixpath.normpath(f"docs/{folder}/{found['page']}"))})
    return {TITLE.findall(text)[0]: entries}


def on_config(config: MkDocsConfig) -> None:
    """Set the navigation: the first page, the parts, and the page on earlier releases."""
    parts = [part_of(Path(config.docs_dir), folder) for folder in PARTS]
    config.nav = [{"Home": "index.md"}, *parts, {"Earlier releases": "earlier-releases.md"}]
