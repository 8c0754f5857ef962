"""A second signal ends a node's process, and a lack of memory gets one line."""

import signal
import sys

import pytest
from support.harness.node_processes import Running, called
from support.harness.waiting import PATIENCE

from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.health import status

NODE_WHOSE_LINKS_HANG = """
import threading
from ledgerfed.cli.process import run_in_terminal
from ledgerfed.cli.progress import TerminalReporter

def node(control):
    links = threading.Thread(target=threading.Event().wait)
    links.start()
    with control.running(control.stop):
        control.tell("started", "")
        while not control.stop.is_set():
            links.join(0.01)
        control.tell("closing", "")
        links.join()

run_in_terminal(node, TerminalReporter(as_json=True))
"""
UNMAPPED = ImportError("libscipy_openblas.so: failed to map segment from shared object")


@pytest.mark.integration
@pytest.mark.slow_after_first
@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGINT])
def test_a_second_signal_ends_a_node_whose_shutdown_hangs(how):
    with Running(sys.executable, "-c", NODE_WHOSE_LINKS_HANG) as node:
        node.expect(lambda line: line["event"] == "started")
        node.process.send_signal(how)
        node.expect(lambda line: line["event"] == "closing")
        node.process.send_signal(how)
        assert node.process.wait(PATIENCE) == 130
    assert node.errors == ["ledgerfed: interrupted; the same command goes on from whatever was saved\n"]


def command_that_raises(monkeypatch, error, cause=None):
    def fail(_home):
        raise error from cause

    monkeypatch.setattr(status, "read_status", fail)
    return called("status")


@pytest.mark.parametrize(
    ("error", "cause"),
    [
        (MemoryError(), None),
        (UNMAPPED, None),
        (ImportError("Unable to import required dependency numpy"), UNMAPPED),
        (ConfigurationError("the Transformer needs PyTorch: pip install torch"), UNMAPPED),
    ],
)
def test_a_lack_of_memory_gets_one_line(monkeypatch, error, cause):
    ended = command_that_raises(monkeypatch, error, cause)
    assert (ended.code, ended.err.count("\n")) == (1, 1)
    assert "too little memory; give this process at least 1 GB" in ended.err


def test_no_other_import_error_is_called_a_lack_of_memory(monkeypatch):
    with pytest.raises(ImportError, match="undefined symbol"):
        command_that_raises(monkeypatch, ImportError("libz.so: undefined symbol: inflate"))
