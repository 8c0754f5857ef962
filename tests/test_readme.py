"""The README's headline figures are those of the pages that they link to."""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
HEADLINES = re.findall(
    r"\[([^\]]*\d[^\]]*)\]\((docs/measurements/[\w-]+\.md)", (ROOT / "README.md").read_text("utf-8")
)


def figures(text):
    return set(re.findall(r"\d+e-\d+|\d*\.\d+", text))


def test_each_task_has_a_headline():
    assert len(HEADLINES) >= 5


@pytest.mark.parametrize(("headline", "page"), HEADLINES)
def test_a_headline_figure_stands_on_its_page(headline, page):
    assert figures(headline)
    assert figures(headline) <= figures((ROOT / page).read_text("utf-8"))
