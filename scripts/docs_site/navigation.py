"""A MkDocs hook that takes the navigation from the first page, so that GitHub and the site have one list.

A second-level heading begins a part, and a table row that begins with a link is an entry. A page that no such
row names is missing from the navigation, which fails the build.
"""

from __future__ import annotations

import posixpath
import re
from pathlib import Path
from typing import Final

from mkdocs.config.defaults import MkDocsConfig
from repository_links import place_of

type Entry = dict[str, str | list[Entry]]

PART_OR_ROW: Final = re.compile(r"^## (?P<part>.+)|^\| \[(?P<name>[^\]]+)\]\((?P<page>[^)#]+)\)", re.M)


def on_config(config: MkDocsConfig) -> None:
    """Set the navigation: the first page, and the parts that it lists."""
    navigation: list[Entry] = [{"Home": "index.md"}]
    entries = navigation
    for found in PART_OR_ROW.finditer(Path(config.docs_dir, "index.md").read_text("utf-8")):
        if found["part"]:
            entries = []
            navigation.append({found["part"]: entries})
        else:
            entries.append({found["name"]: place_of(posixpath.normpath(f"docs/{found['page']}"))})
    config.nav = navigation
