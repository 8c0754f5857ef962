"""Whether a site is the proposer of a study, which in a plan of messages is a role of its own."""

from __future__ import annotations

import json
from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.node.runtime.storage.directory import KEY, founded
from ledgerfed.protocol.charter import StudyProposal
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.messages import PROPOSER
from ledgerfed.store.study_folders import PROPOSAL, consortium_home, is_study


def is_proposer(home: Path) -> bool:
    """Return whether the member of a study's folder has proposed it, or that of a directory has founded it.

    It is False where nothing is signed yet: for a draft, and before a founding.
    """
    file = founded(home)
    if file is not None:
        return file.addresses[PROPOSER] == own_address(consortium_home(home))
    if is_study(home) and (home / PROPOSAL).exists():
        return has_proposed(home, StudyBook(home).record_in(home).proposal)
    return False


def has_proposed(home: Path, proposal: StudyProposal) -> bool:
    """Return whether the member of a directory, or of a study's folder, is a proposal's author."""
    return proposal.author == own_address(consortium_home(home))


def own_outline(config: FederationConfig, home: Path) -> Outline:
    """Return the outline of a signed study for the member of its folder, in that member's role."""
    return Outline.of(config, is_proposer=config.message_plan is not None and is_proposer(home))


def own_address(home: Path) -> bytes:
    """Return the member's address, without opening its key; ConfigurationError: the key file has none."""
    try:
        return bytes.fromhex(json.loads((home / KEY).read_bytes())["address"])
    except (OSError, ValueError, KeyError, TypeError) as error:
        raise ConfigurationError(f"{home / KEY} names no address ({error!r}); restore a backup") from error
