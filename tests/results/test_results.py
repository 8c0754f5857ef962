"""The value in which a task gives its results, as a plug-in would make it."""

import json
from xml.etree import ElementTree

import numpy as np
import pytest

from ledgerfed.errors import InvalidValueError
from ledgerfed.report.result_sections import result_sections
from ledgerfed.results.csv_tables import csv_of
from ledgerfed.tasks.interface import Curve, Estimate, ForestPlot, LineChart, Results, Table

TEXT = "=<script>\x1b[2J"


def table(rows, **fields):
    return Table(**{"name": "t", "title": "T", "header": ("a", "b"), "rows": rows} | fields)


def test_numbers_of_numpy_become_json_and_those_without_a_value_no_figure():
    found = table([[np.int64(3), np.float32(0.5)], [np.nan, float("inf")]])
    assert json.loads(json.dumps(found.document(), allow_nan=False))["rows"] == [[3, 0.5], [None, None]]
    assert found.lines()[-1].split() == ["–", "–"]


def test_text_stays_text_in_terminal_page_figures_and_csv():
    curves = LineChart(
        title=TEXT, x_title=TEXT, y_title=TEXT, curves=[Curve(TEXT, [1, 2], [3, 4])], caption=TEXT
    )
    forest = ForestPlot(title=TEXT, x_title=TEXT, estimates=[Estimate(TEXT, 2.0, 1.0, None)], of_ratios=True)
    found = table([[TEXT, 1]], name=TEXT, title=TEXT, notes=[TEXT], figures=[curves, forest])
    page = ElementTree.fromstring(f"<main>{result_sections(Results(tables=[found]))}</main>")
    assert (len(page.findall(".//svg[@class='plot']")), [*page.iter("script")]) == (2, [])
    assert "\x1b" not in "".join(found.lines())
    assert csv_of(found).splitlines()[1].startswith("'=")


def test_a_table_replaces_that_of_its_name():
    results = Results(tables=[table([]), table([], name="u")]).with_tables(table([[1, 2]], name="u"))
    assert [(one.name, len(one.rows)) for one in results.tables] == [("u", 1), ("t", 0)]


def test_people_are_told_that_a_long_table_is_cut_and_programs_get_all():
    found = table([[k, k] for k in range(1200)])
    assert found.lines()[-1].startswith("The first 1,000 of 1,200 rows")
    assert (len(found.document()["rows"]), len(csv_of(found).splitlines())) == (1200, 1201)


@pytest.mark.parametrize(
    ("make", "said"),
    [
        (lambda: table([[1]]), "has 2 columns, and the row"),
        (lambda: Curve("c", [1, 2], [1]), "has 2 x and 1 y"),
        (lambda: Curve("c", [1], [np.nan]), "give finite numbers"),
    ],
)
def test_what_cannot_be_shown_is_refused(make, said):
    with pytest.raises(InvalidValueError, match=said):
        make()
