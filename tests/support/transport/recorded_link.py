"""A forwarder on loopback that keeps every byte that passes through it, in both directions."""

from __future__ import annotations

import socket
import threading
from contextlib import suppress


class RecordedLink:
    """Listens at `port` and forwards to `target`, both on 127.0.0.1. Use it in a `with` statement."""

    def __init__(self, port: int, target: int) -> None:
        self._server, self._target = socket.create_server(("127.0.0.1", port)), target
        self._sockets: list[socket.socket] = [self._server]
        self.streams: list[bytearray] = []
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self) -> RecordedLink:
        return self

    def __exit__(self, *_: object) -> None:
        for one in self._sockets:
            with suppress(OSError):
                one.shutdown(socket.SHUT_RDWR)
            one.close()

    def __contains__(self, data: bytes) -> bool:
        return any(data in stream for stream in self.streams)

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                near, _ = self._server.accept()
                self._sockets.append(near)
                try:
                    far = socket.create_connection(("127.0.0.1", self._target))
                except ConnectionRefusedError:
                    near.close()
                    continue
                self._sockets.append(far)
                for ends in ((near, far), (far, near)):
                    ends[1].setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self._pass_on, args=ends, daemon=True).start()

    def _pass_on(self, source: socket.socket, sink: socket.socket) -> None:
        self.streams.append(stream := bytearray())
        with suppress(OSError):
            while data := source.recv(1 << 16):
                stream += data
                sink.sendall(data)
        with suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)
