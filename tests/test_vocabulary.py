"""The prose of the README and the docs uses the field's terms, as docs/start/glossary.md lists them.

Code and quoted output may keep a released spelling, and decision records keep the words of their time.
Words with a second sense, such as "alone" or the "band" of a spectrum, are checked only in fixed phrases.
"""

import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
PAGES = [ROOT / "README.md", *sorted(set(ROOT.glob("docs/**/*.md")) - set(ROOT.glob("docs/adr/*.md")))]
TERMS = {
    "prediction interval": r"bands? for \d+|(%|prediction|forecast) bands?",
    "horizon": r"rows? ahead",
    "seasonal naive": r"last season again",
    "baseline": r"rivals?",
    "Byzantine": r"hostile",
    "rejected": r"updates? (is|are|was|were) refused|refused updates?|refuses? (an|the|its) update",
    "secure aggregation": r"secure sums?",
    "join endpoint": r"doors?",
    "announcement": r"bulletins?",
    "new observations": r"news",
    "skip a round": r"(sits?|sat|sitting) (it |(the|that|a) round )?out",
    "federated standardisation": r"shared units",
}
NO_PROSE = re.compile(r'```.*?```|`[^`]*`|\]\([^)]*\)|<!--.*?-->|"[^"\n]*"', re.DOTALL)


def old_terms(page: str) -> list[tuple[int, str, str]]:
    """Return the line, the words and the term to write instead, for each old term in a page's prose."""
    prose = NO_PROSE.sub(lambda code: "·" + "\n" * code[0].count("\n"), page)
    return sorted(
        (prose.count("\n", 0, found.start()) + 1, found[0], term)
        for term, old in TERMS.items()
        for found in re.finditer(rf"(?<!\w)(?:{old})(?!\w)".replace(" ", r"\s"), prose, re.IGNORECASE)
    )


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.relative_to(ROOT).as_posix())
def test_a_page_uses_the_terms_of_the_field(page):
    assert old_terms(page.read_text("utf-8")) == []


def test_old_terms_are_found_in_headings_tables_and_labels_with_their_lines():
    page = "```sh\nls\n```\n## Secure sums\n| an 80 % band | [the door](a.md) |\nIt sits the\nround out."
    assert old_terms(page) == [
        (4, "Secure sums", "secure aggregation"),
        (5, "% band", "prediction interval"),
        (5, "door", "join endpoint"),
        (6, "sits the\nround out", "skip a round"),
    ]


def test_code_quoted_output_addresses_and_other_senses_pass():
    page = (
        '```text\nround 2  sit out\n```\n`--door` prints "7 rows ahead" ([why](adr/0024-news.md)).\n'
        "Arrivals outdoors have band energies. The command refuses the file."
    )
    assert old_terms(page) == []
