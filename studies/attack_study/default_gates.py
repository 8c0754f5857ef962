"""How do the scenarios of the attack study fare with the gates that `ledgerfed init` gives?

    python -m studies.attack_study.default_gates            # all three scenarios
    python -m studies.attack_study.default_gates transit

Each scenario is played with the study's own thresholds and with the defaults: without attack, and under
three attacks at the largest share of Byzantine members, drawn by seed 0. Only the thresholds differ; the
features, the committee and the fewest updates of a round stay the study's. docs/results.md has the table.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.evaluation.attacks.catalogue import find_attack
from studies.attack_study.nodes import SCENARIOS, Federation, load
from studies.attack_study.others import growth
from studies.attack_study.parts import SHARES, settle
from studies.attack_study.play import ROUNDS, Played, play
from studies.attack_study.summary import SIGN_FLIP

ATTACKS: Final = (("sign flip", SIGN_FLIP), ("ALIE", 1.0), ("target shift", 0.25))


def with_default_gates(federation: Federation) -> Federation:
    """Return the federation without the thresholds that the study and the demo set for its scenario."""
    scenario = federation.scenario
    return replace(
        federation, scenario=replace(scenario, limits={}, rules=replace(scenario.rules, limits={}))
    )


def rows(name: str) -> Iterator[str]:
    """Yield the Markdown rows of a scenario."""
    tuned, setting = load(name), settle(name, SHARES[-1], 0)
    for gates, federation in (("tuned", tuned), ("default", with_default_gates(tuned))):
        calm = play(federation, tuple(range(len(federation))))
        yield f"| {name} | {gates} | none | {_verdicts(calm)} | - |"
        for attack, strength in ATTACKS:
            found = play(
                federation, setting.honest, setting.ring, find_attack(attack).play(strength, setting)
            )
            grown = growth(found.mse, calm.mse[list(setting.honest)])
            mse = "-" if calm.aborted == ROUNDS else f"{grown:.3f}"
            yield f"| {name} | {gates} | {attack} {strength:g} | {_verdicts(found)} | {mse} |"


def _verdicts(found: Played) -> str:
    rejected = _share(found.honest.total - found.honest.admitted, found.honest.total)
    return f"{found.aborted} of {ROUNDS} | {rejected} | {_share(found.hostile.weighed, found.hostile.total)}"


def _share(some: int, total: int) -> str:
    return f"{some} of {total}" if total else "-"


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the table."""
    names = [scenario.name for scenario in SCENARIOS]
    parser = argparse.ArgumentParser(prog="python -m studies.attack_study.default_gates", description=__doc__)
    parser.add_argument("scenario", nargs="?", choices=names)
    chosen = parser.parse_args(arguments).scenario
    sys.stdout.write("| scenario | gates | attack | aborted | honest rejected | Byzantine admitted | MSE |\n")
    sys.stdout.write("|---|---|---|---|---|---|---|\n")
    for name in [chosen] if chosen else names:
        for row in rows(name):
            sys.stdout.write(f"{row}\n")
            sys.stdout.flush()


if __name__ == "__main__":
    main()
