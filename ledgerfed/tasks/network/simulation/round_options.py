"""How the rounds of a simulated network federation go, as its caller chose."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.node.simulation.loop import NAME
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.protocol.versions import RULES_10
from ledgerfed.tasks.network.defaults import network_config
from ledgerfed.tasks.network.simulation.sizes import Sizes, checked_sizes
from ledgerfed.transport.links import Links


@dataclass(frozen=True, slots=True)
class RoundOptions:
    """The `plan` that the members agree on, the `links` along which they gossip, and their `sizes`."""

    plan: NetworkPlan
    links: Links
    sizes: Sizes = None

    @classmethod
    def chosen(cls, *, topology: str, degree: int, sizes: object = None, **plan: object) -> RoundOptions:
        """Return what these arguments of `simulate_network` ask for; InvalidValueError: one is wrong."""
        links = Links(topology, degree)
        return cls(NetworkPlan.written(plan), links, checked_sizes(sizes))

    def configuration(self, basis: NetworkBasis, members: int) -> FederationConfig:
        """Return a founder's default configuration with the plan; InvalidValueError: they do not fit."""
        return self.plan.applied(network_config(NAME, basis, members, rules=RULES_10.version))


USUAL_ROUNDS: Final = RoundOptions(NetworkPlan(), Links())
