"""A slow line between two ports of loopback."""

import socket
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from types import SimpleNamespace


@contextmanager
def narrow_line(port: int, line: SimpleNamespace) -> Iterator[int]:
    """Yield a port that leads to `port` once; the way there rests `line.rest` seconds after each 16 kB.

    `line.carried` counts its bytes, and `line.dialled` is the socket towards the one who has dialled.
    """

    def carry(source: socket.socket, target: socket.socket, is_narrow: bool) -> None:
        with suppress(OSError):
            while data := source.recv(1 << 14):
                target.sendall(data)
                if is_narrow:
                    line.carried += len(data)
                    line.ended.wait(line.rest)

    def serve() -> None:
        with server.accept()[0] as near, socket.create_connection(("127.0.0.1", port)) as far:
            line.dialled = near
            threading.Thread(target=carry, args=(far, near, False), daemon=True).start()
            carry(near, far, True)

    line.carried = 0
    with socket.socket() as server:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 15)
        server.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        server.bind(("127.0.0.1", 0))
        server.listen()
        threading.Thread(target=serve, daemon=True).start()
        try:
            yield server.getsockname()[1]
        finally:
            line.ended.set()
