"""The command line. Each command imports what it needs when it runs, so that `--help` answers at once."""

from __future__ import annotations

import gc
import sys


def main() -> None:
    """Run the command line and exit with its code."""
    if sys.argv[1:] == ["--version"]:  # loading all commands would take five times as long
        print_version()
        raise SystemExit(0)
    # Python looks for garbage after every 700 new objects. While modules load there is none, and looking
    # takes 7 % of the CPU in which a node starts.
    gc.set_threshold(50_000)
    from ledgerfed.cli.app import run

    raise SystemExit(run())


def print_version() -> None:
    """Print the answer to `--version`."""
    from ledgerfed.version import VERSION

    print(f"ledgerfed {VERSION}")  # noqa: T201
