"""A risk federation's secure sums, which go on until every batch is in, and what each member gave to them."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import accumulate
from pathlib import Path

from ledgerfed.consensus.newton.sizes import is_tiny
from ledgerfed.consensus.newton.sums import KEPT, batches_in, plan_of, usual_size
from ledgerfed.consensus.newton.totals import totals_are_due
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.membership.secure_defaults import fewest_summands
from ledgerfed.membership.secure_settings import SecureSettings, require_mode
from ledgerfed.node.simulation.loop import NAME, Until, announcing, play_task
from ledgerfed.node.simulation.record import PlayedRound, PlayedRounds
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.sum_task import SumTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.risk.defaults import risk_configuration, risk_privacy
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.secure.noise import noise_terms
from ledgerfed.tasks.risk.noise_defaults import with_noise
from ledgerfed.tasks.risk.options import ONE_PASS, require_fit
from ledgerfed.tasks.risk.simulation.rounds import Given, RiskRounds, last_fit, uncertified
from ledgerfed.tasks.risk.sizes import size_for
from ledgerfed.tasks.risk.sum_defaults import with_risk_sums


@dataclass(frozen=True, slots=True)
class Hidden:
    """The choice of secure sums, with or without the `noise` of differential privacy.

    With `one_pass`, each patient enters one sum: of so many `batches`, or of as many as suit the members.
    """

    noise: Noise | None = None
    one_pass: bool = False
    batches: int | None = None

    @classmethod
    def chosen(
        cls,
        privacy: str | None,
        epsilon: float | None,
        delta: float | None,
        batches: int | None = None,
        fit: str | None = None,
    ) -> Hidden | None:
        """Return the sums that a caller's arguments describe, None if they ask for open updates.

        InvalidValueError: the arguments clash.
        """
        is_hidden = privacy is None or require_mode(privacy) == SECURE_SUM
        if epsilon is not None and not is_hidden:
            raise InvalidValueError(f'epsilon needs privacy "{SECURE_SUM}", got "{OPEN}"; leave one out')
        if batches is not None and epsilon is not None:
            raise InvalidValueError(f"batches is {batches!r}, but epsilon sets the sums; leave one out")
        if batches is not None and not is_hidden:
            raise InvalidValueError(f'batches needs privacy "{SECURE_SUM}"; give that, or leave batches out')
        require_fit(fit, is_hidden=is_hidden, has_own_sums=(batches, epsilon) != (None, None))
        if epsilon is not None:
            return cls(noise_terms(epsilon, delta))
        if delta is not None:
            raise InvalidValueError(f"delta is {delta!r}, but there is no epsilon; give both or neither")
        if batches is not None:
            return cls(one_pass=True, batches=SecureSettings(batches=batches).batches)
        return cls(one_pass=fit == ONE_PASS) if is_hidden else None

    def restricted(self, options: RiskOptions) -> RiskOptions:
        """Return the founder's choices as far as these sums allow them."""
        if self.noise:
            return options.with_noise()
        return options.in_one_pass() if self.one_pass else options

    def configuration(self, basis: RiskBasis, cohorts: Mapping[str, Cohort]) -> FederationConfig:
        """Return a founder's default configuration, with bounds that are made for the `usual_size`."""
        units = [cohort.units for cohort in cohorts.values()]
        config = risk_configuration(NAME, basis, len(cohorts))
        events = sum(min(cohort.events, len(cohort) - cohort.events) for cohort in cohorts.values())
        ordinary = ordinary_among([*cohorts.values()])
        cases, patients = usual_size(map(len, ordinary)), usual_size(one.units for one in ordinary)
        usual = risk_privacy(basis, cases, patients, self.batches, events=events)
        if self.noise is None:
            wanted = SecureSettings(batches=self.batches)
            config = with_risk_sums(config, wanted, usual, units, by_descent=not self.one_pass)
            sizes = tuple(size_for(len(cohort)) for cohort in cohorts.values())
            return replace(config, sizes=sizes) if config.bounds_cases else config
        return with_noise(SecureSettings().applied(config, usual), self.noise, len(cohorts))


