"""A MkDocs hook that appends every name that `ledgerfed` exports to a page, for mkdocstrings to describe."""

from __future__ import annotations

import ast
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from mkdocs.structure.pages import Page

PAGE: Final = "interfaces/python-names.md"
ROOT: Final = Path(__file__).parents[2]
STUB: Final = ROOT / "ledgerfed" / "__init__.pyi"


def _defined_at(module: str | None, name: str) -> str:
    """Return a name's import path. Where a package hands on `f` of its module `f`, the function is meant."""
    path = f"{module}.{name}"
    package = ROOT.joinpath(*str(module).split("."), "__init__.py")
    is_handed_on = package.is_file() and f"from {path} import " in package.read_text("utf-8")
    return f"{path}.{name}" if is_handed_on else path


def homes() -> dict[str, str]:
    """Return the import path behind each exported name, as the package's stub tells type checkers."""
    body = ast.parse(STUB.read_text("utf-8")).body
    imported = {
        alias.asname or alias.name: _defined_at(node.module, alias.name)
        for node in body
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
    }
    assigned = {ast.unparse(node.targets[0]): node.value for node in body if isinstance(node, ast.Assign)}
    found = {name: imported[name] for name in ast.literal_eval(assigned.pop("__all__"))}
    for name, value in assigned.items():
        first, dot, rest = ast.unparse(value).partition(".")
        found[name] = f"{imported[first]}{dot}{rest}"
    return found


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    """Return the page of names with a section for each, and any other page as it is."""
    if page.file.src_uri != PAGE:
        return markdown
    sections = (
        f"::: {home}\n    options: {{heading: lf.{name}, toc_label: {name}}}"
        for name, home in sorted(homes().items(), key=lambda item: item[0].lower())
    )
    return "\n\n".join([markdown, *sections])
