"""Reads the datasets that ship with the package, and users' own tables."""

from ledgerfed.released import keep_released

keep_released(__name__)
