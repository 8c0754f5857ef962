"""Loads the public data sets that ship with the package; `ledgerfed.data.tables` reads users' own."""

from ledgerfed.released import keep_released

keep_released(__name__)
