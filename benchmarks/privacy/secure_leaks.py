"""Measures who learns what from open updates, and from secure sums that use each value once.

    python benchmarks/privacy/secure_leaks.py FOLDER [STUDY ...] [--seeds 0 1 2] [--members 20 7 4]

FOLDER has the ICU stays of `risk_data`; the railway stations are shipped. Each figure is a mean over the
seeds, with its range. Errors are medians, in standard deviations.
docs/measurements/privacy.md has the last results.
Risk models are fitted in one pass here; `secure_leaks_fits` measures the fit by descent beside that.

`nodes` runs real nodes, and checks that each view gives no more than the opened sum less the readers' own
updates. The other studies then take that sum from runs in memory, which cost far less.
"""

from __future__ import annotations

import argparse
import sys
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np

from benchmarks.privacy import secure_leaks_risk as risk
from benchmarks.privacy import secure_leaks_series as series
from benchmarks.privacy.secure_leaks_views import (
    Batch,
    Reading,
    closest,
    correlation,
    in_memory,
    on_nodes,
    shares_in,
)
from benchmarks.risk import risk_data
from experiments.privacy import newest_value
from ledgerfed.consensus.newton.totals import totals_are_due
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.sum_task import SumTask
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.tasks.forecast.model.training.sums import ForecastSums
from ledgerfed.tasks.risk.model.cases.units import modality_of_columns
from ledgerfed.tasks.risk.model.features.founding import Survey
from ledgerfed.tasks.risk.model.secure.noise import noise_terms

Figures = Iterator[tuple[str, float]]
Sight = Callable[[Batch], Reading]
STAYS, LONE_EVENTS, SPANS, RARE = 100, 12, 2, 0.02
EPSILON = 8
TOO_MANY = "f + 1 holders"


@cache
def icu(folder: Path, *, narrow: bool = False) -> Survey:
    """Return all stays; if `narrow`, with only the mean of each variable, so that no matrix is sketched."""
    outcomes, tables = risk_data.icu_tables(folder)
    means = {name: {"statistics": ["mean"]} for name in tables if name != "patients"}
    return risk.surveyed(outcomes, tables, **({"encoders": means, "nonlinear": False} if narrow else {}))


def readers(config: FederationConfig) -> dict[str, range]:
    """Return who reads, by name; all of them are holders."""
    f = config.faults
    return {"auditor": range(0), "one member": range(1), "f members": range(f), TOO_MANY: range(f + 1)}


def sights(config: FederationConfig, member: int) -> dict[str, Sight]:
    """Return the sum that each group of readers has of a batch, with `member` as the one that they study."""
    found: dict[str, Sight] = {
        name: partial(Batch.without, readers=own) for name, own in readers(config).items()
    }
    return found | {TOO_MANY: partial(Batch.of, members=[member])}


def of_the_model(batches: Sequence[Batch]) -> list[Batch]:
    return [batch for batch in batches if not totals_are_due(batch.before)]


def lone_events(
    sites: risk.Hospitals, first: Batch, member: int
) -> tuple[list[Batch], np.ndarray, np.ndarray]:
    """Return first sums in which a member has one event, those events' rows, and the usual event's row."""
    events = sites.others[sites.everybody.y[sites.others] == 1]
    found = [risk.with_lone_event(sites, first, member, event) for event in events[:LONE_EVENTS]]
    usual = risk.design_at(sites.cohort(events[LONE_EVENTS:]), sites.basis, first.before)[:, :-1].mean(0)
    return [batch for batch, _ in found], np.array([row for _, row in found]), usual


def mean_events(batches: Sequence[Batch], sight: Sight) -> np.ndarray:
    return np.array([np.divide(*risk.event_sum(sight(batch))) for batch in batches])


# ---- who learns what ----


def open_updates(folder: Path, seed: int, members: int) -> Figures:
    sites, rng = (
        risk.Hospitals.dealt(icu(folder), members, STAYS, seed, coarse=False),
        np.random.default_rng(seed),
    )
    membership, outcome = np.mean([risk.traced_in_open(sites, member) for member in range(4)], 0)
    yield from (("membership", membership), ("outcome", outcome))
    usual = sites.everybody.design.X[sites.everybody.y == 1].mean(0)
    for least in (1, sites.basis.min_events):
        read, true = zip(
            *(risk.lone_in_open(sites, m, least) for m in range(min(members, LONE_EVENTS))), strict=True
        )
        yield (
            f"a patient's values, min_events = {least}",
            risk.error_of(np.array(read), np.array(true), usual),
        )
    panels = (panel for _ in range(8) for panel in series.Stations.drawn(4, rng).panels[:2])
    day, week = np.median([newest_value(panel, series.DAYS) for panel in panels], 0)
    yield from (("newest value, a day later", day), ("newest value, a week later", week))


