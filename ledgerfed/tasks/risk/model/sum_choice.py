"""Chooses a member's task in a risk federation that opens only sums."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.descent_task import DescentSums
from ledgerfed.tasks.risk.model.fit_patients import COUNTERS
from ledgerfed.tasks.risk.model.noise_task import PATIENT, NoisySums
from ledgerfed.tasks.risk.model.sum_task import RiskSums


def sums_of(
    config: FederationConfig, read: Callable[[], Cohort], secret: bytes
) -> RiskSums | NoisySums | DescentSums:
    """Return the task for the cohort that `read` returns in the founding units; with noise, if agreed."""
    if config.has_descent:
        return DescentSums(read, read_risk_basis(config.basis), secret)
    kind = NoisySums if config.privacy and config.privacy.noise else RiskSums
    return kind(read, read_risk_basis(config.basis), secret)


def units_of(config: FederationConfig, subjects: Iterable[str]) -> list[str]:
    """Return the ids of the patients or machines among the subjects that a batch has spent."""
    if not (config.privacy and config.privacy.noise):
        return [subject for subject in subjects if subject not in COUNTERS]
    return [subject.removeprefix(PATIENT) for subject in subjects if subject.startswith(PATIENT)]
