"""Packs tar archives without an owner."""

import tarfile


def without_owner(entry: tarfile.TarInfo) -> tarfile.TarInfo:
    """Return an entry that names no user and no group; a filter for `TarFile.add`."""
    return entry.replace(uid=0, gid=0, uname="", gname="")
