"""Gives the memory that a node no longer uses back to the system.

Internal: it may change in any release.
"""

from __future__ import annotations

import ctypes
import gc
import sys


def release_memory() -> None:
    """Free unreachable objects. glibc then keeps each thread's free pages, unless it is asked for them."""
    gc.collect()
    if sys.platform == "linux" and (trim := getattr(ctypes.CDLL(None), "malloc_trim", None)) is not None:
        trim(0)
