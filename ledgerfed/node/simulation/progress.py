"""Shows a progress bar on a terminal or in a notebook, and elsewhere a line now and then."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib.util import find_spec
from itertools import count
from time import monotonic
from typing import Final

from ledgerfed.display.text import visible

MANY_STEPS: Final = 500
SECONDS_BETWEEN_LINES: Final = 10.0


@contextmanager
def progress_bar(
    total: int | None, on_progress: Callable[[str], None] | None = None
) -> Iterator[Callable[[str], None]]:
    """Yield a function that advances the bar by one of `total` steps and shows a text.

    With None, their number is unknown. Without a terminal, or a notebook with ipywidgets, only work of
    MANY_STEPS is reported. A caller's `on_progress` takes the place of all that.
    """
    if on_progress is not None:
        yield on_progress
        return
    from rich.console import Console
    from rich.progress import BarColumn, Progress, TextColumn, TimeElapsedColumn

    console = Console(file=sys.stderr)
    seen = find_spec("ipywidgets") is not None if console.is_jupyter else console.is_terminal
    if not seen and (total or 0) >= MANY_STEPS:
        yield _lines(total or 0)
        return
    columns = (BarColumn(), TimeElapsedColumn(), TextColumn("{task.description}", markup=False))
    with Progress(*columns, console=console, transient=True, disable=not seen) as bar:
        task = bar.add_task("", total=total)
        yield lambda what: bar.update(task, advance=1, description=visible(what))


def _lines(total: int) -> Callable[[str], None]:
    steps = count(1)
    last = monotonic()

    def tell(what: str) -> None:
        nonlocal last
        done = next(steps)
        if monotonic() - last >= SECONDS_BETWEEN_LINES:
            last = monotonic()
            sys.stderr.write(f"{100 * done // total} %: {visible(what)}\n")

    return tell
