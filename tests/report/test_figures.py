"""Figures are fit for a paper: no label touches another or the plot's area, whatever the figure holds."""

from itertools import combinations
from math import log
from random import Random
from xml.etree import ElementTree

import pytest
from reportlab.pdfbase.pdfmetrics import stringWidth

from ledgerfed.report.figure_files import figure_file
from ledgerfed.report.figures import svg_of
from ledgerfed.report.pdf.lettering import FONT, usual_letters
from ledgerfed.report.plot import GRID
from ledgerfed.results.value import CalibrationPlot, Curve, Estimate, ForestPlot, LineChart

WORDS = "Self-rated health: poor against of (per 4.9 mmol/L) WOMAC 100000 Größe Давление <b>&amp; a"
SVG = "{http://www.w3.org/2000/svg}"


def label(random, most=14):
    if random.random() < 0.1:
        return random.choice("Wmn0i") * random.randint(1, 200)
    return " ".join(random.choices(WORDS.split(), k=random.randint(1, most)))


def forest(random):
    of_ratios, size = random.random() < 0.6, 10 ** random.uniform(-3, 7)
    spread, estimates = 10 ** random.uniform(-2, 1), []
    for _ in range(random.randint(1, 8)):
        ends = sorted(random.gauss(0, spread) for _ in range(3))
        low, value, high = (2**end if of_ratios else size * end for end in ends)
        estimates.append(Estimate(label(random), value, low, None if random.random() < 0.1 else high))
    titles = {"title": label(random), "x_title": label(random)}
    return ForestPlot(**titles, estimates=estimates, of_ratios=of_ratios, summaries=random.randint(0, 2))


def lines(random):
    kind, of_shares = random.choice([(LineChart, False), (LineChart, True), (CalibrationPlot, True)])
    width = 1 if kind is CalibrationPlot else 10 ** random.uniform(-2, 9)
    height = random.random() if of_shares else random.choice([1, -1]) * 10 ** random.uniform(-2, 9)
    curves = []
    for _ in range(1 if kind is CalibrationPlot else random.randint(1, 8)):
        x, y = ([size * random.random() for _ in range(4)] for size in (width, height))
        curves.append(Curve(label(random), sorted(x), y, y, y))
    titles = {name: label(random) for name in ("title", "x_title", "y_title")}
    return kind(**titles, curves=curves, of_shares=of_shares)


def box_of(text):
    """Return left, top, right and bottom in DejaVu Sans, the widest of the usual fonts."""
    width, x, y = stringWidth(text.text, FONT, 12), float(text.get("x")), float(text.get("y"))
    if text.get("transform"):
        return x - 10, y - width / 2, x + 3, y + width / 2
    left = x - width * {"start": 0, "middle": 0.5, "end": 1}[text.get("text-anchor")]
    return left, y - 10, left + width, y + 3


def area_of(plot):
    grid = (line.get("points").split() for line in plot.iter("polyline") if line.get("stroke") == GRID)
    xs, ys = zip(*(map(float, point.split(",")) for points in grid for point in points), strict=True)
    return min(xs), min(ys), max(xs), max(ys)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(10))
def test_no_label_overlaps_another_or_the_area_and_none_is_cut_off(seed):
    usual_letters()
    random = Random(seed)
    for figure in (make(random) for make in (forest, lines) for _ in range(20)):
        plot = ElementTree.fromstring(svg_of(figure, is_narrow=random.random() < 0.3))
        width, height = map(float, plot.get("viewBox").split()[2:])
        boxes = [("the area", area_of(plot)), *((text.text, box_of(text)) for text in plot.iter("text"))]
        for words, (left, top, right, bottom) in boxes:
            assert 0 <= left < right <= width, words
            assert 0 <= top < bottom <= height, words
        for (words, a), (other, b) in combinations(boxes, 2):
            assert a[2] <= b[0] or b[2] <= a[0] or a[3] <= b[1] or b[3] <= a[1], (words, other)


def test_a_forest_plot_has_whole_labels_at_the_left_numbers_at_the_right_and_a_logarithmic_axis():
    long = "Chronic conditions, either side of the usual (per 1.1 further from 1.4)"
    estimates = [Estimate(long, 0.7181, 0.6706, 0.7689), Estimate("School", 1.0239, 1.0197, 1.0242)]
    estimates.append(Estimate("Mean", 1.3, 1.1, None))
    figure = ForestPlot(title="T", x_title="rate ratio", estimates=estimates, of_ratios=True, summaries=1)
    plot = ElementTree.fromstring(svg_of(figure))
    left, _, right, _ = area_of(plot)
    starts = [(float(text.get("x")), text.text) for text in plot.iterfind("text[@text-anchor='start']")]
    assert " ".join(words for x, words in starts if x < left) == f"{long} School Mean"
    numbers = ["0.72 (0.67 to 0.77)", "1.0239 (1.0197 to 1.0242)", "1.30 (1.10 to ∞)"]
    assert [words for x, words in starts if x > right] == ["Estimate (interval)", *numbers]
    ticks = {text.text: float(text.get("x")) for text in plot.findall("text[@text-anchor='middle']")[:-1]}
    assert [*ticks] == ["0.6", "0.8", "1", "1.2", "1.5"]
    assert (ticks["1"] - left) / (right - left) == pytest.approx(log(1 / 0.6) / log(1.5 / 0.6), abs=0.001)
    assert plot.find("polyline[@stroke-dasharray]").get("points").startswith(f"{ticks['1']},")
    # Without colour, the summary's diamond and the arrow of its open end still differ from the dots.
    assert (len(plot.findall("circle")), len(plot.findall("polygon"))) == (2, 2)


def test_a_figures_file_stands_alone_and_its_text_stays_text():
    markup = '</title><script>alert("currentColor")</script>'
    chart = LineChart(title=markup, x_title="days", y_title="survival", curves=[Curve("<b>", [0, 1], [1, 0])])
    page = f'<figure data-name="a"><div>{svg_of(chart)}</div><figcaption>Steps.</figcaption></figure>'
    file = ElementTree.fromstring(figure_file(page, "a"))
    tags = {"svg", "title", "desc", "rect", "g", "text", "polyline"}
    assert {part.tag for part in file.iter()} == {SVG + tag for tag in tags}
    assert {markup, "days", "survival", "<b>"} <= {text.text for text in file.iter(f"{SVG}text")}
    assert (file.get("font-size"), file.find(f"{SVG}rect").get("fill")) == ("12", "#ffffff")
    assert {len(line.get("stroke")) for line in file.iter(f"{SVG}polyline")} == {len("#000000")}
