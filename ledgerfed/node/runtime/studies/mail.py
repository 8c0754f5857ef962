"""Tells a site's people by mail when a study needs them.

Rules:
- a mail goes out once for each event: a draft or a proposal waits for an answer, its deadline is near, a
  study is held up, or it is finished;
- it has the study's name and a link, and no figure. Whatever has happened before the first look is old news,
  unless it still waits for the site;
- mail that fails is tried again, and is a concern until then. A password is only sent over TLS.

Internal: it may change in any release.
"""

from __future__ import annotations

import json
import smtplib
import ssl
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from email.message import EmailMessage
from email.utils import formatdate, make_msgid
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote, urlsplit

from ledgerfed.errors import LedgerFedError
from ledgerfed.files import write_whole
from ledgerfed.node.runtime.studies.condition import StudyState
from ledgerfed.node.runtime.studies.overview import DAMAGED, Part, study_overview
from ledgerfed.store.mail_state import FILE, read_state
from ledgerfed.store.site_setup import Mail, SiteSetup, host_and_port, read_setup, secret_in

DRAFTS: Final = "drafts"
"""The folder with a file for each draft."""
LOOK_SECONDS, RETRY_SECONDS, SMTP_SECONDS = 5.0, 60.0, 20.0
NEAR_SECONDS: Final = 2 * 86_400
HELD_SECONDS: Final = 600
"""A study that waits so long for a member is held up; less is a restart.

An event that returns within that time is the same one.
"""
_FINISHED: Final = "has finished"


@contextmanager
def mailing(home: Path) -> Iterator[None]:
    """Send the mails of a site whose setup names a server, until this is left."""
    setup, over = read_setup(home), threading.Event()
    if setup is not None and setup.mail is not None:
        threading.Thread(target=_keep_sending, args=(home, setup, over), name="mail", daemon=True).start()
    try:
        yield
    finally:
        over.set()


def send_news(home: Path, setup: SiteSetup, waiting: dict[str, float], now: float) -> bool:
    """Send what has not been sent, and return whether that worked.

    `waiting` has since when each study waits, and since when the event of each sent subject is over.
    """
    state = read_state(home)
    before, found = dict(state), dict(_news(home, waiting, now))
    sent = {*state.get("sent", [subject for subject in found if subject.endswith(_FINISHED)])}
    for subject in [*sent]:
        gone_since = waiting.pop(subject, now)
        if subject not in found and now - gone_since < HELD_SECONDS:
            waiting[subject] = gone_since
        elif subject not in found:
            sent.remove(subject)
    state = {}
    try:
        for subject in sorted(found.keys() - sent):
            _send(setup, subject, found[subject])
            sent.add(subject)
    except (OSError, ValueError, LedgerFedError) as error:
        state["failure"] = f"{type(error).__name__}: {error}"
    if (state := {"sent": sorted(sent), **state}) != before:
        write_whole(home / FILE, json.dumps(state, indent=1).encode())
    return "failure" not in state


def _keep_sending(home: Path, setup: SiteSetup, over: threading.Event) -> None:
    waiting: dict[str, float] = {}
    pause = 0.0
    while not over.wait(pause):
        try:
            pause = LOOK_SECONDS if send_news(home, setup, waiting, time.time()) else RETRY_SECONDS
        except (OSError, LedgerFedError):  # unreadable studies and a full disk are concerns of their own
            pause = RETRY_SECONDS


def _news(home: Path, waiting: dict[str, float], now: float) -> Iterator[tuple[str, str]]:
    """Yield the subject of each mail that is due, with the path of its page."""
    for draft in (home / DRAFTS).glob("*.json"):
        yield f"The draft {draft.stem} waits for a custodian", f"/drafts/{quote(draft.stem)}"
    for study in study_overview(home):
        news: list[str] = []
        is_member = study.part is Part.MEMBER and not study.has_ended
        if study.part is Part.ASKED and study.waits:
            is_near = study.deadline is not None and study.deadline - now < NEAR_SECONDS
            news += ["waits for your answer", *["needs your answer soon"] * is_near]
        since = waiting.pop(study.name, now)
        if is_member and study.wait is not None:
            waiting[study.name] = since
        is_held = now - waiting.get(study.name, now) >= HELD_SECONDS
        needs_site = bool(study.waits) and study.part is not Part.ASKED
        if is_held or needs_site or study.state in (DAMAGED, StudyState.FAILED, StudyState.PAUSED):
            news.append("is held up")
        if study.state == StudyState.FINISHED:
            news.append(_FINISHED)
        yield from ((f"The study {study.name} {one}", f"/studies/{quote(study.name)}") for one in news)


def _send(setup: SiteSetup, subject: str, path: str) -> None:
    mail, message = setup.mail, EmailMessage()
    assert isinstance(mail, Mail)
    headers: dict[str, Any] = {"From": mail.sender, "To": mail.to, "Subject": subject, "Date": formatdate()}
    for name, value in (headers | {"Message-ID": make_msgid(domain=urlsplit(setup.url).hostname)}).items():
        message[name] = value
    message.set_content(f"{subject}.\n\n{setup.link(path)}\n")
    with smtplib.SMTP(*host_and_port("server", mail.server), timeout=SMTP_SECONDS) as server:
        server.ehlo()
        if mail.user or server.has_extn("starttls"):
            server.starttls(context=ssl.create_default_context())
        if mail.user:
            server.login(mail.user, secret_in(mail.password_env))
        server.send_message(message)
