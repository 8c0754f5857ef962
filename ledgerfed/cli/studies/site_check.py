"""`ledgerfed site check`: tests what a site's IT has set up."""

from __future__ import annotations

from dataclasses import asdict
from typing import Annotated

import typer

from ledgerfed.cli import options
from ledgerfed.cli.output import emit
from ledgerfed.errors import ConfigurationError


def site_check(
    directory: options.NodeDirectory = options.DEFAULT_NODE,
    send_mail: Annotated[
        bool, typer.Option("--send-mail", help="Also send the recipients a test mail.")
    ] = False,
    as_json: options.AsJson = False,
) -> None:
    """Test sign-in, mail, certificate and data sets.

    It tests what site.toml names, and gives a remedy for each failure; the exit code is then 2. Run it with
    the node's account, variables and working directory. The node need not run.

    Example: ledgerfed site check --send-mail
    """
    from ledgerfed.cli.studies.site_findings import Status, check_site

    findings = []
    for finding in check_site(directory, sends_mail=send_mail):
        findings.append(finding)
        if not as_json:
            lines = [f"{finding.status:8} {finding.part}: {finding.detail}"]
            if finding.remedy:
                lines.append(f"{'':8} remedy: {finding.remedy}")
            emit({}, as_json=False, lines=lines)
    failed = dict.fromkeys(finding.part for finding in findings if finding.status is Status.FAILED)
    summary = f"To correct: {', '.join(failed)}." if failed else "No test failed."
    emit({"ok": not failed, "checks": [*map(asdict, findings)]}, as_json=as_json, lines=[summary])
    if failed:
        raise typer.Exit(ConfigurationError.exit_code)
