"""Every row of the benchmarks of faulty sites can fail. The figures are made up, and nothing is trained."""

import sys
from collections import Counter
from pathlib import Path

import pytest

from benchmarks.limits import FAILS, HOLDS, KNOWN_MISS, exit_status

sys.path.append(str(Path(__file__).parents[3] / "benchmarks" / "network"))

pytestmark = [pytest.mark.slow, pytest.mark.ci, pytest.mark.torch]  # the benchmarks import PyTorch

ARMS = ("plain", "refitted")


def all_rows():
    from network_faults_parts import PARTS

    return [row for rows in PARTS.values() for row in rows]


def checks_of(row, arm, lost=0, rejected=0):
    from network_faults import report_row
    from network_faults_runs import FEDAVG, Run

    results = {(FEDAVG, case.reference()): Run(100, 1) for case in row.cases()}
    results |= {(arm, case): Run(100 - lost, 1, rejected) for case in row.cases()}
    return report_row(results, arm, row)


@pytest.mark.parametrize("arm", ARMS)
def test_every_row_fails_once_it_loses_more_than_its_limit_or_its_known_miss(arm):
    from network_faults_parts import KNOWN_MISSES

    for row in all_rows():
        checks = checks_of(row, arm)
        assert {check.verdict({}) for check in checks} == {HOLDS}
        (points,) = (check for check in checks if check.name.endswith("points lost"))
        worst = KNOWN_MISSES.get(points.name, points.limit)
        assert exit_status(checks_of(row, arm, worst - 0.01), KNOWN_MISSES) == 0, points.name
        assert exit_status(checks_of(row, arm, worst + 0.01), KNOWN_MISSES) == 1, points.name


def test_every_row_fails_if_a_fifth_of_the_honest_updates_are_rejected():
    from network_faults_parts import KNOWN_MISSES

    for row in all_rows():
        assert exit_status(checks_of(row, "refitted", rejected=20), KNOWN_MISSES) == 1, row


@pytest.mark.parametrize(("lost", "verdict"), [(2.9, HOLDS), (22.3, KNOWN_MISS), (22.5, FAILS)])
def test_raw_inputs_at_a_site_of_the_cnn_are_a_known_miss(lost, verdict):
    from network_faults_parts import KNOWN_MISSES

    (row,) = (row for row in all_rows() if (row.name, row.fault) == ("CNN", "raw inputs"))
    assert checks_of(row, "refitted", lost)[0].verdict(KNOWN_MISSES) == verdict


@pytest.mark.parametrize("fault", ["reversed labels", "another order", "raw inputs"])
def test_cross_site_evaluation_fails_if_it_names_no_faulty_site_or_warns_of_honest_ones(fault):
    from network_cross_site import KNOWN_MISSES, checks

    def status(named, false_alarms):
        counts = Counter(
            {"studies": 20, "faulty": 20, "faulty disagrees": named, "false alarms": false_alarms}
        )
        return exit_status(checks(fault, {"largest": counts}), KNOWN_MISSES)

    assert (status(18, 1), status(0, 1), status(18, 2)) == (0, 1, 1)
