"""TCP ports whose numbers must be known before a server listens on them."""

from __future__ import annotations

import socket

_held: list[socket.socket] = []


def reserved_port(number: int = 0) -> int:
    """Return a port of 127.0.0.1 that stays ours until the tests end: `number`, or any that is free.

    It is bound and does not listen. So the kernel gives it to nobody who asks for any port, a connection to
    it is refused, and a server that names it and sets SO_REUSEADDR, as all servers here do, can listen on it.

    Raises:
        OSError: `number` is taken.
    """
    holder = socket.socket()
    try:
        holder.bind(("127.0.0.1", number))
    except OSError:
        holder.close()
        raise
    holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # not before: nobody else may hold it too
    _held.append(holder)
    return int(holder.getsockname()[1])
