"""What the tables of an evaluation say, and what they rest on."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest

from ledgerfed.cli.evaluation import four_measures, pieces
from ledgerfed.cli.evaluation.evaluate import do, plan, trials
from ledgerfed.cli.evaluation.ratios import beside, tables
from ledgerfed.cli.evaluation.tables import CASES

DOCS = Path(__file__).parents[3] / "docs"


def series(trial: str, together: float, own: float = 1.0) -> dict[str, object]:
    errors = {"together": together, "best own": own, "alone": 1.0, "pooled": 1.0, "naive": 1.0}
    return {"line": "shops", "trial": trial, "series": "north", "own": "AutoETS", **errors}


def test_gains_and_losses_of_the_same_factor_cancel_and_single_losers_are_counted() -> None:
    found = beside([series("a", 0.5), series("a", 1.0, own=0.5)], "best own")
    assert (found.ratio, found.no_worse, found.worst) == (pytest.approx(1), 0.5, 2.0)
    assert found.low is found.high is None


def test_series_of_one_trial_share_their_days_and_are_no_more_evidence_than_one() -> None:
    few = beside([series(trial, error) for trial, error in (("a", 0.8), ("b", 0.9), ("c", 1.0))], "best own")
    many = beside(
        [series(trial, error) for trial, error in (("a", 0.8), ("b", 0.9), ("c", 1.0)) for _ in range(50)],
        "best own",
    )
    assert (few.low, few.high) == (pytest.approx(many.low), pytest.approx(many.high))
    logs = np.log([0.8, 0.9, 1.0])
    off = 4.302653 * logs.std(ddof=1) / np.sqrt(3)  # Student's t with two degrees of freedom
    assert few.low == pytest.approx(np.exp(logs.mean() - off))
    assert few.high == pytest.approx(np.exp(logs.mean() + off))


def test_only_a_difference_that_is_hardly_chance_is_set_in_bold() -> None:
    sure = list(tables([series("a", 0.8), series("b", 0.81), series("c", 0.79)]))
    assert "| **0.80** (0.78 to 0.83) |" in sure[2]
    unsure = list(tables([series("a", 0.8), series("b", 1.1), series("c", 0.79)]))
    assert "| 0.89 (" in unsure[2]


@pytest.mark.slow
def test_no_row_of_a_series_stands_in_two_tables_of_a_line() -> None:
    for case in CASES:
        seen: dict[tuple[str, str], set[bytes]] = {}
        for table in case.tables():
            for line, panels in table.items():
                for panel in panels:
                    dated = case.h == 7  # the others have no dates: what they hold tells them apart
                    rows = panel.times if dated else [panel.target[~np.isnan(panel.target)]]
                    found = {np.asarray(row).tobytes() for row in rows}
                    before = seen.setdefault((line, panel.name), set())
                    assert not before & found, (line, panel.name)
                    before |= found


def test_a_quick_trial_has_a_few_series_of_the_first_table() -> None:
    (found,) = trials(CASES, quick=True)
    assert found.part[1:] == ("riders", 0, 4)


@pytest.mark.slow
def test_other_code_or_an_own_model_repeats_ledgerfed_s_part_but_not_the_rivals(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def files() -> list[Path]:
        work = plan(CASES, quick=True, baselines=True, risk=False)
        return [pieces._file(tmp_path, piece) for piece in (*work.own, *work.rivals)]

    before = files()
    monkeypatch.setattr(pieces, "_program", lambda _: "other code")
    other_code = files()
    (tmp_path / "mine.py").write_text("def forecast(past, h, future): ...", "utf-8")
    monkeypatch.setenv("LEDGERFED_MODEL", str(tmp_path / "mine.py"))
    own, rivals = map(set, zip(before, other_code, files(), strict=True))
    assert (len(own), len(rivals)) == (3, 1)


def test_the_pages_show_the_tables_of_the_committed_results() -> None:
    committed = json.loads((DOCS / "evaluation" / "results.json").read_text("utf-8"))
    page = (DOCS / "measurements" / "forecasts.md").read_text("utf-8")
    assert "\n".join(tables(committed["series"])) in page
    assert "\n".join(four_measures.table(committed["measures"])) in page


@pytest.mark.slow
def test_a_dryer_that_heats_up_gets_no_advice_for_counters(recwarn) -> None:
    assert len(do(("heating", "dryer-temperature", 1, None))["series"]) == 12
    assert [*recwarn] == []
