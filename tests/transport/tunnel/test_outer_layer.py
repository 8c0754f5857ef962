"""Certificates and proxies on the way to a one port, and what is said when they fail."""

import base64
import socket
import ssl
from contextlib import contextmanager
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Thread

import pytest
from support.harness.ports import reserved_port
from support.transport.authorities import Authority
from support.transport.one_port import echoed, member, one_port

from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.own_port import PortOptions, remember_options
from ledgerfed.transport import pins
from ledgerfed.transport.certificate import Certificate
from ledgerfed.transport.tunnel import dial
from ledgerfed.transport.tunnel.failures import Cause, DialError

pytestmark = pytest.mark.integration
FAR = f"wss://north.invalid:443{member(0).key.pin}"


def failure(url):
    with pytest.raises(DialError) as raised:
        echoed(url, member(1).key)
    return raised.value


@pytest.fixture(autouse=True)
def _no_names(monkeypatch):
    """No proxy is set, and no name is looked up."""
    for name in ("https", "all", "no"):
        monkeypatch.delenv(f"{name}_proxy", raising=False)
        monkeypatch.delenv(f"{name.upper()}_PROXY", raising=False)
    real = socket.getaddrinfo

    def looked_up(host, *rest, **named):
        if host != "127.0.0.1":
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return real(host, *rest, **named)

    monkeypatch.setattr(socket, "getaddrinfo", looked_up)


@contextmanager
def proxy(status, reason=b" No"):
    """Yield the port of a proxy that answers every CONNECT with a status, and the requests that it got."""
    asked = []

    class Handler(StreamRequestHandler):
        def handle(self):
            asked.append(b"".join(iter(self.rfile.readline, b"\r\n")))
            self.wfile.write(b"HTTP/1.1 %d%s\r\nContent-Length: 0\r\n\r\n" % (status, reason))
            if status == 200:
                self.rfile.read(1)  # TLS begins

    with ThreadingTCPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        try:
            yield server.server_address[1], asked
        finally:
            server.shutdown()


def test_a_port_that_is_not_there(port, monkeypatch):
    assert failure(FAR).cause is Cause.NAME_NOT_FOUND
    assert failure(port.url.replace(str(port.number), str(reserved_port()), 1)).cause is Cause.REFUSED
    assert failure(f"wss://{port.place}{member(2).key.pin}").cause is Cause.WRONG_PIN
    monkeypatch.setattr(dial, "OPEN_SECONDS", 0.05)
    with socket.create_server(("127.0.0.1", 0)) as deaf:
        assert failure(f"wss://127.0.0.1:{deaf.getsockname()[1]}{member(0).key.pin}").cause is Cause.NO_ANSWER


@pytest.mark.parametrize(
    ("status", "cause"),
    [(407, Cause.PROXY_PASSWORD), (403, Cause.PROXY_FORBIDS), (503, Cause.PROXY_CANNOT_CONNECT)],
)
def test_a_proxy_gets_the_password_and_no_message_has_it(monkeypatch, status, cause):
    with proxy(status) as (number, asked):
        monkeypatch.setenv("https_proxy", f"http://west:se%2Fcret@127.0.0.1:{number}")
        errors = [failure(FAR), failure(FAR)]
    assert [error.cause for error in errors] == [cause] * 2
    assert asked[0].startswith(b"CONNECT north.invalid:443 ")
    assert b"Basic " + base64.b64encode(b"west:se/cret") in asked[0]
    assert len(asked) == (1 if status == 407 else 2)  # repeating a wrong password could lock the account
    assert f"127.0.0.1:{number}" in str(errors[0])
    assert "cret" not in str(errors[0])


@pytest.mark.parametrize(
    ("status", "reason", "cause"),
    [(407, b"", Cause.PROXY_PASSWORD), (302, b" Found", Cause.PROXY_LOGIN), (200, b" OK", Cause.CUT)],
)
def test_an_odd_answer_of_a_proxy_gets_its_line_and_no_traceback(monkeypatch, caplog, status, reason, cause):
    with proxy(status, reason) as (number, _):
        monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{number}")
        assert failure(FAR).cause is cause
    assert not [record for record in caplog.records if record.exc_info]


