"""Finds the references of Markdown pages that lead nowhere. It reads files, and imports none of them."""

from __future__ import annotations

import ast
import os
import posixpath
import re
from collections import Counter
from fnmatch import fnmatchcase
from functools import cache
from pathlib import Path
from urllib.parse import unquote

PAGES_ABOUT_UPGRADES = {"docs/operate/upgrade.md", "CHANGELOG.md"}
PAGES_ABOUT_OTHERS_FILES = {"api/ledgerfed_api/pages/static/README.md"}
UNTRACKED = {"__pycache__", "node_modules", "dist", "build", "ledgerfed-demo", "ledgerfed-evaluation"}
IN_THE_WHEEL_ONLY = ("ledgerfed/ledger/contracts", "ledgerfed/store/migrations")
IMPORT_ROOTS = ("", "api/", "ledgerfed/", "experiments/")
ENTRY_POINT_GROUPS = {"ledgerfed.encoders", "ledgerfed.models", "ledgerfed.neural"}
"""And the name of a logger."""
FILE_ENDINGS = {
    *(
        "py",
        "pyi",
        "vy",
        "md",
        "json",
        "jsonl",
        "toml",
        "yaml",
        "csv",
        "tsv",
        "xlsx",
        "parquet",
        "txt",
        "html",
    ),
    *("pdf", "png", "svg", "js", "css", "db", "sqlite", "log", "lock", "key", "zip", "tar", "npz", "service"),
}

FENCED = re.compile(r"^ *(`{3,})[^\n`]*\n(.*?)^ *\1", re.M | re.S)
INLINE = re.compile(r"(`+)([^`]+)\1")
LINK = re.compile(r"""\]\(<?([^)\s>]+)|^\[[^\]^]+\]: +(\S+)|\b(?:src|href)="([^"]+)""", re.M)
PATH = re.compile(r"(?<![\w./~$<>{}*…:-])([\w*][\w.*-]*(?:/[\w.*-]*)*)(?:::(\w+))?(?![\w./*<{…-])")
DOTTED = re.compile(r"(?<![\w./@-])[a-z_]+(?:\.[A-Za-z_]\w*)+(?![\w/-])")
RUN_MODULE = re.compile(r"\bpython[\d.]* -m (\w+(?:\.\w+)*)(?![\w.])")
MAKE = re.compile(r"(?:^|&& |\$ ) *make((?: +(?:\w+=(?:\"[^\"]*\"|\S*)|[a-z][\w-]*))+)", re.M)
RECORDS = re.compile(
    r"\bADRs?[ -]\d+(?:(?:, and |, | and | or )\d+\b(?![.,]\d| ?%))*|\bdocs/adr/\d{4}\b(?!-)"
)
PLACEHOLDER = re.compile(r"\b(?:NAME|COMMIT|NNNN)\b")
SAID_TO_BE_GONE = re.compile(r"^.*\b(?:is|are|was|were) (?:gone|removed)\b.*$", re.M)
CITED_PAGE = re.compile(r"(?<![\w/.-])docs/[\w/-]+\.md\b")


def _blanked(pattern, text):
    """Return `text` with spaces for what matches, so that everything else keeps its place."""
    return pattern.sub(lambda found: re.sub(r"[^\n]", " ", found[0]), text)


def _code(text):
    """Yield the offset and text of each fenced block and each span in backticks."""
    for found in (*FENCED.finditer(text), *INLINE.finditer(_blanked(FENCED, text))):
        yield found.start(2), found[2]


def _links(page, text):
    """Yield the offset, spelling, file and anchor of each relative link and image."""
    for found in LINK.finditer(_blanked(INLINE, _blanked(FENCED, text))):
        target = found[found.lastindex]
        if not re.match(r"[a-z]+:", target):
            path, _, anchor = unquote(target).partition("#")
            file = posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page
            yield found.start(found.lastindex), target, file, anchor


