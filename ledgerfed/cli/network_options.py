"""The options of `init`, `join`, `up` and `config propose` that concern a network."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

import typer

if TYPE_CHECKING:
    from ledgerfed.membership.own_client import OwnClient

Client = Annotated[
    str | None,
    typer.Option(
        metavar="FILE.py:NAME",
        help="Network: your client, or the function that makes it; `transformer` is the built-in one.",
    ),
]
Python = Annotated[
    str | None, typer.Option(metavar="PATH", help="The interpreter that runs the client; default: this one.")
]
TimeLimit = Annotated[float | None, typer.Option(help="Seconds for each call of the client; default: 600.")]
Options = Annotated[
    list[str] | None,
    typer.Option("--option", metavar="KEY=VALUE", help="A keyword for what makes the client; repeatable."),
]
Config = Annotated[
    list[str] | None,
    typer.Option("--config", metavar="KEY=VALUE", help="An entry of the `config` that it gets; repeatable."),
]
Public = Annotated[
    str | None,
    typer.Option(metavar="FILE", help="Distil on this public data set: .npy, .npz or safetensors."),
]
Rule = Annotated[str | None, typer.Option(help="Network: the aggregation rule, such as median.")]
TopK = Annotated[float | None, typer.Option(help="Network: the share of differences to send, such as 0.05.")]
Bits = Annotated[int | None, typer.Option(help="Network: 8 or 16 bits for each difference.")]
GossipSteps = Annotated[
    int | None, typer.Option(help="Network: how often neighbours average before each round.")
]


def own_client(
    client: str | None,
    python: str | None,
    time_limit: float | None,
    options: list[str] | None,
    config: list[str] | None,
    public: str | None,
) -> OwnClient:
    """Return what the options say of the member's client; InvalidValueError: one is malformed."""
    from ledgerfed.membership.own_client import OwnClient, named_options

    tables = named_options(options), named_options(config, "--config")
    return OwnClient.named(client, python, time_limit, *tables, public)
