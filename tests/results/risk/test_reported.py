"""The members' binned reports, pooled, give the figures that the cases behind them give."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from statsmodels.stats.proportion import proportion_confint

from ledgerfed.data.metrics import auroc
from ledgerfed.protocol.risk.newton import RiskBin, Summary, Validation
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.reported import pooled_validation


def summary(*bins: tuple[int, int, int], loss: int = ONE // 4, local: int = ONE // 2) -> Summary:
    cases, events = sum(one[0] for one in bins), sum(one[1] for one in bins)
    said = Validation(ONE // 2, loss, ONE // 2, local, tuple(RiskBin(*one) for one in bins))
    return Summary(events, cases - events, validation=said)


REPORTS = {
    0: summary((50, 1, 2000), (50, 20, 30000)),
    3: summary((100, 5, 2000), (100, 10, 9000), (100, 70, 50000), loss=ONE),
}


def test_the_area_is_that_of_the_cases_with_the_risk_of_their_bin():
    bins = [one for said in REPORTS.values() for one in said.validation.bins]
    y = np.concatenate([np.arange(one.cases) < one.events for one in bins]).astype(float)
    risk = np.concatenate([np.full(one.cases, one.risk / ONE) for one in bins])
    found = pooled_validation(REPORTS)
    assert found.auroc == pytest.approx(auroc(y, risk))
    assert [point.threshold * ONE for point in found.roc] == [50000, 30000, 9000, 2000]
    assert (found.roc[0].false_positive_rate, found.roc[0].sensitivity) == (30 / 294, 70 / 106)


def test_log_losses_are_means_by_case_and_decide_who_gains():
    found = pooled_validation(REPORTS)
    assert (found.log_loss, found.local_log_loss) == ((100 * 0.25 + 300 * 1) / 400, 0.5)
    assert [(member.node, member.gains) for member in found.members] == [(0, True), (3, False)]


def test_calibration_has_ten_groups_with_wilson_intervals_that_the_design_effect_widens():
    many = {node: summary(*((20, k, 3000 * k + node) for k in range(10))) for node in range(5)}
    groups = pooled_validation(many).calibration
    assert [(group.cases, group.events) for group in groups] == [(100, 5 * k) for k in range(10)]
    assert (groups[4].lower, groups[4].upper) == pytest.approx(proportion_confint(20, 100, method="wilson"))
    wider = pooled_validation(many, 4 * ONE).calibration[4]
    assert (wider.lower, wider.upper) == pytest.approx(proportion_confint(5, 25, method="wilson"))


@pytest.mark.parametrize(
    "unusable",
    [
        Summary(5, 5),
        summary(),
        summary((9, 0, 1)),
        summary((9, 9, 1)),
        Summary(5, 5, validation=REPORTS[3].validation),
    ],
    ids=["none", "no bins", "no events", "only events", "more than the update declares"],
)
def test_a_report_that_cannot_be_true_or_says_nothing_does_not_count(unusable):
    assert pooled_validation({7: unusable}) is None
    assert pooled_validation(REPORTS | {7: unusable}) == pooled_validation(REPORTS)


def test_members_at_chance_are_so_within_sites_however_their_event_rates_differ():
    def at(area, cases, events):
        said = summary((cases, events, ONE * events // cases))
        return replace(said, validation=replace(said.validation, auroc=round(ONE * area)))

    found = pooled_validation({0: at(0.5, 100, 10), 1: at(0.5, 100, 60)})
    assert (found.auroc > 0.75, found.auroc_within_sites) == (True, 0.5)
    found = pooled_validation({0: at(0.5, 100, 10), 1: at(0.75, 100, 60)})
    assert found.auroc_within_sites == pytest.approx((900 * 0.5 + 2400 * 0.75) / 3300)
