"""A MkDocs hook that brings into the site whatever the pages link to outside docs/.

The project has no public address to send such links to. So a linked page or picture is copied below
`repository/`, a source file becomes a page that shows it, and a folder its README or a list of its files.
A link to nothing stays as it is, and fails the build.
"""

from __future__ import annotations

import posixpath
import re
from pathlib import Path
from typing import Final

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT: Final = Path(__file__).parents[2]
SHOWN_AS_CODE: Final = {"", ".py", ".pyi", ".toml", ".txt", ".vy", ".yaml", ".yml"}
CODE_OR_LINK: Final = re.compile(r"(`+).+?\1|(?<=\]\()(?P<path>[^)\s#:]+)(?=[)#])", re.S)


def place_of(path: str) -> str:
    """Return where the site has a file or folder of the repository."""
    if (ROOT / path).is_dir():
        pages = (f"{path}/{name}" for name in ("index.md", "README.md"))
        index = next((page for page in pages if (ROOT / page).is_file()), None)
        return place_of(index) if index else f"repository/{path}/index.md"
    if path.startswith("docs/"):
        return path.removeprefix("docs/")
    return f"repository/{path}.md" if Path(path).suffix in SHOWN_AS_CODE else f"repository/{path}"


def relinked(page: str) -> tuple[str, list[str]]:
    """Return a page of the repository with the site's links, and the paths that it links to."""
    linked = []

    def in_the_site(found: re.Match[str]) -> str:
        if not found["path"]:
            return found[0]
        path = posixpath.normpath(posixpath.join(posixpath.dirname(page), found["path"]))
        if path.startswith(("/", "..")) or not (ROOT / path).exists():
            return found[0]
        linked.append(path)
        return posixpath.relpath(place_of(path), posixpath.dirname(place_of(page)) or ".")

    return CODE_OR_LINK.sub(in_the_site, (ROOT / page).read_text("utf-8")), linked


def content_of(path: str) -> tuple[str | bytes, list[str]]:
    """Return what the site shows for a file or folder of the repository, and the paths that this links to."""
    source = ROOT / path
    if (source / "README.md").is_file():
        return relinked(f"{path}/README.md")
    if source.is_dir():
        names = sorted(
            file.name for file in source.iterdir() if not file.name.startswith((".", "__pycache__"))
        )
        return "\n".join([f"# {path}/\n", *(f"- `{name}`" for name in names)]), []
    if source.suffix == ".md":
        return relinked(path)
    if source.suffix in SHOWN_AS_CODE:
        return f"# {path}\n\n`````{source.suffix[1:]}\n{source.read_text('utf-8')}\n`````\n", []
    return source.read_bytes(), []


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Relink every page, and add what the links lead to, until no link leaves the site."""
    wanted: list[str] = []
    for file in files.documentation_pages():
        file.content_string, linked = relinked(f"docs/{file.src_uri}")
        wanted += linked
    while wanted:
        path = wanted.pop()
        if place_of(path) not in files.src_uris:
            content, linked = content_of(path)
            files.append(File.generated(config, place_of(path), content=content))
            wanted += linked
