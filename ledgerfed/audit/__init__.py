"""Exports a federation's history as one archive, and verifies it offline."""

from ledgerfed.released import keep_released

keep_released(__name__)
