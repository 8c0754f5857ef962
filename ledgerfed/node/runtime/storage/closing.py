"""Decides whether a node's directory is private (`store.privacy`): new federations are, others on request."""

from __future__ import annotations

from pathlib import Path

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.invitees import Invitees
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import KEY, SEED_FILE
from ledgerfed.store.privacy import FILE, is_private, keep_private


def settle_founders_privacy(home: Path, setting: bool | None, file: Path) -> None:
    """Follow the `setting` "private" of the founder's `file`; without it, close a directory that is new.

    A directory is new until it has invited somebody: an invitation of plain HTTP needs an open one.
    Raises:
        ConfigurationError: the setting is false, and the federation was founded in a private directory.
    """
    is_founded = any((home / name).exists() for name in (FOUNDED, SEED_FILE))
    if setting is None and not is_founded and not Invitees(home).read():
        setting = True
    if setting:
        keep_private(home)
    elif setting is False and is_private(home):
        if is_founded:
            raise ConfigurationError(
                f"{home} is private and stays so, as partners rely on its TLS; remove `private = false` "
                f"from {file}"
            )
        (home / FILE).unlink()


def tell_if_open(home: Path, tell: Reporter) -> None:
    """Say in one line what a directory that is not private exposes, and what closes it."""
    if not is_private(home) and (home / KEY).exists():  # else `up` does not start it
        tell.once(
            "not private",
            f"{home} is not private: other accounts of this machine can read all members' updates, and "
            "joining and the embedded chain use plain HTTP; `ledgerfed up --private` closes it for good",
        )
