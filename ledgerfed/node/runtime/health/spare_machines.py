"""How many machines may fail now in a consortium whose members run the validators, and what is missing.

A machine takes its member's validator, port and vote with it. So the answer is the smaller of what the chain
and the committee can spare. A validator counts only while this node reads a sound chain from it, so each that
counts also has a port through which members hear each other.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from ledgerfed.membership.federation_file import FederationFile, name_of
from ledgerfed.node.runtime.health.standing import LedgerSummary
from ledgerfed.protocol.quorum import FEWEST_TOLERANT, at_least, sealing_quorum
from ledgerfed.store.validator_sight import Health, ValidatorSight


@dataclass(frozen=True, slots=True)
class SpareMachines:
    """So many machines `may_fail`.

    Attributes:
        count: the chain's validators.
        running: those that are known to run.
        needed: so many must run for the chain to make blocks.
        missing: what keeps `may_fail` down, as clauses.
    """

    may_fail: int
    count: int
    running: int
    needed: int
    missing: tuple[str, ...]

    @property
    def words(self) -> str:
        """The sentence of `status`."""
        machines = {0: "No machine", 1: "1 machine"}.get(self.may_fail, f"{self.may_fail} machines")
        state = f"this node sees {self.running} of {self.count} validators, and the chain needs {self.needed}"
        return f"{machines} may fail now: {'; '.join((state, *self.missing))}."


def spare_machines(
    sight: ValidatorSight, file: FederationFile, standing: LedgerSummary | None, away: Collection[int]
) -> SpareMachines:
    """Return how many machines may fail; `away` are the members that the node does not hear."""
    chain, running = sealing_quorum(sight.validators), sight.running
    spare = chain.spare(running)
    missing = failing_validators(sight, file)
    if len(sight.validators) < FEWEST_TOLERANT:
        missing.append(f"it takes {FEWEST_TOLERANT} validators to lose one")

    if standing is not None:
        silent = [index for index in standing.committee if index in away]
        committee = at_least(standing.quorum, standing.committee)
        spare = min(spare, committee.without(silent).spare(standing.committee))
        missing += [f"{file.names[index]} is not heard" for index in silent if index < len(file.names)]
        if not committee.spare(standing.committee):
            missing.append("every member of the committee must sign")
    return SpareMachines(spare, len(sight.validators), len(running), chain.needed, tuple(missing))


def failing_validators(sight: ValidatorSight, file: FederationFile) -> list[str]:
    """Return a clause for each validator that is not sound, and one for those that nobody offers."""
    failing = [
        f"the validator of {name_of(file, member)} {health}"
        for member, health in sight.health.items()
        if health is not Health.SOUND
    ]
    if unoffered := len(sight.validators - {*sight.sealers.values()}):
        failing.append(f"no member's node offers {unoffered} of the validators")
    return failing
