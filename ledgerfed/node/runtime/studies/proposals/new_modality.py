"""The one command by which a member adds a modality that a study lacks: it proposes a successor."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import asdict
from itertools import count
from pathlib import Path
from typing import Final

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.modality_tables import UnknownModalityError, toml_key
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import settings_of
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.default_paths import DEFAULT_NODE
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.review.wording import proposed_in_words
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.quorum import PAIR

_PLAIN: Final = re.compile(r"\w[\w ,.?-]{0,200}")
"""Another member's purpose is repeated only if it is harmless in any shell."""
_STEM: Final = 36
"""The most characters of a study's name before its number."""


def refusal_in_study(
    error: UnknownModalityError, book: StudyBook, name: str, member: bytes, site: Site, usual_least: int
) -> ConfigurationError:
    """Return the refusal of an approval. Its command builds on a waiting successor, if there is one."""
    newest, file = _newest(book, book.named(name), member), require_founded(book.home)
    words, proposal = proposed_in_words(newest, loads=True), newest.proposal
    if newest.name != name and all(f"modality {modality}" in words for modality in site.modalities):
        command = study_command(book.home, "approve", newest.name, *_files(site))
        return ConfigurationError(f"{error.lack(name)}, but its successor has. To take part, run `{command}`")
    invited = [who for who, index in file.places.items() if file.addresses[index] in newest.invited]
    terms = ["--invite", ",".join(invited)] if len(invited) < len(file.places) else []
    least = min(proposal.least, len(invited))
    if least != min(usual_least, len(invited)):
        terms += ["--least", str(least)]
    settings = settings_of(proposal)
    arguments = _proposal(error, newest.name, settings, least, site, book.is_taken, proposal.purpose)
    command = study_command(book.home, *arguments, *terms)
    return ConfigurationError(f"{error.lack(name)}. {_or_rename(error)}To add yours, run `{command}`")


def refusal_of_partner(error: UnknownModalityError, settings: Settings, site: Site) -> ConfigurationError:
    """Return the refusal of `join`; until the founding, the founder can still describe the modality."""
    arguments = _proposal(
        error, settings.name, settings, settings.members, site, lambda name: name == settings.name
    )
    sooner = (
        f". Until the founding, the founder can also add [modalities.{toml_key(error.names[0])}] with your "
        "`variables` to its federation.toml, and start its node again"
    )
    return ConfigurationError(
        f"{error.lack(settings.name)}. {_or_rename(error)}To add yours, join without it, and then run "
        f"`{study_command(site.home, *arguments)}`{sooner}"
    )


def study_command(home: Path, *arguments: str) -> str:
    """Return a `study` command for the node in `home`, quoted for a shell."""
    is_default = home.resolve() == Path(DEFAULT_NODE).resolve()
    place = [] if is_default else ["--dir", str(home)]
    return shell_words("ledgerfed", "study", *arguments, *place)


def _or_rename(error: UnknownModalityError) -> str:
    return "If yours is one of these, use that name. " if error.known else ""


def _newest(book: StudyBook, record: StudyRecord, member: bytes) -> StudyRecord:
    """Return the newest proposal that descends from a study and invites the member; else that study."""
    line, task = {record.proposal.hash()}, record.proposal.task
    studies = [one for one in book.read().values() if one.proposal.task == task]
    while later := [one for one in studies if one.proposal.predecessor in line]:
        line = {one.proposal.hash() for one in later}
        record = [record, *(one for one in later if one.stage is Stage.PROPOSED and member in one.invited)][
            -1
        ]
    return record


def _proposal(
    error: UnknownModalityError,
    earlier: str,
    settings: Settings,
    least: int,
    site: Site,
    is_taken: Callable[[str], bool],
    purpose: str = "",
) -> list[str]:
    """Return the arguments of a successor in the same privacy mode, with at `least` so many members."""
    stem = re.sub(r"-\d\d?$", "", re.sub("[^a-z0-9]+", "-", earlier.lower()))[:_STEM].strip("-") or "study"
    name = next(f"{stem}-{k}" for k in count(2) if not is_taken(f"{stem}-{k}"))
    mode: list[str] = []
    if settings.privacy is None:
        mode += ["--privacy", OPEN]
        if error.needs_units:
            mode.append("--publish-units")
    elif least == PAIR:
        mode += ["--privacy", SECURE_SUM]
    purpose = purpose if _PLAIN.fullmatch(purpose) else f"As {earlier}, with {' and '.join(error.names)}"
    return ["propose", name, *_files(site), "--from", earlier, *mode, "--purpose", purpose]


def _files(site: Site) -> Iterator[str]:
    """Yield the arguments that name a site's files, and say how they are read."""
    options = asdict(site.source) | {"family": site.options.get("family"), "python": site.client.python}
    yield str(options.pop("place"))
    for name, place in site.modalities.items():
        yield from ("--modality", f"{name}={place}")
    for key, value in options.items():
        if value:
            yield f"--{key.replace('_', '-')}"
            if value is not True:
                yield str(value)
