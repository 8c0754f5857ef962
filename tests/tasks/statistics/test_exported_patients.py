"""Empty dates, two-digit years and columns of units in generated exports, at a site and in a simulation."""

import re

import numpy as np
import pandas as pd
import pytest

import ledgerfed as lf
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.tables.dates.empty_dates import find_empty_dates
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.init import drafted_plan
from ledgerfed.tasks.statistics.site_file import read_rows

RANDOM = np.random.default_rng(0)
SITE = np.resize([*"ABCD"], 120)
ENTRY = pd.Timestamp("2021-01-01") + pd.to_timedelta(RANDOM.integers(0, 700, 120), "D")
DAYS, HAS_DIED = RANDOM.integers(1, 200, 120), RANDOM.random(120) < 0.3
AGE = RANDOM.normal(72, 12, 120).clip(20, 99)
WEIGHT = RANDOM.normal(75, 9, 120).round(1)


def at_site(tmp_path, table, columns, name, **options):
    """Return a column as a node reads it for a plan that describes it."""
    table.to_csv(file := tmp_path / "site.csv", index=False)
    plan = f'[columns]\n{columns}\n[[analysis]]\nname = "t"\nkind = "describe"\ncolumns = ["{name}"]'
    return read_rows(Source(str(file), **options), drafted_plan(plan, None, {})).values[name]


def deaths(empty, has_died=HAS_DIED):
    died = np.where(has_died, (ENTRY + pd.to_timedelta(DAYS, "D")).strftime("%Y-%m-%d"), empty)
    return pd.DataFrame({"site": SITE, "entry": ENTRY, "died": died})


EARLY = 'entry = {date = true}\ndied = {date = true}\nearly = "died - entry <= 30"'


@pytest.mark.parametrize(
    "empty",
    [
        "1900-01-01",
        "1899-12-30",
        "1970-01-01",
        "1753-01-01",
        "9999-12-31",
        "2099-12-31",
        "0000-00-00",
        "9999-99-99",
    ],
)
@pytest.mark.parametrize("dead", [120, 2, 1, 0])
def test_an_empty_date_is_missing_at_a_site_with_any_number_of_deaths(tmp_path, empty, dead):
    has_died = HAS_DIED & (np.cumsum(HAS_DIED) <= dead)
    early = at_site(tmp_path, deaths(empty, has_died), EARLY, "early")
    np.testing.assert_array_equal(early, np.where(has_died, DAYS <= 30, np.nan))


def test_an_empty_date_in_a_simulation_and_in_a_modality():
    table = deaths("1900-01-01")
    result = lf.simulate_statistics(table, "site", columns={"early": "died - entry <= 30"}).describe(
        ["early"]
    )
    assert re.search(rf"early = 1, n \(%\) +{(HAS_DIED & (DAYS <= 30)).sum()} ", result.summary())
    rows = read_modality("m", table.assign(unique_id=range(120)).drop(columns="entry"), time_col="died")
    assert len(rows.times) == HAS_DIED.sum()


def test_one_such_date_is_asked_about(tmp_path):
    with pytest.raises(InvalidValueError, match="1900-01-01 lies far from the other dates"):
        at_site(tmp_path, deaths("1900-01-01", np.arange(120) > 0), EARLY, "early")


def test_the_end_of_follow_up_and_the_oldest_patients_visits_are_dates():
    events = RANDOM.uniform(18_000, 18_100, 30).round()
    assert find_empty_dates(np.r_[events, np.full(90, 21_500)]) == ([], [])
    births = np.r_[-16_000, RANDOM.uniform(-11_000, 5_000, 50).round()]
    assert find_empty_dates(np.repeat(births, 4)) == ([], [])
    assert find_empty_dates(np.r_[births, np.full(5, -25_567)]) == ([], [-25_567])


@pytest.mark.parametrize("heading", ["born", "Geburtsdatum", "d1"])
@pytest.mark.parametrize("time_format", [None, "%d-%b-%y"])
def test_two_digits_put_no_birth_after_the_entry(tmp_path, heading, time_format):
    born = ENTRY - pd.to_timedelta((AGE * 365.25).round(), "D")
    table = pd.DataFrame(
        {"site": SITE, heading: born.strftime("%d-%b-%y"), "entry": ENTRY.strftime("%d-%b-%y")}
    )
    age = f"(entry - {heading}) / 365.25"
    columns = f"entry = {{date = true}}\n{heading} = {{date = true}}\n"
    columns += f'age = {{expression = "{age}", range = [0, 110]}}'
    assert at_site(tmp_path, table, columns, "age", time_format=time_format) == pytest.approx(AGE, abs=0.01)
    if heading == "born":
        study = lf.simulate_statistics(
            tmp_path / "site.csv", "site", columns={"age": age}, time_format=time_format
        )
        assert f"{AGE.mean():.2f} (" in study.describe(["age"]).summary()


