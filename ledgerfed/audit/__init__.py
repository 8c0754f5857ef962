"""Exports a federation's history as one archive, and verifies it offline."""

from ledgerfed import _keep_released

_keep_released(__name__)
