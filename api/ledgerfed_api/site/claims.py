"""Reads a person's name and role from the claims of an OpenID Connect provider.

Rules:
- a person gets the highest role of which the provider names a group, and without one is not signed in;
- only the claim that IT has named counts, and groups are compared whole: /a/office is not /b/office;
- a refusal says what the provider has sent, so that IT can correct either side.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ledgerfed.store.site_setup import Provider, as_texts
from ledgerfed_api.problems import ForbiddenError
from ledgerfed_api.readers import KeyHolder, Role

_NAME_CLAIMS: Final = ("name", "preferred_username", "upn", "unique_name", "sub")
_MOST_GROUPS_SHOWN: Final = 20


def groups_in(claims: Mapping[str, Any], path: str) -> list[str] | None:
    """Return the groups in a claim, or None if it is absent.

    Dots lead into a nested claim, such as `realm_access.roles`, and may also be part of a name.
    """
    if (value := claims.get(path)) is not None:
        groups = value if isinstance(value, list) else [value]
        return [group for group in groups if isinstance(group, str)]
    for name, nested in claims.items():
        is_on_path = isinstance(nested, Mapping) and path.startswith(f"{name}.")
        if is_on_path and (inner := groups_in(nested, path.removeprefix(f"{name}."))) is not None:
            return inner
    return None


def holder_from(provider: Provider, claims: Mapping[str, Any]) -> KeyHolder:
    """Return the person that verified claims describe; ForbiddenError: the person has no role."""
    name = next((str(claims[claim]) for claim in _NAME_CLAIMS if claims.get(claim)), "")[:200]
    groups = set(groups_in(claims, provider.groups_claim) or ())
    roles = {
        Role.CUSTODIAN: provider.custodians,
        Role.RESEARCHER: provider.researchers,
        Role.READER: provider.readers,
    }
    for role, entitled in roles.items():
        if groups.intersection(as_texts(entitled)):
            return KeyHolder.of_site(name, role, f"{claims['iss']}#{claims['sub']}")
    if groups_in(claims, f"_claim_names.{provider.groups_claim}") or (claims.get("hasgroups") and not groups):
        raise ForbiddenError(
            f"{name} is in so many groups that the provider has left out the claim "
            f"{provider.groups_claim!r}; ask your IT to send only this application's groups, or app roles"
        )
    raise ForbiddenError(
        f"{name} is in no group that has a role at this node; ask your IT for one. "
        + _describe_groups(provider.groups_claim, claims)
    )


def _describe_groups(path: str, claims: Mapping[str, Any]) -> str:
    groups = groups_in(claims, path)
    if groups is None:
        return f"The provider has sent no claim {path!r}, only {', '.join(sorted(claims)):.600}"
    shown = ", ".join(group[:200] for group in groups[:_MOST_GROUPS_SHOWN]) or "no group"
    if len(groups) > _MOST_GROUPS_SHOWN:
        shown += f" and {len(groups) - _MOST_GROUPS_SHOWN} more"
    return f"The claim {path!r} names {shown}"
