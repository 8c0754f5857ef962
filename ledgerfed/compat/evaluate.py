"""The flags that `ledgerfed evaluate` had at 80fc69b: --scenario, --seeds, --plots, --check and --attacks."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from ledgerfed.cli.evaluate import evaluate, run_cases, show
from ledgerfed.compat.evaluate_attacks import attack
from ledgerfed.compat.flags import extend
from ledgerfed.compat.notes import note
from ledgerfed.errors import ConfigurationError, NotFoundError, VerificationError

CASES_OF: Final = {
    "transit": ("riders", "newcomers"),
    "health": ("heart-rates",),
    "industry": ("dryer-power", "dryer-temperature"),
    "transit-60": ("riders",),
    "transit-60-mixed": ("riders",),
    "transit-180": ("newcomers",),
    "transit-180-mixed": ("newcomers",),
    "heart-rate": ("heart-rates",),
    "heart-rate-all-channels": ("heart-rates",),
    "heart-rate-mixed": ("heart-rates",),
    "ward-heart-rate": ("heart-rates",),
    "ward-all-channels": ("heart-rates",),
    "dryer-power-mixed": ("dryer-power",),
}
"""Today's cases on the data of each released scenario and case; the other released names are unchanged."""


def add(app: typer.Typer) -> None:
    """Add the flags to the command line."""
    extend(app, evaluate, _evaluate)


def _evaluate(
    given: dict[str, Any],
    *,
    scenario: Annotated[str | None, typer.Option(hidden=True)] = None,
    seeds: Annotated[int | None, typer.Option(min=1, max=100, hidden=True)] = None,
    plots: Annotated[bool, typer.Option("--plots", hidden=True)] = False,
    check: Annotated[Path | None, typer.Option(hidden=True)] = None,
) -> None:
    if scenario is not None and given["data"] not in ("all", scenario):
        raise ConfigurationError(f"{given['data']!r} and --scenario {scenario} both name the data; give one")
    name = given["data"] if scenario is None else scenario
    if seeds is not None:
        sys.stderr.write(
            "note: --seeds is deprecated and changes nothing: no model family is drawn any more\n"
        )
    if given["attacks"]:
        attack(given, name, check, plots=plots)
        return
    if plots:
        sys.stderr.write("note: --plots is deprecated and changes nothing: errors.png is always drawn\n")
    if scenario is None and check is None:
        evaluate(**given)
    else:
        _compare(given, name, check, renamed=scenario is not None)


def _compare(given: dict[str, Any], name: str, check: Path | None, *, renamed: bool) -> None:
    from ledgerfed.cli.evaluation.check import differences, read_series
    from ledgerfed.cli.evaluation.tables import find_cases

    names = CASES_OF.get(name, (name,))
    try:
        cases = [case for known in names for case in find_cases(known)]
    except NotFoundError as error:
        raise NotFoundError(f"{error}, or a scenario: transit, health, industry") from error
    committed = None if check is None else read_series(check)
    if renamed:
        note(f"--scenario {name}", " and ".join(f"`ledgerfed evaluate {known}`" for known in names))
    if check is not None:
        note("--check", "`ledgerfed evaluate --json`, and compare its `series`")
    found = run_cases(
        cases, given["directory"], given["workers"], quick=given["quick"], fresh=given["fresh"], spare=check
    )
    wrong = [] if committed is None else differences(found["series"], committed)
    show(found | {"differences": wrong}, as_json=given["as_json"])
    if wrong:
        raise VerificationError(f"{len(wrong)} figures differ from {check}; the first: {wrong[0]}")
