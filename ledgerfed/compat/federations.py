"""Adds the first release's commands for running a federation by keystore and federation file."""

from __future__ import annotations

import typer

from ledgerfed.cli.audit import audit_app, audit_verify
from ledgerfed.cli.config import owner_accept, owner_app, owner_propose
from ledgerfed.cli.key import key_app, show
from ledgerfed.compat import audit_html, deploy, epoch, keystores, node, owner
from ledgerfed.compat.flags import extend


def add(app: typer.Typer) -> None:
    """Add them to the command line."""
    app.command(hidden=True)(deploy.deploy)
    app.command(hidden=True)(node.node)
    app.add_typer(epoch.epoch_app, name="epoch", hidden=True)
    key_app.command("new", hidden=True)(keystores.key_new)
    next(c for c in key_app.registered_commands if c.callback is show).cls = keystores.WithoutArguments
    extend(key_app, show, keystores.key_show)
    extend(owner_app, owner_propose, owner.owner_propose)
    extend(owner_app, owner_accept, owner.owner_accept)
    extend(audit_app, audit_verify, audit_html.audit_verify)
