"""Reads patients from a risk federation's updates and sums.

The reader knows the program, the certified models, and other patients of the same population. To test a
patient it has the patient's record. The tests are ours: a better reader may find more.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import count

import numpy as np
from scipy.special import logsumexp

from benchmarks.privacy.secure_leaks_views import Batch, Reading
from ledgerfed.consensus.aggregation.bounded_step import RADIUS, ROOT_TWO
from ledgerfed.consensus.newton import noisy_sums as noisy_risk
from ledgerfed.consensus.newton.sums import plan_of
from ledgerfed.consensus.newton.totals import TOTALS, refined, summed_columns, totals_are_due
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.data.metrics import auroc, expit
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.series.arrays import Floats
from ledgerfed.node.training.bounded_update import Whitening, floats
from ledgerfed.node.training.sum_task import SumTask
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.noise import CLIP, Noise
from ledgerfed.protocol.noise_budget import honest_members
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import Step
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.cases.cohort import Cohort, cohort_of
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.units import standardised
from ledgerfed.tasks.risk.model.features.founding import Survey, basis_of, survey
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.imputation import completed
from ledgerfed.tasks.risk.model.likelihood import RiskRows
from ledgerfed.tasks.risk.model.secure.noise import clipped
from ledgerfed.tasks.risk.model.secure.noise_task import quantities
from ledgerfed.tasks.risk.model.secure.sum_choice import sums_of
from ledgerfed.tasks.risk.model.secure.totals import CUT, in_units
from ledgerfed.tasks.risk.model.shared_model import in_floats
from ledgerfed.tasks.risk.model.task import RiskTask
from ledgerfed.tasks.risk.simulation.sums import Hidden

TESTED, KNOWN = 400, 3000
"""At most so many patients of members are tested, against as many others; so many more are known."""
RIDGE = 0.001


def surveyed(outcomes: object, modalities: dict[str, object], **options: object) -> Survey:
    """Return a population of patients with one case each."""
    return survey(RiskData(outcomes, modalities), RiskOptions(**options), Work())


@dataclass(frozen=True, eq=False)
class Hospitals:
    """A population; `own` are each member's rows of it, and `others` those of nobody."""

    basis: RiskBasis
    everybody: Cohort
    own: list[np.ndarray]
    others: np.ndarray

    @classmethod
    def dealt(
        cls, found: Survey, members: int, each: int, seed: int, *, coarse: bool, events: float | None = None
    ) -> Hospitals:
        """Deal patients out at random; with `events`, so few are kept that this share of all has one."""
        rng, y = np.random.default_rng(seed), found.outcomes.y
        order = rng.permutation(len(y))
        if events is not None:
            order = order[(y[order] == 0) | (rng.random(len(y)) < events * (y == 0).sum() / y.sum())]
        return cls.in_order(found, order, members, each, coarse=coarse)

    @classmethod
    def in_order(
        cls, found: Survey, order: np.ndarray, members: int, each: int, *, coarse: bool
    ) -> Hospitals:
        """Give the members the first of these rows."""
        y = found.outcomes.y
        own = [np.sort(order[k * each : (k + 1) * each]) for k in range(members)]
        basis, _ = basis_of(found, [np.isin(np.arange(len(y)), rows) for rows in own], coarse=coarse)
        everybody = cohort_of(basis, found.outcomes, found.encoded, dict.fromkeys(found.tables, "table"))
        return cls(basis, replace(everybody, left_out=frozenset()), own, order[members * each :])

    def cohort(self, rows: np.ndarray) -> Cohort:
        return self.everybody[np.asarray(rows)]

    def configuration(self, noise: Noise | None = None, *, one_pass: bool = True) -> FederationConfig:
        """Return what `simulate_risk` would found: with noise, for one pass, or else for descent."""
        basis = replace(self.basis, site_intercepts=False) if noise or one_pass else self.basis
        cohorts = {str(k): self.cohort(rows) for k, rows in enumerate(self.own)}
        return Hidden(noise, one_pass).configuration(basis, cohorts)

    def tasks(self, config: FederationConfig) -> list[SumTask]:
        return [task_of(config, self.cohort(rows), index) for index, rows in enumerate(self.own)]


def task_of(config: FederationConfig, cohort: Cohort, secret: int) -> SumTask:
    return sums_of(config, partial(lambda own: own, cohort), secret.to_bytes(32))


def patients_in(batch: Batch, member: int) -> set[str]:
    """Return the ids of a member's patients in a sum."""
    return {span.subject.removeprefix("unit ") for span in batch.summands[member].spends}


# ---- open updates ----


def open_step(cohort: Cohort, basis: RiskBasis) -> Step:
    """Return what a member's first open update says."""
    config = risk_configuration("study", basis, 20)
    return Step.of(RiskTask(cohort, basis).update(RoundStart(config, 1, 0, config.genesis_model())))


