"""The command's threads share a few heaps, so that a node's freed memory is used again."""

import os
import platform
import sys

import pytest
from support.harness.processes import finished

EIGHT_THREADS = """
import ctypes, sys, threading, types
from ledgerfed import cli

def run():
    together = threading.Barrier(9)
    for _ in range(8):
        threading.Thread(target=lambda: (bytes(5000), together.wait())).start()
    together.wait()
    ctypes.CDLL(None).malloc_stats()
    return 0

sys.modules["ledgerfed.cli.app"] = types.SimpleNamespace(run=run)
cli.main()
"""


@pytest.mark.integration
@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="only glibc has arenas")
@pytest.mark.parametrize(("setting", "arenas"), [({}, 2), ({"MALLOC_ARENA_MAX": "4"}, 4)])
def test_threads_share_two_arenas_unless_the_operator_sets_a_number(setting, arenas):
    others = {name: value for name, value in os.environ.items() if name != "MALLOC_ARENA_MAX"}
    ended = finished([sys.executable, "-c", EIGHT_THREADS], env=others | setting)
    assert (ended.returncode, ended.stderr.count("Arena ")) == (0, arenas)
