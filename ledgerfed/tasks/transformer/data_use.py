"""What the built-in Transformer reads at a site: the files of forecasts, or those of risks."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.data.regression import Basis
from ledgerfed.membership.data_use import DataUse, Patients, Read
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.site import Site
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import read_network_basis
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.task import RISK
from ledgerfed.tasks.forecast import data_use as of_forecasts
from ledgerfed.tasks.products import inputs_of
from ledgerfed.tasks.risk import data_use as of_risks
from ledgerfed.tasks.transformer.model.forecast_plan import read_plan
from ledgerfed.tasks.transformer.model.risk_inputs import RiskNetwork


def data_use(config: FederationConfig, of_network: DataUse) -> DataUse:
    """Return the use of any network, with what this one reads and predicts."""
    linear = _linear(config)
    reads: tuple[Read, ...]
    if isinstance(linear, RiskBasis):
        reads, predicted = of_risks.reads(linear), of_risks.risk_in_words(linear)
    else:
        reads, predicted = of_forecasts.reads(linear), f"later values of {linear.target!r}"
    return replace(of_network, reads=reads, results=(f"{of_network.results[0]}, which predicts {predicted}",))


def wanted_columns(config: FederationConfig) -> tuple[WantedColumn, ...]:
    """Return the columns of a risk; a forecast has none, as with the linear model."""
    linear = _linear(config)
    return of_risks.wanted_columns(linear) if isinstance(linear, RiskBasis) else ()


def patients(site: Site, config: FederationConfig) -> Patients:
    """Return the patients or series of a member's files."""
    linear = _linear(config)
    return (
        of_risks.patients(site, linear)
        if isinstance(linear, RiskBasis)
        else of_forecasts.patients(site, linear)
    )


def _linear(config: FederationConfig) -> RiskBasis | Basis:
    builtin = read_network_basis(config.basis).builtin or ""
    return RiskNetwork.from_text(builtin).linear if inputs_of(builtin) == RISK else read_plan(builtin).basis
