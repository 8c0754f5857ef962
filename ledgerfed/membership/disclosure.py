"""What an update discloses under each scheme. No task can change that, so no task is asked.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final

from ledgerfed.protocol.analysis_plan import AnalysisPlan
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network_basis import read_network_basis
from ledgerfed.protocol.risk_basis import read_risk_basis
from ledgerfed.protocol.update import Exchange


@dataclass(frozen=True, slots=True, kw_only=True)
class Disclosure:
    """`terms` returns the scheme's fields of `MemberTerms`, and `when_open` sentences on an open update.

    `cases` is what `min_cases` counts under secure sums.
    """

    terms: Callable[[FederationConfig], Mapping[str, int]]
    when_open: Callable[[FederationConfig], Iterable[str]] = lambda _: ()
    cases: str = "rows"


def _least_series(config: FederationConfig) -> dict[str, int]:
    return {"min_series": config.min_series}


def _least_events(config: FederationConfig) -> dict[str, int]:
    basis = read_risk_basis(config.basis)
    return {"min_events": basis.min_events, "min_units": basis.min_units}


def _gossip(config: FederationConfig) -> dict[str, int]:
    return {"gossip_steps": 0 if config.training is None else config.training.gossip_steps}


def _about_vectors(config: FederationConfig) -> Iterator[str]:
    if read_network_basis(config.basis).public is not None:
        yield (
            "it holds the member's predictions on the public data set and its number of examples. Your "
            "weights stay with you, but predictions can show whether an example was trained on"
        )
    else:
        yield (
            "it holds the change of the member's weights and its number of examples. Training examples can "
            "be reconstructed from such changes, above all with few examples and steps; no noise is added"
        )
    yield "validators publish how each update scores on their own data"
    if config.training is not None and config.training.gossip_steps:
        yield "neighbours also see the member's model after each gossip step, which no audit covers"


def _least_cells(config: FederationConfig) -> dict[str, int]:
    plan = config.plan
    if not isinstance(plan, AnalysisPlan):
        return {}
    return {"min_cell": plan.min_cell, "rows_per_column": plan.rows_per_column}


def _about_answers(config: FederationConfig) -> Iterator[str]:
    del config
    yield (
        "it holds the member's own counts and sums, however few rows stand behind them, so every site's own "
        "figures are public"
    )


DISCLOSURES: Final[Mapping[Exchange, Disclosure]] = {
    Exchange.INFORMATION: Disclosure(terms=_least_series),
    Exchange.PREDICTIONS: Disclosure(terms=_least_series),
    Exchange.NEWTON: Disclosure(terms=_least_events, cases="patients or machines"),
    Exchange.VECTOR: Disclosure(terms=_gossip, when_open=_about_vectors),
    Exchange.SUM: Disclosure(terms=_least_cells, when_open=_about_answers),
}
