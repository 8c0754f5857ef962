"""Long work is reported also where there is no terminal."""

import sys

import pytest

from ledgerfed.node.simulation import progress


def test_without_a_terminal_only_work_of_many_steps_gets_lines(monkeypatch, capsys):
    monkeypatch.setattr(progress, "SECONDS_BETWEEN_LINES", 0.0)
    for total in (4, 1000):
        with progress.progress_bar(total) as tell:
            for step in range(total // 2):
                tell(f"fitting s{step}")
    lines = capsys.readouterr().err.splitlines()
    assert (len(lines), lines[-1]) == (500, "50 %: fitting s499")


@pytest.mark.filterwarnings("error")
def test_a_pool_without_ipywidgets_gets_no_bar_and_no_warning(monkeypatch, capsys):
    monkeypatch.setattr("rich.console._is_jupyter", lambda: True)
    monkeypatch.setitem(sys.modules, "ipywidgets", None)
    with progress.progress_bar(2) as tell:
        tell("fitting")
    assert capsys.readouterr() == ("", "")
