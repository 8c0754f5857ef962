"""anvil in a process of its own, on whichever port is free."""

from __future__ import annotations

import os
import re
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager

from support.chain.client_programs import foundry_program
from support.harness.processes import started
from support.harness.waiting import until


@contextmanager
def running_anvil(*options: str) -> Iterator[str]:
    """Start anvil with further options; yield its URL."""
    command = [foundry_program("anvil"), "--host", "127.0.0.1", "--port", "0", *options]
    # A file, not a pipe: anvil stands still when a pipe that nobody reads is full.
    with tempfile.TemporaryFile() as log, started(command, stdout=log, stderr=subprocess.STDOUT) as process:

        def said() -> str:
            return os.pread(log.fileno(), 65_536, 0).decode(errors="replace")

        found = until(
            lambda: re.search(r"Listening on (127\.0\.0\.1:\d+)", said()),
            lambda: f"anvil to listen: {said()[-500:]}",
            needs=[process],
        )
        yield f"http://{found[1]}"
