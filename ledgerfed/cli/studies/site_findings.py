"""Tests each part of `site.toml` for `ledgerfed site check`.

Rules:
- a part that fails keeps no other from being tested, and every failure or warning has a remedy;
- nothing is written, and the node need not run.
"""

from __future__ import annotations

import re
import ssl
import time
from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from functools import partial
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

from ledgerfed.data.tables.formats.sql import sqlite_files
from ledgerfed.data.tables.formats.sql_limits import READ_ONLY_BACKENDS
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import LedgerFedError, without_secrets
from ledgerfed.node.runtime.studies.smtp import probe, recipients_of, send_mail
from ledgerfed.protocol.task import STATISTICS
from ledgerfed.sdk.codebook.entries import OUTCOMES
from ledgerfed.sdk.datasets import SiteData, settings_document
from ledgerfed.store.mail_state import read_state
from ledgerfed.store.site_setup import FILE, SiteSetup, read_setup
from ledgerfed.transport.certificate import Certificate
from ledgerfed.transport.certificate_check import (
    handshake_at,
    handshake_in_memory,
    valid_until,
    why_untrusted,
)

RENEWAL_SECONDS: Final = 14 * 86_400
_ATTRIBUTES: Final = "attributes"
"""What a risk study calls the predictors of a single table."""
_REMEDY: Final = re.compile(r"(?P<problem>.*); (?P<remedy>(?!got |.*['\"]: )[^;()]*)")
"""An error's message ends with its remedy; a semicolon within a query or a server's reply begins none."""


class Status(StrEnum):
    """How a test has ended."""

    OK = "ok"
    UNUSED = "unused"
    WARNING = "warning"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class Finding:
    """What a test of one `part` of the file has shown."""

    part: str
    status: Status
    detail: str
    remedy: str = ""


def check_site(home: Path, *, sends_mail: bool) -> Iterator[Finding]:
    """Yield the findings for a node's directory, each as soon as it is known."""
    try:
        setup = read_setup(home)
    except LedgerFedError as error:
        yield _failure(FILE, error, "correct the file")
        return
    if setup is None:
        remedy = "write it, or name the node's directory with --dir"
        yield Finding(FILE, Status.FAILED, f"there is no {home / FILE}", remedy)
        return
    yield Finding(FILE, Status.OK, f"the dashboard's address is {setup.link('/')}")
    yield from _check_certificate(setup)
    yield from _check_provider(setup)
    yield from _check_mail(home, setup, sends_mail=sends_mail)
    if not setup.data:
        yield Finding("data", Status.WARNING, "custodians have no data set to choose", "add a [data.NAME]")
    for name, declared in setup.data.items():
        yield from _check_data(SiteData(home, name, declared))


def _check_certificate(setup: SiteSetup) -> Iterator[Finding]:
    finding, url = partial(Finding, "certificate"), urlsplit(setup.url)
    host = url.hostname or ""
    if url.scheme == "http":
        if setup.certificate:
            yield finding(Status.FAILED, "the dashboard has TLS, and url has not", "begin url with https://")
        else:
            yield finding(Status.UNUSED, "the address is on loopback, without TLS")
        return
    try:
        if setup.certificate:
            settings = Certificate(setup.certificate, setup.certificate_key).context()
            handshake = partial(handshake_in_memory, settings, host)
        else:
            handshake = partial(handshake_at, host, url.port or 443)
        expiry, distrust = valid_until(handshake), why_untrusted(handshake)
    except LedgerFedError as error:
        yield _failure("certificate", error, "correct certificate and certificate_key")
    except ssl.SSLCertVerificationError as error:
        remedy = f"install a current certificate with {host} among its subject alternative names"
        yield finding(Status.FAILED, f"browsers refuse it: {error.verify_message}", remedy)
    except (OSError, ValueError) as error:
        remedy = "correct url, start the proxy that serves it, or give listen and certificate"
        yield finding(Status.FAILED, f"no TLS connection to {setup.origin}: {error}", remedy)
    else:
        validity = f"valid for {host} until {expiry:%Y-%m-%d}"
        if expiry.timestamp() - time.time() < RENEWAL_SECONDS:
            yield finding(Status.WARNING, validity, "renew it, and restart the server that shows it")
        else:
            yield finding(Status.OK, validity)
        if distrust:
            remedy = "append its intermediates, or make sure that your browsers trust its authority"
            yield finding(Status.WARNING, f"this machine does not trust it: {distrust}", remedy)


def _check_provider(setup: SiteSetup) -> Iterator[Finding]:
    if setup.oidc is None:
        yield Finding("oidc", Status.UNUSED, "people sign in with personal keys")
        return
    from ledgerfed_api.site.provider_check import check_provider

    back = setup.link("/signed-in")
    failures = [*check_provider(setup.oidc, back)]
    for failure in failures:
        yield Finding("oidc", Status.FAILED, failure.problem, failure.remedy)
    if not failures:
        yield Finding(
            "oidc", Status.OK, f"{setup.oidc.issuer} answers. Sign in once, to test groups and {back}"
        )


