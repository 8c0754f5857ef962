"""Chooses a member's task in a risk federation that opens only sums."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.secure.descent_task import DescentSums
from ledgerfed.tasks.risk.model.secure.fit_patients import COUNTERS
from ledgerfed.tasks.risk.model.secure.noise_task import PATIENT, NoisySums
from ledgerfed.tasks.risk.model.secure.sum_task import RiskSums


def sums_of(
    config: FederationConfig, read: Callable[[], Cohort], secret: bytes
) -> RiskSums | NoisySums | DescentSums:
    """Return the task for the cohort that `read` returns in the founding units; with noise, if agreed."""
    basis = read_risk_basis(config.basis)
    if config.has_descent:
        return DescentSums(read, basis, secret)
    if _has_noise(config):
        return NoisySums(read, basis, secret)
    return RiskSums(read, basis, secret)


def spent_ids(config: FederationConfig, subjects: Iterable[str]) -> list[str]:
    """Return the ids among the `Span.subject`s that a batch has spent, without its counters and slices."""
    if _has_noise(config):
        return [subject.removeprefix(PATIENT) for subject in subjects if subject.startswith(PATIENT)]
    return [subject for subject in subjects if subject not in COUNTERS]


def _has_noise(config: FederationConfig) -> bool:
    return config.privacy is not None and config.privacy.noise is not None
