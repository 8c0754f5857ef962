"""A custodian reads in plain words why rows are refused, and the codebook answers. Generated tables."""

import re

import numpy as np
import pandas as pd
import pytest
from support.federations.custodian_office import PLAN, open_office, stays

COX = """\
[columns]
stay = {range = [0, 9000]}
arm = {range = [0, 1]}
dead = {range = [0, 1]}
[[analysis]]
name = "cox"
kind = "cox"
formula = "stay ~ arm"
event = "dead"
"""
FOR_A_TERMINAL = re.compile(r"--\w|_col| = |\.csv|\.toml")


@pytest.fixture
def office(tmp_path):
    with open_office(tmp_path) as opened:
        yield opened


def visits(heading):
    """Return four equal stays of each of 20 patients."""
    patients = pd.DataFrame({"stay": [*range(10, 20)] * 2, "arm": [*"ab"] * 10, heading: range(101, 121)})
    return patients.loc[np.repeat(range(20), 4)]


def intervals():
    first = pd.DataFrame({"start": 0, "stay": range(10, 30), "arm": 0, "dead": [0, 1] * 10})
    return pd.concat([first, first[::2].eval("start = stay").assign(stay=range(90, 100), arm=1, dead=1)])


def absent_zeros():
    sales = np.random.default_rng(0).poisson(0.6, 400)
    return pd.DataFrame({"day": pd.date_range("2025-01-06", periods=400), "visits": sales})[sales > 0]


@pytest.mark.slow_after_first
@pytest.mark.parametrize(
    ("table", "draft", "remedy"),
    [
        (visits("PATIENT").assign(stay=range(80)), {}, "must name the visit whose values count"),
        (visits("PATIENT"), {"plan": f'cluster_col = "PATIENT"\n{PLAN}'}, "keep one row of each"),
        (visits("Pig"), {}, "name the patient's id in the codebook"),
        (intervals(), {"plan": COX}, "in which 'start' is the time of entry"),
        (stays(first=999), {}, "say in the codebook whether it means missing"),
        (absent_zeros(), {"task": "forecast"}, "whether the column holds amounts"),
    ],
)
def test_a_refusal_has_its_remedy_and_no_key_or_flag(office, table, draft, remedy):
    office.write(table)
    office.draft(**draft)
    problem = office.check_draft()["problem"]
    assert remedy in problem
    assert not FOR_A_TERMINAL.search(problem)


@pytest.mark.slow
@pytest.mark.ci
def test_a_partner_cannot_sign_until_its_codebook_names_the_ids(office):
    office.be_asked()
    office.write(visits("Pig"))
    assert "name the patient's id in the codebook" in office.check()["problem"]
    assert office.approve().status_code == 422
    office.confirm(stay={"unit": "days"})
    assert office.approve().status_code == 200
    assert office.used() == [10, 11]


@pytest.mark.slow
@pytest.mark.ci
@pytest.mark.parametrize(("missing", "first"), [(["999"], None), ([], 999)])
def test_the_codebook_says_whether_999_is_a_value(office, missing, first):
    office.be_asked()
    office.write(stays(first=999))
    office.confirm(stay={"missing": missing, "unit": "days"})
    assert office.approve().status_code == 200
    assert office.used() == [first, 11]
