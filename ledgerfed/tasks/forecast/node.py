"""The parts of a running node that forecasts, as `runtime.task.Task` asks for them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from ledgerfed.membership.studies.policy import states_family
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.task import Summands, TaskMaker
from ledgerfed.node.runtime.node_setup import member_data
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.member_record import continued
from ledgerfed.node.runtime.task import Recorder, Seat
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.tasks.forecast.learner import forecast_task
from ledgerfed.tasks.forecast.local_data import OwnRows
from ledgerfed.tasks.forecast.model.selection import named_family
from ledgerfed.tasks.forecast.own_table import OwnTable
from ledgerfed.tasks.forecast.refresh import ForecastRecord


@contextmanager
def learner(site: Site, config: FederationConfig) -> Iterator[TaskMaker]:
    """Yield what makes the member's open updates and scores from its table."""
    yield forecast_task(
        own_table(site, config),
        family=named_family(site.options["family"]),
        horizon=site.options["horizon"],
        news_rows=site.options["news_rows"],
        states_family=partial(states_family, site.home),
    )


def summands(site: Site, config: FederationConfig) -> Callable[[NodeContext], Summands]:
    """Return what cuts the member's table into batches for secure sums."""
    from ledgerfed.tasks.forecast.sums import forecast_summands

    table = own_table(site, config)
    family = named_family(site.options["family"])
    return lambda node: forecast_summands(OwnRows.of(node, table, family, site.options["horizon"]))


def recorder(site: Site, config: FederationConfig, seat: Seat) -> Recorder:
    """Return what renews the member's forecasts; it continues the record in the node's directory."""
    del config
    data = continued(site.home, member_data(site))
    return ForecastRecord(site.home, data, seat.names, seat.on_progress, site.tell)


def own_table(site: Site, config: FederationConfig) -> OwnTable:
    """Return the reader of the member's table and modalities."""
    return OwnTable(site.home, site.source, config.basis, site.modalities, site.tell)
