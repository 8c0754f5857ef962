"""What a monitor watches, in the text format of Prometheus."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from shutil import disk_usage

from fastapi import APIRouter, Request
from fastapi.responses import PlainTextResponse, Response
from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.metrics_core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from ledgerfed.node.runtime.health.concerns import MEMBERS_SIT_OUT, ROUNDS_ABORT, TITLES, Concern
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.node.runtime.health.turnout import failed_rounds
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.chain_log import canonical_block
from ledgerfed.store.names import read_names
from ledgerfed.store.reading import count_rounds, read_rounds
from ledgerfed.transport.peers_note import read_note, silence
from ledgerfed_api.access import may_read
from ledgerfed_api.client_gauges import ClientGauges
from ledgerfed_api.condition import OF_STUDIES, concerns_of
from ledgerfed_api.routes.parameters import DeskOf, StudiesOf
from ledgerfed_api.site.study_metrics import StudyMetrics
from ledgerfed_api.view import Desk, View

router = APIRouter(tags=["operation"])
Balances = Callable[[Sequence[bytes]], Sequence[int]]
"""Returns what each address owns, in wei; nothing where gas is free."""
_FORMAT = "text/plain; version=1.0.0; charset=utf-8"


@router.get("/metrics", response_class=PlainTextResponse, summary="Metrics in the text format of Prometheus")
def get_metrics(request: Request, desk: DeskOf, studies: StudiesOf) -> Response:
    """How each federation stands; docs/deployment/alerts.yaml says when that should wake somebody."""
    registry = CollectorRegistry(auto_describe=False)
    concerns = concerns_of(desk)
    balances, is_told = request.app.state.balances, may_read(request, desk.settings.workspace)
    registry.register(_Federations(desk, balances, is_told=is_told))
    registry.register(_Concerns(desk, concerns, is_told=is_told))
    registry.register(_Machine(desk.settings.workspace))
    registry.register(StudyMetrics(studies, request))
    registry.register(ClientGauges(desk.settings.workspace, request))
    return Response(generate_latest(registry), media_type=_FORMAT, headers={"Cache-Control": "no-store"})


class _Federations(Collector):
    """Reads the index anew for every request; verdicts and names are for those who may be told."""

    def __init__(self, desk: Desk, balances: Balances | None, *, is_told: bool) -> None:
        self._desk, self._balances, self._is_told = desk, balances, is_told

    def collect(self) -> Iterator[Metric]:
        """Yield one family of values for each thing to watch, with a value for each federation."""
        families: dict[str, GaugeMetricFamily] = {}
        with self._desk.store.database.read() as connection:
            for record in self._desk.served(connection):
                view = self._desk.view(connection, record)
                federation = to_hex(record.federation.contract)
                if not self._is_told:
                    view = replace(view, names=())
                values = _values(view, is_failing=self._desk.trouble() is not None)
                for name, help_text, labels, value in (*values, *_accounts(view, self._balances)):
                    if name == "updates" and not self._is_told:
                        continue
                    family = families.setdefault(
                        name,
                        GaugeMetricFamily(f"ledgerfed_{name}", help_text, labels=["federation", *labels]),
                    )
                    family.add_metric([federation, *labels.values()], value)
        yield from families.values()


class _Concerns(Collector):
    """What holds the federation up, and when its chain last answered; names are for those who may be told."""

    def __init__(self, desk: Desk, concerns: Sequence[Concern], *, is_told: bool) -> None:
        self._desk, self._kinds, self._is_told = (
            desk,
            {concern.kind: concern for concern in concerns},
            is_told,
        )

    def collect(self) -> Iterator[Metric]:
        """Yield 1 or 0 for each kind of concern, and the times of the chain."""
        for kind, title in TITLES.items():
            if kind in OF_STUDIES:  # `StudyMetrics` has these names, with a value for each study
                continue
            name = f"ledgerfed_{kind.replace('-', '_')}"
            yield GaugeMetricFamily(name, f"1 while this holds: {title}", float(kind in self._kinds))
        failed = len(self._kinds[ROUNDS_ABORT].rounds) if ROUNDS_ABORT in self._kinds else 0
        yield GaugeMetricFamily("ledgerfed_rounds_failed", "Rounds that the check rounds-abort names", failed)
        if self._is_told:
            yield self._members()
        if (seen := self._desk.chain()) is not None:
            for name, help_text, value in (
                ("last_look_timestamp_seconds", "When the chain last answered; 0: never", seen.looked or 0),
                ("last_block_timestamp_seconds", "When its newest block was first seen", seen.moved),
                ("patience_seconds", "After so long without a block the chain is away", seen.patience),
            ):
                yield GaugeMetricFamily(f"ledgerfed_chain_{name}", help_text, value)

    def _members(self) -> Metric:
        out = self._kinds[MEMBERS_SIT_OUT].members if MEMBERS_SIT_OUT in self._kinds else ()
        family = GaugeMetricFamily(
            "ledgerfed_member_sits_out", "1 while it sends no update", labels=["member"]
        )
        for member in dict.fromkeys((*read_names(self._desk.settings.workspace), *out)):
            family.add_metric([member], float(member in out))
        return family


class _Machine(Collector):
    """Looks at the disk, and at what the node of this directory has noted down of the others."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory

    def collect(self) -> Iterator[Metric]:
        """Yield one value for each thing to watch."""
        free = disk_usage(self._directory).free
        yield GaugeMetricFamily("ledgerfed_disk_free_bytes", "Room where the index and documents are", free)
        try:
            age, note = read_note(self._directory)
            silent = sum(silence(peer, age) is not None for peer in note["peers"])
        except OSError, ValueError, KeyError, TypeError:  # no node runs here
            return
        yield GaugeMetricFamily("ledgerfed_node_silent_seconds", "Since the node here was last seen", age)
        yield GaugeMetricFamily("ledgerfed_members_silent", "Members that the node does not hear", silent)


