"""Notes each certified round of a risk federation in the node's directory, and says how it went."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from ledgerfed.consensus.newton.totals import is_totals
from ledgerfed.node import NodeAgent, Progress
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.newton import Fit
from ledgerfed.protocol.score import ONE
from ledgerfed.runtime.progress import round_in_words
from ledgerfed.runtime.storage.member_record import MemberData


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
        for step, line in _lines(manifest, self._names()):
            self._tell(Progress(manifest.round, 0, step, line))

    def look(self, _agent: NodeAgent) -> None:
        """Do nothing between rounds."""


def _lines(manifest: Manifest, names: Mapping[int, str]) -> Iterator[tuple[str, str]]:
    """Yield what a round did: the name of each step, and its line."""
    together, *without = round_in_words(manifest, names)
    if is_totals(manifest):
        members = sum(verdict.admitted for verdict in manifest.verdicts)
        together = f"the totals of {members} members have set the shared units; the next sum gives a model"
    yield from (("round", line) for line in (together, *without))
    if (fit := manifest.fit) is not None:
        step = "converged" if fit.converged else "newton step"
        if manifest.sums is None:
            yield step, _in_words(fit)
        else:
            yield step, _sum_in_words(fit, manifest.sums.batch)


def _sum_in_words(fit: Fit, batch: int) -> str:
    if fit.converged:
        return f"with batch {batch}, the model has all planned sums; `ledgerfed predict` ranks your cases"
    moved = (fit.step / ONE) ** 0.5
    return f"the sum of batch {batch} moved the coefficients by {moved:.2g} standard errors; more are planned"


def _in_words(fit: Fit) -> str:
    behind = f"{fit.cases} cases with {fit.events} events"
    if fit.converged:
        return f"the model fits {behind}; `ledgerfed predict` ranks yours by risk"
    return (
        f"{behind}; the coefficients moved by {(fit.step / ONE) ** 0.5:.2g} standard errors, so rounds go on"
    )
