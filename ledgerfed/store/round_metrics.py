"""What a member's client reported in each round of a network: the points of its learning curves.

Rules:
- an entry names its model by hash, so it is known to belong to a branch of the chain or not;
- `fit` counts in the round in which the training began, also if that round was aborted or the update refused;
- `evaluate` is that of the model which the round certified. Scores of the others' updates are not kept;
- of two entries for the same member, round and stage, as after a restart, the later one stands.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

FIT: Final = "fit"
EVALUATE: Final = "evaluate"
STAGES: Final = (FIT, EVALUATE)
LOSS: Final = "loss"
COLUMNS: Final = ("round", "member", "stage", "examples")
"""What a table has before the metrics."""


@dataclass(frozen=True, slots=True, kw_only=True)
class RoundMetrics:
    """The `values` that the client of the `member` with this index returned for so many `examples`.

    `model` is the hash of the model that `fit` began from, or that `evaluate` measured. The loss that
    `evaluate` returns is among its values, as LOSS.
    """

    member: int
    round: int
    stage: str
    model: bytes
    examples: int
    values: Mapping[str, float]


def standing(
    entries: Iterable[RoundMetrics], genesis: bytes, certified: Mapping[int, bytes]
) -> list[RoundMetrics]:
    """Return the entries of the branch whose rounds `certified` these models, by round, stage and member."""
    rounds = sorted(certified)
    models = [genesis, *(certified[number] for number in rounds)]
    found = {}
    for one in entries:
        in_force = models[bisect_left(rounds, one.round)]
        expected = in_force if one.stage == FIT else certified.get(one.round)
        if one.model == expected:
            found[one.round, STAGES.index(one.stage), one.member] = one
    return [found[key] for key in sorted(found)]


def member_rows(entries: Sequence[RoundMetrics], names: Sequence[str]) -> list[dict[str, Any]]:
    """Return a row for each entry: COLUMNS, and a key for each metric."""
    column = _columns_of(entries)
    return [
        {
            "round": one.round,
            "member": name_of(one.member, names),
            "stage": one.stage,
            "examples": one.examples,
            **{column[name]: value for name, value in one.values.items()},
        }
        for one in entries
    ]


def name_of(member: int, names: Sequence[str]) -> str:
    """Return a member's name, or what stands for it."""
    return names[member] if member < len(names) else f"member {member}"


def mean_rows(entries: Sequence[RoundMetrics]) -> list[dict[str, Any]]:
    """Return a row for each round and stage: all examples, and the `weighted_means`."""
    column = _columns_of(entries)
    return [
        {
            "round": number,
            "stage": stage,
            "examples": sum(one.examples for one in group),
            **{column[name]: value for name, value in weighted_means(group).items()},
        }
        for (number, stage), group in by_round(entries).items()
    ]


def by_round(entries: Iterable[RoundMetrics]) -> dict[tuple[int, str], list[RoundMetrics]]:
    """Return the members' entries for each round and stage."""
    groups: dict[tuple[int, str], list[RoundMetrics]] = {}
    for one in entries:
        groups.setdefault((one.round, one.stage), []).append(one)
    return groups


def weighted_means(entries: Sequence[RoundMetrics]) -> dict[str, float]:
    """Return each metric's mean over the entries that have it, weighted by their examples if any has."""
    means = {}
    for name in metric_names(entries):
        having = [one for one in entries if name in one.values]
        total = sum(one.examples for one in having)
        shares = [one.examples / total if total else 1 / len(having) for one in having]
        means[name] = sum(
            share * one.values[name] for share, one in zip(shares, having, strict=True) if share
        )
    return means


def metric_names(entries: Iterable[RoundMetrics]) -> list[str]:
    """Return the names of the entries' metrics: LOSS, then the others as they first appear."""
    names = dict.fromkeys(name for one in entries for name in one.values)
    return sorted(names, key=lambda name: name != LOSS)


def apart_from(taken: Collection[str], name: str) -> str:
    """Return the name with `metric_` before it as often as it takes to differ from those `taken`."""
    while name in taken:
        name = f"metric_{name}"
    return name


def encodable(name: str) -> str:
    """Return a name that UTF-8 can hold: a lone surrogate becomes its escape."""
    return name.encode(errors="backslashreplace").decode()


def in_json(value: float) -> float | str:
    """Return a number as JSON can hold it; `float` reads "NaN", "Infinity" and "-Infinity" back."""
    if math.isfinite(value):
        return value
    if math.isnan(value):
        return "NaN"
    return "Infinity" if value > 0 else "-Infinity"


def _columns_of(entries: Sequence[RoundMetrics]) -> dict[str, str]:
    names = metric_names(entries)
    return {name: apart_from({*COLUMNS, *names}, name) if name in COLUMNS else name for name in names}
