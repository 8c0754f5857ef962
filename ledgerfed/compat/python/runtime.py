"""The released calls that run a node as a command does: they print, handle signals and set the umask."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.cli.process import private_files, run_in_terminal
from ledgerfed.cli.progress import TerminalReporter
from ledgerfed.node.runtime.storage import directory

if TYPE_CHECKING:
    from ledgerfed.ledger.gateway import LedgerGateway
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.node.runtime.node_setup import Run
    from ledgerfed.node.runtime.running import Running

CLOCKS_DIFFER_SECONDS = 600
"""Has no effect: a host takes blocks back whatever its clock says."""


@contextmanager
def held(home: Path) -> Iterator[None]:
    """Lock a node's directory against other processes; only their owner can read files written meanwhile."""
    with private_files(), directory.held(home):
        yield


def run_node(
    home: Path,
    startup: directory.Startup,
    run: Run,
    *,
    as_json: bool,
    duties: Callable[[LedgerGateway, Signer], Callable[[], None]] = lambda *_: lambda: None,
) -> int:
    """Run the node of a directory until it is interrupted, or its rounds are over; return the exit code."""
    from ledgerfed.node.runtime import node

    def duty(running: Running) -> AbstractContextManager[Callable[[], None]]:
        return nullcontext(duties(running.ledger, running.setup.signer))

    today = partial(node.run_node, home, startup, run, duties=(duty,))
    return run_in_terminal(today, TerminalReporter(as_json=as_json), browser=run.page)


def run_founder(
    home: Path, decided: Path, by_url: str | None, run: Run, *, keep_unusual: bool, as_json: bool
) -> int:
    """Run the chain, found the federation and run the founder's node; return the exit code."""
    from ledgerfed.node.runtime import founder

    today = partial(founder.run_founder, home, decided, by_url, run, keep_unusual=keep_unusual)
    return run_in_terminal(today, TerminalReporter(as_json=as_json), browser=run.page)