def test_no_proxy_is_obeyed_and_a_missing_proxy_is_named(monkeypatch):
    monkeypatch.setenv("https_proxy", f"127.0.0.1:{reserved_port()}")
    assert failure(FAR).cause is Cause.PROXY_UNREACHABLE
    for listed in (".invalid", "other.example, *.invalid"):
        monkeypatch.setenv("no_proxy", listed)
        assert failure(FAR).cause is Cause.NAME_NOT_FOUND


@pytest.mark.parametrize(
    "url", ["http://u:se/cret@h:1", "http://u:12#cret@h:1", "ftp://u:secret@h", "cret@h:1"]
)
def test_a_malformed_proxy_is_refused_without_its_password(monkeypatch, url):
    monkeypatch.setenv("https_proxy", url)
    with pytest.raises(ConfigurationError, match="https_proxy is malformed") as raised:
        echoed(FAR, member(1).key)
    assert "cret" not in str(raised.value)


@pytest.mark.ci
@pytest.mark.threat("G2")
def test_an_authority_is_remembered_for_the_outer_layer_alone(tmp_path):
    company = Authority(tmp_path, "company")
    certificate, key = company.issue("127.0.0.1")
    with one_port(certificate=str(certificate), certificate_key=str(key)) as port:
        untrusted = failure(port.url)
        assert (untrusted.cause, "CN=company" in str(untrusted)) == (Cause.UNTRUSTED, True)
        remember_options(tmp_path, PortOptions(outer_ca=str(company.whole)))
        remember_options(tmp_path, PortOptions())
        assert "PRIVATE KEY" not in (tmp_path / "outer-ca.pem").read_text()
        assert echoed(port.url, member(1).key) == b"hello"
        assert failure(f"wss://{port.place}{member(2).key.pin}").cause is Cause.WRONG_PIN
        with socket.create_connection(("127.0.0.1", port.number)) as plain, pytest.raises(ssl.SSLError):
            pins.tls_context().wrap_socket(plain, server_hostname="127.0.0.1")
        remember_options(tmp_path, PortOptions(outer_ca=""))
        assert failure(port.url).cause is Cause.UNTRUSTED


@pytest.mark.ci
def test_a_renewed_certificate_is_shown_and_a_broken_one_is_not(tmp_path, caplog):
    public, file = Authority(tmp_path, "public"), tmp_path / "both.pem"

    def renew(host, days=30):
        file.write_bytes(b"".join(part.read_bytes() for part in public.issue(host, days)))

    (tmp_path / "public.der").write_bytes(ssl.PEM_cert_to_DER_cert(public.file.read_text()))
    remember_options(tmp_path, PortOptions(outer_ca=str(tmp_path / "public.der")))
    renew("127.0.0.1", days=-1)
    with one_port(certificate=str(file)) as port:
        assert "is not valid (certificate has expired)" in str(failure(port.url))
        renew("south.example")
        assert failure(port.url).cause is Cause.BAD_CERTIFICATE
        renew("127.0.0.1")
        assert echoed(port.url, member(1).key) == b"hello"
        file.write_text("half written")
        assert echoed(port.url, member(1).key) == b"hello"
    assert caplog.text.count("shows the earlier one") == 1


@pytest.mark.ci
def test_files_that_cannot_be_used_are_refused(tmp_path):
    public = Authority(tmp_path, "public")
    (certificate, _), (_, other) = public.issue("north.example"), public.issue("south.example")
    for files, words in (
        ((certificate,), "no certificate or no key found"),
        ((certificate, other), "another certificate's"),
        ((tmp_path / "missing.pem",), "No such file"),
    ):
        with pytest.raises(ConfigurationError, match=words):
            Certificate(*map(str, files))
    (tmp_path / "empty").touch()
    for file in (other, tmp_path / "empty", tmp_path / "missing.pem", tmp_path):
        with pytest.raises(ConfigurationError, match="--outer-ca names"):
            remember_options(tmp_path, PortOptions(outer_ca=str(file)))
    assert not (tmp_path / "outer-ca.pem").exists()
