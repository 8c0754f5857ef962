"""docs/deployment/nginx.conf in a real nginx, with only its ports and certificate replaced."""

import os
import shutil
import socket
import ssl
import time
from pathlib import Path

import httpx
import pytest
from ledgerfed_api.readers import admit
from ledgerfed_api.site.sign_ins import issue_link
from support.harness.api_server import online
from support.harness.ports import reserved_port
from support.harness.processes import finished, started
from support.harness.waiting import PATIENCE, until

from ledgerfed.store.privacy import keep_private

pytestmark = pytest.mark.slow
BLOCK = Path(__file__).parents[2] / "docs" / "deployment" / "nginx.conf"
CERTIFICATE = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1"


def configuration(folder, port, page):
    """Return the file of one process under the server's own account, which is the worst case."""
    block = BLOCK.read_text().replace("8443", f"127.0.0.1:{port}").replace("http://127.0.0.1:8080", page)
    block = block.replace("/etc/ssl/certs", str(folder)).replace("/etc/ssl/private", str(folder))
    kinds = ("client_body", "proxy", "fastcgi", "uwsgi", "scgi")
    scratch = "".join(f"{kind}_temp_path {folder / kind};" for kind in kinds)
    main = f"daemon off; master_process off; pid {folder}/pid; events {{}}"
    (file := folder / "nginx.conf").write_text(f"{main} http {{ access_log off; {scratch}\n{block} }}")
    return file


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@pytest.fixture
def proxied(serve, tmp_path, monkeypatch):
    """A private directory that still signs without a key, and a browser in front of its nginx."""
    nginx = shutil.which("nginx", path=f"{os.environ['PATH']}:/usr/sbin")
    assert nginx, "nginx is missing; on Debian: apt-get install nginx"
    served, port, pem = serve(), reserved_port(), tmp_path / "node.example.pem"
    keep_private(served.workspace)
    monkeypatch.setenv("LEDGERFED_HOSTS", "node.example")
    finished([*CERTIFICATE.split(), "-out", pem, "-keyout", pem.with_suffix(".key")])
    with (
        online(served.workspace, answer=lambda *_: ["signed"]) as page,
        started([nginx, "-e", "stderr", "-c", configuration(tmp_path, port, page)]),
        httpx.Client(
            base_url=f"https://127.0.0.1:{port}",
            headers={"Host": "node.example:8443", "Origin": "https://node.example:8443"},
            verify=ssl.create_default_context(cafile=pem),
            trust_env=False,
            timeout=PATIENCE,
        ) as browser,
    ):
        until(lambda: listens(port), "nginx to listen")
        yield served, browser


def test_nobody_reads_or_signs_through_it_before_signing_in(proxied):
    served, browser = proxied
    for headers in ({}, {"Host": "localhost", "Origin": "http://localhost"}):
        assert browser.get("/", headers=headers).status_code == 401
        assert browser.post("/studies/one", json={"does": "decline"}, headers=headers).status_code == 401
    assert browser.post("/sign-in", json={"secret": issue_link(served.workspace, time.time())}).is_success
    assert "Sign out" in browser.get("/").text
    assert browser.post("/studies/one", json={"does": "decline"}).json() == {"lines": ["signed"]}


def test_an_event_passes_without_waiting_for_more(proxied):
    served, browser = proxied
    with browser.stream(
        "GET", f"{served.path}/events", auth=("", admit(served.workspace, "board"))
    ) as stream:
        lines = stream.iter_lines()
        assert next(lines) == "event: block"
        served.chain.abort()
        served.observer.advance()
        assert "event: ledger" in lines
