"""The terms of a federation: those of its rules that limit what a member discloses.

An epoch can change some of them, and the contract cannot tell which way. So each member compares them with
the terms that it has accepted (`membership.consent`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any, Final

from ledgerfed.membership.disclosure import disclosure_for
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.noise import Noise

_FLOORS: Final = {
    "min_series": "the least number of series behind an update (min_series)",
    "min_events": "the least number of events behind an update (min_events)",
    "min_units": "the least number of subjects behind an update (min_units)",
    "min_cases": "the least number of cases behind a hidden update (min_cases)",
    "min_members": "the least number of members in a sum (min_members)",
    "readers": "the number of holders who together can read every update",
    "min_cell": "the least count in a cell of a table (min_cell)",
    "rows_per_column": "the least number of rows for each term of a model (rows_per_column)",
}
"""The terms that disclose more when they fall."""
_LATER: Final = ("min_cell", "rows_per_column")
"""The terms that are written only when set, so that the others' files and the ids of offers stay."""


@dataclass(frozen=True, slots=True)
class MemberTerms(Record):
    """What a configuration promises a member; 0 or None where its scheme or privacy mode has no such term.

    Any `readers` others together can read a hidden update. `noise` is that of differential privacy.
    Neighbours see the member's model `gossip_steps` times a round.
    """

    min_series: int = 0
    min_events: int = 0
    min_units: int = 0
    min_cases: int = 0
    min_members: int = 0
    readers: int = 0
    noise: Noise | None = None
    gossip_steps: int = 0
    min_cell: int = 0
    rows_per_column: int = 0

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return {key: value for key, value in Record.document(self).items() if value or key not in _LATER}

    @classmethod
    def from_document(cls, document: object) -> MemberTerms:
        """Read the JSON object; InvalidValueError: it is malformed."""
        return cls.completed(dict.fromkeys(_LATER, 0) | document if isinstance(document, dict) else document)

    @classmethod
    def of(cls, config: FederationConfig) -> MemberTerms:
        """Return the terms of a configuration."""
        found: dict[str, Any] = dict(disclosure_for(config).terms(config))
        if config.privacy is not None:
            found |= {"min_cases": config.privacy.min_cases, "noise": config.privacy.noise}
            found |= {"min_members": config.min_updates, "readers": config.readers}
        return cls(**found)

    def stricter(self, other: MemberTerms) -> MemberTerms:
        """Return, term by term, the one of the two that discloses less."""
        return self._combined(other, safeguard=max, exposure=min)

    def laxer(self, other: MemberTerms) -> MemberTerms:
        """Return, term by term, the one of the two that discloses more."""
        return self._combined(other, safeguard=min, exposure=max)

    def in_words(self) -> Iterator[str]:
        """Yield each term that is set."""
        for name, words in _FLOORS.items():
            if value := getattr(self, name):
                yield f"{words} is {value}"
        if self.noise is not None:
            yield f"epsilon is {self.noise.epsilon}, and delta {self.noise.delta}"
        if self.gossip_steps:
            yield f"neighbours see this member's model {self.gossip_steps} times a round (gossip_steps)"

    def _combined(
        self, other: MemberTerms, *, safeguard: Callable[..., Any], exposure: Callable[..., Any]
    ) -> MemberTerms:
        return MemberTerms(
            **{name: safeguard(getattr(self, name), getattr(other, name)) for name in _FLOORS},
            noise=safeguard(self.noise, other.noise, key=_scale),
            gossip_steps=exposure(self.gossip_steps, other.gossip_steps),
        )


def weakened(accepted: MemberTerms, now: MemberTerms) -> tuple[str, ...]:
    """Return in words each way in which `now` discloses more than `accepted`; none if it does not."""
    if accepted.readers and not now.readers:
        return ("updates are no longer hidden by secure aggregation",)
    found = [
        f"{words} falls from {getattr(accepted, name)} to {getattr(now, name)}"
        for name, words in _FLOORS.items()
        if getattr(now, name) < getattr(accepted, name)
    ]
    if accepted.noise is not None and _scale(now.noise) < accepted.noise.scale:
        found.append(_less_noise(accepted.noise, now.noise))
    if now.gossip_steps > accepted.gossip_steps:
        found.append(
            "the number of times a round that neighbours see this member's model (gossip_steps) rises from "
            f"{accepted.gossip_steps} to {now.gossip_steps}"
        )
    return tuple(found)


def _scale(noise: Noise | None) -> int:
    return 0 if noise is None else noise.scale


def _less_noise(accepted: Noise, now: Noise | None) -> str:
    before = f"epsilon {accepted.epsilon} and delta {accepted.delta}"
    if now is None:
        return f"sums no longer get the noise of {before}"
    after = f"epsilon {now.epsilon} and delta {now.delta}"
    return f"the noise of sums falls from that of {before} to that of {after}"
