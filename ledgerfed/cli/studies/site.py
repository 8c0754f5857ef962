"""`ledgerfed site`: the commands of a site's IT."""

from __future__ import annotations

import typer

from ledgerfed.cli.studies.site_check import site_check
from ledgerfed.cli.studies.site_record import site_record

site_app = typer.Typer(no_args_is_help=True)
site_app.command("check")(site_check)
site_app.command("record")(site_record)


@site_app.callback()
def site() -> None:
    """Test this site's set-up and its record.

    Example: ledgerfed site check
    """
