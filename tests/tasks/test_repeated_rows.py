"""Repeating each patient's rows never lists, unmasks or releases anything more, in any task."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.statistics.repeated_visits import patients, repeated

import ledgerfed as lf
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.result import AnalysisResult
from ledgerfed.tasks.linked.model.ids import read_linkable_cases
from ledgerfed.tasks.linked.model.tables import Headings, open_table
from ledgerfed.tasks.risk.model.cases.cohort import read_cohort
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.privacy.case_hashes import Behind
from ledgerfed.tasks.risk.model.privacy.disclosure import sendable, shortage
from ledgerfed.tasks.risk.model.privacy.masking import masked_design
from ledgerfed.tasks.risk.model.task import RiskTask
from ledgerfed.tasks.statistics.output_checks import reasons_to_check
from ledgerfed.tasks.transformer.risk import _split_in_words

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore")]
SEEDS = range(3)
VISITS = 10


def exact(result):
    return next(value for value in vars(result).values() if isinstance(value, AnalysisResult))


def study(table, **controls):
    return lf.simulate_statistics(table, "site", privacy="open", **(controls or {"cluster_col": "unique_id"}))


def shown(result):
    """Return the places of all figures that a release has, and its notes with a count."""
    released = release_analysis(exact(result))
    tables = {"": released.rows} | {part.name: part.rows for part in released.parts}
    cells = {
        (name, row[0] if isinstance(row[0], str) else position, column)
        for name, rows in tables.items()
        for position, row in enumerate(rows)
        for column, cell in enumerate(row)
        if isinstance(cell, int | float)
    }
    return cells | {note.split(" ", 2)[2] for note in released.notes if note.startswith("about ")}


ANALYSES = {
    "a rare level": lambda study: study.glm("egfr ~ ward"),
    "a number that differs in a few": lambda study: study.glm("egfr ~ age + dose"),
    "a few incomplete": lambda study: study.glm("egfr ~ test"),
    "a few filtered out": lambda study: study.glm("egfr ~ 1", subset="ward != 'c'"),
    "a validation": lambda study: study.validate(risk="risk", outcome="y", by="ward"),
}


def shown_or_refused(analysis, table):
    try:
        return shown(ANALYSES[analysis](study(table)))
    except FitError as error:
        if "only one or two patients" not in str(error):
            raise
        return {"the refusal"}


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("analysis", ANALYSES)
def test_a_release_shows_no_more(analysis, seed):
    once, often = (shown_or_refused(analysis, repeated(patients(seed), n)) for n in (1, VISITS))
    assert once
    assert often <= once


def test_table_one_and_curves_take_no_repeated_patient():
    visited = study(repeated(patients(0), VISITS))
    for analyse in (lambda: visited.describe("ward"), lambda: visited.kaplan_meier("egfr", "y", by="ward")):
        with pytest.raises(InvalidValueError, match="keep one row of each"):
            analyse()


def test_a_model_needs_enough_patients_for_each_term():
    few = repeated(patients(0, each=2), VISITS).assign(unique_id=lambda rows: rows.unique_id.str.upper())
    assert not shown(study(few).glm("egfr ~ age + risk"))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("visits", [1, VISITS])
def test_neighbours_are_held(seed, visits):
    visited = study(repeated(patients(seed), visits))
    whole = exact(visited.glm("egfr ~ 1", name="whole"))
    for other in (visited.glm("egfr ~ 1", subset="age < 90"), visited.glm("egfr ~ test")):
        assert reasons_to_check(whole.plan, [whole], {"other": [exact(other)]})["whole"]
        assert exact(other).neighbours


def test_as_many_patients_are_held_if_one_lacks_some_visits():
    rows = repeated(patients(0).fillna(5), VISITS)
    rows.loc[:8, "test"] = np.nan
    visited = study(rows)
    whole, other = exact(visited.glm("egfr ~ 1", name="whole")), exact(visited.glm("egfr ~ test"))
    assert "other rows of them" in reasons_to_check(whole.plan, [whole], {"other": [other]})["whole"][0]


def test_repeated_ids_without_a_cluster_col_release_no_more():
    table = patients(0)
    rows = table.loc[table.index.repeat(VISITS)]
    once = shown(study(table, id_col="unique_id").describe("ward"))
    assert shown(study(rows, id_col="unique_id").describe("ward")) == once
    assert not shown(study(rows, id_col="").describe("ward"))

    visits = table.tail(1).merge(pd.DataFrame({"step": range(VISITS)}), how="cross")
    of_one = pd.concat([table, visits.assign(egfr=visits.step + 30.0).drop(columns="step")])
    with pytest.raises(InvalidValueError, match="repeats"):
        lf.simulate_statistics(of_one, "site").describe("egfr")


def test_a_release_reads_the_same_whatever_its_neighbour_found():
    releases = []
    for subset in ("age < 90", "age < 99"):
        single = study(patients(0), id_col="unique_id")
        single.glm("egfr ~ y", subset=subset, name="probe")
        main = exact(single.glm("egfr ~ y", name="main"))
        assert bool(main.neighbours) == (subset == "age < 90")
        releases.append(release_analysis(main))
    assert releases[0] == releases[1]


PREDICTORS = ["age", "egfr", "rare", "ward"]


def risk_data(rows, predictors=PREDICTORS):
    return RiskData(rows[["unique_id", "ds", "y"]], {"visits": rows[["unique_id", "ds", *predictors]]})


def proposed(rows, predictors=PREDICTORS):
    options = RiskOptions(nonlinear=False, encoders={"visits": {"encoder": "columns"}})
    return propose_basis(risk_data(rows, predictors), options)[0]


def with_readings(basis):
    return replace(basis, encodings=tuple(replace(one, encoder="window") for one in basis.encodings))


def member(seed, visits):
    table = patients(seed)
    basis = proposed(repeated(table, 1))
    return basis, read_cohort(risk_data(repeated(table[table.site == "west"], visits)), basis)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_risk_update_unmasks_and_marks_no_more(seed):
    basis, _ = member(seed, 1)
    once, often = (RiskTask(member(seed, visits)[1], basis) for visits in (1, VISITS))
    varying = [np.ptp(masked_design(task.cohort, basis).X, axis=0) > 0 for task in (once, often)]
    assert (np.ptp(once.cohort.design.X, axis=0) > 0).sum() > varying[0].sum()
    assert (varying[1] == varying[0]).all()
    assert often._marks == once._marks


@pytest.mark.parametrize("seed", SEEDS)
def test_with_readings_over_time_only_a_declared_small_fleet_is_masked_less(seed):
    basis, cohort = member(seed, VISITS)
    of_readings = replace(with_readings(basis), min_units=2)
    assert (masked_design(cohort, of_readings).X == masked_design(cohort, basis).X).all()
    fleet = cohort[cohort.subject < 4]
    assert not np.ptp(masked_design(fleet, basis).X, axis=0).any()
    assert not np.ptp(masked_design(fleet, with_readings(basis)).X, axis=0).any()
    assert np.ptp(masked_design(fleet, of_readings).X, axis=0).any()


def test_a_patient_with_most_cases_is_masked():
    basis, cohort = member(0, 1)
    column = next(j for j, column in enumerate(basis.columns) if column.feature.startswith("rare"))
    dominated = cohort[np.r_[np.zeros(100, np.intp), np.arange(len(cohort))]]
    assert np.ptp(dominated.design.X[:, column]) > 0
    assert np.ptp(masked_design(dominated, basis).X[:, column]) == 0


@pytest.mark.parametrize("visits", [1, VISITS])
@pytest.mark.parametrize("few", [2, 4])
def test_a_few_patients_make_no_update_and_no_difference_of_updates(few, visits):
    basis, cohort = member(0, visits)
    events, others = (sorted({*cohort.patients[cohort.y == outcome]}) for outcome in (1, 0))
    assert shortage(cohort[np.isin(cohort.patients, [*events[:few], *others])], basis)
    earlier = cohort[~np.isin(cohort.patients, [*events[:few], *others[:few]])]
    assert len(sendable(cohort, basis, [Behind.of(earlier)])[0]) == len(earlier)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_risk_proposal_lists_no_more(seed):
    table = patients(seed).assign(test=lambda rows: rows.egfr.where(rows.test.isna()))
    table.loc[0, "test"] = 50 if table.test.count() < 2 else np.nan
    once, often = (proposed(repeated(table, visits), ["age", "ward", "test"]) for visits in (1, VISITS))
    assert {column.feature for column in often.columns} <= {column.feature for column in once.columns}


@pytest.mark.parametrize("visits", [1, VISITS])
def test_the_transformer_warns_of_the_events_of_a_few_patients(visits):
    _, cohort = member(0, visits)
    few = sorted({*cohort.patients[cohort.y == 1]})[:4]
    lines = _split_in_words(cohort[(cohort.y == 0) | np.isin(cohort.patients, few)], 5)
    assert any("your updates rest on" in line for line in lines)


@pytest.mark.parametrize("seed", SEEDS)
def test_a_linked_study_takes_no_repeated_patient(seed):
    rows = repeated(patients(seed), VISITS)[["unique_id", "ds", "y"]]
    assert (
        len(read_linkable_cases(open_table("users", rows[rows.ds == 0], Headings()))[0]) == len(rows) / VISITS
    )
    with pytest.raises(InvalidValueError, match="keep one row for each person"):
        read_linkable_cases(open_table("users", rows, Headings()))


def test_with_readings_over_time_the_events_of_two_of_many_patients_make_no_update():
    basis, cohort = member(0, VISITS)
    of_readings = replace(with_readings(basis), min_units=2)
    events = np.unique(cohort.subject[cohort.y == 1])
    everybody = np.r_[events[:2], np.setdiff1d(np.unique(cohort.subject), events[:2])]
    cohort = replace(cohort, y=np.isin(cohort.subject, events[:2]).astype(float))
    assert len(everybody) >= 20
    assert "from 2 units" in shortage(cohort, of_readings)
    assert shortage(cohort[np.isin(cohort.subject, everybody[:6])], of_readings) is None  # a small fleet
