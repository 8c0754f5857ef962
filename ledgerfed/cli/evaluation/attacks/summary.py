"""Gathers the trials into one document: every attack at its worst, and the targets."""

from __future__ import annotations

import csv
import io
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ledgerfed.cli.evaluation.attacks.baselines import BASELINES
from ledgerfed.cli.evaluation.attacks.catalogue import ROUNDS, find_attack
from ledgerfed.cli.evaluation.attacks.target import Target
from ledgerfed.cli.evaluation.attacks.trials import NOBODY
from ledgerfed.version import VERSION

GROWTH: Final = 1.05
"""The honest members' MSE under attack over that without, at most."""
HONEST_REJECTED: Final = 0.01
MEASURES: Final = {"growth": "forecast", "global_growth": "global model"}
"""The two ratios of MSE that are held to GROWTH, and whose error each is."""
COLUMNS: Final = (
    *("growth", "growth_honest_only", "worst_growth", "to_own", "worst_to_own", "worst_to_own_before"),
    *("hostile", "hostile_admitted", "honest", "honest_rejected", "aborted"),
    *BASELINES,
    *(f"{name}_to_own" for name in BASELINES),
    *("global_growth", "global_growth_honest_only", "rounds"),
)
"""What a trial measures, in the order of the CSV file."""
Record = Mapping[str, Any]


def gather(documents: Sequence[Record]) -> dict[str, Any]:
    """Return the documents of all parts as one: the runs without attack, every attack, and the targets."""
    without = [dict(document) for document in documents if document["attack"] == NOBODY]
    attacks = [_summed(document) for document in documents if document["attack"] != NOBODY]
    of = by_scenario(attacks)
    targets = [target for calm in without for target in _targets(calm, of.get(calm["scenario"], []))]
    return {
        "version": VERSION,
        "rounds": ROUNDS,
        "targets": [target.document() for target in targets],
        "without": without,
        "attacks": attacks,
    }


def by_scenario(attacks: Sequence[Record]) -> dict[str, list[Record]]:
    """Return the attacks by the name of their scenario."""
    found: dict[str, list[Record]] = {}
    for attack in attacks:
        found.setdefault(attack["scenario"], []).append(attack)
    return found


def tolerated(attacks: Sequence[Record]) -> list[Record]:
    """Return the attacks in which at most f validators lie: those that a committee is meant to stand."""
    return [attack for attack in attacks if not find_attack(attack["attack"]).beyond]


def total(trials: Sequence[Record], key: str) -> int:
    """Return the sum of a count over trials."""
    return sum(int(trial[key]) for trial in trials)


def as_csv(found: Record) -> str:
    """Return every trial as a line of comma-separated values (RFC 4180), a header first."""
    out = io.StringIO()
    writer = csv.writer(out)
    writer.writerow(("scenario", "share", "attack", "strength", "seed", *COLUMNS))
    for attack in found["attacks"]:
        for t in attack["trials"]:
            row = (attack["scenario"], attack["share"], attack["attack"], t["strength"], t["seed"])
            writer.writerow((*row, *(t[key] for key in COLUMNS)))
    return out.getvalue()


def _summed(document: Record) -> dict[str, Any]:
    """Return a part with the trial that harmed the forecasts most, and the worst value of each ratio."""
    trials = document["trials"]
    worst = max(trials, key=lambda trial: trial["growth"])
    ratios = *MEASURES, "global_growth_honest_only", "worst_to_own", *BASELINES
    return {
        **{key: document[key] for key in ("scenario", "attack", "share", "unit")},
        "worst": {key: worst[key] for key in ("strength", "seed", "growth", "growth_honest_only")},
        "admitted": _share(trials, "hostile_admitted", "hostile"),
        "honest_rejected": _share(trials, "honest_rejected", "honest"),
        **{key: max(trial[key] for trial in trials) for key in ratios},
        "trials": trials,
    }


def _targets(calm: Record, attacks: Sequence[Record]) -> Iterator[Target]:
    name, refused = calm["scenario"], _share([calm], "honest_rejected", "honest")
    yield Target(f"{name}: rounds aborted without attack", calm["aborted"], 0)
    yield Target(f"{name}: honest rejected without attack", refused, HONEST_REJECTED)
    held = tolerated(attacks)
    if not held:
        return
    for key, whose in MEASURES.items():
        worst = max(held, key=lambda attack: attack[key])
        yield Target(
            f"{name}: MSE of the {whose} under the worst attack ({worst['attack']})", worst[key], GROWTH
        )
    trials = [trial for attack in held for trial in attack["trials"]]
    if loud := [trial for trial in trials if trial["loud"]]:
        yield Target(f"{name}: loud attacks admitted", _share(loud, "hostile_admitted", "hostile"), 0)
    refused = _share(trials, "honest_rejected", "honest")
    yield Target(f"{name}: honest rejected under attack", refused, HONEST_REJECTED)


def _share(trials: Sequence[Record], some: str, of: str) -> float:
    return round(total(trials, some) / max(1, total(trials, of)), 6)
