"""docs/tutorial/forecasts.md: from four tables to four members' forecasts, by the commands of the page."""

import re
import shutil
from pathlib import Path

import pytest
from support.harness.command_line import commands_of, run_in_shell, until_said, waiting_for_nodes

import ledgerfed as lf

PAGE = Path(__file__).parents[2] / "docs" / "tutorial" / "forecasts.md"
MEMBERS = {"ledgerfed-node": 111, "south": 60, "east": 190, "west": 80}
"""Where each clinic's node is, and about how many visits it expects on a Friday."""


def shape(output: str) -> str:
    """Return output without what differs between runs: fingerprints, figures and widths."""
    return re.sub(r"(\w{4}-){4}\w{4}|[\d.]+|[ *]", "", output)


@pytest.mark.integration
@pytest.mark.slow
def test_the_commands_of_the_page_give_every_member_forecasts_from_hidden_updates(tmp_path):
    clinics = Path(shutil.copytree(PAGE.parent, tmp_path / "clinics"))
    script = waiting_for_nodes(commands_of(PAGE), 4)
    script = script.replace("ledgerfed forecast", until_said("has more", 4, 4) + "ledgerfed forecast")
    done = run_in_shell(f"exec 2>> said\nexport no_proxy=127.0.0.1\n{script}", clinics)
    assert done.code == 0, done.out + (clinics / "said").read_text("utf-8")
    assert re.search(r"^day +forecast +80 % from +80 % to\n2026-09-18 ", done.out, re.MULTILINE)
    printed = shape(done.out + (clinics / "said").read_text("utf-8"))
    quoted = "".join(re.findall(r"^```text\n(.*?)^```", PAGE.read_text("utf-8"), re.MULTILINE | re.DOTALL))
    assert [line for line in quoted.splitlines() if shape(line) not in printed] == []
    for home, visits in MEMBERS.items():
        study = lf.consortium(clinics / home).studies["visits"]
        assert study.status.privacy == "secure-sum"
        assert study.status.last_round
        assert study.forecast(7)["ledgerfed"].iloc[0] == pytest.approx(visits, rel=0.25)
