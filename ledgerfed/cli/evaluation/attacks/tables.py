"""Shows the results of the attacks as Markdown tables, for the terminal and for the docs.

A ratio is the worst over strengths and rings, and a count is their sum.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from ledgerfed.cli.evaluation.attacks.summary import GROWTH, MEASURES, Record, by_scenario, tolerated, total

_COUNTS: Final = ("aborted rounds", "honest rejected", "Byzantine admitted")
_RATIOS: Final = ("forecast MSE", "global model MSE", "FedAvg MSE")
_DIVERGES: Final = 1000
"""A ratio of errors from which on its digits say nothing."""


def summary_table(found: Record) -> Iterator[str]:
    """Yield a few rows for each scenario: no attack, the ring absent, and all attacks that f allows."""
    yield from _head("scenario", "attack", *_COUNTS, *_RATIOS, f"attacks within {GROWTH - 1:.0%}")
    of = by_scenario(found["attacks"])
    for calm in found["without"]:
        name = calm["scenario"]
        yield _row(name, "none", *_counts([{**calm, "rounds": found["rounds"]}]), "1", "1", "1", "-")
        absent = (_ratio(max(ring[key] for ring in calm["absent"])) for key in MEASURES)
        yield _row(name, "none, a third absent", "-", "-", "-", *absent, "-", "-")
        if attacks := tolerated(of.get(name, [])):
            trials = [trial for attack in attacks for trial in attack["trials"]]
            within = (
                f"{sum(a[key] <= GROWTH for a in attacks)} ({whose})" for key, whose in MEASURES.items()
            )
            cells = *_counts(trials), *_ratios(trials), ", ".join(within)
            yield _row(name, f"worst of {len(attacks)}", *cells)


def attack_table(attacks: Sequence[Record]) -> Iterator[str]:
    """Yield a row for each attack on one scenario, with the strength that harmed the global model most."""
    yield from _head("attack", "worst strength", *_COUNTS, *_RATIOS, "median MSE")
    for attack in attacks:
        trials = attack["trials"]
        worst = max(trials, key=lambda trial: trial["global_growth"])
        strength = f"{worst['strength']:g} {attack['unit']}" if attack["unit"] else "-"
        yield _row(attack["attack"], strength, *_counts(trials), *_ratios(trials), _ratio(attack["median"]))


def targets_table(targets: Iterable[Record]) -> Iterator[str]:
    """Yield a row for each target, which says by how much one is missed."""
    yield from _head("target", "measured", "limit", "verdict")
    for target in targets:
        measured, limit = target["measured"], target["limit"]
        verdict = "met" if target["met"] else f"**missed by {abs(measured - limit):.3g}**"
        yield _row(
            target["target"], f"{measured:.4g}", f"{'≥' if target['at_least'] else '≤'} {limit:g}", verdict
        )


def _counts(trials: Sequence[Record]) -> Iterator[str]:
    for some, of in (("aborted", "rounds"), ("honest_rejected", "honest"), ("hostile_admitted", "hostile")):
        yield f"{total(trials, some)} of {total(trials, of)}" if total(trials, of) else "-"


def _ratios(trials: Sequence[Record]) -> Iterator[str]:
    for key in MEASURES:
        worst = max(trial[key] for trial in trials)
        yield f"**{_ratio(worst)}**" if worst > GROWTH else _ratio(worst)
    yield _ratio(max(trial["FedAvg"] for trial in trials))


def _ratio(value: float) -> str:
    if value >= _DIVERGES:
        return "diverges"
    return f"{value:.3f}" if value < 10 else f"{value:.0f}"


def _head(*names: str) -> Iterator[str]:
    yield _row(*names)
    yield "|---" * len(names) + "|"


def _row(*cells: str) -> str:
    return f"| {' | '.join(cells)} |"
