"""The report as a document: page one, the table of updates, long histories, and the same words in the PDF."""

import re
import shlex
from collections import Counter
from dataclasses import replace
from datetime import date
from xml.etree import ElementTree

import pytest
from reportlab.pdfgen.textobject import PDFTextObject
from support.histories.network_walk import NetworkWalk
from support.histories.risk_walk import RiskWalk
from support.histories.study_walk import study_walk
from support.histories.sum_walk import SumWalk

from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.score import ONE
from ledgerfed.report.findings import headline, main_limits
from ledgerfed.report.page import Authorship, report_page
from ledgerfed.report.pdf.document import pdf_of
from ledgerfed.report.prose import continued, prose
from ledgerfed.report.update_views import excerpt, reputation_chart, verdict_grid

NAMES = ("north", "south", "east", "west")


@pytest.fixture(scope="module")
def report(bundle):
    return verify_bundle(bundle)


@pytest.fixture
def printed(monkeypatch):
    """Return what gives the pieces of text on each page of a report's PDF."""
    pages, write = {}, PDFTextObject._formatText

    def noted(self, text):
        pages.setdefault(self._canvas.getPageNumber(), []).append(text)
        return write(self, text)

    monkeypatch.setattr(PDFTextObject, "_formatText", noted)
    return lambda page: pdf_of(page) and [*pages.values()]


def text_of(element):
    return " ".join("".join(element.itertext()).split())


def rows_of(table):
    return [[*map(text_of, row)] for row in table[1:]]


def generated(report, members, rounds):
    """Return a report in which member 7 is rejected in every second round, and member 9 in round 33."""

    def row(number, node):
        is_rejected = (node == 7 and number % 2) or (node, number) == (9, 33)
        changes = {"reason": Reason.COPY, "verdict": "rejected"} if is_rejected else {}
        return replace(report.updates[0], round=number, node=node, reputation_after=500 * node, **changes)

    table = [[row(number, node) for node in range(members)] for number in range(1, rounds + 1)]
    rejected = [tuple((one.node, one.reason) for one in rows if one.verdict == "rejected") for rows in table]
    return replace(
        report,
        updates=tuple(one for rows in table for one in rows),
        rounds=tuple(
            replace(report.rounds[0], number=at, rejected=who) for at, who in enumerate(rejected, 1)
        ),
        members=tuple(replace(report.members[0], index=node) for node in range(members)),
    )


def test_page_one_has_the_counts_and_a_command_that_verifies(report, bundle):
    first = ElementTree.fromstring(report_page(report, NAMES)).find(".//header")
    assert (
        headline(report) == "13 of 13 checks passed. 3 rounds (2 certified), 7 updates admitted, 1 rejected."
    )
    assert f"Verified, but only against itself {headline(report)}" in text_of(first)
    assert "4 members north, south, east, west" in text_of(first)
    *_, genesis, _, last = shlex.split(first.findtext(".//pre[@id='check']").replace("\\\n", ""))
    assert f"Genesis hash {genesis} Checkpoint hash (round 3) {last}" in text_of(first)
    assert verify_bundle(
        bundle, TrustInputs(bytes.fromhex(genesis[2:]), checkpoint=bytes.fromhex(last[2:]))
    ).trusted


def test_grid_and_appendix_show_the_table_of_updates(report):
    root = ElementTree.fromstring(report_page(report, NAMES))
    assert rows_of(root.find(".//table[@class='grid']"))[1:3] == [["south", *"✓–✓"], ["east", *"✓–✕"]]
    rejected, whole = map(rows_of, root.iterfind(".//table[@class='updates']"))
    row = next(row for row in report.updates if row.verdict == "rejected")
    change = f"{row.reputation_before / ONE:.2f} → {row.reputation_after / ONE:.2f}"
    rest = "rejected: sent a copy of another update", "0.000", change, f"{to_hex(row.decided.tx_hash)[:10]}…"
    assert rejected == [["3", "east", f"{to_hex(row.update_hash)[:10]}…", *rest]]
    assert ["3", "east", to_hex(row.update_hash), *rest] in whole
    assert len(whole) == len(report.updates)
    assert to_hex(row.decided.tx_hash) in text_of(root)
    assert max(text_of(cell).count("0x") for cell in root.iterfind(".//table[@class='checks']//td")) <= 2


