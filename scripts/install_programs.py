"""Install programs from conda-forge: `python scripts/install_programs.py LIST DIRECTORY [SYSTEM]`.

SYSTEM is conda's name for another system than this one, such as win-64.
rattler is what conda's own developers install packages with; it comes as a wheel, so that nobody needs conda.
"""

from __future__ import annotations

import asyncio
import os
import sys
from pathlib import Path

from rattler import PrefixRecord, Subdir, VirtualPackage, install, solve


def install_again(installed: Path, directory: Path) -> None:
    """Install the same packages in another directory: PostgreSQL finds its files only where it was installed.

    They come from rattler's cache, not from the network.
    """
    records = [PrefixRecord.from_path(path) for path in (installed / "conda-meta").glob("*.json")]
    asyncio.run(install(records=list(records), target_prefix=directory, show_progress=False))


async def main(wanted: Path, directory: Path, system: Subdir) -> None:
    """Install what the lines of a file name, and what that needs."""
    lines = wanted.read_text("utf-8").splitlines()
    records = await solve(
        sources=["conda-forge"],
        specs=[line for line in lines if line and not line.startswith("#")],
        platforms=[system, Subdir("noarch")],
        virtual_packages=VirtualPackage.detect(),
    )
    await install(records=records, target_prefix=directory.resolve(), platform=system, show_progress=False)


if __name__ == "__main__":
    system = Subdir(sys.argv[3]) if sys.argv[3:] else Subdir.current()
    asyncio.run(main(Path(sys.argv[1]), Path(sys.argv[2]), system))
    # One of rattler's threads may still call into Python, which crashes if Python is shutting down by then.
    os._exit(0)
