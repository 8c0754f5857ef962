"""Calls of outside hosts and of chains trust the same authorities, and take the same proxies."""

import ssl
import sys

import pytest
import requests
from support.chain.keyed_endpoint import answering
from support.transport.tls_endpoint import pinned_server

from ledgerfed.errors import ConfigurationError
from ledgerfed.transport.pins import session_for
from ledgerfed.transport.web_client import WEB_ERRORS, web_client

pytestmark = pytest.mark.integration

VARIABLES = ("SSL_CERT_FILE", "SSL_CERT_DIR", "REQUESTS_CA_BUNDLE")


@pytest.fixture(autouse=True)
def _plain_environment(monkeypatch) -> None:
    for name in (*VARIABLES, "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.lower(), raising=False)


@pytest.fixture(params=[lambda _: web_client(), session_for], ids=["outside", "chain"])
def post(request):
    def answer(url: str):
        with request.param(url) as client:
            return client.post(url, json={}, timeout=60).json()

    return answer


@pytest.fixture
def private_server(tmp_path):
    """The URL of a server whose authority nobody knows, and that authority's certificate."""
    with pinned_server(tmp_path) as (origin, _, _):
        yield origin.replace("127.0.0.1", "localhost"), tmp_path / "server.pem"


@pytest.mark.slow_after_first
def test_an_authority_in_the_systems_store_is_trusted(post, private_server, monkeypatch) -> None:
    url, certificate = private_server
    with pytest.raises((*WEB_ERRORS, requests.ConnectionError), match="CERTIFICATE_VERIFY_FAILED"):
        post(url)
    store = ssl.get_default_verify_paths()._replace(cafile=str(certificate))
    monkeypatch.setattr(ssl, "get_default_verify_paths", lambda: store)
    monkeypatch.setattr(
        ssl.SSLContext, "set_default_verify_paths", lambda self: self.load_verify_locations(store.cafile)
    )
    assert post(url)["result"] == "0x1"


@pytest.mark.slow_after_first
@pytest.mark.parametrize("variable", ["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE"])
def test_each_variable_names_an_authority(post, private_server, variable, monkeypatch) -> None:
    url, certificate = private_server
    for name in ("SSL_CERT_FILE", "REQUESTS_CA_BUNDLE"):
        monkeypatch.setenv(name, requests.utils.DEFAULT_CA_BUNDLE_PATH)
    with pytest.raises((*WEB_ERRORS, requests.ConnectionError), match="CERTIFICATE_VERIFY_FAILED"):
        post(url)
    monkeypatch.setenv(variable, str(certificate))
    assert post(url)["result"] == "0x1"


@pytest.mark.parametrize(("path", "said"), [("missing.pem", "No such file"), (__file__, "no certificate")])
def test_a_variable_without_certificates_gets_one_line(post, private_server, path, said, monkeypatch) -> None:
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", path)
    with pytest.raises(ConfigurationError, match=f"^REQUESTS_CA_BUNDLE names .*{said}.*unset it"):
        post(private_server[0])


@pytest.mark.parametrize("scheme", ["http://", ""])
def test_the_proxy_is_for_every_host_but_loopback(post, scheme, monkeypatch) -> None:
    with answering(lambda path, _: (200, path)) as proxy:
        monkeypatch.setenv("ALL_PROXY", proxy.replace("http://", scheme))
        assert post("http://hub.example/a") == "http://hub.example/a"
        assert post(f"{proxy}/a") == "/a"


def test_a_socks_proxy_without_its_package_gets_one_line(post, monkeypatch) -> None:
    for module in ("socks", "socksio"):
        monkeypatch.setitem(sys.modules, module, None)
    with answering(lambda path, _: (200, path)) as origin:
        monkeypatch.setenv("ALL_PROXY", origin.replace("http://", "socks5://me:s3cret@"))
        with pytest.raises(ConfigurationError, match=r"SOCKS proxy socks5://127\S+ for .* pip install \w+;"):
            post("http://hub.example")
        assert post(f"{origin}/a") == "/a"


@pytest.mark.parametrize("proxy", ["ftp://me:s3cret@127.0.0.1:1", "http://me:s3cret@127.0.0.1:port"])
def test_a_malformed_proxy_gets_one_line(proxy, monkeypatch) -> None:
    monkeypatch.setenv("HTTP_PROXY", proxy)
    with web_client() as client, pytest.raises(ConfigurationError, match="cannot be used") as raised:
        client.get("http://hub.example")
    assert "s3cret" not in str(raised.value)
