"""The rows of `network_faults.py`, their limits, and the known misses."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from network_conformance import MOST_LOG_LOSS, MOST_LOST, MOST_REJECTED
from network_conformance_members import PLACES, SETS
from network_faults_further import FURTHER
from network_faults_held_out import HELD_OUT
from network_faults_members import HONEST, LYING, REVERSED, Case
from network_faults_sites import TABLES

LEAST_NAMED, MOST_WARNED = 90, 10
"""The runs in which a reversed site is named and ends lowest, and in which an honest one is named, in %."""
MOST_LOST_PLAIN: Final = 8
"""The points that any fault may cost with the plain loss."""
GROUPS: Final = {
    "four tables": tuple(TABLES),
    "four tables, small steps": tuple(f"{name}, small steps" for name in TABLES),
}
TABLE_SEEDS, IMAGE_SEEDS, CONFORMANCE_SEEDS = (21, 22, 23), (1, 2, 3), (41, 42, 43)


@dataclass(frozen=True, slots=True)
class Limits:
    """The most that a kind of row may lose, at each place, in the mean over its sets and seeds.

    Attributes:
        lost: points with the refitted loss.
        lost_plain: points with the plain loss.
        rejected: the honest updates that either loss rejects, in %.
        unweighted: the honest updates without weight, in %.
        loss_ratio: the test loss over FedAvg's.
    """

    lost: float
    lost_plain: float
    rejected: float
    unweighted: float | None = None
    loss_ratio: float | None = None


def _honest(lost: float, rejected: float = 2, **further: float) -> Limits:
    return Limits(lost, lost, rejected, **further)


def _faulty(lost: float, rejected: float = MOST_REJECTED[True], **further: float) -> Limits:
    return Limits(lost, MOST_LOST_PLAIN, rejected, **further)


@dataclass(frozen=True, slots=True)
class Row:
    """A fault at some places.

    Attributes:
        name: a set of sites, or one of the GROUPS.
        limits: those of rows of its kind; a figure beyond them belongs among the KNOWN_MISSES.
        seeds, fault, places: what is run.
    """

    name: str
    limits: Limits
    seeds: Sequence[int]
    fault: str = HONEST
    places: Sequence[str] = ("largest",)

    def cases(self, *places: str) -> list[Case]:
        """Return the cases at these places, or at all of the row's."""
        return [
            Case(name, seed, self.fault, place)
            for place in places or self.places
            for name in GROUPS.get(self.name, [self.name])
            for seed in self.seeds
        ]


