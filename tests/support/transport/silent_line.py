"""A line between two ports of loopback that goes silent, as a proxy does that has forgotten its tunnels."""

import socket
import threading
from contextlib import ExitStack, suppress


class SilentLine(ExitStack):
    """Leads from `port` to the port `target`. What is open during a silence stays open, and mute for good."""

    def __init__(self, target: int) -> None:
        super().__init__()
        self._target, self._muted = target, threading.Event()
        self._server = self.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.callback(self._server.shutdown, socket.SHUT_RDWR)
        self.port, self.calls = self._server.getsockname()[1], 0
        threading.Thread(target=self._serve, daemon=True).start()

    def go_silent(self) -> None:
        self._muted.set()

    def come_back(self) -> None:
        self._muted = threading.Event()

    def _serve(self) -> None:
        with suppress(OSError):
            while True:
                near = self.enter_context(self._server.accept()[0])
                far = self.enter_context(socket.create_connection(("127.0.0.1", self._target)))
                for ends in ((near, far), (far, near)):
                    threading.Thread(target=self._carry, args=(*ends, self._muted), daemon=True).start()
                self.calls += 1

    @staticmethod
    def _carry(source: socket.socket, sink: socket.socket, muted: threading.Event) -> None:
        with suppress(OSError):
            while (data := source.recv(1 << 14)) and not muted.is_set():
                sink.sendall(data)
            if not muted.is_set():
                sink.shutdown(socket.SHUT_WR)