def anchors(text):
    """Return the anchors that GitHub gives a page: its headings, numbered where they repeat, and HTML ids."""
    prose, seen = _blanked(FENCED, text), Counter()
    found = set(re.findall(r'<a (?:id|name)="([^"]+)"', prose))
    for heading in re.findall(r"^#{1,6} +(.*?)[ #]*$", prose, re.M):
        slug = re.sub(r"[^\w -]", "", re.sub(r"\]\([^)]*\)", "", heading).lower()).replace(" ", "-")
        found.add(f"{slug}-{seen[slug]}" if seen[slug] else slug)
        seen[slug] += 1
    return found


def _bound_in(body):
    """Return the statement that binds each name of a module's or a class's body."""
    names = {}
    for node in body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            names[node.name] = node
        elif isinstance(node, ast.Import | ast.ImportFrom):
            names |= {alias.asname or alias.name: node for alias in node.names}
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            targets = node.targets if isinstance(node, ast.Assign) else [node.target]
            names |= {n.id: node for target in targets for n in ast.walk(target) if isinstance(n, ast.Name)}
    return names


@cache
def _names_of(file):
    return _bound_in(ast.parse(file.read_text("utf-8")).body)


class Repository:
    """The files under a directory, by their paths from there."""

    def __init__(self, root):
        self.root, self.files, self.directories = root, set(), {"."}
        for directory, inner, names in os.walk(root):
            inner[:] = [n for n in inner if n not in UNTRACKED and (n == ".github" or n[0] != ".")]
            here = Path(directory).relative_to(root)
            self.files |= {(here / name).as_posix() for name in names}
            self.directories |= {(here / name).as_posix() for name in inner}
        self.pages = sorted(name for name in self.files if name.endswith(".md"))
        self.records = {int(m[1]) for page in self.pages if (m := re.match(r"docs/adr/(\d+)-", page))}
        self.targets = set(" ".join(re.findall(r"^([a-z][\w -]*):", self.text("Makefile"), re.M)).split())
        self.packages = {
            name.removeprefix(base).removesuffix("/__init__.py")
            for name in self.files
            for base in IMPORT_ROOTS
            if re.fullmatch(rf"{base}\w+/__init__\.py", name)
        }
        self.tails = {tail for name in self.files | self.directories for tail in self._tails(name)}

    @staticmethod
    def _tails(name):
        """Return the ways to write a path: whole, or without its first directories."""
        parts = name.split("/")
        return {"/".join(parts[start:]) for start in range(len(parts))}

    def text(self, name):
        return (self.root / name).read_text("utf-8")

    def sources(self, directory):
        """Return the files of code and settings under a directory."""
        endings = (".py", ".pyi", ".vy", ".toml", ".html", ".js", ".mjs")
        return sorted(n for n in self.files if n.startswith(f"{directory}/") and n.endswith(endings))

    def faults_of_page(self, page):
        """Return a line for each reference of a page that leads nowhere."""
        text = self.text(page)
        faults = [*self._dead_links(page, text), *self._dead_citations(_blanked(INLINE, text), text)]
        if page not in PAGES_ABOUT_OTHERS_FILES:
            named = text
            if page in PAGES_ABOUT_UPGRADES:
                named = _blanked(SAID_TO_BE_GONE, text)
            for start, code in _code(named):
                found = (
                    *self._dead_paths(code),
                    *self._dead_names(code),
                    *self._dead_targets(code),
                )
                faults += [(start + offset, fault) for offset, fault in found]
        return self._located(page, text, [fault for fault in faults if not PLACEHOLDER.search(fault[1])])

    def dead_citations(self, name):
        """Return a line for each page or decision record that a file cites and that is not there."""
        text = self.text(name)
        return self._located(name, text, self._dead_citations(text, text))

    def unlinked_pages(self):
        """Return the pages under docs/ that neither the README nor an index that it leads to links."""
        linked, indexes = set(), ["README.md"]
        for index in indexes:
            for _, _, file, _ in _links(index, self.text(index)):
                for page in ({file, f"{file}/README.md"} & self.files) - linked:
                    linked.add(page)
                    if posixpath.basename(page) in ("README.md", "index.md"):
                        indexes.append(page)
        return [page for page in self.pages if page.startswith("docs/") and page not in linked]

    @staticmethod
    def _located(name, text, faults):
        lines = {(text.count("\n", 0, offset) + 1, fault) for offset, fault in faults}
        return [f"{name}:{line}: {fault}" for line, fault in sorted(lines)]

    def _dead_links(self, page, text):
        for offset, target, file, anchor in _links(page, text):
            if file not in self.files and file not in self.directories:
                yield offset, f"no such file: {target}"
            elif anchor and file.endswith(".md") and anchor not in anchors(self.text(file)):
                yield offset, f"no such heading: {target}"

    def _dead_citations(self, prose, text):
        for found in RECORDS.finditer(text):
            if not self.records.issuperset(map(int, re.findall(r"\d+", found[0]))):
                yield found.start(), f"no decision record: {found[0]}"
        for found in CITED_PAGE.finditer(prose):
            if found[0] not in self.files:
                yield found.start(), f"no such file: {found[0]}"

    def _is_ours(self, path):
        """Whether a path means a file of the repository, and not one of a user, a node or a URL."""
        first, slash, _ = path.partition("/")
        if not slash:
            return bool(re.fullmatch(r"test_\w+\.py|\w+\.vy", path))
        in_package = first in self.packages and path.endswith("/")
        return in_package or first in self.directories or path.endswith((".py", ".pyi", ".vy"))

    def _dead_paths(self, code):
        for found in PATH.finditer(code):
            written, test = found[1].rstrip("."), found[2]
            path = written.rstrip("/")
            if not self._is_ours(written) or path.startswith(IN_THE_WHEEL_ONLY):
                continue
            if not (any(fnmatchcase(t, path) for t in self.tails) if "*" in path else path in self.tails):
                yield found.start(), f"no such file: {written}"
            elif test and not any(
                test in _names_of(self.root / name) for name in self.files if f"/{name}".endswith(f"/{path}")
            ):
                yield found.start(), f"no such test: {found[0]}"

    def _dead_names(self, code):
        for found in RUN_MODULE.finditer(code):
            path = found[1].replace(".", "/")
            programs = {f"{base}{path}{end}" for base in ("", "api/") for end in (".py", "/__main__.py")}
            if found[1].partition(".")[0] in self.packages and not programs & self.files:
                yield found.start(), f"no module to run: {found[1]}"
        for found in DOTTED.finditer(_blanked(RUN_MODULE, code)):
            name = re.sub(r"^lf\.", "ledgerfed.", found[0])
            parts = name.split(".")
            if parts[0] not in self.packages or parts[-1] in FILE_ENDINGS or name in ENTRY_POINT_GROUPS:
                continue
            is_alone = re.fullmatch(r"[\w.]+(\(.*\))?", code) and found.start() == 0
            if (
                not is_alone and parts[0] not in self.directories
            ):  # within a statement, `node.x` is a variable's
                continue
            if not any(self._defines(base, parts) for base in IMPORT_ROOTS):
                yield found.start(), f"no such module or name: {found[0]}"

    def _defines(self, base, parts):
        """Whether `parts` name a module under `base`, a name in one, or a member of a class defined there."""
        for length in range(len(parts), 0, -1):
            path, inner = base + "/".join(parts[:length]), parts[length:]
            if (
                path in self.directories
                and not inner
                and any(n.startswith(f"{path}/") and n.endswith(".py") for n in self.files)
            ):
                return True
            for file in {f"{path}.py", f"{path}/__init__.py", f"{path}/__init__.pyi"} & self.files:
                if not inner:
                    return True
                node = _names_of(self.root / file).get(inner[0])
                if isinstance(node, ast.ClassDef) and inner[1:]:
                    return inner[1] in _bound_in(node.body) or f"self.{inner[1]}" in ast.unparse(node)
                if node is not None:
                    return True
        return False

    def _dead_targets(self, code):
        for found in MAKE.finditer(code):
            for target in re.sub(r'\w+=("[^"]*"|\S*)', "", found[1]).split():
                if target not in self.targets:
                    yield found.start(1), f"no such target: make {target}"
