"""An audit holds a network's first sizes against its charter, and reports sizes and who has changed them."""

from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import pytest
from support.histories.chartered import PROPOSAL, StudyWalk, answer, signed_proposal
from support.histories.network_walk import NAMES, NetworkWalk, genesis_of

from ledgerfed.membership.declared_sizes import with_sizes
from ledgerfed.protocol.charter import Charter
from ledgerfed.protocol.network.basis import Training
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.report.page import report_page
from ledgerfed.results.network.limits import PASSING
from ledgerfed.tasks.network.defaults import network_config


@pytest.mark.threat("W2")
@pytest.mark.parametrize(
    ("rules", "stated", "first", "passes"),
    [
        (7, (900, 100, None, 120), (0, 100, 0, 120), True),
        (7, (900, None, None, None), (), True),
        (7, (900, 100, None, 120), (900, 100, 0, 120), False),
        (7, (100, 100, 100, 100), (100, 1, 100, 100), False),
        (7, (100, 100, 100, 100), (), False),
        (10, (900, 100, None, 120), (900, 100, 0, 120), True),
        (10, (900, 100, None, 120), (0, 100, 0, 120), False),
    ],
)
def test_a_studys_first_sizes_follow_from_its_approvals(verify, rules, stated, first, passes):
    basis, shards = genesis_of()
    proposal = replace(PROPOSAL, task="network", settings=f'{{"basis":{basis.to_bytes().decode()}}}')
    stakes = enumerate(size and DeclaredSize(size) for size in stated)
    approvals = tuple(answer(index, proposal=proposal, stake=stake) for index, stake in stakes)
    config = with_sizes(network_config(proposal.name, basis, 4, rules=rules), first)
    history = StudyWalk(Charter(signed_proposal(proposal), approvals), config).history()
    report = verify(replace(history, shards=dict(zip(basis.initial, shards, strict=True))))
    assert report.passed if passes else "the first agreed sizes" in report.failure.found


@pytest.mark.threat("W2")
def test_the_report_has_the_sizes_and_names_one_that_the_owner_changed_alone(verify):
    walk = NetworkWalk(training=Training(sizes=(50, 61, 62, 0, 64)))
    walk.run_round()
    walk.propose(walk.change(training=Training(sizes=(50, 7000, 62, 0, 64))))
    walk.abort()
    walk.open_epoch()
    report = verify(walk.history())
    assert report.passed, report.verdict
    lines = [*report.lines()]
    assert "agreed sizes: member 0 50; member 1 7,000; member 2 62; member 3 none; member 4 64" in lines
    imposed = [line for line in lines if "without a vote" in line]
    assert imposed == ["epoch 1: the owner changed the size of member 1 without a vote"]
    first = report.document()["network"]["members"][0]
    assert (first["size"], first["claimed"], first["counted"]) == (50, 60, 50)
    assert any("50 of 60 examples counted" in line and "config propose --size" in line for line in lines)
    page = report_page(report, NAMES)
    section = page[page.index("<section><h3>Sizes and") :].partition("</section>")
    rows = [[cell.text for cell in row] for row in ElementTree.fromstring("".join(section[:2])).iter("tr")]
    assert rows[2][:2] == ["<b>South</b>", "7,000; changed by the owner without a vote in epoch 1"]
    assert rows[-len(PASSING) :] == [*map(list, PASSING)]


def test_the_manual_has_the_reports_table_of_what_passes():
    page = (Path(__file__).parents[2] / "docs" / "tasks" / "networks-reference.md").read_text("utf-8")
    assert "\n".join(f"| {' | '.join(row)} |" for row in PASSING) in page