def patients(folder: Path, seed: int, members: int, epsilon: float | None = None) -> Figures:
    sites, last = risk.Hospitals.dealt(icu(folder), members, STAYS, seed, coarse=True), members - 1
    config = sites.configuration(noise_terms(epsilon) if epsilon else None)
    batches = in_memory(config, sites.tasks(config))
    tests = risk.Tests(sites, batches, range(config.faults + 1, members))
    lone, true, usual = lone_events(sites, of_the_model(batches)[0], last)
    yield from (("columns", sites.basis.width), ("sums of the model", len(of_the_model(batches))))
    yield "outcome: without any sum", tests.unaided()
    yield "a patient's values: without any sum", risk.error_of(usual[None], true, usual)
    for name, sight in sights(config, last).items():
        membership, outcome = tests.read([*map(sight, batches)], last if name == TOO_MANY else None)
        yield from ((f"membership: {name}", membership), (f"outcome: {name}", outcome))
        yield f"a patient's values: {name}", risk.error_of(mean_events(lone, sight), true, usual)


def newest_values(_folder: Path, seed: int, members: int) -> Figures:
    rng, errors, last = np.random.default_rng(seed), defaultdict(list), members - 1
    for stations in (series.Stations.drawn(members, rng) for _ in range(SPANS)):
        config = stations.config
        for batch in in_memory(config, stations.tasks()):
            reader, fewest = series.Reader(stations, batch), config.min_updates - config.faults
            mean, read = np.mean([*reader.true.values()], 0), cache(partial(reader.newest, member=last))
            for name, sight in sights(config, last).items():
                errors[f"newest value: {name}"].append(read(sight(batch)))
            errors["newest value: f members, smallest roster"].append(
                read(batch.of(range(members)[-fewest:]))
            )
            errors["newest value: by its own weekdays"].append([series.by_weekday(reader.true[last])])
            errors["mean of the newest values"].append(
                [abs(reader.mean_series(batch.without(())) - mean)[-1]]
            )
            errors["mean of the newest values: by its weekdays"].append([series.by_weekday(mean)])
    yield from ((name, np.median(found, 0).min()) for name, found in errors.items())


# ---- what the sum itself gives away ----


def small_sums(folder: Path, seed: int, members: int) -> Figures:
    sites, last = risk.Hospitals.dealt(icu(folder), members, STAYS, seed, coarse=True), members - 1
    config = sites.configuration()
    totals, first = in_memory(config, sites.tasks(config), most=2)
    yield (
        "membership, of a patient in the totals",
        risk.Tests(sites, [totals], range(members)).read([totals.without(())])[0],
    )
    yield (
        "membership, of a patient in one batch",
        risk.Tests(sites, [first], range(members)).read([first.without(())])[0],
    )
    yield "patients in the smallest later sum", config.min_updates * _later_batch(sites, config)
    yield from _lone_modality(sites, config, last)
    yield from _rare_outcome(
        risk.Hospitals.dealt(icu(folder), members, STAYS, seed, coarse=True, events=RARE)
    )
    narrow = risk.Hospitals.dealt(icu(folder, narrow=True), members, STAYS, seed, coarse=True)
    batches = in_memory(config := narrow.configuration(), narrow.tasks(config))
    membership, outcome = risk.Tests(narrow, batches, range(members)).read([b.without(()) for b in batches])
    yield from (("whole matrix: columns", narrow.basis.width), ("whole matrix: membership", membership))
    yield "whole matrix: outcome", outcome


def _later_batch(sites: risk.Hospitals, config: FederationConfig) -> int:
    """Return with how many new patients a member sends again after the last batch."""
    run = SumRun(config, sites.tasks(config))
    while run.is_due():
        run.play()
    start = run._starts()[0]
    grown = (risk.task_of(config, sites.cohort(np.r_[sites.own[0], sites.others[:n]]), 0) for n in range(999))
    return next(n for n, task in enumerate(grown) if task.lacks(start) is None)


