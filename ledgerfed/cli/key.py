"""`ledgerfed key`: say whose a member's key is, and give programs keys to its forecasts."""

from __future__ import annotations

from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.protocol.task import FORECAST, NETWORK, RISK
from ledgerfed.runtime.storage.directory import founded, own_signer
from ledgerfed.tasks.products import product_in

key_app = typer.Typer(no_args_is_help=True, help="Show your node's key, and issue REST API keys.")
_RESULTS = {FORECAST: "forecasts", RISK: "risks", NETWORK: "network"}
"""The resource of the REST API that has a member's results; a plug-in has none."""


@key_app.command("show")
def show(directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False) -> None:
    """Print the address of your node's key, and its TLS pass.

    That is how founded.json names a member. In a new directory, a key is made.

    Example: ledgerfed key show --dir ledgerfed-node
    """
    from ledgerfed.network.tls import TlsKey

    signer = own_signer(directory)
    address, tls = "0x" + signer.address.hex(), "0x" + TlsKey(signer).vouched.hex()
    emit({"address": address, "tls": tls}, as_json=as_json, lines=[f"address {address}", f"tls {tls}"])


@key_app.command("reader")
def reader(
    name: Annotated[str, typer.Argument(help="What you call the program that is to read.")],
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    revoke: Annotated[bool, typer.Option("--revoke", help="Revoke its key.")] = False,
    as_json: options.AsJson = False,
) -> None:
    """Issue a key for the REST API and the dashboard.

    It prints the key once; a program on another machine sends it with each request.

    Example: ledgerfed key reader dashboard --dir ledgerfed-node
    """
    from ledgerfed_api.readers import admit, dismiss

    from ledgerfed.runtime.storage.member_record import remembered

    if founded(directory) is None:
        remembered(directory)  # it is a node's directory
    if revoke:
        dismiss(directory, name)
        emit({"reader": name, "key": None}, as_json=as_json, lines=[f"{name} can read nothing any more"])
        return
    key = admit(directory, name)
    results = _RESULTS.get(product_in(directory) or FORECAST)
    what = "the federation's updates" if results is None else f"the federation's updates and your {results}"
    lines = [
        f"{name} reads {what} with this key, which is shown only now:",
        f'  curl -H "Authorization: Bearer {key}" http://HOST:8080/v1/{results or "federations"}',
        "In a browser, give it as the password, with any user name.",
    ]
    emit({"reader": name, "key": key}, as_json=as_json, lines=lines)
