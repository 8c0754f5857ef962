"""What a scheme says of a secure sum: the bounds of an update, and what follows from the opened total."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import Block
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.sums import Sums
from ledgerfed.released import keep_released


@dataclass(frozen=True, slots=True)
class BatchStart:
    """What the certified rounds have left when a batch begins."""

    config: FederationConfig
    base: GlobalModel
    sums: Sums
    fit: Fit | None = None

    @classmethod
    def of(cls, config: FederationConfig, base: GlobalModel, last: Manifest | None) -> BatchStart:
        """Return the standing after the `last` certified round, None if there is none."""
        if last is None:
            return cls(config, base, Sums())
        return cls(config, base, last.sums or Sums(), last.fit)

    @property
    def privacy(self) -> SecureSum:
        """The federation's terms; InvalidValueError: its updates are open."""
        if self.config.privacy is None:
            raise InvalidValueError(f"the updates of {self.config.name!r} are open; they make no secure sum")
        return self.config.privacy


@dataclass(frozen=True, slots=True)
class OpenedTotal:
    """The `total` of so many `members`' updates; `cases` and `votes` are what each one declares in public.

    Each update lies within the bounds. Nothing else is known of it, nor of the declared numbers.
    """

    total: tuple[int, ...]
    members: int
    cases: tuple[int, ...]
    votes: tuple[tuple[int, ...], ...]


@dataclass(frozen=True, slots=True)
class BatchResult:
    """The next model, and what the next batch begins with: the fields of `Sums` and of a manifest."""

    model: GlobalModel
    totals: tuple[int, ...] = ()
    state: tuple[int, ...] = ()
    fit: Fit | None = None


@dataclass(frozen=True, slots=True)
class SumRules:
    """`advance` never raises, whatever the bounded updates were: their values cannot be summed again.

    With a fixed roster, `own_blocks` returns the bounds of one member, from its index and votes, and raises
    InvalidValueError for votes that the sum does not take. They have the sizes of `blocks`, and other radii.
    If nothing is asked, `advance` raises RoundAbortedError.
    """

    blocks: Callable[[BatchStart], tuple[Block, ...]]
    advance: Callable[[BatchStart, OpenedTotal], BatchResult]
    own_blocks: Callable[[BatchStart, int, tuple[int, ...]], tuple[Block, ...]] | None = None


keep_released(__name__)
