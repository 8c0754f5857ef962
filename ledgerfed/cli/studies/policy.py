"""`ledgerfed policy`: checks the limits within which a site takes part in studies."""

from __future__ import annotations

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import ConfigurationError

policy_app = typer.Typer(invoke_without_command=True)


@policy_app.callback()
def policy(
    context: typer.Context,
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    as_json: options.AsJson = False,
) -> None:
    """Check this site's limits on studies.

    They stand in policy.toml in your node's directory. The answer lists the studies that have your data,
    with their epsilon and the limits that they break.

    Your site alone sets its policy. `ledgerfed terms` shows what it has agreed to disclose, and
    `ledgerfed config` the rules that all members share.

    Example: ledgerfed policy
    """
    if context.invoked_subcommand is not None:
        if (directory, as_json) != (options.DEFAULT_NODE, False):
            raise ConfigurationError(f"write the options after `{context.invoked_subcommand}`")
        return
    from ledgerfed.node.runtime.studies.review.policy_check import check_policy

    found = check_policy(directory)
    emit(found.document(), as_json=as_json, lines=found.lines())


@policy_app.command()
def init(directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False) -> None:
    """Write a policy.toml that explains each limit, and sets none.

    Example: ledgerfed policy init
    """
    from ledgerfed.membership.studies.policy import write_example
    from ledgerfed.node.runtime.storage.directory import require_home

    require_home(directory)
    path = write_example(directory)
    said = f"wrote {path}; set your limits in it, and check them with `ledgerfed policy`"
    emit({"file": str(path)}, as_json=as_json, lines=[said])


@policy_app.command()
def accept(directory: options.NodeDirectory = options.DEFAULT_NODE, as_json: options.AsJson = False) -> None:
    """Accept what min_cell means in new statistics plans.

    It limits what is released, and no longer what members see. `ledgerfed policy` says whether your site has
    yet to accept that.

    Example: ledgerfed policy accept
    """
    from ledgerfed.node.runtime.storage.directory import require_home
    from ledgerfed.node.runtime.studies.review import min_cell
    from ledgerfed.store.study_folders import consortium_home

    require_home(directory)
    min_cell.accept(consortium_home(directory))
    emit({"accepted": min_cell.NOTICE}, as_json=as_json, lines=[f"accepted: {min_cell.NOTICE}"])
