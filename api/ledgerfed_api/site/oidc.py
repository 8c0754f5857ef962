"""Signs people in at their site's OpenID Connect provider: the code flow with PKCE, by Authlib.

Rules:
- a sign-in is finished once, within PENDING_SECONDS, by the browser that began it;
- the provider's discovery document decides the scopes, unless IT names them, and how the secret is sent;
- people share computers, so the provider must authenticate each anew (Core 3.1.2.1: `prompt`, `max_age`).
  A token whose `auth_time` lies before the sign-in is refused;
- Authlib checks the ID token's signature, issuer, audience, nonce and time. If it lacks the name or the
  groups, the user info is asked. If that lacks the groups too, they are read from a signed access token.
"""

from __future__ import annotations

import logging
import secrets
import threading
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final

from authlib.common.errors import AuthlibBaseError
from authlib.integrations.base_client import BaseApp, FrameworkIntegration, OAuth2Mixin, OpenIDMixin
from authlib.integrations.requests_client import OAuth2Session
from joserfc import jwt
from joserfc.errors import JoseError
from joserfc.jwk import KeySet

from ledgerfed.store.site_setup import Provider, secret_in
from ledgerfed_api.problems import ForbiddenError, ProviderError
from ledgerfed_api.readers import KeyHolder
from ledgerfed_api.site.claims import groups_in, holder_from

PENDING_SECONDS, ANSWER_SECONDS = 600, 15
FAULTS: Final = (
    OSError,
    ValueError,
    KeyError,
    TypeError,
    AttributeError,
    RuntimeError,
    AuthlibBaseError,
    JoseError,
)
"""What Authlib raises if a provider is away, refuses, or sends a document of another shape."""
_MOST_PENDING: Final = 1000
_CLUSTER_SKEW_SECONDS: Final = 30  # one of a provider's servers may authenticate, and another issue the token
_USUAL_SCOPES: Final = ("profile", "groups")
_ADFS_SCOPE: Final = "allatclaims"  # copies the access token's claims into the ID token
_log = logging.getLogger(__name__)


class Client(OAuth2Mixin, OpenIDMixin, BaseApp):
    """This node as a provider's client; ConfigurationError: the variable with its secret is not set."""

    client_cls = OAuth2Session

    def __init__(self, provider: Provider) -> None:
        self.discovery_url = f"{provider.issuer.rstrip('/')}/.well-known/openid-configuration"
        super().__init__(
            framework=FrameworkIntegration("ledgerfed"),
            client_id=provider.client_id,
            client_secret=secret_in(provider.client_secret_env) or None,
            server_metadata_url=self.discovery_url,
            client_kwargs={"code_challenge_method": "S256", "default_timeout": ANSWER_SECONDS},
        )

    def offered_scope(self, groups_claim: str) -> str:
        """Return the scopes that bring names and this claim, as far as the provider has them."""
        supported = self.load_server_metadata().get("scopes_supported") or _USUAL_SCOPES
        wanted = [*_USUAL_SCOPES, _ADFS_SCOPE]
        # A provider also lists the scopes that only its other clients may ask for.
        if groups_claim != "groups":
            wanted.remove("groups")
        return " ".join(["openid", *(name for name in wanted if name in supported)])

    def redeem(self, back: str, code: str, verifier: str) -> dict[str, Any]:
        """Return the tokens for an authorization code."""
        methods = self.load_server_metadata().get("token_endpoint_auth_methods_supported") or ()
        if self.client_secret and "client_secret_post" in methods and "client_secret_basic" not in methods:
            self.client_kwargs["token_endpoint_auth_method"] = "client_secret_post"
        return dict(self.fetch_access_token(back, code=code, code_verifier=verifier))