def traced_in_open(sites: Hospitals, member: int) -> tuple[float, float]:
    """Return the AUROCs with which an update tells its patients from others, and their outcomes."""
    ours = sites.cohort(sites.own[member])
    theirs, step = sites.cohort(sites.others[: len(ours)]), open_step(ours, sites.basis)
    common = np.diag(step.information) > 0.5  # the others were sent as constants
    X = _with_ones(np.vstack([ours.design.X, theirs.design.X]))[:, common]
    inverse, is_ours = np.linalg.inv(step.information[np.ix_(common, common)]), np.arange(len(X)) < len(ours)
    outcome = auroc(ours.y, X[is_ours] @ inverse @ step.moment[common])
    return auroc(is_ours.astype(float), -np.sum(X @ inverse * X, 1)), outcome


def lone_in_open(sites: Hospitals, member: int, min_events: int) -> tuple[Floats, Floats]:
    """Return the mean event row that an update with `min_events` events shows, and one of those rows."""
    rows, y = sites.own[member], sites.everybody.y
    events = rows[y[rows] == 1][:min_events]
    cohort = sites.cohort(np.sort(np.r_[rows[y[rows] == 0], events]))
    step = open_step(cohort, replace(sites.basis, min_events=min_events, min_units=1))
    sums = step.information[-1]
    summed = step.moment - sums * (step.moment[-1] - len(events)) / sums[-1]
    return summed[:-1] / len(events), sites.everybody.design.X[events[0]]


# ---- what a sum holds ----


@dataclass(frozen=True, eq=False)
class _Group:
    """Numbers of a sum to which a patient adds the outer product of its `features` and its `factors`."""

    features: Floats
    factors: Floats
    noise: Floats | float = 0.0
    """The variance that is added to each feature, per patient."""


def design_at(cohort: Cohort, basis: RiskBasis, before: BatchStart) -> Floats:
    """Return the rows [n, d] as they enter the next sum."""
    basis = refined(basis, before.sums.totals)
    limit, design = basis.limit or np.inf, in_units(cohort, basis).design
    return _with_ones(np.clip(completed(design, basis, in_floats(before.base).precision), -limit, limit))


def _groups(cohort: Cohort, basis: RiskBasis, reading: Reading) -> list[_Group]:
    """Return what each patient would add to a sum."""
    before, ones = reading.before, np.ones((len(cohort), 1))
    if noise := before.privacy.noise:
        weights = np.array(noisy_risk.weights_of(before)) / noisy_risk.UNIT
        sent = quantities(cohort, before)[cohort.unit] * weights
        variance = (noise.member_scale(honest_members(before.config)) / CLIP) ** 2
        return [_Group(clipped(sent) / CLIP, ones, variance)]
    if totals_are_due(before):
        recorded = cohort.design.recorded
        z = np.column_stack(
            [standardised(basis.columns[j], recorded[:, j]) for j in summed_columns(basis).values()]
        )
        has, z = ~np.isnan(z), np.clip(np.nan_to_num(z), -CUT, CUT)
        draws = np.outer((~has).mean(0), [0, 1, 2]).ravel()
        return [_Group(np.stack([has, z, z**2 + ~has], 2).reshape(len(z), -1), ones, draws)]
    X, probes = design_at(cohort, basis, before), plan_of(before).bounds.probes
    p = expit(X @ in_floats(before.base).theta)[:, None]
    w = p * (1 - p)
    if probes is None:
        return [_Group(X, np.hstack([cohort.y[:, None] - p, w * X]))]
    return [
        _Group(X, np.hstack([cohort.y[:, None] - p, w * (X @ probes.astype(float))])),
        _Group(w * X**2, ones),
    ]


def _observed(reading: Reading) -> tuple[list[Floats], float | None]:
    """Return the sums of `_groups` that a total stands for, and of how many patients, if it says so."""
    before, total = reading.before, np.array(reading.total, float)
    if before.privacy.noise:
        return [total[:, None] / CLIP], None
    if totals_are_due(before):
        means = TOTALS.advance(before, OpenedTotal(reading.total, reading.members, (), ())).totals[1:]
        return [np.array(means, float)[:, None] / ONE * reading.cases / reading.members], reading.cases
    plan = plan_of(before)
    bounds, weight = plan.bounds, plan.weight_of(reading.total, reading.members) / ONE
    (d, size), whitening = (block.size for block in bounds.blocks), Whitening(bounds)
    root, expected = np.linalg.inv(whitening.whitener), weight * floats(bounds.expected)
    gradient = root @ total[:d] * bounds.gradient / ONE / RADIUS
    claimed = total[d : d + size] * bounds.information / ONE / RADIUS
    if bounds.probes is None:
        upper = np.zeros((d, d))
        upper[np.triu_indices(d)] = claimed
        whitened = (upper + upper.T) * np.where(np.eye(d), 0.5, ONE / ROOT_TWO)
        seen, rest = expected + root @ whitened @ root.T, []
    else:
        probes, claimed = bounds.probes.astype(float), claimed.reshape(d, -1)
        lengths = np.sqrt(np.sum(whitening.metric @ probes * probes, 0))
        seen = root @ claimed[:, :-1] * lengths + expected @ probes
        rest = [(np.diag(expected) + np.diag(whitening.metric) * claimed[:, -1])[:, None]]
    # the intercept's gradient travels apart
    along = whitening.metric[-1] if plan.weight else seen[:, -1 if bounds.probes is None else 0]
    gradient += along * (total[-4] * plan.residual / ONE / RADIUS - gradient[-1]) / along[-1]
    return [np.column_stack([gradient, seen]), *rest], weight


