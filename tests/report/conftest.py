"""The small audited federations that these tests share."""

from support.histories.audit_fixtures import (
    begun,
    bundle,
    eventful,
    eventful_bundle,
    history,
    verify,
    walk_events,
    walk_three,
    walked,
)

__all__ = [
    "begun",
    "bundle",
    "eventful",
    "eventful_bundle",
    "history",
    "verify",
    "walk_events",
    "walk_three",
    "walked",
]
