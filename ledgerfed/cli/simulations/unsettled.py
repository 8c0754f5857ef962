"""The error that ends in a command, apart from `line`, since every command imports it."""

from collections.abc import Sequence

from ledgerfed.errors import InvalidValueError


class UnsettledTableError(InvalidValueError):
    """A table does not run as it was asked for. The `hints` and the `command` get lines of their own."""

    def __init__(self, message: str, command: str, hints: Sequence[str] = ()) -> None:
        super().__init__(message)
        self.command, self.hints = command, tuple(hints)
