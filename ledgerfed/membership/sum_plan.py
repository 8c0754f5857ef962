"""The founder's settings and the default configuration of a federation on the scheme `sum`."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final, Self

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.defaults import EARNED, GATES, PRECISION_SCALE, PRIOR, THETA_SCALE, WINDOWS
from ledgerfed.membership.secure_defaults import HOLDERS
from ledgerfed.membership.secure_settings import OF_RISK, SecureSettings
from ledgerfed.membership.settings import MOST_FOUNDERS, Settings
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.task import TaskId
from ledgerfed.protocol.totals import MAX_ENTRY_BYTES, DeclaredSize
from ledgerfed.protocol.update import Exchange
from ledgerfed.protocol.versions import RULES

_UNUSED: Final = ("min_members", "min_cases", *OF_RISK)
"""The settings of secure sums that mean nothing where every sum has all rows of all members."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SumSettings(Settings):
    """The settings of a task on the scheme `sum`; a subclass gives the `basis`."""

    def basis(self) -> bytes:
        """Return the plan as canonical JSON, such as `FixedPlan(...).to_bytes()`."""
        raise NotImplementedError(f"{type(self).__name__} must define `basis`")

    def configuration(self, members: int, block_seconds: float) -> FederationConfig:
        """Return the configuration with sizes of 1, which the founding replaces by the members' own."""
        config = sum_configuration(
            name=self.name,
            basis=self.basis(),
            task=TaskId(self.task_name(), self.VERSION),
            stakes=(DeclaredSize(1),) * members,
            hidden=self.privacy is not None,
            holders=None if self.privacy is None else self.privacy.holders,
        )
        return self.applied(config, block_seconds)

    def require_terms(self) -> None:
        Settings.require_terms(self)
        for name in _UNUSED:
            if getattr(self.privacy, name, None) is not None:
                raise InvalidValueError(
                    f"the task {self.task_name()!r} sums all rows of all members exactly, and has no use for "
                    f"{name}; remove it"
                )

    def in_force(self, config: FederationConfig, members: int) -> Self:
        if config.privacy is None:
            return self.when_open(members)
        privacy = SecureSettings(holders=None if config.is_unanimous else len(config.committee))
        return replace(self, privacy=privacy, members=min(members, MOST_FOUNDERS))


def sum_configuration(
    *,
    name: str,
    basis: bytes,
    task: TaskId,
    stakes: Sequence[DeclaredSize],
    hidden: bool,
    holders: int | None = None,
) -> FederationConfig:
    """Return the configuration in which members with these `stakes`, by index, answer the plan `basis`.

    The first `holders` members are the committee; by default up to seven.
    Raises:
        InvalidValueError: the plan is malformed, or the members are too few.
    """
    return FederationConfig(
        name=name,
        basis=basis,
        width=2,
        depth=max(1, (len(stakes) - 1).bit_length()),
        committee=tuple(range(holders or min(len(stakes), HOLDERS))),
        min_updates=sum(stake.size > 0 for stake in stakes),
        windows=WINDOWS,
        gates=replace(GATES, max_payload_bytes=MAX_ENTRY_BYTES, stale_rounds=0, copy_memory=1),
        genesis_reputation=Reputation(EARNED, EARNED),
        prior=PRIOR,
        theta_scale=THETA_SCALE,
        precision_scale=PRECISION_SCALE,
        aggregation=Aggregation(hostile=0),
        exchange=Exchange.SUM,
        privacy=SecureSum(min_cases=1) if hidden else None,
        rules=RULES.version,
        task=task,
        roster=tuple(stakes),
    )
