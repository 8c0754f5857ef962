"""The report of a study has its tables and claims in every format, and only if the bundle holds."""

import json
from xml.etree import ElementTree

import pytest
from support.histories.plan_walk import PlanWalk, plan_config
from support.statistics.shown_studies import (
    ANALYSES,
    HOSTILE_NAMES,
    MARKUP,
    NAMES,
    finished_walk,
    hostile_walk,
    study_of,
    walk_of,
    wide_walk,
)

from ledgerfed.audit.claims import Standing
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.protocol.replay.words import namer
from ledgerfed.report.figures import svg_of
from ledgerfed.report.page import report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.pdf.tables import column_widths
from ledgerfed.report.provenance import lineage, model_provenance
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.tables import table_of


def text_of(page):
    return " ".join("".join(ElementTree.fromstring(page).itertext()).split())


def drawn(shown):
    return svg_of(*table_of(shown).figures)


def changed(name, walk=None, **changes):
    walk = walk or finished_walk()
    found = study_of(walk).tables(str)[name]
    return build_result(found.analysis, {**found.table, **changes}, walk.config.plan, {})


@pytest.mark.ci
def test_text_json_page_and_pdf_have_the_tables_that_were_certified(verify):
    walk = finished_walk()
    report, study = verify(walk.history()), study_of(walk)
    assert (
        json.loads(json.dumps(report.document(), allow_nan=False))["study"]
        == study.results(namer(())).document()
    )
    assert "\n".join(study.results(namer(())).lines()) in "\n".join(report.lines())
    assert "scores" not in report.verdict
    standing = {claim.about: claim.standing for claim in report.claims}
    assert (standing["steering"], "pulls" in standing) == (Standing.UNCHECKABLE, False)
    assert "every member's own counts" in report.personal_data.words
    page = report_page(report, NAMES)
    for part in (
        "by a plan of 6 analyses",
        "counts are rounded to 5",
        "hazard ratio (95 % CI)",
        "No result: it is not released",
    ):
        assert part in text_of(page)
    assert pdf_of(page).startswith(b"%PDF")
    statement = json.loads(model_provenance(report, walk.blobs, NAMES))
    assert statement["subject"][0]["digest"]["keccak256"] == study.model.hash().hex()
    assert len(json.loads(lineage(report))["entity"]) == len(study.progress.sums)


@pytest.mark.ci
def test_a_bundle_that_fails_shows_no_results(verify):
    report = verify(finished_walk().history(), TrustInputs(final_transcript=bytes(32)))
    assert (report.passed, report.study, "study" in report.document()) == (False, None, False)
    assert "Table 1" not in report_page(report)


@pytest.mark.ci
@pytest.mark.integration  # a search for fonts may start fc-list
@pytest.mark.filterwarnings("ignore:.*font")
def test_hostile_names_stay_text_in_page_plots_and_pdf(verify):
    page = report_page(verify(hostile_walk().history()), HOSTILE_NAMES)
    tree = ElementTree.fromstring(page)
    assert [*tree.iter("script"), *tree.iter("b")] == []
    assert MARKUP in text_of(page)
    assert any("<script>" in label.text for label in tree.iter("text"))
    assert pdf_of(page).startswith(b"%PDF")


@pytest.mark.slow
def test_eight_groups_and_a_cell_higher_than_a_page_fit_the_pdf(verify, tmp_path):
    page = report_page(verify(wide_walk().history()))
    for widths in map(column_widths, ElementTree.fromstring(page).iter("table")):
        assert (min(widths) > 20, sum(widths)) == (True, pytest.approx(480))
    assert (tmp_path / "report.pdf").write_bytes(pdf_of(page))


@pytest.mark.slow
@pytest.mark.parametrize("hidden", [False, True], ids=["open", "hidden"])
def test_a_plan_before_its_first_sum_and_a_plug_in_in_the_middle_have_reports(verify, hidden):
    waiting = verify(walk_of(ANALYSES[:3], hidden=hidden).history())
    assert text_of(report_page(waiting)).count("No result yet") == 3
    walk = PlanWalk(plan_config(hidden=hidden))
    walk.run_sum()
    walk.seal(absent=walk.idle())
    walk.score()
    walk.abort()
    report = verify(walk.history())
    said = text_of(page := report_page(report)) + " ".join(report.lines())
    assert "Totals of sum 1 of 3" in said
    assert ("question is asked again" in said) == hidden
    assert [wrong for wrong in ("no other sum;", "enter no other", "declared cases") if wrong in said] == []
    assert pdf_of(page).startswith(b"%PDF")


def test_a_forest_plot_puts_each_ratio_on_its_side_of_one():
    plot = ElementTree.fromstring(drawn(changed("hazard")))
    one = next(float(label.get("x")) for label in plot.iter("text") if label.text == "1")
    assert [float(dot.get("cx")) > one for dot in plot.iter("circle")] == [False, True]  # treated, and age


@pytest.mark.parametrize("name", ["hazard", "stay"])
@pytest.mark.parametrize("size", ["0e0", "1e-12", "3e0", "-4e1", "9e5"])
def test_a_forest_plot_has_few_different_ticks_for_coefficients_of_any_size(name, size):
    found = changed(name)
    plot = ElementTree.fromstring(drawn(changed(name, params=[size] * len(found.rows))))
    ticks = [label.text for label in plot.iter("text") if label.get("text-anchor") == "middle"][:-1]
    assert 2 <= len({*ticks}) == len(ticks) <= 7


def test_curves_that_end_at_once_or_fall_to_zero_are_drawn():
    with_flags = walk_of(ANALYSES[1:2], round_to=None).finish()  # no other curve can lack every estimate
    for walk, first in ((with_flags, 0), (finished_walk(), 1)):
        survival, greenwood = [["0e0"] * first, ["1e0", "0e0"]], [[None] * first, ["0e0", None]]
        found = changed("survival", walk, survival=survival, greenwood=greenwood)
        assert len([*ElementTree.fromstring(drawn(found)).iter("polygon")]) == 2
        assert "nan" not in drawn(found)
