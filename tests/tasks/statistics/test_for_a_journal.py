"""Released tables and figures can go into a paper as they are."""

import re

import numpy as np
import pandas as pd
import pytest
from support.statistics.method_studies import cohort, study_of

import ledgerfed as lf

ROWS = cohort(2, 100)
WORDS = {
    "age": {"range": [18, 100], "label": "age at entry", "unit": "years"},
    "days": {"range": [0, 20], "label": "time since entry", "unit": "days"},
    "arm": {"levels": ["control", "treated"], "label": "treatment"},
}


def test_the_quartiles_of_a_skewed_column_with_a_generous_range_keep_three_digits():
    rows = ROWS.assign(alt=np.random.default_rng(0).lognormal(3.4, 1.5, len(ROWS)))
    table = study_of(rows, columns={"alt": {"range": [0, 20_000], "skewed": True}}).describe(["alt"])
    for result, share in ((table, 1e-3), (table.release(), 6e-3)):
        shown = result.table[["q25", "median", "q75"]].iloc[0].tolist()
        assert shown == pytest.approx(rows.alt.quantile([0.25, 0.5, 0.75]).tolist(), rel=share)


def test_a_generous_range_releases_no_sd_that_gives_a_small_count():
    rows = ROWS.assign(grade=[1] * 99 + [2] * 2 + [3] * 99)
    table = study_of(rows, columns={"grade": {"range": [0, 1000]}}).describe(["grade"]).release().table
    assert table[["mean", "sd"]].isna().all(axis=None)


def test_no_hundred_per_cent_stands_beside_a_redacted_cell():
    rows = ROWS.assign(embolism=(ROWS.index < 2) * 1)
    table = study_of(rows).describe(["embolism"], by="arm").release()
    assert table.table["count"].isna().any()
    assert "100.0" not in table.summary()


def test_a_large_curve_with_a_thin_tail_says_up_to_when_rounding_hardly_matters():
    rng, rows = np.random.default_rng(0), cohort(2, 2000).drop(columns="start")
    rows = rows.assign(days=rng.exponential(100, len(rows)).round(), dead=rng.binomial(1, 0.2, len(rows)))
    exact = study_of(rows, columns={"days": {"range": [0, 2000]}}).kaplan_meier("days", "dead")
    released = exact.release()
    end = float(re.search(r"less than 0.01 up to time ([\d.]+);", " ".join(released.notes))[1])
    moved = (released.table.set_index("time").survival - exact.table.set_index("time").survival).abs()
    assert end > rows.days.median()
    assert moved[moved.index <= end].max() < 0.01 < moved.max()


def test_a_released_curve_lies_within_the_bound_that_its_note_gives():
    exact = study_of(ROWS).kaplan_meier("days", "dead", "arm", times=[2, 5, 10])
    released = exact.release()
    [note] = (note for note in released.notes if "can move a curve" in note)
    bounds = {
        group: float(bound) for bound, group in re.findall(r"(0\.\d+) for (\w+)", note.partition(";")[0])
    }
    moved = (released.at_times.survival - exact.at_times.survival).abs()
    assert (moved <= exact.at_times.group.map(bounds)).all()
    assert released.at_times.survival.tolist() == released.at_times.survival.round(3).tolist()


def test_figures_have_the_words_of_the_codebook_and_steps_from_zero():
    study = study_of(ROWS, columns=WORDS)
    chart = study.kaplan_meier("days", "dead", "arm").release().plot().axes[0]
    assert (chart.get_xlabel(), chart.get_ylim()[0]) == ("time since entry (days)", 0)
    moves = np.diff(chart.lines[0].get_xydata(), axis=0)
    assert not moves.all(axis=1).any()
    forest = study.cox("days ~ arm + age", "dead").release().plot().axes[0]
    terms = [label.get_text() for label in forest.get_yticklabels()]
    assert terms == ["treatment: treated against control", "age at entry (years)"]


def test_a_release_counts_patients_and_not_their_rows():
    rows = ROWS.assign(patient=ROWS.index, gene=(ROWS.index < 3) * 1)
    study = study_of(
        pd.concat([rows.assign(y=rows.y + visit % 3) for visit in range(4)]), cluster_col="patient"
    )
    fit = study.glm("y ~ age + gene")
    assert fit.params.notna().all()
    assert fit.release().params.isna().to_dict() == {"age": False, "gene": True}
    with pytest.raises(lf.InvalidValueError, match="800 rows are of 200; keep one row of each"):
        study.describe(["gene"])


def test_a_spline_and_an_incidence_are_released_with_their_figures():
    study = study_of(ROWS.assign(left=(1 - ROWS.dead) * (ROWS.index % 2)), columns=WORDS)
    spline = study.cox("days ~ rcs(age, [40, 60, 80])", "dead").release()
    assert spline.spline_tests.df.tolist() == [2, 1]
    assert spline.plot_splines().axes[0].get_ylabel().startswith("hazard ratio against 60")
    exact = study.cumulative_incidence("days", "dead", "left", times=[5, 10])
    assert exact.release().at_times.incidence.tolist() == pytest.approx(exact.at_times.incidence, abs=0.03)
    assert exact.release().plot().axes[0].get_ylabel().startswith("cumulative incidence")
