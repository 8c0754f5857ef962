"""Signs people in at their site's OpenID Connect provider: the code flow with PKCE, by Authlib.

Rules:
- a sign-in is finished once, within PENDING_SECONDS, by the browser that began it;
- Authlib checks the ID token's signature, issuer, audience, nonce and time. The user info adds what it lacks;
- a person gets the highest role whose group the provider names, and without one is not signed in.

Internal: it may change in any release.
"""

from __future__ import annotations

import secrets
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from authlib.common.errors import AuthlibBaseError
from authlib.integrations.base_client import BaseApp, FrameworkIntegration, OAuth2Mixin, OpenIDMixin
from authlib.integrations.requests_client import OAuth2Session
from joserfc.errors import JoseError

from ledgerfed.store.site_setup import Provider, secret_in
from ledgerfed_api.problems import ForbiddenError, ProviderError
from ledgerfed_api.readers import KeyHolder, Role

PENDING_SECONDS, ANSWER_SECONDS = 600, 15
_MOST_PENDING: Final = 1000


class _Client(OAuth2Mixin, OpenIDMixin, BaseApp):
    client_cls = OAuth2Session


class SignIns:
    """The sign-ins that are under way at a `provider`, which sends browsers `back` to this address."""

    def __init__(self, provider: Provider, back: str) -> None:
        self._provider, self._back = provider, back
        self._lock, self._pending = threading.Lock(), dict[str, tuple[float, dict[str, str]]]()
        self._client = _Client(
            framework=FrameworkIntegration("ledgerfed"),
            client_id=provider.client_id,
            client_secret=secret_in(provider.client_secret_env) or None,
            server_metadata_url=f"{provider.issuer.rstrip('/')}/.well-known/openid-configuration",
            client_kwargs={
                "scope": provider.scope,
                "code_challenge_method": "S256",
                "default_timeout": ANSWER_SECONDS,
            },
        )

    def begin(self, now: float) -> tuple[str, str]:
        """Return where the browser goes, and the secret for its cookie; ProviderError: there is no answer."""
        with self._asking():
            begun = self._client.create_authorization_url(self._back)
        secret = secrets.token_urlsafe(32)
        with self._lock:
            self._pending = dict([*self._pending.items()][-_MOST_PENDING:]) | {secret: (now, begun)}
        return begun["url"], secret

    def finish(self, secret: str, answer: Mapping[str, str], now: float) -> KeyHolder:
        """Return who has signed in, from the provider's `answer`.

        Raises:
            ForbiddenError: nobody has, or has no role. ProviderError: the provider fails.
        """
        with self._lock:
            since, begun = self._pending.pop(secret, (0.0, {}))
        if now - since > PENDING_SECONDS or answer.get("state") != begun["state"]:
            raise ForbiddenError("this sign-in has expired, or began in another browser; sign in again")
        if "code" not in answer:
            raise ForbiddenError(f"the provider has not signed you in: {answer.get('error', '')!r:.80}")
        with self._asking():
            token = self._client.fetch_access_token(
                self._back, code=answer["code"], code_verifier=begun["code_verifier"]
            )
            if (claims := self._client.parse_id_token(token, begun.get("nonce"))) is None:
                raise ProviderError("the provider has sent no ID token; scope in [oidc] must have openid")
            has_info = "userinfo_endpoint" in self._client.load_server_metadata()
            more = self._client.userinfo(token=token) if has_info else {}
        return _holder(self._provider, {**(more if more.get("sub") == claims["sub"] else {}), **claims})

    @contextmanager
    def _asking(self) -> Iterator[None]:
        try:
            yield
        except (OSError, ValueError, KeyError, AuthlibBaseError, JoseError) as error:
            raise ProviderError(
                f"the provider at {self._provider.issuer} cannot sign you in ({type(error).__name__}: "
                f"{error!s:.200}); try again, or tell your IT"
            ) from error


def _holder(provider: Provider, claims: Mapping[str, Any]) -> KeyHolder:
    said = claims.get(provider.groups_claim)
    groups = said if isinstance(said, list) else [said]
    name = str(claims.get("name") or claims.get("preferred_username") or claims["sub"])[:200]
    roles = {Role.CUSTODIAN: provider.custodians, Role.RESEARCHER: provider.researchers}
    for role, group in (roles | {Role.READER: provider.readers}).items():
        if group and group in groups:
            return KeyHolder.of_site(name, role, f"{claims['iss']}#{claims['sub']}")
    raise ForbiddenError(f"{name} is in no group that has a role at this node; ask your IT for one")