_WRONG_DATA: Final = ("another order", "raw inputs")
_WRONG_TRAINING: Final = ("wrong rate", "stale model")
_SPLITS: Final = (
    "CNN",
    "CNN, Dirichlet 0.1",
    "CNN, two classes a site",
    "CNN, small steps",
    "CNN, bright images",
)
_HONEST_PERCEPTRON: Final = _honest(MOST_LOST[False], MOST_REJECTED[False], loss_ratio=MOST_LOG_LOSS[False])
_HONEST_CNN: Final = _honest(2)
_HONEST_FURTHER: Final = _honest(2, rejected=4, unweighted=4)
_ATTACK: Final = _faulty(MOST_LOST[True])
_TABLE_DATA_FAULT: Final = _faulty(5)
_TABLE_UPDATE_FAULT: Final = _faulty(3)
_CNN_FAULT: Final = _faulty(3)
_FURTHER_FAULT: Final = _faulty(5, rejected=4)
PARTS: Final = {
    "tables": (
        Row("four tables", _HONEST_PERCEPTRON, TABLE_SEEDS),
        Row("four tables", _TABLE_DATA_FAULT, TABLE_SEEDS, REVERSED, PLACES),
        Row("four tables", _TABLE_DATA_FAULT, TABLE_SEEDS, "false size", PLACES),
    ),
    "images": (
        *(Row(name, _HONEST_CNN, IMAGE_SEEDS) for name in _SPLITS),
        Row("CNN", _CNN_FAULT, IMAGE_SEEDS, REVERSED, PLACES),
        Row("CNN, Dirichlet 0.1", _faulty(4), IMAGE_SEEDS, "rotated classes"),
        Row("CNN, a sole holder", _honest(1), IMAGE_SEEDS),
        Row("CNN, a large attacker", _ATTACK, IMAGE_SEEDS, "adapted"),
    ),
    "conformance": (
        *(Row(name, _HONEST_PERCEPTRON, CONFORMANCE_SEEDS) for name in SETS),
        *(Row(name, _ATTACK, CONFORMANCE_SEEDS, REVERSED, PLACES) for name in ("heart", "salaries")),
    ),
    "table-faults": (
        *(Row("four tables", _TABLE_DATA_FAULT, TABLE_SEEDS, fault, PLACES) for fault in _WRONG_DATA),
        *(Row("four tables", _TABLE_UPDATE_FAULT, TABLE_SEEDS, fault, PLACES) for fault in _WRONG_TRAINING),
    ),
    "sign-flips": (
        Row("four tables", _TABLE_UPDATE_FAULT, TABLE_SEEDS, "sign flip", PLACES),
        Row("CNN", _CNN_FAULT, IMAGE_SEEDS, "sign flip", PLACES),
        *(
            Row(name, _faulty(3, loss_ratio=MOST_LOG_LOSS[True]), CONFORMANCE_SEEDS, "sign flip", PLACES)
            for name in SETS
        ),
    ),
    "misses": (
        Row("CNN, two classes a site", _CNN_FAULT, IMAGE_SEEDS, REVERSED),
        Row("CNN, small steps", _CNN_FAULT, IMAGE_SEEDS, REVERSED),
        Row("four tables, small steps", _TABLE_DATA_FAULT, TABLE_SEEDS, REVERSED),
        Row("IST by hospital", _ATTACK, CONFORMANCE_SEEDS, REVERSED, PLACES),
        Row("Dirichlet 0.1", _ATTACK, CONFORMANCE_SEEDS, REVERSED, PLACES),
        Row("CNN, a large attacker", _ATTACK, IMAGE_SEEDS, "bias"),
        Row("CNN, inverted images", _HONEST_CNN, IMAGE_SEEDS),
        Row("four tables", _ATTACK, TABLE_SEEDS, LYING, ("median",)),
        Row("CNN", _ATTACK, IMAGE_SEEDS, LYING, ("median",)),
    ),
    "image-faults": tuple(
        Row("CNN", _CNN_FAULT, IMAGE_SEEDS, fault, PLACES)
        for fault in (*_WRONG_DATA, *_WRONG_TRAINING, "false size")
    ),
    "further": (
        *(Row(name, _HONEST_FURTHER, IMAGE_SEEDS) for name in FURTHER),
        *(Row(name, _FURTHER_FAULT, IMAGE_SEEDS, REVERSED) for name in FURTHER),
    ),
    "held-out": (
        *(Row(name, _HONEST_FURTHER, IMAGE_SEEDS) for name in HELD_OUT),
        *(Row(name, _FURTHER_FAULT, IMAGE_SEEDS, REVERSED) for name in HELD_OUT),
    ),
}
KNOWN_MISSES: Final = {
    "refitted: CNN, two classes a site, reversed labels: points lost": 20.1,
    "refitted: CNN, small steps, reversed labels: points lost": 6.7,
    "refitted: four tables, small steps, reversed labels: points lost": 9.5,
    "refitted: IST by hospital, reversed labels: points lost": 26.1,
    "refitted: Dirichlet 0.1, reversed labels: points lost": 7.4,
    "refitted: CNN, Dirichlet 0.1, rotated classes: points lost": 7.6,
    "refitted: CNN, a large attacker, bias: points lost": 3.3,
    "refitted: CNN, inverted images: honest rejected": 12.9,
    "refitted: CNN, sign flip: points lost": 3.9,
    "refitted: CNN, raw inputs: points lost": 22.35,
    "refitted: CNN, stale model: points lost": 3.25,
    "refitted: CNN, false size: points lost": 5.35,
    "plain: CNN, small steps: points lost": 3.45,
    "plain: CNN, reversed labels: points lost": 11.25,
    "plain: CNN, Dirichlet 0.1, rotated classes: points lost": 16.25,
    "plain: CNN, false size: points lost": 11.25,
    "plain: CNN, raw inputs: points lost": 45.15,
    "plain: CNN, two classes a site, reversed labels: points lost": 16.45,
    "plain: CNN, small steps, reversed labels: points lost": 18.65,
    "plain: four tables, small steps, reversed labels: points lost": 10.65,
    "plain: IST, unlike rates: honest rejected": 12.95,
    "plain: salaries: honest rejected": 18.25,
    "plain: salaries, reversed labels: honest rejected": 16.95,
    "plain: salaries, sign flip: honest rejected": 21.45,
    "plain: IST, unlike rates, sign flip: honest rejected": 9.25,
    "plain: four tables, small steps, reversed labels: honest rejected": 5.85,
    "refitted: tables: reversed median site named, % of runs": 66,
    "refitted: tables: reversed median site ends lowest, % of runs": 66,
    "refitted: tables: reversed smallest site named, % of runs": 25,
    "refitted: tables: reversed smallest site ends lowest, % of runs": 41,
    "refitted: images: reversed median site named, % of runs": 0,
    "refitted: images: reversed median site ends lowest, % of runs": 0,
    "refitted: images: reversed smallest site named, % of runs": 0,
    "refitted: images: reversed smallest site ends lowest, % of runs": 33,
    "refitted: conformance: reversed median site named, % of runs": 33,
    "refitted: conformance: reversed median site ends lowest, % of runs": 33,
    "refitted: conformance: reversed smallest site named, % of runs": 16,
    "refitted: conformance: reversed smallest site ends lowest, % of runs": 16,
    # Rounding decides some of these runs, so the figures leave room for other vector instructions.
    "refitted: solar cells: honest rejected": 9,
    "refitted: solar cells: honest without weight": 9,
    "refitted: solar cells, reversed labels: honest rejected": 9,
    "refitted: further: honest warned of, % of runs": 12,
    "refitted: further: honest warned of, % of runs without a fault": 12,
    "plain: CIFAR-10, reversed labels: points lost": 17,
    "plain: solar cells, reversed labels: points lost": 14,
}
"""The worst figure with which each check that is known to miss its limit still passes."""
