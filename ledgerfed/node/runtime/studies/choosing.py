"""Finds the directory that a command or a program means, given a node's directory and perhaps a study's name.

Rules:
- the name of the consortium's own contract means its directory, unless a study has that name;
- without a name, a root study is meant; else the only study that has started at this site;
- a validation of a study that is here does not count, so what meant that study still does;
- nothing is guessed among several.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError, LedgerFedError, NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders


def require_no_study(directory: Path) -> None:
    """Raise ConfigurationError if what concerns a whole node is given a study's folder."""
    if is_study(directory):
        raise ConfigurationError(
            f"{directory} is a study's folder, and this concerns the whole node; name its directory: "
            f"--dir {shell_words(consortium_home(directory))}"
        )


def is_bare(directory: Path) -> bool:
    """Return whether a directory is that of a consortium without a root study."""
    with suppress(LedgerFedError):  # whoever reads the directory next says what is wrong with it
        return (directory / FOUNDED).is_file() and (
            read_federation_file(directory / FOUNDED).config.task_name == CONSORTIUM
        )
    return False


def started_studies(home: Path) -> list[Path]:
    """Return the folders of the studies that have started at this site, closed ones too."""
    return [folder for folder in study_folders(home) if (folder / FOUNDED).exists()]


def named_directory(directory: Path, study: str) -> Path:
    """Return the directory of a study; NotFoundError: this site has none of that name, or nothing of it."""
    home = consortium_home(directory)
    folders = {folder.name: folder for folder in study_folders(home)}
    if study in folders and (folders[study] / FOUNDED).exists():
        return folders[study]
    if study not in folders and study == require_founded(home).config.name:
        return home
    from ledgerfed.node.runtime.studies.overview import summary_named

    found = summary_named(home, study)
    raise NotFoundError(
        f"{study!r} has nothing at this site: {found.detail}; `ledgerfed study show {study}` says more"
    )


def usual_directory(directory: Path) -> Path:
    """Return the directory that is meant without a name.

    Raises:
        NotFoundError: it is a consortium in which no study has started at this site.
        ConfigurationError: several have.
    """
    if not is_bare(directory):
        return directory
    folders = started_studies(directory)
    if not folders:
        raise NotFoundError(
            f"{directory} is a consortium, and no study has started at this site; `ledgerfed study list` "
            "shows the proposals"
        )
    meant = _without_validations(folders)
    if len(meant) > 1:
        names = ", ".join(folder.name for folder in folders)
        raise ConfigurationError(f"{directory} has the studies {names}; add --study NAME")
    return meant[0]


def _without_validations(folders: list[Path]) -> list[Path]:
    contracts, validated = set(), {}
    for folder in folders:
        with suppress(LedgerFedError):  # a damaged study counts as one of its own
            file = read_federation_file(folder / FOUNDED)
            contracts.add(file.federation)
            if isinstance(plan := file.config.plan, AnalysisPlan) and plan.risk_model is not None:
                validated[folder] = plan.risk_model.federation
    return [folder for folder in folders if validated.get(folder) not in contracts]