def _accounts(view: View, balances: Balances | None) -> Iterator[tuple[str, str, dict[str, str], float]]:
    """Yield what members of the committee can pay transactions with, unless gas is free."""
    if balances is None or view.reached is None or view.reached.trouble:
        return
    seated = view.state.committee
    for node, wei in zip(seated, balances([view.state.members[n] for n in seated]), strict=False):
        labels = {"member": view.name(node) or str(node)}
        yield "account_wei", "What a member of the committee can pay transactions with", labels, wei


def _values(view: View, *, is_failing: bool) -> Iterator[tuple[str, str, dict[str, str], float]]:
    """Yield name, meaning, labels and value of all that there is to watch about a federation."""
    reached = view.reached
    if reached is None:
        return
    is_failing |= bool(reached.trouble)
    yield "index_stands_still", "1 while the chain's events cannot be read", {}, float(is_failing)
    yield "blocks_behind", "Blocks of the chain that are not read yet", {}, reached.head - reached.number
    yield "rounds", "Rounds so far, with the one under way", {}, count_rounds(view.connection, view.id)[2]
    yield "breaches", "Proven breaches of the protocol", {}, len(view.state.disputes)
    standing = LedgerSummary.of(view.state)
    given_up = 0 if standing is None else len(failed_rounds(standing))
    yield "rounds_given_up_in_a_row", "Rounds given up since the last global model", {}, given_up
    newest = read_rounds(view.connection, view.id, after=None, limit=1, phase=int(Phase.CERTIFIED))
    if not newest or not (last := newest[0]).ended_block:
        return
    block = canonical_block(view.connection, view.id, last.ended_block)
    if block is not None:
        yield "last_model_timestamp_seconds", "When the newest global model came", {}, block.timestamp
    verdicts = Counter(verdict.reason for verdict in view.verdicts(last))
    for reason in Reason:
        labels = {"verdict": reason.name.lower()}
        yield "updates", "Updates in the round of the newest global model", labels, verdicts[reason]
