"""How the rounds of a simulated network federation go, as its caller chose."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import some_of
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.node.simulation.loop import NAME
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import NetworkBasis, Training
from ledgerfed.tasks.network.defaults import network_config
from ledgerfed.tasks.network.simulation.sizes import Sizes, checked_sizes
from ledgerfed.transport.links import Links


@dataclass(frozen=True, slots=True)
class RoundOptions:
    """The `plan` that the members agree on, the `links` of their gossip, their `sizes`, and the `exempt`."""

    plan: NetworkPlan
    links: Links
    sizes: Sizes = None
    exempt: tuple[str, ...] = ()

    @classmethod
    def chosen(
        cls, *, topology: str, degree: int, sizes: object = None, exempt: object = (), **plan: object
    ) -> RoundOptions:
        """Return what these arguments of `simulate_network` ask for; InvalidValueError: one is wrong."""
        links = Links(topology, degree)
        if isinstance(exempt, str) or not isinstance(exempt, Iterable):
            raise InvalidValueError(f'exempt is a list of members, such as ["north"]; got {exempt!r:.80}')
        return cls(NetworkPlan.written(plan), links, checked_sizes(sizes), tuple(map(str, exempt)))

    def configuration(self, basis: NetworkBasis, members: int, names: Sequence[str] = ()) -> FederationConfig:
        """Return a founder's default configuration with the plan, for members with these `names`.

        Raises:
            InvalidValueError: the plan does not fit, or an exempt member has none of the names.
        """
        for name in self.exempt:
            if name not in names:
                raise InvalidValueError(
                    f"exempt names {name!r:.80}, which is no member that trains; name any of {some_of(names)}"
                )
        training = Training(exempt=tuple(index for index, name in enumerate(names) if name in self.exempt))
        usual = network_config(NAME, basis, members, training=training)
        return self.plan.for_founding(has_refitted_loss=basis.builtin is not None).applied(usual)
