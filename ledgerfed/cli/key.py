"""`ledgerfed key`: say whose a member's key is, and give programs keys to its forecasts."""

from __future__ import annotations

from dataclasses import replace
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.runtime.storage.directory import founded, own_signer
from ledgerfed.protocol.task import FORECAST, NETWORK, RISK, STATISTICS
from ledgerfed.tasks.products import product_in

key_app = typer.Typer(no_args_is_help=True, help="Show your node's key, and issue REST API keys.")
_INSIDE = (
    "It reads raw sums or updates, which can show single patients: its holder is in the members' inner "
    "circle, and needs their data-sharing agreement."
)
_OUTSIDE = (
    "Of statistics it reads only released tables. Of any other task it reads raw sums or updates, and its "
    "holder is then in the members' inner circle."
)
_RESULTS = {FORECAST: "forecasts", RISK: "risks", NETWORK: "network"}
"""The resource of the REST API that has a member's results; a plug-in has none."""


@key_app.command("show")
def show(directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False) -> None:
    """Print the address of your node's key, and its TLS pass.

    That is how founded.json names a member. In a new directory, a key is made.

    This key signs the node's messages. `ledgerfed key reader` issues keys for the REST API, and
    `ledgerfed chain key` makes that of a Besu validator.

    Example: ledgerfed key show --dir ledgerfed-node
    """
    from ledgerfed.transport.tls import TlsKey

    signer = own_signer(directory)
    address, tls = "0x" + signer.address.hex(), "0x" + TlsKey(signer).vouched.hex()
    emit({"address": address, "tls": tls}, as_json=as_json, lines=[f"address {address}", f"tls {tls}"])


@key_app.command("reader")
def reader(
    name: Annotated[str, typer.Argument(help="What you call the program that is to read.")],
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    studies: Annotated[
        list[str] | None, typer.Option("--study", help="A study that it may read; repeat it for several.")
    ] = None,
    all_studies: Annotated[
        bool, typer.Option("--all-studies", help="It may read every study, also later ones.")
    ] = False,
    exact: Annotated[
        bool, typer.Option("--exact", help="It may read the exact totals of statistics, as a member does.")
    ] = False,
    revoke: Annotated[bool, typer.Option("--revoke", help="Revoke its key.")] = False,
    as_json: options.AsJson = False,
) -> None:
    """Issue a key for the REST API and the dashboard.

    It prints the key once; a program on another machine sends it with each request. With --study, the
    key reads the named studies and nothing of any other. No key gains a later study, but with --all-studies.
    Of statistics it reads only what is released, unless you add --exact.

    Example: ledgerfed key reader dashboard --dir ledgerfed-node
    """
    from ledgerfed_api.reader_scopes import chosen_scope
    from ledgerfed_api.readers import ROOT_ONLY, admit, dismiss

    from ledgerfed.node.runtime.storage.member_record import remembered
    from ledgerfed.store.study_folders import consortium_home

    if founded(directory) is None:
        remembered(directory)  # it is a node's directory
    if revoke:
        if studies or all_studies:
            raise InvalidValueError(
                "--revoke takes the whole key back; leave the studies out, then issue another"
            )
        dismiss(directory, name)
        emit({"reader": name, "key": None}, as_json=as_json, lines=[f"{name} can read nothing any more"])
        return
    chosen = chosen_scope(directory, studies or (), is_all=all_studies)
    if chosen.scope == ROOT_ONLY:
        results = _RESULTS.get(product_in(consortium_home(directory)) or FORECAST)
        what = (
            "the federation's updates" if results is None else f"the federation's updates and your {results}"
        )
        resource = results or "federations"
    else:
        which = "every study, also later ones," if all_studies else ", ".join(chosen.names)
        what, resource = f"the updates and your results of {which}", "studies"
    file = founded(consortium_home(directory))
    has_no_statistics = chosen.scope == ROOT_ONLY and file is not None and file.config.task_name != STATISTICS
    scope = replace(chosen.scope, is_exact=exact or has_no_statistics)
    key = admit(directory, name, scope)
    lines = [
        f"{name} reads {what} with this key, which is shown only now:",
        f'  curl -H "Authorization: Bearer {key}" http://HOST:8080/v1/{resource}',
        "In a browser, give it as the password, with any user name.",
        _INSIDE if scope.is_exact else _OUTSIDE,
    ]
    if chosen.others:
        lines.append(f"It reads nothing of {', '.join(chosen.others)}, nor of later studies.")
    document = {"reader": name, "key": key, "studies": [*chosen.names], "all_studies": all_studies}
    document["exact"] = scope.is_exact
    emit(document, as_json=as_json, lines=lines)