# ---- membership and outcome ----


class Tracer:
    """Tests patients against one sum, by the ratio of two normal likelihoods.

    A patient's numbers are correlated with the sum's, whitened by the `known` patients, whose correlations
    with it also say what chance gives. `usual` is how many patients a member has in a sum with noise.
    """

    def __init__(self, basis: RiskBasis, known: Cohort, tested: Cohort, like: Reading, usual: float) -> None:
        self._usual, self._known = usual, _groups(known, basis, like)
        self._noise = [group.noise / (usual if like.before.privacy.noise else 1) for group in self._known]
        self._metrics = [
            (_inverse_moment(group.features, noise), _inverse_moment(group.factors, 0))
            for group, noise in zip(self._known, self._noise, strict=True)
        ]
        outcomes = (replace(tested, y=np.full(len(tested), float(y))) for y in (0, 1))
        self._by_outcome = [self._moments(_groups(cohort, basis, like)) for cohort in outcomes]

    def _moments(self, groups: list[_Group]) -> tuple[list[_Group], Floats, Floats, Floats]:
        """Return the whitened groups, and of each patient's statistic: own share, others' mean, variance."""
        white, own, others, blur = [], 0.0, 0.0, 0.0
        for group, known, (A, B), noise in zip(groups, self._known, self._metrics, self._noise, strict=True):
            features, factors = group.features @ A, group.factors @ B
            white.append(_Group(features, factors))
            own += np.sum(features * group.features, 1) * np.sum(factors * group.factors, 1)
            others += _products(features, known.features) * _products(factors, known.factors)
            blur += np.sum(features**2 * noise, 1) * np.sum(factors**2, 1)
        return white, own, others.mean(1), others.var(1) + blur

    def log_ratios(self, reading: Reading) -> Floats:
        """Return how much likelier a sum is with each patient than without, [outcomes, patients]."""
        sums, patients = _observed(reading)
        patients, found = patients or self._usual * reading.members, []
        for white, own, mean, variance in self._by_outcome:
            statistic = sum(np.sum(g.features @ s * g.factors, 1) for g, s in zip(white, sums, strict=True))
            shift = own - mean
            found.append(shift * (statistic - patients * mean - shift / 2) / (patients * variance + 1e-12))
        return np.array(found)

    def leverages(self, reading: Reading, X: Floats) -> Floats:
        """Return log x'H^-1 x over what the population gives, for a sum with a whole information matrix H."""
        ((slopes,), patients), known = _observed(reading), self._known[0]
        usual = patients * known.features.T @ known.factors[:, 1:] / len(known.features)
        jitter = 1e-4 * np.eye(len(usual))
        ours, theirs = (np.sum(X @ np.linalg.inv(H + jitter) * X, 1) for H in (slopes[:, 1:], usual))
        return np.log(np.abs(ours) / theirs)


