"""Tests a site's OpenID Connect settings, as far as that is possible without a person who signs in."""

from __future__ import annotations

import secrets
import time
from collections.abc import Iterator
from dataclasses import dataclass
from email.utils import mktime_tz, parsedate_tz
from typing import Final

import requests
from joserfc.jwk import KeySet

from ledgerfed.errors import ConfigurationError
from ledgerfed.store.site_setup import Provider, describe_variable
from ledgerfed_api.site.oidc import ANSWER_SECONDS, FAULTS, Client, describe_fault

_LEEWAY_SECONDS: Final = 120  # what Authlib allows a token's times
_ENDPOINTS: Final = ("authorization_endpoint", "token_endpoint", "jwks_uri")


@dataclass(frozen=True, slots=True)
class Failure:
    """What is wrong, and what IT does about it."""

    problem: str
    remedy: str


def check_provider(provider: Provider, back: str) -> Iterator[Failure]:
    """Yield what would keep people from signing in; `back` is the node's redirect URI."""
    try:
        client = Client(provider)
        answer = requests.get(client.discovery_url, timeout=ANSWER_SECONDS)
        answer.raise_for_status()
        metadata = dict(answer.json())
    except ConfigurationError:
        yield Failure(
            f"{describe_variable(provider.client_secret_env)} is not set",
            "put the client's secret into it, here and where the node is started",
        )
        return
    except requests.exceptions.SSLError as error:
        yield Failure(
            f"there is no trusted connection to {provider.issuer} ({describe_fault(error)})",
            "name a file with its certificate authority in the variable REQUESTS_CA_BUNDLE",
        )
        return
    except FAULTS as error:
        yield Failure(
            f"{provider.issuer} gives no discovery document ({describe_fault(error)})",
            "correct issuer in [oidc], or let this machine reach it",
        )
        return

    if str(metadata.get("issuer")).rstrip("/") != provider.issuer.rstrip("/"):
        yield Failure(
            f"the provider calls itself {metadata.get('issuer')!r:.200}",
            "write that as issuer in [oidc]; for Entra ID, with your tenant's id",
        )
        return
    if absent := [name for name in _ENDPOINTS if not metadata.get(name)]:
        yield Failure(f"the provider names no {absent[0]}", "turn on its authorization code flow")
        return
    if provider.scope and "openid" not in provider.scope.split():
        yield Failure(f"scope {provider.scope!r} lacks openid", "add it, or leave out scope in [oidc]")
    date = parsedate_tz(answer.headers.get("Date", ""))
    is_live = "Age" not in answer.headers  # a cache repeats an old date
    if date and is_live and (skew := abs(mktime_tz(date) - time.time())) > _LEEWAY_SECONDS:
        yield Failure(f"the provider's clock is {skew:.0f} s from this machine's", "synchronize both by NTP")
    yield from _check_client(client, back)


def _check_client(client: Client, back: str) -> Iterator[Failure]:
    try:
        KeySet.import_key_set(client.fetch_jwk_set())
    except FAULTS as error:
        yield Failure(
            f"the provider's signing keys cannot be read ({describe_fault(error)})",
            "let this machine reach the jwks_uri of its discovery document",
        )
    try:
        client.redeem(back, "ledgerfed-setup-check", secrets.token_urlsafe(48))
    except FAULTS as error:
        is_only_code_refused = getattr(error, "error", "") == "invalid_grant"  # RFC 6749, 5.2
        if not is_only_code_refused:
            yield Failure(
                f"the provider does not accept the client {client.client_id!r} ({describe_fault(error)})",
                f"compare client_id and the secret with its registration, whose redirect URI is {back}",
            )
