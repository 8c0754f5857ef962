"""The one thread of a process in which all of its tunnels run."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Coroutine
from concurrent.futures import ThreadPoolExecutor
from threading import Lock, Thread
from typing import Any, Final

THREAD: Final = "tunnels"
_loops: Final[dict[int, asyncio.AbstractEventLoop]] = {}
_starting: Final = Lock()
_tasks: Final[set[asyncio.Task[None]]] = set()


def in_loop[T](work: Coroutine[Any, Any, T]) -> T:
    """Run `work` in the tunnels' thread, and return its result; any other thread may call this."""
    result = asyncio.run_coroutine_threadsafe(work, _loop())
    try:
        return result.result()
    finally:
        result.cancel()  # after Ctrl-C


def spawn(work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
    """Let `work` go on beside the coroutine that calls this; asyncio itself would not keep it alive."""
    task = asyncio.create_task(work)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def _loop() -> asyncio.AbstractEventLoop:
    with _starting:
        if (loop := _loops.get(os.getpid())) is None:
            loop = _loops[os.getpid()] = asyncio.new_event_loop()
            loop.set_default_executor(ThreadPoolExecutor(thread_name_prefix=THREAD))
            Thread(target=loop.run_forever, name=THREAD, daemon=True).start()
    return loop
