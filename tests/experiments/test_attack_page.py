"""`python -m experiments.attack_study.page` writes the attacks' tables between the marks of their page."""

import json
from pathlib import Path

from support.consensus.attack_results import part, results, trial

from experiments.attack_study.page import BEGIN, END, main, replace_table, sections

DOCS = Path(__file__).parents[2] / "docs"


def test_the_page_shows_the_committed_results():
    found = json.loads((DOCS / "evaluation" / "attacks.json").read_text("utf-8"))
    page = (DOCS / "measurements" / "attacks.md").read_text("utf-8")
    assert replace_table(page, list(sections(found))) == page


def test_only_what_is_between_the_marks_changes_and_both_marks_are_needed(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("docs/measurements").mkdir(parents=True)
    Path("found.json").write_text(json.dumps(results(part("ALIE", trial(1)))), "utf-8")
    page = Path("docs/measurements/attacks.md")
    page.write_text(f"before\n{BEGIN}\nstale\n{END}\nafter", "utf-8")
    assert main(["found.json"]) == 0
    text = page.read_text("utf-8")
    assert ("| worst of 1 " in text, "stale" in text) == (True, False)
    assert text.startswith(f"before\n{BEGIN}\n### Summary\n\n| scenario |")
    assert text.endswith(f"|\n{END}\nafter")
    page.write_text("nothing", "utf-8")
    assert main(["found.json"]) == 1
    assert "no place for the table" in capsys.readouterr().err
