"""py-evm that looks at the clock where code may go on for long: at jumps and calls.

Only what leaves nothing behind is watched. A transaction in a block runs to its end on every machine.
"""

from __future__ import annotations

import threading
from math import inf
from time import monotonic, thread_time
from typing import Any

from eth.vm import opcode_values
from eth.vm.forks.prague.computation import PragueComputation

from chain_devnet.errors import LimitExceededError

WATCHED = (
    opcode_values.JUMP,
    opcode_values.JUMPI,
    opcode_values.CALL,
    opcode_values.CALLCODE,
    opcode_values.DELEGATECALL,
    opcode_values.STATICCALL,
)

_Computation: Any = PragueComputation
_thread = threading.local()


class _Watched:
    """An opcode that runs only before its computation's deadline."""

    def __init__(self, inner: Any) -> None:
        self._inner = inner

    def __call__(self, computation: Any) -> None:
        # The CPU clock costs a system call, and cannot run ahead of the wall clock, which costs none.
        if (now := monotonic()) >= computation.next_check:
            check_deadline(_thread.deadline)
            computation.next_check = now + _thread.deadline - thread_time()
        self._inner(computation=computation)


_OPCODES = _Computation.opcodes | {code: _Watched(_Computation.opcodes[code]) for code in WATCHED}
# All calls share one class: a class for each would stay in memory until Python looks for cycles.
_WatchedComputation = type("WatchedComputation", (_Computation,), {"next_check": -inf, "opcodes": _OPCODES})


def check_deadline(deadline: float) -> None:
    """Return if it is before `deadline`, in seconds of the CPU that this thread has had.

    Raises:
        LimitExceededError: it is not.
    """
    if thread_time() > deadline:
        raise LimitExceededError("execution was stopped because it took too long; give it less gas or work")


def stopped_at(deadline: float) -> Any:
    """Set this thread's `deadline`; return a computation class that raises `LimitExceededError` beyond it."""
    _thread.deadline = deadline
    return _WatchedComputation
