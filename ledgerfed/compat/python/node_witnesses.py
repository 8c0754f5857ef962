"""The released methods by which a program tells `Witnesses` which epochs to believe.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from typing import Any

from ledgerfed.compat.python.calls import amends
from ledgerfed.membership.federation_file import Validators
from ledgerfed.node.rounds.witnesses import Witnesses
from ledgerfed.protocol.quorum import handing_over
from ledgerfed.protocol.replay.epochs import Epoch


@amends(Witnesses)
class _Witnesses:
    def remember(self: Any) -> None:
        """Write to the journal that the epoch in force is confirmed."""
        self.handovers.remember(self._chain.view, self._chain.view.epoch)

    def follow_handovers(self: Any, signers: Callable[[Epoch], Collection[int]]) -> None:
        """Confirm epochs, oldest first, while enough of the validators before them are their `signers`."""
        view = self._chain.view
        for epoch in view.epochs[self.last_confirmed().number + 1 :]:
            if not handing_over(view.epochs[epoch.number - 1].committee).is_met(signers(epoch)):
                return
            self.handovers.remember(view, epoch)

    def trust(self: Any, validators: Validators) -> None:
        """Count a committee as one that a federation file names."""
        self.handovers.named |= {validators}