def test_no_rejection_vanishes_from_a_long_history(report):
    rows = generated(report, 10, 41).updates
    grid = verdict_grid(rows)
    assert [mark for _, mark in grid.cells[7]] == [*["✕3", "✕2"] * 4, "✕1"]
    assert grid.cells[9][grid.rounds.index(31)] == ("rejected", "✕1")
    assert Counter(row.verdict for row in excerpt(rows)) == {"rejected": 22, "admitted": 9}


def test_the_chart_names_the_rejected_first_and_needs_no_colour(report):
    chart = ElementTree.fromstring(reputation_chart(generated(report, 10, 41).updates, str))
    labels = [label.text for label in chart.iter("text")]
    assert [label[0] for label in labels if label.endswith("at the end")] == [*"7901"]
    assert {"round", "reputation", "40", "1.0"} <= {*labels}
    assert len({line.get("stroke-dasharray") for line in chart.iterfind("polyline[@stroke-width='2']")}) == 5


def test_backticks_become_code_and_markup_stays_text():
    assert (
        prose("<b>: `ridge <i>` or --rpc") == "&lt;b&gt;: <code>ridge &lt;i&gt;</code> or <code>--rpc</code>"
    )
    assert prose("d`Arc and d`Or, a--b") == "d`Arc and d`Or, a--b"
    assert (
        continued("verify 'a --b 0x1.zip' --c 0x2 --d 0x3")
        == "verify 'a --b 0x1.zip' \\\n  --c 0x2 \\\n  --d 0x3"
    )


@pytest.mark.ci
def test_page_one_holds_a_whole_command_with_100_members_and_200_rounds(report, printed):
    check = report.checkpoint.check("the bundle of a study with a long name " * 3)
    names = [f"University Hospital of the Generated District {node}" for node in range(100)]
    page = report_page(generated(report, 100, 200), names, Authorship("north", date(2026, 1, 31), check))
    first, second, *_ = printed(page)
    assert {*continued(check).splitlines(), *report.checkpoint.labelled().values()} <= {*first}
    assert "1. Result" in second
    assert "These are 200 of 20,000 rows" in page


def after_two_rounds(walk):
    walk.run_round()
    walk.run_round()
    return walk.history()


@pytest.mark.slow
def test_a_long_roster_is_named_once_and_then_by_its_changes(verify):
    report = verify(after_two_rounds(SumWalk()))
    sums = [replace(one, roster=tuple(range(at, at + 100))) for at, one in enumerate(report.privacy.sums)]
    page = report_page(replace(report, privacy=replace(report.privacy, sums=tuple(sums))), NAMES)
    assert "<td>100: as before; without north; with member 100</td>" in page


HISTORIES = {
    "risk": lambda: after_two_rounds(RiskWalk()),
    "secure risk": lambda: after_two_rounds(SumWalk()),
    "network": lambda: after_two_rounds(NetworkWalk()),
    "statistics": lambda: study_walk(hidden=False).finish().history(),
    "no round": lambda: RiskWalk().history(),
    "failed": lambda: replace(RiskWalk().history(), code_hash=bytes(32)),
}


@pytest.mark.ci
@pytest.mark.parametrize("kind", HISTORIES)
def test_the_pdf_has_every_text_of_the_page_and_the_page_every_limit(verify, printed, kind):
    report = verify(HISTORIES[kind]())
    page = report_page(report, NAMES)
    pages, body = printed(page), ElementTree.fromstring(page)[1]
    on_paper = "".join(
        "".join(piece for pieces in pages for piece in pieces[2 + bool(report.digest) :]).split()
    )
    texts = (
        one
        for one in body.iter()
        if re.fullmatch(r"h\d|p|pre|li|t[hd]|d[td]|summary|figcaption|text", one.tag)
    )
    assert [text for text in map(text_of, texts) if text.replace(" ", "") not in on_paper] == []
    assert "`" not in page
    assert {link.get("href")[1:] for link in body.iter("a")} <= {one.get("id") for one in body.iter()}
    for limit in (*report.notes, *(claim.what for claim in report.claims)) if report.passed else ():
        assert limit[1:].replace("`", "") in text_of(body)
    assert "pull" not in main_limits(report)  # released results name none
