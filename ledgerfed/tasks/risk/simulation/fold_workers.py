"""Lets other processes train the folds of a large table's cross-validations.

A fold gives the same risks wherever it is trained, since BLAS has one thread there too. Its warnings are
raised again in the caller's process.

Internal: it may change in any release.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import BrokenExecutor, Executor
from contextlib import contextmanager
from contextvars import ContextVar
from functools import partial
from typing import Final, TypeVar

from threadpoolctl import threadpool_limits

from ledgerfed.errors import LedgerFedError

VALUES_PER_WORKER: Final = 150_000
"""Cases times columns. With fewer for each worker, starting the workers takes longer than they save."""
_T = TypeVar("_T")
_executor: ContextVar[Executor | None] = ContextVar("executor of folds", default=None)


@contextmanager
def folds_on(executor: Executor | None) -> Iterator[None]:
    """Let this thread's cross-validations use an executor; with None they train here."""
    token = _executor.set(executor)
    try:
        yield
    finally:
        _executor.reset(token)


def each_fold(train: Callable[[int], _T], folds: int) -> Iterator[_T]:
    """Yield what `train` returns for each fold's number, in order; LedgerFedError: a worker has died."""
    executor = _executor.get()
    if executor is None:
        yield from map(train, range(folds))
        return
    try:
        for result, warned in executor.map(partial(_in_worker, train), range(folds)):
            for warning in warned:
                warnings.warn(warning, stacklevel=2)
            yield result
    except BrokenExecutor as error:
        raise LedgerFedError(
            "a worker has died, perhaps for lack of memory; give the command one core, as with `taskset -c 0`"
        ) from error


def _in_worker(train: Callable[[int], _T], fold: int) -> tuple[_T, list[Warning | str]]:
    with warnings.catch_warnings(record=True) as warned, threadpool_limits(1, "blas"):
        warnings.simplefilter("always", UserWarning)
        return train(fold), [warning.message for warning in warned]
