"""Calls for worker processes; a spawned one cannot import a file of tests."""

import os
import threading
from importlib import import_module
from multiprocessing import get_context
from multiprocessing.connection import Connection


def die_while_answering(_=None):
    """Leave half a message in the worker's pipe, as a kill in the middle of a large answer does."""
    send = Connection._send
    Connection._send = lambda pipe, data: (send(pipe, data[: len(data) // 2]), os._exit(1))
    return bytes(1000)


def exit_code_of_a_child():
    child = get_context("spawn").Process(target=os._exit, args=(3,))
    child.start()
    child.join()
    return child.exitcode


def threads_of_linear_algebra(_):
    """Count the threads that Python did not start."""
    import_module("numpy")
    return {"further threads": len(os.listdir("/proc/self/task")) - threading.active_count()}