def test_a_childs_birth_after_its_mothers_entry_stays(tmp_path):
    table = pd.DataFrame({"entry": ENTRY, "birth": ENTRY + pd.to_timedelta(DAYS, "D")})
    columns = "entry = {date = true}\nbirth = {date = true}\n"
    columns += 'wait = {expression = "birth - entry", range = [0, 300]}'
    np.testing.assert_array_equal(at_site(tmp_path, table, columns, "wait"), DAYS)


def weights(heading, name="weight", units=("kg", "lb"), factor=2.2):
    is_other = np.arange(120) % 5 == 0
    return pd.DataFrame(
        {
            "site": SITE,
            name: np.where(is_other, factor, 1) * WEIGHT,
            heading: np.where(is_other, *units[::-1]),
        }
    )


@pytest.mark.parametrize(
    ("heading", "name"),
    [("weight_unit", "weight"), ("Unit", "weight"), ("AVALU", "AVAL"), ("VALUEUOM", "VALUE")],
)
def test_two_units_are_asked_about_and_the_printed_answers_are_taken(tmp_path, heading, name):
    table, columns = weights(heading, name), f"{name} = {{range = [0, 400]}}"
    with pytest.raises(InvalidValueError, match=f"'{heading}' gives '{name}' in several units, 'kg', 'lb'"):
        lf.simulate_statistics(table, "site").describe([name])
    with pytest.raises(InvalidValueError, match="several units") as asked:
        at_site(tmp_path, table, columns, name)
    where = re.search("--where '(.*?)'", str(asked.value))[1]
    np.testing.assert_allclose(
        at_site(tmp_path, table, columns, name, where=where), table[name][table[heading] == "kg"]
    )
    assert len(at_site(tmp_path, table, columns, name, ignore=heading)) == 120
    assert "120 rows" in lf.simulate_statistics(table, "site", ignore=heading).describe([name]).summary()


@pytest.mark.parametrize(
    "table",
    [weights("unit", units=("NICU", "ICU")), weights("weight_unit", units=("kg", "kilogram"), factor=1)],
    ids=["wards", "two spellings"],
)
def test_what_is_no_mix_of_units_raises_no_question(tmp_path, table):
    assert len(at_site(tmp_path, table, "weight = {range = [0, 400]}", "weight")) == 120


def visits():
    ids = np.repeat(np.arange(120), 2)
    table = {"site": SITE[ids], "PATIENT": ids, "arm": ids // 4 % 2, "y": RANDOM.normal(size=240) + ids % 3}
    return pd.DataFrame(table | {"n": RANDOM.poisson(2, 240), "years": RANDOM.integers(0, 9, 240) / 2})


def test_the_advice_on_a_patients_rows_can_be_followed():
    study = lf.simulate_statistics(visits(), "site", cluster_col="PATIENT")
    with pytest.raises(InvalidValueError, match="name the ids with cluster_col"):
        study.glm("y ~ arm + (1|PATIENT)")
    notes = study.glm("y ~ arm", site_effects="random", cov_type="nonrobust").notes
    advice = dict(re.findall(r'(\w+)="(\w+)"', next(note for note in notes if "independent" in note)))
    assert "by patient" in study.glm("y ~ arm", **{"site_effects": "random"} | advice).summary()


def test_the_advice_on_an_exposure_of_zero_can_be_followed():
    study = lf.simulate_statistics(visits(), "site", cluster_col="PATIENT")
    with pytest.raises(InvalidValueError, match="without exposure") as refused:
        study.glm("n ~ arm", family="poisson", exposure="years")
    subset = re.search('subset = "(.*)"', str(refused.value))[1]
    assert np.isfinite(study.glm("n ~ arm", family="poisson", exposure="years", subset=subset).params).all()


def test_births_among_dates_that_were_shifted_into_the_future_stay(tmp_path):
    died = ENTRY + pd.DateOffset(years=130)
    table = pd.DataFrame(
        {"dob": died - pd.to_timedelta((AGE * 365.25).round(), "D"), "dod": died.where(HAS_DIED)}
    )
    columns = "dob = {date = true}\ndod = {date = true}\n"
    columns += (
        'year = {expression = "dob / 365.25 + 1970 + 0 * where(missing(dod), 0, 1)", range = [1900, 2200]}'
    )
    assert at_site(tmp_path, table, columns, "year") == pytest.approx(table.dob.dt.year + 0.5, abs=0.51)