def ordinary_among(cohorts: Sequence[Cohort]) -> list[Cohort]:
    """Return the cohorts that are not tiny beside the one that the median case belongs to."""
    sizes = sorted(map(len, cohorts))
    middle = sizes[bisect_left([*accumulate(sizes)], sum(sizes) / 2)]
    return [cohort for cohort in cohorts if not is_tiny(len(cohort), middle)]


def can_sum(config: FederationConfig, cohorts: Mapping[str, Cohort]) -> bool:
    """Return whether enough members have the subjects that a secure sum needs of each."""
    assert config.privacy is not None
    return sum(cohort.units >= config.privacy.min_cases for cohort in cohorts.values()) >= config.min_updates


def sums_for_fold(config: FederationConfig, cohorts: Mapping[str, Cohort]) -> FederationConfig:
    """Return the configuration for `cohorts` without a fold; if no sum would open, its limits shrink too."""
    assert config.privacy is not None
    if config.privacy.noise is not None or can_sum(config, cohorts):
        return config
    units = sorted((cohort.units for cohort in cohorts.values() if cohort.units), reverse=True)
    members = max(fewest_summands(len(config.committee)), min(config.min_updates, len(units)))
    min_cases = min([config.privacy.min_cases, *units[:members]])
    return replace(config, min_updates=members, privacy=replace(config.privacy, min_cases=min_cases))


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
    run = _CountingRun(config, [*tasks.values()])
    require_fit = partial(_require_fit, [*tasks])
    record = play_task(
        run,
        Until(converged=True, aborted=True),
        announcing(on_progress),
        workspace=workspace,
        names=[*tasks],
        check_rehearsal=require_fit,
    )
    in_memory = record.rehearsal or record
    require_fit(in_memory)
    fit = last_fit(record)
    certified, expected = len(record.decided), len(in_memory.decided)
    if fit is None or certified < expected:
        raise FitError(f"the nodes certified {certified} of {expected} sums in {workspace}")
    # a small member that has given all its batches lacks nothing
    trained = {index for one in in_memory.decided if one.fit and one.sums for index in one.sums.roster}
    return RiskRounds(
        model=record.model,
        fit=fit,
        decided=record.decided,
        notes=uncertified(in_memory),
        sat_out=tuple(one for one in record.sat_out if one.index not in trained),
        models=record.models,
        given=run.given,
    )


def _require_fit(names: Sequence[str], record: PlayedRounds) -> None:
    if last_fit(record) is None:
        absent = record.sat_out[-1]
        raise FitError(f"{uncertified(record)[0]}; {names[absent.index]!r} skipped it: {absent.why}")


class _CountingRun(SumRun):
    """Secure sums that note what each member has `given`, by index; a descent has that in its manifests."""

    def __init__(self, config: FederationConfig, tasks: Sequence[SumTask]) -> None:
        super().__init__(config, tasks)
        self.given: dict[int, list[Given]] = {}

    def next_round(self) -> PlayedRound:
        played = super().next_round()
        if not played.is_aborted and not self.config.has_descent:
            self._count_newest_sum()
        return played

    def _count_newest_sum(self) -> None:
        before = self.sums[-1][0]
        for_units = totals_are_due(before)
        is_weighted = not for_units and not before.privacy.noise
        plan = plan_of(before) if is_weighted else None
        if plan and batches_in(before) == 1:
            for index, batches in self.given.items():
                self.given[index] = [replace(one, kept=one.kept * (KEPT / ONE)) for one in batches]
        for index, summand in self.summands.items():
            weight = plan.weight_of(summand.values, 1) / ONE if plan else None
            self.given.setdefault(index, []).append(Given(summand.cases, weight, for_units=for_units))
