"""Reads the datasets that ship with the package, and users' own tables."""

from ledgerfed import _keep_released

_keep_released(__name__)
