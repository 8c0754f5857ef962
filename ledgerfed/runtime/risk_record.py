"""Notes each certified round of a risk federation in the node's directory, and says how it went."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from ledgerfed.node import NodeAgent, Progress
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.runtime.member import MemberData
from ledgerfed.runtime.progress import round_in_words


@dataclass(eq=False)
class RiskRecord:
    """Keeps what `RiskMember` reads. Risks are computed when they are asked for, so nothing is renewed."""

    _directory: Path
    _data: MemberData
    _names: Callable[[], Mapping[int, str]]
    _tell: Callable[[Progress], None]

    def after_round(self, manifest: Manifest) -> None:
        """Make a certified round the last one; after a fork, later ones are forgotten."""
        earlier = {key: digest for key, digest in self._data.manifests.items() if int(key) < manifest.round}
        manifests = earlier | {str(manifest.round): to_hex(manifest.hash())}
        model = to_hex(manifest.model)
        self._data = replace(self._data, round=manifest.round, model=model, manifests=manifests)
        self._data.write(self._directory)
        for line in round_in_words(manifest, self._names()):
            self._tell(Progress(manifest.round, 0, "round", line))
        if manifest.fit is not None:
            step = "converged" if manifest.fit.converged else "newton step"
            self._tell(Progress(manifest.round, 0, step, _in_words(manifest.fit)))

    def look(self, _agent: NodeAgent) -> None:
        """Do nothing between rounds."""


def _in_words(fit: Fit) -> str:
    behind = f"{fit.cases} cases with {fit.events} events"
    if fit.converged:
        return f"the model fits {behind}; `ledgerfed predict` ranks yours by risk"
    return (
        f"{behind}; the coefficients moved by {(fit.step / ONE) ** 0.5:.2g} standard errors, so rounds go on"
    )
