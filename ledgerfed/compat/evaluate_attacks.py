"""What `ledgerfed evaluate --attacks` had at 80fc69b: --plots, --check, and the scenario `digits`."""

from __future__ import annotations

from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import Any, Final

from ledgerfed.cli.output import emit
from ledgerfed.compat.evaluate_studies import find_studies
from ledgerfed.compat.notes import note
from ledgerfed.errors import VerificationError

DIGITS: Final = "digits"
_KEYS: Final = frozenset({"without", "attacks", "digits", "targets"})


def attack(given: Mapping[str, Any], scenario: str, check: Path | None, *, plots: bool) -> None:
    """Attack a scenario, print the results, and compare them with those in the file `check`.

    Raises:
        NotFoundError: there is no such scenario, or no file to compare with.
        VerificationError: the results differ from those in that file.
    """
    from ledgerfed.cli.evaluation.attacks.report import computed, parts, report_lines, write
    from ledgerfed.cli.evaluation.attacks.summary import differences, gather
    from ledgerfed.cli.evaluation.check import TOLERANCE, read_results

    committed = None if check is None else read_results(check, _KEYS)
    if scenario == DIGITS:
        found, lines = _digits(given, check)
    else:
        wanted = parts(scenario, quick=given["quick"])
        done = computed(wanted, given["directory"], given["workers"], fresh=given["fresh"])
        found = write(gather(done), given["directory"], check)
        lines = report_lines(found)
    drawn = _draw(found) if plots and found["attacks"] else []
    wrong = [] if committed is None else list(differences(found, committed, TOLERANCE))
    lines += [f"drew {path}" for path in drawn]
    emit(found | {"plots": drawn, "differences": wrong}, as_json=given["as_json"], lines=lines)
    if wrong:
        raise VerificationError(f"{len(wrong)} figures differ from {check}; the first: {wrong[0]}")


def _digits(given: Mapping[str, Any], check: Path | None) -> tuple[dict[str, Any], list[str]]:
    """Return the results of the study of robust rules on gradient vectors, and their lines."""
    from ledgerfed.cli.evaluation.attacks.report import computed, write
    from ledgerfed.cli.evaluation.attacks.summary import gather
    from ledgerfed.cli.evaluation.pieces import Piece

    note("--scenario digits", "`python -m experiments.digits.table` in a clone")
    find_studies()
    study, summary = import_module("experiments.digits.parts"), import_module("experiments.digits.summary")
    wanted = [Piece(part.name, part, study.do_digits) for part in study.digit_parts(1, given["quick"])]
    table = summary.digits_summary(
        computed(wanted, given["directory"], given["workers"], fresh=given["fresh"])
    )
    filled = {"digits": table["rows"], "targets": [target.document() for target in table["targets"]]}
    found = write(gather(()) | filled, given["directory"], check)
    return found, [*summary.as_markdown(table["rows"]), "", *table["lines"], "", f"wrote {found['results']}"]


def _draw(found: Mapping[str, Any]) -> list[str]:
    from ledgerfed.cli.evaluation.attacks.plots import draw_attacks

    return [str(path) for path in draw_attacks(found, Path(found["results"]).parent)]
