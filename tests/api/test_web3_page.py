"""The program of docs/trust/web3.md and the README's query, on the demo's chain and server."""

import re
import shlex
import shutil
from contextlib import ExitStack
from pathlib import Path

import httpx
import pytest
from support.harness.node_processes import PROGRAM, Running, called
from support.harness.ports import reserved_port
from support.harness.waiting import PATIENCE
from web3.exceptions import MethodUnavailable

from ledgerfed.node.runtime.chain.hosting import Hosting
from ledgerfed.node.runtime.storage.directory import founded, own_signer
from ledgerfed.store.chain_place import OWN_CHAIN
from ledgerfed.store.privacy import keep_private
from ledgerfed.transport.tunnel.address import CHAIN
from ledgerfed.transport.tunnel.session import session_at

pytestmark = pytest.mark.ci
ROOT = Path(__file__).parents[2]
PAGE = (ROOT / "docs/trust/web3.md").read_text("utf-8")


def blocks(language):
    return re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    """The demo's workspace. Beside it, `host` is a member's directory with a copy of its chain."""
    own = tmp_path_factory.mktemp("web3") / "demo"
    ended = called("demo", "--task", "forecast", "--dir", str(own))  # the shared one has another seed
    assert ended.code == 0, ended.err
    shutil.copytree(own / OWN_CHAIN, own.with_name("host") / OWN_CHAIN)
    return own


@pytest.fixture(scope="module")
def on_free_ports(own):
    """Runs the page's commands, and returns what puts their addresses into a text."""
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


def test_the_program_prints_the_same_as_a_partner_of_an_embedded_chain(own, on_free_ports, capsys):
    home = own.with_name("host")
    keep_private(home)
    hosting = Hosting(home, f"127.0.0.1:{reserved_port()}", 0, founded(own), own_signer(home))
    session, url = session_at(hosting.url, CHAIN)  # it trusts the host's key
    program = on_free_ports("".join(blocks("python")))
    program = program.replace("HTTPProvider(CHAIN)", "HTTPProvider(url, session=session)")
    names = {"url": url, "session": session}
    hosting.start()
    try:
        exec(program, names)
        with pytest.raises(MethodUnavailable, match="switched off"):
            names["contract"].events.Certified.create_filter(from_block=0)
    finally:
        session.close()
        hosting.stop()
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
