"""The program of docs/how-to/check-with-web3.md and the README's query, on the demo's chain and server."""

import re
import shlex
from contextlib import ExitStack
from pathlib import Path

import httpx
import pytest
from support.harness.node_processes import PROGRAM, Running, called
from support.harness.waiting import PATIENCE

pytestmark = pytest.mark.ci
ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/how-to/check-with-web3.md").read_text("utf-8")


def blocks(language):
    return re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)


@pytest.fixture(scope="module")
def on_free_ports(tmp_path_factory):
    """Runs the page's commands, and returns what puts their addresses into a text."""
    own = tmp_path_factory.mktemp("web3") / "demo"
    ended = called("demo", "--task", "forecast", "--dir", str(own))  # the shared one has another seed
    assert ended.code == 0, ended.err
    urls = {}

    def moved(text):
        return re.sub(r"http://127\.0\.0\.1:(\d+)", lambda found: urls[found[1]], text)

    with ExitStack() as stack:
        for line in blocks("sh")[0].splitlines():
            _, *words, port = shlex.split(moved(line).replace("ledgerfed-demo", str(own)))
            running = stack.enter_context(Running(*PROGRAM, *words, "0", "--json"))
            urls[port] = running.expect(lambda said: "url" in said)["url"].rstrip("/")
        yield moved


def test_the_program_prints_what_the_page_says(on_free_ports, capsys):
    program = "".join(blocks("python"))
    assert "ledgerfed" not in program
    exec(on_free_ports(program), {})
    assert capsys.readouterr().out == blocks("text")[0]


def test_no_check_passes_with_a_false_value(on_free_ports, capsys):
    first, *checks = blocks("python")
    false = {"update_hash": "0x" + "11" * 32, "reputation_after": 60_000, "reason": "admitted"}
    exec(on_free_ports("".join((first, f"row |= {false}\n", *checks))), {})
    assert [line.split()[-1] for line in capsys.readouterr().out.splitlines()] == ["False"] * 3


def test_the_queries_of_the_readme_answer_as_shown(on_free_ports):
    readme = (ROOT / "README.md").read_text("utf-8")
    queries = re.findall(r'\$ curl "?(.*?)"?\n(.*?)(?=\$ |```)', readme, re.DOTALL)
    assert len(queries) == 2
    for url, shown in queries:
        answer = httpx.get(on_free_ports(url), timeout=PATIENCE).text
        fields = re.findall(r'("\w+"): ("[^"…]*|[\d.]+|\[".*?\])', shown)
        assert len(fields) >= 3
        assert [(key, value) for key, value in fields if f"{key}:{value}" not in answer] == []