def _lone_modality(sites: risk.Hospitals, config: FederationConfig, member: int) -> Figures:
    """Yield the error of a patient's laboratory values if only its hospital records any."""
    basis, whole, labs = sites.basis, sites.everybody.design, sites.basis.modalities.index("labs")
    columns, lacking = modality_of_columns(basis) == labs, np.zeros(len(whole.X), bool)
    lacking[np.concatenate([rows for k, rows in enumerate(sites.own) if k != member])] = True
    gone, present = (
        lacking[:, None] & columns,
        whole.present & ~(lacking[:, None] & (np.arange(len(basis.modalities)) == labs)),
    )
    design = replace(
        whole, X=np.where(gone, 0, whole.X), present=present, recorded=np.where(gone, np.nan, whole.recorded)
    )
    sites = replace(sites, everybody=replace(sites.everybody, design=design))
    lone, true, usual = lone_events(sites, in_memory(config, sites.tasks(config), most=2)[1], member)
    read = np.array([risk.event_sum(batch.without(()))[0][columns] for batch in lone])
    yield (
        "a modality of one member: its only event's values",
        risk.error_of(read, true[:, columns], usual[columns]),
    )
    yield (
        "a modality of one member: without any sum",
        risk.error_of(usual[None, columns], true[:, columns], usual[columns]),
    )


def _rare_outcome(sites: risk.Hospitals) -> Figures:
    """Yield how often a sum has a single event, whose row it then shows, and how well."""
    config = sites.configuration()
    batches = of_the_model(in_memory(config, sites.tasks(config)))
    for name in ("auditor", "f members"):
        events = np.array([batch.without(readers(config)[name]).total[-1] for batch in batches])
        yield f"rare outcome: share of sums with one event: {name}", np.mean(events == 1)
    without = [
        risk.task_of(config, sites.cohort(rows[sites.everybody.y[rows] == 0]), 0) for rows in sites.own
    ]
    first = of_the_model(in_memory(config, without, most=2))[0]
    lone, true, usual = lone_events(sites, first, 0)
    yield (
        "a sum with one event: its values",
        risk.error_of(mean_events(lone, partial(Batch.without, readers=())), true, usual),
    )


# ---- differences between sums ----


def differences(folder: Path, seed: int, members: int) -> Figures:
    """Yield what two sums tell together, where one member joins late, and another corrects and drops out."""
    sites, last = risk.Hospitals.dealt(icu(folder), members, STAYS, seed, coarse=True), members - 1
    config, rng = sites.configuration(), np.random.default_rng(seed)
    own = sites.cohort(sites.own[last])

    def hospital(corrections: int, changed: int | None) -> SumTask:
        values = (
            own.design.recorded * (1 + 0.01 * corrections + 0.2 * (np.arange(len(own)) == changed))[:, None]
        )
        return risk.task_of(config, replace(own, design=replace(own.design, recorded=values, units=())), last)

    stations = series.Stations.drawn(members, rng)

    def station(corrections: int, changed: int | None) -> SumTask:
        panel = stations.panels[last]
        values = panel.target * (1 + 0.01 * corrections * np.sin(np.arange(len(panel))))
        return ForecastSums(
            partial(tuple, [replace(panel, target=values + (np.arange(len(panel)) == changed))])
        )

    for name, found in (
        ("patient", _differences(config, sites.tasks(config), hospital, rng.permutation(STAYS)[:20])),
        ("day", _differences(stations.config, stations.tasks(), station, range(0, series.DAYS, 3))),
    ):
        yield from ((f"{name}: {what}", value) for what, value in found)


def _differences(
    config: FederationConfig,
    tasks: list[SumTask],
    version: Callable[[int, int | None], SumTask],
    values: Sequence[int],
) -> Figures:
    """`version` returns the last member's task after so many corrections, with one value changed."""
    last = len(tasks) - 1
    corrected = _Corrected(version)
    batches = in_memory(
        config, [*tasks[:-1], corrected], away={last: [3], last - 1: [1, 2]} if last > 3 else {last: [3]}
    )
    sent = [(b.before.sums.opened, b.starts[last], b.summands[last]) for b in batches if last in b.summands]
    counts = [
        sum(version(k, value).summand(start).values != one.values for k, start, one in sent)
        for value in values
    ]
    yield "most sums that one value changes", max(counts)
    yield "share of values that change one", np.mean(np.array(counts) == 1)
    width, (with_it, without) = config.width, batches[1:3]
    true, before = with_it.of([last]).total[:width], np.array(with_it.without(()).total[:width])
    for name, less in (("its sum", 0), ("that less the next, without it", without.without(()).total[:width])):
        yield f"correlation of a dropout's gradient with {name}", np.corrcoef(true, before - less)[0, 1]
    again = with_it.without([last]).total[:width]
    yield "control, if the others sent the same values again", np.corrcoef(true, before - again)[0, 1]