def _check_mail(home: Path, setup: SiteSetup, *, sends_mail: bool) -> Iterator[Finding]:
    if setup.mail is None:
        yield Finding("mail", Status.UNUSED, "nobody gets mail when a study waits")
        return
    if setup.mail.password_env and not setup.mail.user:
        yield Finding("mail", Status.WARNING, "password_env is not used without a user", "add user")
    try:
        recipients = recipients_of(setup.mail)
        refused = (
            send_mail(setup, "A test from ledgerfed", "/", recipients) if sends_mail else probe(setup.mail)
        )
    except LedgerFedError as error:
        yield _failure("mail", error, "correct [mail]")
        return
    for reason in dict.fromkeys(refused.values()):
        yield _failure("mail", reason, "correct [mail]")
    if accepted := ", ".join(entry for entry in recipients if entry not in refused):
        outcome = "took a test mail" if sends_mail else "would take mail"
        yield Finding("mail", Status.OK, f"{setup.mail.server} {outcome} for {accepted}")
    if not refused and (failure := read_state(home).get("failure")):
        remedy = "restart the node, with the variables that this command has"
        yield Finding("mail", Status.WARNING, f"the node's last attempt failed: {failure}", remedy)


def _check_data(data: SiteData) -> Iterator[Finding]:
    part = f"data.{data.name}"
    remedy = f"correct [{part}], and let this account read the {data.declared.kind}"
    try:
        places = data.places
        data.codebook()
    except LedgerFedError as error:
        yield _failure(part, error, remedy)
        return
    for name, place in places.items():
        prefix = f"{name}: " if data.declared.folder else ""
        try:
            yield from _check_table(data, name, place, prefix)
            if name == OUTCOMES:
                yield from _check_setting_names(part, data)
        except (LedgerFedError, OSError) as error:
            yield _failure(part, f"{prefix}{error}", remedy)
    if data.declared.url:
        yield from _check_database(part, data)


def _check_table(data: SiteData, name: str, place: str, prefix: str) -> Iterator[Finding]:
    """Read a table with its column settings, and yield its size."""
    from ledgerfed.data.tables.layout.headers import NO_HEADER
    from ledgerfed.display.notes import kind_of

    part = f"data.{data.name}"
    data.settings(name)
    if name == OUTCOMES:
        data.settings(STATISTICS)
    elif Path(place).is_dir():
        files = len([*Path(place).iterdir()])
        yield Finding(part, Status.OK, f"{prefix}a folder, whose {files:,} entries were not opened")
        return
    start = time.monotonic()
    table = data.table(name)
    size = f"rows: {len(table):,}, columns: {len(table.columns)}, read in {time.monotonic() - start:.1f} s"
    yield Finding(part, Status.OK, prefix + size)
    if NO_HEADER in map(kind_of, table.notes):
        detail = f"{prefix}its first line holds values, so its columns are called column1, column2 and so on"
        yield Finding(part, Status.WARNING, detail, "add a line of column names above it")


def _check_setting_names(part: str, data: SiteData) -> Iterator[Finding]:
    """Warn of column settings for a table that the data set lacks, or a column that its main table lacks."""
    tables = [STATISTICS, *data.places]
    for section in settings_document(Source(data.places[OUTCOMES])):
        if section not in (*tables, _ATTRIBUTES):
            detail = f"its column settings have [{section}], which is none of its tables"
            yield Finding(part, Status.WARNING, detail, f"write one of {', '.join(tables)}")
        elif section in (STATISTICS, OUTCOMES):
            for column in sorted(data.settings(section).keys() - {*data.headings(section)}):
                detail = f"its column settings have {column!r} under [{section}], which is no heading"
                yield Finding(part, Status.WARNING, detail, "spell it as the table does")


def _check_database(part: str, data: SiteData) -> Iterator[Finding]:
    if re.split("[+:]", data.declared.url)[0] not in READ_ONLY_BACKENDS:
        detail = "only PostgreSQL and SQLite are opened read-only"
        yield Finding(part, Status.WARNING, detail, "use an account that can only SELECT")
    for file in sqlite_files(data.declared.url)[:1]:
        at_home = (data.home / file).resolve()
        if file.is_file() and file.resolve() != at_home:
            status = Status.FAILED if at_home.exists() else Status.WARNING
            detail = f"{file} is {file.resolve()} from this working directory, and {at_home} from others"
            yield Finding(part, status, detail, "write the absolute path after sqlite:///")


def _failure(part: str, error: Exception | str, general_remedy: str) -> Finding:
    message = " ".join(without_secrets(str(error)).split())
    if halves := _REMEDY.fullmatch(message):
        return Finding(part, Status.FAILED, halves["problem"], halves["remedy"])
    return Finding(part, Status.FAILED, message, general_remedy)
