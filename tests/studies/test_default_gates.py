"""The attack scenarios under the gates of `ledgerfed init`, and the page that warns of the difference."""

import json
from pathlib import Path

from ledgerfed.membership.defaults import GATES
from studies.attack_study.default_gates import with_default_gates
from studies.attack_study.nodes import load
from studies.attack_study.page import page

DOCS = Path(__file__).parents[2] / "docs"


def test_neither_the_studys_thresholds_nor_the_demos_remain() -> None:
    tuned = load("industry")
    assert tuned.scenario.limits
    assert tuned.scenario.rules.limits
    assert with_default_gates(tuned).config().gates == GATES


def test_the_page_is_that_of_the_committed_results_and_only_old_results_name_a_release() -> None:
    found = json.loads((DOCS / "evaluation" / "attacks.json").read_text("utf-8"))
    assert "\n".join(page(found)).rstrip() + "\n" == (DOCS / "attacks.md").read_text("utf-8")
    assert "80fc69b" in "\n".join(page(found | {"release": "80fc69b"}))
    found.pop("release", None)
    assert "80fc69b" not in "\n".join(page(found))
