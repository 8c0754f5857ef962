"""The error for an app that asks for what a federation cannot do."""

from __future__ import annotations

from ledgerfed.errors import FitError


class RefusedAppError(FitError):
    """Another round would not help: the app must be changed."""
