"""The released `cli.network_options`: the flags of a network one by one, which commands now take by group.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Annotated

from ledgerfed.cli.flags import flag, flag_of
from ledgerfed.membership.own_client import OwnClient, named_options
from ledgerfed.options import Scope
from ledgerfed.sdk.keywords import ClientKeywords
from ledgerfed.sdk.signature import of_tasks

_OF_PLAN = of_tasks(Scope.EPOCH)
Client = Annotated[str | None, flag(ClientKeywords, "client")]
Python = Annotated[str | None, flag(ClientKeywords, "python")]
TimeLimit = Annotated[float | None, flag(ClientKeywords, "time_limit")]
Options = Annotated[list[str] | None, flag(ClientKeywords, "options")]
Config = Annotated[list[str] | None, flag(ClientKeywords, "config")]
Public = Annotated[str | None, flag(ClientKeywords, "public")]
Rule = Annotated[str | None, flag_of("rule", *_OF_PLAN["rule"])]
TopK = Annotated[float | None, flag_of("top_k", *_OF_PLAN["top_k"])]
Bits = Annotated[int | None, flag_of("bits", *_OF_PLAN["bits"])]
GossipSteps = Annotated[int | None, flag_of("gossip_steps", *_OF_PLAN["gossip_steps"])]


def own_client(
    client: str | None,
    python: str | None,
    time_limit: float | None,
    options: list[str] | None,
    config: list[str] | None,
    public: str | None,
) -> OwnClient:
    """Return what the options say of the member's client; InvalidValueError: one is malformed."""
    return OwnClient.named(
        client=client,
        python=python,
        time_limit=time_limit,
        options=named_options(options),
        config=named_options(config, "--config"),
        public=public,
    )
