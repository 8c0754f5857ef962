"""A model hub on this machine, which answers as the Hugging Face Hub does, or as a plain file server."""

import hashlib
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from urllib.parse import unquote

from huggingface_hub import constants

BLOCK_PAGE = b"<!DOCTYPE html><html>Blocked by your organisation</html>"


@dataclass
class Hub:
    """`token` is needed if set, `instead` is sent for every file, and `is_plain` leaves the headers out."""

    files: dict[tuple[str, str, str], bytes] = field(default_factory=dict)
    refs: dict[tuple[str, str], str] = field(default_factory=dict)
    asked: list[BaseHTTPRequestHandler] = field(default_factory=list)
    token: str = ""
    is_plain: bool = False
    instead: bytes | None = None
    breaks_after: int | None = None

    def publish(self, model: str, files: dict[str, bytes], commit: str = "", branch: str = "main") -> str:
        """Add a commit, move the branch to it, and return it."""
        commit = commit or hashlib.sha1(b"".join(files.values())).hexdigest()
        self.files |= {(model, commit, name): data for name, data in files.items()}
        self.refs[model, branch] = commit
        return commit

    def answer(self, request: BaseHTTPRequestHandler) -> tuple[int, dict[str, str], bytes]:
        self.asked.append(request)
        if self.token and request.headers["Authorization"] != f"Bearer {self.token}":
            return 401, {"X-Error-Code": "GatedRepo"}, b""
        model, _, rest = request.path[1:].partition("/resolve/")
        revision, _, name = map(unquote, rest.partition("/"))
        commit = self.refs.get((model, revision), revision)
        if (data := self.files.get((model, commit, name))) is None:
            return 404, {} if self.is_plain else {"X-Error-Code": "RevisionNotFound"}, b""
        as_git = hashlib.sha1(b"blob %d\0" % len(data) + data)
        etag = (as_git if name.endswith(".json") else hashlib.sha256(data)).hexdigest()
        headers = {} if self.is_plain else {"X-Repo-Commit": commit, "ETag": f'"{etag}"'}
        if self.instead is not None:
            return 200, headers, self.instead
        start = int((request.headers["Range"] or "bytes=0-").removeprefix("bytes=").removesuffix("-"))
        return 206 if start else 200, headers, data[start:]


@contextmanager
def model_hub(monkeypatch, home: Path) -> Iterator[Hub]:
    """Yield the hub that HF_ENDPOINT names; huggingface_hub keeps its cache in `home`, and has no token."""
    hub = Hub()

    class Handler(BaseHTTPRequestHandler):
        def do_HEAD(self) -> bytes:
            status, headers, body = hub.answer(self)
            self.send_response(status)
            for name, value in {**headers, "Content-Length": len(body)}.items():
                self.send_header(name, str(value))
            self.end_headers()
            return body

        def do_GET(self) -> None:
            end, hub.breaks_after = hub.breaks_after, None
            self.wfile.write(self.do_HEAD()[:end])

        def log_message(self, *_: object) -> None:
            """Say nothing."""

    for name in ("HF_TOKEN", "HUGGING_FACE_HUB_TOKEN", "HF_HUB_OFFLINE"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
    monkeypatch.setattr(constants, "HF_HUB_CACHE", str(home / "hub"))
    monkeypatch.setattr(constants, "HF_TOKEN_PATH", str(home / "token"))
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        monkeypatch.setenv("HF_ENDPOINT", f"http://127.0.0.1:{server.server_port}")
        try:
            yield hub
        finally:
            server.shutdown()


def kept(folder: Path) -> list[str]:
    """Return the names of the files in and below a folder, but for locks."""
    return sorted(path.name for path in folder.rglob("*") if path.is_file() and path.suffix != ".lock")
