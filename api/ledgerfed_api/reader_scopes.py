"""From the studies that a member names to the scope of a new reader key."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders, study_name
from ledgerfed_api.readers import EVERYTHING, ROOT, ROOT_ONLY, ReaderScope


@dataclass(frozen=True, slots=True)
class ChosenScope:
    """A scope, with the `names` of the present studies that are in it, and of the `others`."""

    scope: ReaderScope
    names: tuple[str, ...]
    others: tuple[str, ...]


def chosen_scope(directory: Path, names: Sequence[str], *, is_all: bool = False) -> ChosenScope:
    """Return the scope of the named studies, or of all.

    Without either it is the study of the directory itself, or a consortium's only one.
    Raises:
        NotFoundError: no study has such a name. InvalidValueError: it is not clear which are meant.
    """
    home = consortium_home(directory)
    config = read_federation_file(home / FOUNDED).config if (home / FOUNDED).exists() else None
    is_bare = config is not None and config.task_name == CONSORTIUM
    known = {} if config is None or is_bare else {config.name: ROOT}
    known |= {folder.name: folder.name for folder in study_folders(home)}
    there = f"there are {', '.join(known)}" if known else "there is none yet"
    if is_all:
        if names:
            raise InvalidValueError("give --study or --all-studies, not both")
        return ChosenScope(EVERYTHING, tuple(known), ())
    for name in names:
        if name not in known:
            raise NotFoundError(f"{home} has no study {name!r:.80}; {there}")
    if names:
        scope = ReaderScope(frozenset(known[name] for name in names))
    elif is_study(directory):
        scope = ReaderScope(frozenset({study_name(directory)}))
    elif not is_bare:
        scope = ROOT_ONLY
    elif len(known) == 1:
        scope = ReaderScope(frozenset(known))
    else:
        raise InvalidValueError(
            f"say which studies the key reads, with --study NAME or --all-studies; {there}"
        )
    inside = tuple(name for name, entry in known.items() if entry in scope.studies)
    return ChosenScope(scope, inside, tuple(name for name in known if name not in inside))
