"""A released validation gives back no small count, and is right within the rounding that it states."""

import json
from collections import defaultdict
from itertools import combinations, combinations_with_replacement

import numpy as np
import pytest
from support.statistics.predicted_risks import patients, validate

from ledgerfed.errors import FitError
from ledgerfed.report.figures import svg_of
from ledgerfed.results.statistics.disclosure.counts import Rule
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.results.statistics.validation.rounding import RoundedGroup

HORIZON = {"time": "days", "horizon": 250}


def released_cells(events, others):
    """Of four cells: the risk groups part the second from the third, and thresholds the other neighbours."""

    def cell(start, end):
        dead, alive = int(sum(events[start:end])), int(sum(others[start:end]))
        counts = {"rows": dead + alive, "events": dead, "non_events": alive}
        return counts | {"event_weight": dead, "non_event_weight": alive, "expected": 0.3 * (dead + alive)}

    stratum = cell(0, 4) | {"patients": cell(0, 4)["rows"], "censored": 0, "bins": [cell(0, 2), cell(2, 4)]}
    stratum |= {"bands": [[cell(0, 1), cell(1, 3), cell(3, 4)]], "observed": {"value": 0.5, "variance": 0}}
    group = RoundedGroup(stratum, Rule(5, 5))
    return *group.calibration(), *group.benefit([0.2, 0.4])


@pytest.mark.parametrize("of_events", [True, False])
@pytest.mark.parametrize(
    "total", [5, 8, 13, *(pytest.param(total, marks=pytest.mark.slow) for total in (7, 12, 17, 18, 22, 23))]
)
def test_no_small_count_between_any_two_cuts_follows_even_from_exact_totals(total, of_events):
    candidates = defaultdict(list)
    for cuts in combinations_with_replacement(range(total + 1), 3):
        cells, known = np.diff([0, *cuts, total]), [3, 30, 30, 30]
        public = released_cells(cells, known) if of_events else released_cells(known, cells)
        candidates[public].append([0, *cuts, total])
    for tables in candidates.values():
        for start, end in combinations(range(5), 2):
            counts = {cumulative[end] - cumulative[start] for cumulative in tables}
            assert min(counts) >= 5 or len(counts) >= 3


def with_flag(flagged, events):
    rows = patients(400)
    rows.loc[: flagged - 1, "dead"] = (np.arange(flagged) < events).astype(int)
    return rows.assign(flag=np.where(np.arange(400) < flagged, 0.6, 0.2))


@pytest.mark.parametrize(("flagged", "events"), [(1, 1), (3, 2), (60, 0), (60, 4), (60, 58)])
def test_a_two_valued_score_with_a_small_cell_has_no_figures(flagged, events):
    rows = with_flag(flagged, events)
    with pytest.raises(FitError, match="could show a count below"):
        validate(rows.assign(risk=rows.flag)).release()
    public = validate(rows, against="flag", by="sex").release().table
    assert public.filter(regex="against|gain").isna().all(axis=None)
    assert public.auroc.notna().all()


def test_a_two_valued_risk_with_large_cells_is_released():
    rows = with_flag(60, 30)
    assert [*validate(rows.assign(risk=rows.flag)).release().calibration.expected] == [0.2, 0.6]


def test_risks_that_separate_the_outcomes_are_withheld():
    rows = patients(200)
    with pytest.raises(FitError, match="could show a count below"):
        validate(rows.assign(dead=rows.risk > 0.4)).release()


@pytest.mark.parametrize("events", [0, 1, 4])
def test_a_small_subgroup_takes_another_with_it_and_no_note_tells_which_is_small(events):
    rows = with_flag(40, events).assign(ward=np.repeat(["a", "b", "c"], [40, 120, 240]))
    public = validate(rows, by="ward").release()
    assert [*public.table.set_index("group").dropna(how="all").index] == ["all", "ward = c"]
    assert not any("ward = a" in note or "ward = b" in note for note in public.notes)
    table = dict(public._shown.table)
    assert (table.pop("short_follow_up"), table.pop("is_censored_by_risk")) == ([], False)
    assert {*table} == {"rows", "patients", "events", "training", "left_out", "members"}


def test_a_subgroup_that_is_nearly_the_external_patients_is_redacted():
    rows = patients(400)
    rows["period"] = np.where((rows.seen == 0) | (rows.index == 0), "late", "early")
    public = validate(rows, by="period", trained="seen").release().table
    assert [*public.auroc.notna()] == [True, True, True, False, False]


def test_cumulative_counts_are_rounded_to_a_step_that_holds_the_least_cell():
    public = validate(patients(603), {"min_cell": 10}).release()
    assert not (public.calibration[["rows", "events"]] % 10).any(axis=None)


def test_without_any_control_the_release_is_exact():
    exact = validate(with_flag(40, 1), {"min_cell": 0, "round_to": 1}, against="flag")
    assert exact.release().table.equals(exact.table)


def assert_right_within_rounding(exact, step=5):
    public = exact.release()
    table = table_of(public._shown)
    json.dumps([table.document(), table.lines(), *map(svg_of, table.figures)], allow_nan=False)
    shown = public.table.dropna(subset="observed")
    true = exact.table.loc[shown.index]
    assert (abs(shown.events - true.events) <= step // 2).all()
    assert [*shown.expected] == pytest.approx([*true.expected], rel=0.005)
    for measure in ("auroc", "against", "gain", "intercept", "slope", "brier", "observed"):
        assert not (shown[f"{measure}_lower"] > true[f"{measure}_lower"] + 1e-9).any()
        assert not (shown[f"{measure}_upper"] < true[f"{measure}_upper"] - 1e-9).any()
        if measure != "observed":
            assert not (abs(shown[measure] - true[measure]) > true[f"{measure}_se"] / 20 + 1e-9).any()
    moved = abs(public.net_benefit - exact.net_benefit).drop(columns="rounding").max(axis=1)
    assert (moved <= public.net_benefit.rounding + 1e-9).all()


@pytest.mark.parametrize(
    ("rows", "base", "controls", "keys"),
    [
        (45, 0, {}, {}),
        (6000, -6, {}, {"thresholds": [0.001, 0.003, 0.01]}),
        (600, 3, {}, {}),
        (600, -1, {}, HORIZON),
        (600, -1, {"cluster_col": "household"}, {}),
        (600, -1, {"min_cell": 0}, {}),
        (600, -1, {"min_cell": 10}, HORIZON),
    ],
)
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 8))])
def test_released_figures_are_right_within_their_rounding(rows, base, controls, keys, seed):
    exact = validate(patients(rows, base=base, seed=seed), controls, against="old", by="sex", **keys)
    assert_right_within_rounding(exact, max(5, controls.get("min_cell", 5)))


@pytest.mark.parametrize(("rows", "base"), [(300, -1), (9000, -5.5)])
def test_released_risk_groups_are_large_and_their_intervals_hold_the_exact_share(rows, base):
    exact = validate(patients(rows, base=base))
    fine, public = exact.calibration, exact.release().calibration
    merged = fine.groupby(np.searchsorted(public.rows.cumsum(), fine.rows.cumsum() - fine.rows / 2)).sum()
    assert len(public) > 1
    assert min(*merged.events, *(merged.rows - merged.events)) >= 5
    assert (abs(merged.events - public.events) <= 4).all()
    assert (merged.events / merged.rows).between(public.lower, public.upper).all()
