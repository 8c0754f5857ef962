"""Does the same work for many series, in chunks on a `concurrent.futures` executor or in this thread.

Rules:
- results come in the order of the series, and are the same bit for bit wherever they were computed;
- BLAS gets one thread: the matrices of one series are too small for more, and sums keep their order;
- the work and the series must survive `pickle` if the executor has other processes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import BrokenExecutor, Executor, Future
from contextlib import AbstractContextManager, nullcontext
from functools import cache, partial
from typing import Any, Final

from ledgerfed.errors import InvalidValueError, LedgerFedError

LARGEST_CHUNK: Final = 25
"""About a second of work: sending it costs little, and a progress bar still moves."""
_FEWEST_CHUNKS: Final = 64


def each[Item, Result](
    work: Callable[[Item], Result], items: Sequence[Item], executor: Executor | None, *, large: bool = False
) -> Iterator[Result]:
    """Yield the result of `work` for each item; with `large` matrices, BLAS keeps its threads.

    Raises:
        LedgerFedError: a worker of the executor has died.
    """
    with nullcontext() if large else one_thread():
        if executor is None:
            yield from map(work, items)
            return
        size = min(LARGEST_CHUNK, 1 + len(items) // _FEWEST_CHUNKS)
        chunks = (items[first : first + size] for first in range(0, len(items), size))
        waiting: list[Future[list[Result]]] = []
        try:
            # no arguments: Dask would search them for tasks
            waiting += (executor.submit(partial(_chunk, work, chunk, large=large)) for chunk in chunks)
            waiting.reverse()
            while waiting:
                yield from waiting.pop().result()
        except BrokenExecutor as error:
            raise LedgerFedError(
                "a worker has died, perhaps for lack of memory; use fewer workers (--jobs)"
            ) from error
        finally:
            for future in waiting:
                future.cancel()


def require_executor(executor: object) -> None:
    """Raise InvalidValueError unless this is an executor, or None."""
    if executor is not None and not isinstance(executor, Executor):
        raise InvalidValueError(
            "executor is a concurrent.futures.Executor, such as ProcessPoolExecutor() or Dask's "
            f"client.get_executor(), got {type(executor).__name__}"
        )


def one_thread() -> AbstractContextManager[object]:
    """Return a context in which BLAS uses one thread."""
    limit: AbstractContextManager[object] = _libraries().limit(limits=1, user_api="blas")
    return limit


@cache
def _libraries() -> Any:
    from threadpoolctl import ThreadpoolController

    return ThreadpoolController()


def _chunk[Item, Result](
    work: Callable[[Item], Result], items: Sequence[Item], *, large: bool
) -> list[Result]:
    return list(each(work, items, None, large=large))