class _Corrected:
    """A member that corrects all its values after each sum."""

    def __init__(self, version: Callable[[int, int | None], SumTask]) -> None:
        self.lacks = lambda start: version(start.before.sums.opened, None).lacks(start)
        self.summand = lambda start: version(start.before.sums.opened, None).summand(start)
        self.everything = version(0, None).everything


# ---- real nodes ----


def nodes(folder: Path, seed: int, members: int) -> Figures:
    """Yield what the views of real nodes give beyond the sums."""
    sites, last = risk.Hospitals.dealt(icu(folder), members, STAYS, seed, coarse=True), members - 1
    stations = series.Stations.drawn(members, np.random.default_rng(seed))

    def traced(batches: list[Batch], readings: list[Reading]) -> Figures:
        found = risk.Tests(sites, batches, [last]).read(readings)
        yield from zip(("membership", "outcome"), found, strict=True)

    def newest(batches: list[Batch], readings: list[Reading]) -> Figures:
        errors = [
            series.Reader(stations, b).newest(one, last) for b, one in zip(batches, readings, strict=True)
        ]
        yield "newest value", np.median(errors, 0).min()

    hidden, noisy = sites.configuration(), sites.configuration(noise_terms(EPSILON))
    for name, found in (
        ("risk", viewed(hidden, sites.tasks(hidden), traced)),
        ("epsilon", viewed(noisy, sites.tasks(noisy), traced, cut=0)),
        ("forecast", viewed(stations.config, stations.tasks(), newest)),
    ):
        yield from ((f"{name}: {what}", value) for what, value in found)


def viewed(
    config: FederationConfig,
    tasks: Sequence[SumTask],
    reconstruct: Callable[[list[Batch], list[Reading]], Figures],
    cut: int = 2,
) -> Figures:
    """Yield what each view of real nodes gives of the last member, and what the sums alone give.

    The sum of round `cut` can be opened but is never certified, and the member misses the one after it.
    """
    last = len(tasks) - 1
    with TemporaryDirectory() as directory:
        run = on_nodes(
            Path(directory), config, tasks, max(2, cut + 1), {last: [cut + 1] if cut else []}, [cut]
        )
    numbers = [number for number, dealt in run.dealt.items() if last in dealt.shares]
    batches = [run.batches[number] for number in numbers]
    yield from (("sums opened", len(run.dealt)), ("sums certified", run.certified))
    yield "values in two sums", run.repeated()
    yield "correlation of updates with f holders' shares", correlation(run, range(config.faults))
    for (name, own), sight in zip(readers(config).items(), sights(config, last).values(), strict=True):
        view = run.view(own)
        readings, expected = [closest(run, n, view, own, last) for n in numbers], [*map(sight, batches)]
        yield f"{name}: MB seen", len(view) / 1e6
        yield f"{name}: shares of the update", max(len(shares_in(view, run.dealt[n], last)) for n in numbers)
        yield f"{name}: fewest members in what it reads", min(reading.members for reading in readings)
        yield (
            f"{name}: reads just {'the update' if name == TOO_MANY else 'the sum less its own'}",
            readings == expected,
        )
        yield from ((f"{name}: {what}", value) for what, value in reconstruct(batches, readings))


STUDIES: dict[str, Callable[[Path, int, int], Figures]] = {
    "open": open_updates,
    "patients": patients,
    "epsilon": partial(patients, epsilon=EPSILON),
    "newest": newest_values,
    "small-sums": small_sums,
    "differences": differences,
    "nodes": nodes,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("studies", nargs="*", metavar="STUDY", help=", ".join(STUDIES))
    parser.add_argument("--seeds", type=int, nargs="+", default=[0, 1, 2])
    parser.add_argument(
        "--members", type=int, nargs="+", default=[20, 7, 4], choices=range(4, 21), metavar="N"
    )
    asked = parser.parse_args()
    if unknown := set(asked.studies) - STUDIES.keys():
        parser.error(f"there is no study {min(unknown)!r}; choose from {', '.join(STUDIES)}")
    for study in asked.studies or STUDIES:
        for members in asked.members:
            found = defaultdict(list)
            for seed in asked.seeds[: 1 if study == "nodes" else None]:
                for name, value in STUDIES[study](asked.folder, seed, members):
                    found[name].append(float(value))
            sys.stdout.write(f"## {study}, {members} members\n")
            for name, values in found.items():
                sys.stdout.write(f"{name}: {np.mean(values):.3f} ({min(values):.3f} to {max(values):.3f})\n")
            sys.stdout.flush()


if __name__ == "__main__":
    main()