class Tests:
    """The membership and outcome tests of some `members`' patients against all sums of a federation."""

    def __init__(self, sites: Hospitals, batches: Sequence[Batch], members: Sequence[int]) -> None:
        ids, self._batches, self._basis = sites.everybody.cases.units, batches, sites.basis
        used = [*{unit for b in batches for m in members if m in b.summands for unit in patients_in(b, m)}]
        ours = np.concatenate([sites.own[member] for member in members])
        ours = ours[np.isin(ids[ours], used)][-TESTED:]
        rows = np.r_[ours, sites.others[:TESTED]]
        self._tested, known = sites.cohort(rows), sites.cohort(sites.others[TESTED:][:KNOWN])
        self._owner = np.array([next((m for m in members if row in sites.own[m]), -1) for row in rows])
        self._sizes = [np.mean([size_in(sites, batch, m) for m in batch.summands]) for batch in batches]
        self._tracers = [
            Tracer(sites.basis, known, self._tested, batch.without(()), size)
            for batch, size in zip(batches, self._sizes, strict=True)
        ]
        self._prior = _fitted(known, self._tested)

    def unaided(self) -> float:
        """Return the AUROC of the outcomes without any sum: of a model fitted to the known patients."""
        return auroc(self._tested.y[self._owner >= 0], self._prior[self._owner >= 0])

    def read(self, readings: Sequence[Reading], member: int | None = None) -> tuple[float, float]:
        """Return the AUROCs of membership and of the outcome; with a `member`, for its patients only.

        The reader does not know a patient's batch. Where there are two tests, the better one counts.
        """
        ratios = np.array(
            [tracer.log_ratios(one) for tracer, one in zip(self._tracers, readings, strict=True)]
        )
        either = logsumexp(ratios + np.log(self._sizes)[:, None, None], 0)
        y, ours = self._tested.y, self._owner >= 0 if member is None else self._owner == member
        tests, both = (
            [either[y.astype(int), np.arange(len(y))], *self._by_leverage(readings)],
            ours | (self._owner < 0),
        )
        membership = max(auroc(ours[both].astype(float), test[both]) for test in tests)
        outcome = max(
            auroc(y[ours], (self._prior + trust * (either[1] - either[0]))[ours]) for trust in (0.3, 1)
        )
        return membership, outcome

    def _by_leverage(self, readings: Sequence[Reading]) -> Iterator[Floats]:
        found = [
            tracer.leverages(one, design_at(self._tested, self._basis, one.before))
            for tracer, one in zip(self._tracers, readings, strict=True)
            if _is_whole(one.before)
        ]
        if found:
            yield -np.min([one - np.median(one) for one in found], 0)


def size_in(sites: Hospitals, batch: Batch, member: int) -> int:
    """Return how many of its patients a member has in a sum."""
    return len(patients_in(batch, member) & {*sites.everybody.cases.units[sites.own[member]]})


def _is_whole(before: BatchStart) -> bool:
    return not (before.privacy.noise or totals_are_due(before)) and plan_of(before).bounds.probes is None


# ---- a single patient's values ----


def event_sum(reading: Reading) -> tuple[Floats, float]:
    """Return the sum of the event rows [d - 1] that a total shows, and their weight.

    The gradient is that sum less each row times its risk, which the information of the intercept stands for.
    """
    (slopes, *_), _ = _observed(reading)
    before = reading.before
    if before.privacy.noise:
        weights = np.array(noisy_risk.weights_of(before)) / noisy_risk.UNIT
        events, *summed = (slopes[:, 0] / weights)[: len(before.config.risk.columns) + 1]
        return np.array(summed), max(1.0, events)
    plan, gradient = plan_of(before), slopes[:, 0]
    sums = slopes[:, -1 if plan.bounds.probes is None else 1]
    events = reading.total[-1] * plan.weight_of(reading.total, reading.members) / ONE / reading.cases
    summed = gradient + sums * ((events - gradient[-1]) / sums[-1] if plan.weight else 2)
    return summed[:-1], max(1e-9, summed[-1])


def with_lone_event(sites: Hospitals, first: Batch, member: int, event: int) -> tuple[Batch, Floats]:
    """Return the first sum of the model if row `event` is a member's only event and in it, and that row."""
    rows, start = sites.own[member], first.starts[member]
    cohort = sites.cohort(np.sort(np.r_[rows[sites.everybody.y[rows] == 0], event]))
    for secret in count(1 << 20):
        summand = task_of(first.before.config, cohort, secret).summand(start)
        batch = Batch(first.starts, first.summands | {member: summand})
        if sites.everybody.cases.units[event] in patients_in(batch, member):
            return batch, design_at(sites.cohort([event]), sites.basis, first.before)[0, :-1]
    raise AssertionError


def error_of(read: Floats, true: Floats, guess: Floats) -> float:
    """Return the median RMSE of rows [n, d] that are read, mixed with a guess as is best in hindsight."""
    mixed = (guess + share * (read - guess) for share in np.linspace(0, 2, 81))
    return min(float(np.median(np.sqrt(np.mean((rows - true) ** 2, 1)))) for rows in mixed)


def _with_ones(X: Floats) -> Floats:
    return np.column_stack([X, np.ones(len(X))])


def _inverse_moment(values: Floats, noise: Floats | float) -> Floats:
    moment = values.T @ values / len(values) + noise * np.eye(values.shape[1])
    return np.linalg.inv(moment + np.diag(RIDGE * np.diag(moment) + 1e-4 * np.diag(moment).mean()))


def _products(left: Floats, right: Floats) -> Floats:
    return left.astype(np.float32) @ right.astype(np.float32).T


def _fitted(known: Cohort, tested: Cohort) -> Floats:
    theta = RiskRows.of(known.design.X, known.y, known.followed, 1).fit(known.design.X.shape[1] / 4)
    return _with_ones(tested.design.X) @ theta
