"""Lets other processes train the folds of cross-validations.

A fold gives the same risks wherever it is trained, since BLAS has one thread there too. Its warnings are
raised again in the caller's process.
"""

from __future__ import annotations

import pickle
import warnings
from collections.abc import Callable, Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final

from threadpoolctl import threadpool_limits

VALUES_PER_WORKER: Final = 150_000
"""Cases times columns. With fewer for each worker, spawning the workers takes longer than they save."""
_executor: ContextVar[Executor | None] = ContextVar("executor of folds", default=None)


@contextmanager
def folds_on(executor: Executor | None) -> Iterator[None]:
    """Let this thread's cross-validations use an executor; with None they train here."""
    token = _executor.set(executor)
    try:
        yield
    finally:
        _executor.reset(token)


def has_workers() -> bool:
    """Return whether this thread's folds are trained elsewhere."""
    return _executor.get() is not None


def each_fold[T](train: Callable[[int], T], folds: int) -> Iterator[T]:
    """Return what `train` gives for each fold's number, in order; workers begin at once."""
    executor = _executor.get()
    if executor is None:
        return map(train, range(folds))
    pickled = pickle.dumps(train, pickle.HIGHEST_PROTOCOL)  # once, and while no cohort's cache changes
    return map(_result, [executor.submit(_in_worker, pickled, fold) for fold in range(folds)])


def _result[T](future: Future[tuple[T, list[Warning | str]]]) -> T:
    result, warned = future.result()
    for warning in warned:
        warnings.warn(warning, stacklevel=2)
    return result


def _in_worker(pickled: bytes, fold: int) -> tuple[Any, list[Warning | str]]:
    train = pickle.loads(pickled)
    with warnings.catch_warnings(record=True) as warned, threadpool_limits(1, "blas"):
        warnings.simplefilter("always", UserWarning)
        return train(fold), [warning.message for warning in warned]
