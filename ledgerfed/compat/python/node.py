"""A node that is given its rows once, as a `bench`, and the ports that a release asked of a program."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Any

from ledgerfed.compat.notes import warn
from ledgerfed.compat.python.calls import amends, besides
from ledgerfed.compat.python.node_context import keep_context
from ledgerfed.errors import LedgerFedError
from ledgerfed.exchange import Design
from ledgerfed.forecasting.training.local import PreparedSeries, Reading
from ledgerfed.forecasting.training.update import TrainingContext, UpdateMaker, honest_update
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.models import Family
from ledgerfed.node.agent import NodeAgent
from ledgerfed.node.archive import Archive
from ledgerfed.node.context import Ports
from ledgerfed.node.reporting import Progress
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.replay import FederationState
from ledgerfed.series.arrays import Floats


def forecast(design_rows: Design, theta: Floats) -> Floats:
    """Return one-step forecasts of the rows that count, float64 [n], in the node's standardised units."""
    return design_rows.X[design_rows.rows] @ theta


class _Port:
    """A program's own port, with what nodes have come to ask of a port since the release."""

    def __init__(self, port: object) -> None:
        self._port = port

    def __getattr__(self, name: str) -> Any:
        return getattr(self._port, name)


class _Transport(_Port):
    has_twin = False

    def __init__(self, port: object, members: Callable[[], int]) -> None:
        super().__init__(port)
        self._members = members

    def has_unread(self, _sender: int, _receiver: int) -> bool:
        return False

    def request_all(self, protocol: str, data: bytes, sender: int) -> Iterator[tuple[int, bytes]]:
        for peer in (peer for peer in range(self._members()) if peer != sender):
            with suppress(LedgerFedError):  # a peer that does not answer is left out, as in every transport
                if answer := self.request(peer, protocol, data, sender):
                    yield peer, answer


class _Journal(_Port):
    def restored(self, _round_number: int) -> None:
        """Return None: only the store's journal is restored from backups."""


def _completed(ports: Ports, members: Callable[[], int]) -> Ports:
    added: dict[str, Any] = {}
    if not hasattr(ports.transport, "request_all"):
        added["transport"] = _Transport(ports.transport, members)
    if not hasattr(ports.journal, "restored"):
        added["journal"] = _Journal(ports.journal)
    return replace(ports, **added)


def _has_bench(*args: Any, **named: Any) -> bool:
    return "bench" in named or (len(args) > 4 and isinstance(args[4], PreparedSeries))


@amends(NodeAgent)
class _Agent:
    @besides(
        NodeAgent.__init__, "NodeAgent(bench)", "rows=lambda: Reading((bench,)) with news_rows=0", _has_bench
    )
    def __init__(
        self: Any,
        config: FederationConfig,
        index: int,
        ports: Ports,
        bench: PreparedSeries,
        family: Family,
        deployed_in: int,
        make_update: UpdateMaker = honest_update,
        on_progress: Callable[[Progress], None] = lambda _: None,
    ) -> None:
        reading, ports = Reading((bench,)), _completed(ports, lambda: len(self.view.members))
        parts = (family, deployed_in, make_update, on_progress)
        # A bench never gets new rows, and its node took part in every round.
        NodeAgent.__init__(self, config, index, ports, lambda: reading, *parts, news_rows=0)


@amends(TrainingContext)
class _Context:
    @besides(TrainingContext.__init__, "TrainingContext(bench=)", "prepared=", lambda *_, **n: "bench" in n)
    def __init__(self: Any, bench: PreparedSeries, **others: Any) -> None:
        TrainingContext.__init__(self, **{**others, "prepared": bench})  # `replace` gives both

    @property
    def bench(self: Any) -> Any:
        """The released name of `prepared`."""
        warn("TrainingContext.bench", "prepared")
        return self.prepared


@amends(Archive)
class _Archive:
    def drift_declared(self: Any, view: FederationState) -> bool:
        """Return whether the last certified round declared a drift of the federation."""
        return bool(view.certified and self.manifest(view.certified[-1].manifest).drift.declared)


@amends(FederationFile)
class _File:
    @property
    def genesis(self: Any) -> Any:
        """The released name of `genesis_transcript`."""
        warn("FederationFile.genesis", "genesis_transcript")
        return self.genesis_transcript


keep_context()

Workbench = PreparedSeries
"""What `ledgerfed.node.walk` called a prepared series."""
