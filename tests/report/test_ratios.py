"""A ratio has the same, even digits in every table and figure, and an analysis has a heading in words."""

import re

import numpy as np
import pytest
from support.statistics.shown_studies import study_of, walk_of

import ledgerfed as lf
from ledgerfed.cli.risk_text import ratio_lines
from ledgerfed.display.numbers import ratio_texts
from ledgerfed.report.figures import svg_of
from ledgerfed.report.scheme_results import odds_ratio_table
from ledgerfed.results.risk.odds_ratios import OddsRatio


@pytest.mark.parametrize(
    ("numbers", "texts"),
    [
        ((1.037, 0.7504, 1.433), ["1.04", "0.75", "1.43"]),
        ((1.014, 1.008, 1.021), ["1.014", "1.008", "1.021"]),
        ((0.05, 0.0123, 0.21), ["0.050", "0.012", "0.21"]),
        ((40, 3.1, 5200), ["40.00", "3.10", "5,200"]),
        ((1, 1, 1), ["1.00", "1.00", "1.00"]),
    ],
)
def test_a_ratio_has_two_decimals_unless_its_interval_needs_more(numbers, texts):
    assert ratio_texts(*numbers) == texts


@pytest.mark.slow
def test_a_cox_model_without_a_name_has_a_heading_and_its_table_agrees_with_its_plot():
    walk = walk_of([{"kind": "cox", "formula": "days ~ arm", "event": "dead"}]).finish()
    _, table = study_of(walk).in_report.results(str).named("cox")
    ratio = table.readable.rows[0][1]
    assert table.heading == "Cox regression"
    assert re.fullmatch(r"\d\.\d\d \(\d\.\d\d to \d\.\d\d\)", ratio)
    assert ratio in svg_of(table.figures[0])


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::UserWarning")
def test_page_plot_command_and_csv_have_one_odds_ratio_for_yes_against_no():
    outcomes, modalities = lf.load_liver(4)
    fed = lf.simulate_risk(outcomes, {"signs": modalities["signs"]}, "clinic", privacy="open")
    terms = fed.coefficients()
    ascites = terms.set_index("feature").loc["ascites.last"]
    table = odds_ratio_table(fed.basis, [OddsRatio(**row) for row in terms.to_dict("records")], ())
    on_page = {label.plain: cell for label, cell in table.page_grid.rows}
    text = on_page["ascites, newest value: yes against no"]
    assert text.startswith(f"{np.exp(ascites.coefficient):.2f} (")
    assert dict(table.readable.rows) == on_page
    assert text in svg_of(table.figures[0])
    (line,) = (line for line in ratio_lines(terms, fed.basis, 95, 99) if " ascites.last" in line)
    assert f"yes against no  {text}" in line
    (row,) = (dict(zip(table.header, row, strict=True)) for row in table.rows if row[1] == "ascites.last")
    assert (row["shown_per"], row["shown_odds_ratio"]) == (1, pytest.approx(np.exp(ascites.coefficient)))
    assert (row["per"], row["odds_ratio"]) == (ascites.per, ascites.odds_ratio)
    assert ascites.per < 1
