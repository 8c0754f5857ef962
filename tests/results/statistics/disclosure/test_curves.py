"""Released curves keep the digits of a rare outcome, and are the same for any count that they redact."""

import re

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.report.figures import svg_of
from ledgerfed.results.statistics.tables import basis_of, table_of

CENSORED, EVENT, COMPETING = range(3)


def study_of(*groups):
    """Return a study of generated groups, each as (rows, day, fate); the weights are unequal."""
    cells = [(arm, day, fate) for arm, own in enumerate(groups) for n, day, fate in own for _ in range(n)]
    rows = pd.DataFrame(cells, columns=["arm", "days", "fate"])
    rows = rows.assign(own=rows.fate == EVENT, other=rows.fate == COMPETING, site=rows.index % 4)
    return lf.simulate_statistics(rows.assign(weight=1 + np.sqrt(rows.index % 7)), "site")


def test_a_released_total_of_events_says_that_it_adds_rounded_counts():
    group = [(18, 30, EVENT), (30, 400, CENSORED)]
    exact = study_of(group, group).kaplan_meier("days", "own", by="arm", times=[100, 365])
    assert " 36 events." in basis_of(exact._shown)
    assert " 30 events (a sum of the groups' rounded counts)." in basis_of(exact.release()._shown)


@pytest.mark.threat("T6")
@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("method", "fate", "keys"),
    [
        *(("cumulative_incidence", fate, {"competing": "other"}) for fate in (EVENT, COMPETING, CENSORED)),
        ("cumulative_incidence", EVENT, {"competing": "other", "weights_col": "weight"}),
        ("kaplan_meier", EVENT, {}),
        ("kaplan_meier", EVENT, {"weights_col": "weight"}),
    ],
)
def test_a_release_is_the_same_for_every_count_that_it_redacts(method, fate, keys):
    def release(few):
        later = 8, 200, COMPETING if fate == EVENT else EVENT
        study = study_of(
            [(few, 30, fate), later, (32 - few, 400, CENSORED)], [(15, 30, EVENT), (25, 400, CENSORED)]
        )
        exact = getattr(study, method)("days", "own", by="arm", times=[100, 365], **keys)
        table = table_of(exact.release()._shown)
        return table.document(), [*table.lines()]

    first, *others = map(release, range(1, 7))
    assert others == [first] * 5
    assert release(7) != first


def test_a_log_rank_test_of_one_time_does_not_give_the_few_survivors():
    def logrank(survivors):
        groups = ([(40 - left, 30, EVENT), (left, 60, CENSORED)] for left in (survivors, 20))
        return study_of(*groups).kaplan_meier("days", "own", "arm").release().logrank

    assert (logrank(2), logrank(10).statistic) == (None, 5.27)


def test_a_rare_incidence_has_two_significant_digits_in_table_text_and_figure():
    study = study_of(*([(n, 10, EVENT), (400, 12, COMPETING), (9_599 - n, 14, CENSORED)] for n in (63, 39)))
    public = study.cumulative_incidence("days", "own", "other", "arm", times=14).release()
    assert public.at_times.incidence.tolist() == [0.0063, 0.0039]
    assert "0.0039 (0.0028 to 0.0053)" in public.summary()
    [chart] = table_of(public._shown).figures
    assert max(map(float, re.findall(r">([\d.]+)%<", svg_of(chart)))) == 1


def test_censoring_within_a_long_bin_does_not_move_a_released_curve():
    study = study_of([(3_000, 3, CENSORED), (501, 5, EVENT), (500, 100_000, CENSORED)])
    assert study.kaplan_meier("days", "own", times=50).release().at_times.survival.item() == pytest.approx(
        0.5, abs=0.003
    )


def test_there_is_no_estimate_where_one_late_event_could_halve_it():
    public = study_of([(8, 10, EVENT), (90, 99, CENSORED), (1, 100, EVENT), (1, 100, CENSORED)])
    survival = public.kaplan_meier("days", "own", times=[50, 100]).release().at_times.survival
    assert survival.fillna(-1).tolist() == [0.909, -1]


def test_a_weighted_curve_is_not_drawn_level_while_its_events_are_redacted():
    study = study_of([(4, 10, EVENT), (8, 50, EVENT), (60, 100, CENSORED)])
    [chart] = table_of(study.kaplan_meier("days", "own", weights_col="weight").release()._shown).figures
    assert (min(chart.curves[0].x), max(chart.curves[0].y) < 1) == (50, True)
