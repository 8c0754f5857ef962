"""The secure sums of a federation, read from the index and its documents."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.results.sums import SumFigures, SumSummary, sum_summary
from ledgerfed.store.records import RoundRecord
from ledgerfed_api.view import View


def sum_of(view: View, found: RoundRecord) -> SumSummary | None:
    """Return the sum of a round; None if it opened none, or its manifest is not here."""
    config, decided = view.config, view.decided(found)
    if config is None or decided is None or decided.sums is None:
        return None
    return sum_summary(config, view.epoch_of(found), decided, view.evidence(decided))


def sum_as_known(view: View, found: RoundRecord) -> SumSummary | None:
    """Return the sum of a round; None also if its documents cannot be read here."""
    with suppress(NotFoundError, StoreError):  # one such file must not spoil a list; its round says why
        return sum_of(view, found)
    return None


def sum_figures(view: View, newest_first: Sequence[RoundRecord]) -> SumFigures:
    """Return the sums of these rounds; NotFoundError: updates are open, as far as is known here."""
    config = view.newest_config()
    if config.message_plan is not None:
        raise NotFoundError(
            "this federation's members exchange messages, and nothing is added up; see rounds"
        )
    if config.privacy is None:
        raise NotFoundError(
            "this federation's updates are open, and it uses no secure aggregation; see rounds"
        )
    sums = (sum_as_known(view, found) for found in reversed(newest_first))
    return SumFigures.of(config, view.state, filter(None, sums))
