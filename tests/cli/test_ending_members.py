"""`up --simulate` ends the processes of its members on any system."""

import queue
import signal
import subprocess
import sys

import pytest

from ledgerfed.cli import up_simulated


@pytest.mark.integration
def test_on_windows_a_member_gets_no_signal_that_cannot_be_sent_there(monkeypatch) -> None:
    members = []

    class OnWindows(subprocess.Popen):
        def __init__(self, _program, **options) -> None:
            super().__init__([sys.executable, "-c", "import signal; signal.pause()"], **options)
            members.append(self)

        def send_signal(self, number) -> None:
            if number == signal.SIGINT:
                self.terminate()
                raise ValueError(f"Unsupported signal: {number}")
            super().send_signal(number)

    with monkeypatch.context() as windows:
        windows.setattr(subprocess, "Popen", OnWindows)
        with up_simulated._member("north", [], queue.Queue()):
            windows.setattr(sys, "platform", "win32")
    assert [member.returncode for member in members] == [-signal.SIGTERM]