class SignIns:
    """The sign-ins that are under way at a `provider`, which sends browsers `back` to this address."""

    def __init__(self, provider: Provider, back: str) -> None:
        self._provider, self._back, self._client = provider, back, Client(provider)
        self._lock, self._pending = threading.Lock(), dict[str, tuple[float, dict[str, str]]]()

    def begin(self, now: float) -> tuple[str, str]:
        """Return where the browser goes, and the secret for its cookie; ProviderError: there is no answer."""
        with self._asking():
            scope = self._provider.scope or self._client.offered_scope(self._provider.groups_claim)
            parameters = {"scope": scope}
            if self._provider.reauthenticate:  # max_age obliges the provider to send auth_time
                parameters |= {"prompt": "login", "max_age": str(PENDING_SECONDS)}
            if self._provider.resource:
                parameters["resource"] = self._provider.resource
            begun = self._client.create_authorization_url(self._back, **parameters)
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
            reason = ": ".join(answer[part] for part in ("error", "error_description") if answer.get(part))
            raise ForbiddenError(
                f"the provider has not signed you in ({reason or 'it gives no reason':.600}); try again, or "
                "tell your IT"
            )
        with self._asking():
            tokens = self._client.redeem(self._back, answer["code"], begun["code_verifier"])
            if (claims := self._client.parse_id_token(tokens, begun.get("nonce"))) is None:
                raise ProviderError("the provider has sent no ID token; your IT must allow the scope openid")
            if self._provider.reauthenticate:
                _require_fresh(claims, now - since)
        return self._identify(tokens, claims)

    def _identify(self, tokens: Mapping[str, Any], claims: Mapping[str, Any]) -> KeyHolder:
        path, failure = self._provider.groups_claim, ""
        if "name" not in claims or groups_in(claims, path) is None:
            try:
                claims = {**self._user_info(tokens, claims["sub"]), **claims}
            except FAULTS as error:  # AD FS refuses a token that is meant for an application
                failure = f". The request for the user info has failed ({describe_fault(error)})"
                _log.info("the provider gives no user info: %s", describe_fault(error))
        if groups_in(claims, path) is None:
            claims = {**self._access_claims(tokens, claims["sub"]), **claims}
        try:
            return holder_from(self._provider, claims)
        except ForbiddenError as error:
            if groups_in(claims, path) is None:
                raise ForbiddenError(f"{error}{failure}") from error
            raise

    def _user_info(self, tokens: Mapping[str, Any], subject: str) -> Mapping[str, Any]:
        if "userinfo_endpoint" not in self._client.load_server_metadata():
            return {}
        info: Mapping[str, Any] = self._client.userinfo(token=tokens)
        return info if info.get("sub") == subject else {}

    def _access_claims(self, tokens: Mapping[str, Any], subject: str) -> Mapping[str, Any]:
        """Return the claims of an access token that the provider has signed for this client and person.

        Keycloak has its roles only there, and AD FS what its rules issue. AD FS names no subject in it; the
        token has come from the provider in one answer with the ID token.
        """
        try:
            keys = KeySet.import_key_set(self._client.fetch_jwk_set())
            claims = jwt.decode(tokens["access_token"], keys, algorithms=["RS256", "PS256", "ES256"]).claims
        except FAULTS as error:  # a provider may keep it opaque
            _log.info("the access token gives no claims: %s", describe_fault(error))
            return {}
        is_for_client = claims.get("azp", claims.get("appid")) == self._provider.client_id
        return claims if is_for_client and claims.get("sub", subject) == subject else {}

    @contextmanager
    def _asking(self) -> Iterator[None]:
        try:
            yield
        except FAULTS as error:
            raise ProviderError(
                f"the provider at {self._provider.issuer} cannot sign you in ({describe_fault(error)}); try "
                "again, or tell your IT"
            ) from error


def describe_fault(error: Exception) -> str:
    """Return one of FAULTS in a line, with the provider's own words."""
    return f"{type(error).__name__}: {' '.join(str(error).split()):.600}"


def _require_fresh(claims: Mapping[str, Any], seconds_taken: float) -> None:
    """Refuse an authentication from before this sign-in; both of its times are by the provider's clock."""
    if (authenticated := claims.get("auth_time")) is None:
        _log.warning("the provider sends no auth_time, so a reused session cannot be refused; add that claim")
    elif claims["iat"] - authenticated > seconds_taken + _CLUSTER_SKEW_SECONDS:
        raise ForbiddenError(
            "the provider has reused an earlier sign-in at this computer, and has not asked who you are; "
            "sign out there and try again, or tell your IT"
        )
