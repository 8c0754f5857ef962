"""The program's version, which the package's metadata also takes from here."""

from typing import Final

VERSION: Final = "0.6.0"
OLDEST_PEER: Final = "0.5.0"
"""The oldest release whose nodes speak the protocol of this one."""
EARLIER: Final = "0.1.0"
"""What every release before 0.2.0 calls itself."""


def numbers_of(version: str) -> tuple[int, ...]:
    """Return major, minor and patch, by which versions are ordered."""
    return tuple(map(int, version.split(".")))
