"""From trials to targets, tables, files and pictures."""

from __future__ import annotations

import csv
import json

from support.consensus.attack_results import part, results, trial

from ledgerfed.cli.evaluation.attacks.report import report_lines, write
from ledgerfed.cli.evaluation.attacks.tables import attack_table, summary_table

FOUND = results(
    part(
        "sign flip", trial(1, growth=1.01), trial(2.5, growth=1.04, loud=True, hostile_admitted=1, FedAvg=2e4)
    ),
    part("ALIE", trial(1, global_growth=1.2, honest_rejected=3), trial(2, growth=1.02, aborted=1)),
    part("more than f silent", trial(1, growth=3.0, global_growth=3.0, hostile=0)),
)


def test_the_targets_name_the_worst_attack_of_those_that_a_committee_must_stand():
    said = {t["target"].removeprefix("transit: "): (t["measured"], t["met"]) for t in FOUND["targets"]}
    assert said == {
        "rounds aborted without attack": (0, True),
        "honest rejected without attack": (0.01, True),
        "MSE of the forecast under the worst attack (sign flip)": (1.04, True),
        "MSE of the global model under the worst attack (ALIE)": (1.2, False),
        "loud attacks admitted": (0.1, False),
        "honest rejected under attack": (0.025, False),
    }


def test_a_row_has_the_sums_of_the_counts_and_the_worst_of_each_ratio():
    *_, alie, silent = attack_table(FOUND["attacks"])
    assert alie == "| ALIE | 1 z | 1 of 6 | 3 of 60 | 0 of 20 | 1.020 | **1.200** | 1.000 | 1.000 |"
    assert "| 0 of 30 | - | **3.000** |" in silent


def test_the_summary_shows_what_the_rings_absence_costs_beside_the_worst_attack():
    assert list(summary_table(FOUND))[2:] == [
        "| transit | none | 0 of 3 | 1 of 100 | - | 1 | 1 | 1 | - |",
        "| transit | none, a third absent | - | - | - | 1.003 | 1.020 | - | - |",
        "| transit | worst of 2 | 1 of 12 | 3 of 120 | 1 of 40 | 1.040 | **1.200** | diverges | "
        "2 (forecast), 1 (global model) |",
    ]


def test_the_files_hold_every_trial_and_the_report_says_by_how_much_a_target_is_missed(tmp_path):
    document = write(FOUND, tmp_path)
    assert json.loads((tmp_path / "attacks.json").read_text("utf-8")) == FOUND
    rows = list(csv.DictReader((tmp_path / "attacks.csv").read_text("utf-8").splitlines()))
    assert [row["global_growth"] for row in rows] == ["1.0", "1.0", "1.2", "1.0", "3.0"]
    assert any(line.endswith("| 1.2 | ≤ 1.05 | **missed by 0.15** |") for line in report_lines(document))
