"""Events of a federation, told otherwise and yet consistently: what a liar with all keys could tell."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import pytest

from ledgerfed.audit.replay import Replay, replay_events
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.events import Certified, Genesis, LedgerEvent, RoundEvent, transition_of
from ledgerfed.protocol.signature import recover_address, sign_digest
from ledgerfed.protocol.typed_data import certificate_digest
from support.federations.simulated_federation import SimulatedFederation


def replay(walk: SimulatedFederation, events: Iterable[LedgerEvent] | None = None) -> Replay:
    """Replay a federation, or other events in it, with the transcripts that follow from them."""
    told = _retold(walk, walk.log if events is None else events)
    return replay_events(FederationState(walk.federation), told)


def refused(walk: SimulatedFederation, events: Iterable[LedgerEvent] | None, reason: str) -> None:
    """Assert that no contract can have told these events."""
    with pytest.raises(VerificationError, match=reason):
        replay(walk, events)


def _retold(walk: SimulatedFederation, events: Iterable[LedgerEvent]) -> list[LedgerEvent]:
    """Return the events with the transcripts that follow, certificates signed again by the same members."""
    told, t = [], b""
    for event in events:
        if isinstance(event, Genesis):
            t = event.transcript
        elif isinstance(event, RoundEvent):
            before, t = event, transition_of(event).after(t)
            event = replace(event, transcript=t)
            if isinstance(event, Certified) and event != before:
                event = replace(event, signatures=tuple(_again(walk, before, event)))
        told.append(event)
    return told


def _again(walk: SimulatedFederation, before: Certified, after: Certified) -> Iterable[bytes]:
    old = certificate_digest(walk.federation, before.round, before.transcript)
    new = certificate_digest(walk.federation, after.round, after.transcript)
    for signature in before.signatures:
        yield sign_digest(walk.keyring[recover_address(old, signature)], new)
