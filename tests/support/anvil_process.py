"""anvil in a process of its own, on whichever port is free."""

from __future__ import annotations

import os
import re
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager

from support.client_programs import foundry_program

START_SECONDS = 60.0


@contextmanager
def running_anvil(*options: str) -> Iterator[str]:
    """Start anvil with further options; yield its URL."""
    command = [foundry_program("anvil"), "--host", "127.0.0.1", "--port", "0", *options]
    # A file, not a pipe: anvil stands still when a pipe that nobody reads is full.
    with (
        tempfile.TemporaryFile() as said,
        subprocess.Popen(command, stdout=said, stderr=subprocess.STDOUT) as process,
    ):
        try:
            yield _announced_url(process, said.fileno())
        finally:
            process.kill()


def _announced_url(process: subprocess.Popen[bytes], said: int) -> str:
    deadline = time.monotonic() + START_SECONDS
    while True:
        text = os.pread(said, 65_536, 0).decode()
        found = re.search(r"Listening on (127\.0\.0\.1:\d+)", text)
        if found:
            return f"http://{found.group(1)}"
        assert process.poll() is None, f"anvil ended at once: {text[-500:]}"
        assert time.monotonic() < deadline, f"anvil did not start within {START_SECONDS:g} s: {text[-500:]}"
        time.sleep(0.01)
