"""Names the files that a dashboard offers after their study, so that those of two studies differ."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

from ledgerfed.node.runtime.storage.showcase import demo_workspaces
from ledgerfed.store.study_folders import is_study, study_name

BUNDLE: Final = "bundle.zip"
_LONGEST_STEM: Final = 80


def download_name(directory: Path, federation: str | None, file: str) -> str:
    """Return `file` behind the name of a directory's study, in letters, digits and hyphens.

    `federation` is the name in its configuration, if that is known. The demo's federations share theirs.
    """
    demos = [f"demo-{task}" for task, place in demo_workspaces(directory).items() if place == directory]
    name = study_name(directory) if is_study(directory) else next(iter(demos), federation or "")
    stem = "-".join(re.findall(r"\w+", name))[:_LONGEST_STEM]
    return f"{stem or 'federation'}-{file}"
