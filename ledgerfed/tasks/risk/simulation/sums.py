"""Runs a risk federation's secure sums until every batch is in, in memory or on a chain."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from pathlib import Path

from ledgerfed.consensus.newton.sums import KEPT, batches_in, plan_of, usual_size
from ledgerfed.consensus.newton.totals import totals_are_due
from ledgerfed.errors import FitError, InvalidValueError, RoundAbortedError
from ledgerfed.membership.secure_settings import SecureSettings, require_mode
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.risk_basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.risk.cohort import Cohort
from ledgerfed.risk.noise import noise_terms
from ledgerfed.simulation.sum_run import SumRun
from ledgerfed.tasks.risk.defaults import risk_configuration, risk_privacy
from ledgerfed.tasks.risk.noise_defaults import with_noise
from ledgerfed.tasks.risk.simulation.rounds import NAME, Given, RiskRounds, on_ledger
from ledgerfed.tasks.risk.sum_defaults import with_risk_sums
from ledgerfed.training.sum_task import SumTask


@dataclass(frozen=True, slots=True)
class Hidden:
    """The choice of secure sums, with or without the `noise` of differential privacy."""

    noise: Noise | None = None

    @classmethod
    def chosen(cls, privacy: str | None, epsilon: float | None, delta: float | None) -> Hidden | None:
        """Return what a caller's arguments ask for, None for open updates; InvalidValueError: they clash."""
        mode = None if privacy is None else require_mode(privacy)
        if epsilon is not None and mode == OPEN:
            raise InvalidValueError(f'epsilon needs privacy "{SECURE_SUM}", got "{OPEN}"; leave one out')
        if epsilon is not None:
            return cls(noise_terms(epsilon, delta))
        if delta is not None:
            raise InvalidValueError(f"delta is {delta!r}, but there is no epsilon; give both or neither")
        return cls() if mode == SECURE_SUM else None

    def configuration(self, basis: RiskBasis, cohorts: Mapping[str, Cohort]) -> FederationConfig:
        """Return a founder's default configuration, with bounds that are made for the `usual_size`."""
        units = [cohort.units for cohort in cohorts.values()]
        config = risk_configuration(NAME, basis, len(cohorts))
        events = sum(min(cohort.events, len(cohort) - cohort.events) for cohort in cohorts.values())
        usual = risk_privacy(basis, usual_size(map(len, cohorts.values())), usual_size(units), events=events)
        if self.noise is None:
            return with_risk_sums(config, SecureSettings(), usual, units)
        return with_noise(SecureSettings().applied(config, usual), self.noise, len(cohorts))


def play_sums(
    config: FederationConfig,
    tasks: Mapping[str, SumTask],
    on_progress: Callable[[str], None],
    workspace: Path | None = None,
) -> RiskRounds:
    """Return the result of the sums among members by name; with a `workspace`, on a chain in it.

    Raises:
        FitError: no sum gives a model.
        ConfigurationError: the workspace is not empty.
    """
    # Nodes wait for ever for a batch that too few have, so a run in memory first counts the sums.
    found = _in_memory(config, tasks, on_progress if workspace is None else lambda _: None)
    if workspace is None:
        return found
    with on_ledger(workspace, config, tasks) as federation:
        for number in range(1, len(found.decided) + 1):
            federation.run(number)
            on_progress(f"round {number} is over")
        decided, model = tuple(federation.agents[0].manifests()), federation.agents[0].base_model()
    if len(decided) < len(found.decided) or decided[-1].fit is None:
        raise FitError(f"the nodes certified {len(decided)} of {len(found.decided)} sums in {workspace}")
    return RiskRounds(model, decided[-1].fit, decided, found.notes, found.sat_out, given=found.given)


def _in_memory(
    config: FederationConfig, tasks: Mapping[str, SumTask], on_progress: Callable[[str], None]
) -> RiskRounds:
    run, decided, notes = SumRun(config, [*tasks.values()]), list[Manifest](), list[str]()
    given: dict[int, list[Given]] = {}
    while not (run.last and run.last.fit and run.last.fit.converged):
        outcome = run.play()
        on_progress(f"round {run.round} is over")
        if isinstance(outcome, RoundAbortedError):
            notes.append(f"round {run.round} was not certified: {outcome}")
            break
        decided.append(outcome.manifest())
        given = _with_sum(given, run)
    if run.last is None or run.last.fit is None:
        first = run.sat_out[-1]
        raise FitError(f"{notes[0]}; {[*tasks][first.index]!r} sat out: {first.why}")
    # a small member that has given all its batches lacks nothing
    trained = {index for one in decided if one.fit and one.sums for index in one.sums.roster}
    sat_out = tuple(one for one in run.sat_out if one.index not in trained)
    models = tuple(run.models[1:])
    return RiskRounds(
        run.models[-1], run.last.fit, tuple(decided), tuple(notes), sat_out, models, given=given
    )


def _with_sum(given: Mapping[int, list[Given]], run: SumRun) -> dict[int, list[Given]]:
    """Return what the members have given, with the newest sum of a run."""
    before = run.sums[-1][0]
    for_units = totals_are_due(before)
    plan = None if for_units or before.privacy.noise else plan_of(before)
    kept = KEPT / ONE if plan and batches_in(before) == 1 else 1.0
    found = {index: [replace(one, kept=one.kept * kept) for one in own] for index, own in given.items()}
    for index, summand in run.summands.items():
        weight = plan.weight_of(summand.values, 1) / ONE if plan else None
        found.setdefault(index, []).append(Given(summand.cases, weight, for_units=for_units))
    return found
