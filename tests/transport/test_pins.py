"""Pinned URLs, lists of endpoints, and the rule for proxies."""

from __future__ import annotations

import pytest
import requests
from support.chain.keyed_endpoint import answering
from support.harness.waiting import PATIENCE
from support.transport.tls_endpoint import pinned_server

from ledgerfed.errors import ConfigurationError, StoreError, WrongServerError, shown_url, without_secrets
from ledgerfed.ledger.endpoint import endpoints, for_partners, require_endpoint
from ledgerfed.transport.pins import pin_of, proxy_for, session_for

PIN = pin_of(b"a key")
KEY = "s3cretK3y"


@pytest.mark.integration
@pytest.mark.filterwarnings("error")
def test_only_the_server_with_the_pinned_key_is_sent_anything(tmp_path) -> None:
    with pinned_server(tmp_path) as (origin, pin, received):
        with session_for(origin + PIN) as session, pytest.raises(WrongServerError, match=origin):
            session.post(origin, data=b"secret", timeout=PATIENCE)
        with session_for(origin) as session, pytest.raises(requests.exceptions.SSLError):
            session.post(origin, data=b"secret", timeout=PATIENCE)
        assert received == []
        with session_for(origin + pin) as session:
            assert session.post(origin + pin, data=b"{}", timeout=PATIENCE).ok
            with pytest.raises(requests.exceptions.InvalidSchema):
                session.post(origin.replace("https", "http"), data=b"secret", timeout=PATIENCE)
        assert received == [b"{}"]


@pytest.mark.integration
def test_proxy_variables_apply_to_every_host_but_loopback(monkeypatch) -> None:
    with answering(lambda path, _: (200, {"path": path})) as proxy:
        for name in ("http_proxy", "https_proxy"):
            monkeypatch.setenv(name, proxy)
        monkeypatch.setenv("no_proxy", "inside.example")
        assert proxy_for("wss://rpc.example") == proxy
        for url in ("http://127.0.0.1:1", "ws://localhost", "https://[::1]:2", "https://a.inside.example"):
            assert proxy_for(url) is None
        for url, path in ((f"{proxy}/a", "/a"), ("http://rpc.example/a", "http://rpc.example/a")):
            with session_for(url) as session:
                assert session.post(url, json={}, timeout=PATIENCE).json()["path"] == path


def test_each_endpoint_of_a_list_keeps_its_secret_and_its_pin() -> None:
    listed = (
        f"https://a.example/{KEY}?x=1,2",
        f"https://b.example:1{PIN}",
        "/run/geth.ipc",
        "ws://c.example",
    )
    text = ", ".join(listed) + ","
    assert endpoints(require_endpoint(text)) == endpoints(text + listed[0]) == listed
    assert shown_url(text) == ",".join(["https://a.example", *listed[1:]])
    assert str(StoreError(f"ask {','.join(listed)}.")) == f"ask {shown_url(text)}."
    assert without_secrets(f"{KEY} {PIN}", text) == f"*** {PIN}"
    assert for_partners(text, None) == f"{listed[1]},{listed[3]}"


@pytest.mark.parametrize(
    "text",
    [
        "",
        "http://",
        "http://a:1,b:2",
        "http://a,ftp://b",
        "geth.ipc",
        f"http://a{PIN}",
        f"https://a{PIN[:-1]}",
    ],
)
def test_a_malformed_endpoint_is_refused(text: str) -> None:
    with pytest.raises(ConfigurationError, match="starts with http"):
        require_endpoint(text)


@pytest.mark.integration
def test_a_pinned_connection_loads_none_of_the_systems_authorities(tmp_path, monkeypatch) -> None:
    with pinned_server(tmp_path) as (origin, pin, _), session_for(origin + pin) as session:
        for loading in ("load_default_certs", "load_verify_locations"):
            monkeypatch.setattr(f"ssl.SSLContext.{loading}", lambda *_, **__: pytest.fail("it loads them"))
        assert session.post(origin + pin, data=b"{}", timeout=PATIENCE).ok
