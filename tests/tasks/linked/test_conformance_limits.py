"""Every row of the conformance suite can fail, but for the references. The figures are made up."""

import pytest

from benchmarks.limits import exit_status
from benchmarks.linked.conformance_checks import KNOWN_MISSES, REFERENCES, checks_of
from benchmarks.linked.conformance_measures import Table, Tables

SIZES = (300, 1000, 3000)
COLUMNS = [f"{size:,}" for size in SIZES]
HONEST, FOUND, NOTE = "an honest one is named, %", "the reversed one is named, %", 'the note "no signal", %'
REFERENCE_FIGURES = {
    "service": {"AUROC if it is sent all outcomes": 0.8},
    "hospital": {"alone": 0.7, "if it is sent all signals": 0.8},
    "optimism": {"without scores": 0},
    "disclosure": {"by prediction alone, %": 0.4},
}
BY_SIZE = {
    ("service", "AUROC at epsilon 3"): (0.8, 0.7),
    ("service", "AUROC at epsilon 1"): (0.8, 0.5),
    ("service", "calibration slope"): (1, 1.2),
    ("service", "mean risk over event rate"): (1, 0.89),
    ("hospital", "with scores"): (0.8, 0.769),
    ("optimism", "with scores"): (0, 0.012),
    ("disclosure", "with the reply, %"): (0.4, 0.481),
}
CELLS = {(*row, column): figures for row, figures in BY_SIZE.items() for column in COLUMNS} | {
    ("hospitals", "3 of 1,000", "AUROC"): (0.8, 0.769),
    ("hospitals", "10 of 300", "AUROC"): (0.8, 0.78),
    ("hospitals", "a row that is added later", "AUROC"): (0.8, 0.769),
    ("hospitals", "10 of 300, all outcomes shuffled", HONEST): (0, 0.025),
    ("hospitals", "3 of 300, one reversed", HONEST): (0, 0.015),
    ("hospitals", "2 of 300, one reversed", "AUROC"): (0.8, 0.45),
    ("hospitals", "2 of 300, one reversed", FOUND): (1, 0.3),
    ("few_events", "0", "a model, %"): (0, 0.005),
    ("few_events", "500", "its AUROC"): (0.8, 0.769),
    ("few_events", "1,000, outcomes shuffled", NOTE): (1, 0.89),
    ("whole_run", "the service", "AUROC"): (0.8, 0.749),
    ("whole_run", "the same with scores", "AUROC"): (0.8, 0.789),
}
"""A good and a bad figure by table, row and column."""


def status(name, harmed=None):
    tables = {title: Table(title) for title in Tables.__annotations__}
    tables["whole_run"].add("the hospitals' risk study", "AUROC", 0.8)
    for title, rows in REFERENCE_FIGURES.items():
        for row, figure in rows.items():
            for column in COLUMNS:
                tables[title].add(row, column, figure)
    for cell, (good, bad) in CELLS.items():
        title, row, column = cell
        tables[title].add(row, column, bad if cell == harmed else good)
    return exit_status(checks_of(name, SIZES, Tables(**tables)), KNOWN_MISSES)


@pytest.mark.parametrize("name", ["ICU", "NHANES"])
def test_good_figures_pass(name):
    assert status(name) == 0


@pytest.mark.parametrize("cell", CELLS, ids=": ".join)
def test_a_worse_figure_fails(cell):
    assert status("ICU", cell) == 1


def test_no_table_is_left_untried():
    assert {title for title, row, _ in CELLS if row not in REFERENCES} == {*Tables.__annotations__}
