"""Tells a site's people by mail when a study needs them.

Rules:
- a mail goes out once for each event: a draft or a proposal waits for an answer, its deadline is near, a
  study is held up, others want to go on with fewer, or it is finished. A returned draft waits for no
  custodian until it is sent again;
- it has the study's name and a link, and no figure. Whatever has happened before the first look is old news,
  unless it still waits for the site;
- mail that fails is tried again for those whom it has not reached, and is a concern until the server takes
  mail for all. So are studies that cannot be read;
- if the list of sent mails is damaged, a mail says so, and all are sent again rather than one lost.
"""

from __future__ import annotations

import json
import logging
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from ledgerfed.errors import LedgerFedError
from ledgerfed.node.runtime.studies.condition import StudyState
from ledgerfed.node.runtime.studies.overview import DAMAGED, Part, StudySummary, study_overview
from ledgerfed.node.runtime.studies.smtp import probe, recipients_of, send_mail
from ledgerfed.store.mail_state import read_state, write_state
from ledgerfed.store.site_setup import SiteSetup, read_setup

DRAFTS: Final = "drafts"
"""The folder with a file for each draft."""
LOOK_SECONDS, RETRY_SECONDS = 5.0, 60.0
NEAR_SECONDS: Final = 2 * 86_400
HELD_SECONDS: Final = 600
"""A study that waits so long for a member is held up; less is a restart.

An event that returns within that time is the same one.
"""
_FINISHED: Final = "has finished"
_STATE_LOST: Final = "The list of sent mails was damaged, so some may come again"
_log = logging.getLogger(__name__)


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
    before = read_state(home)
    try:
        news = dict(_news(home, waiting, now))
    except (OSError, ValueError, LedgerFedError) as error:
        write_state(home, before | {"failure": f"the studies cannot be read: {error}"})
        return False
    if before.get("damaged") or _STATE_LOST in before.get("reached", {}):
        news[_STATE_LOST] = "/"
    sent = {*before.get("sent", [subject for subject in news if subject.endswith(_FINISHED)])}
    for subject in [*sent]:
        gone_since = waiting.pop(subject, now)
        if subject not in news and now - gone_since < HELD_SECONDS:
            waiting[subject] = gone_since
        elif subject not in news:
            sent.remove(subject)
    reached = {
        subject: [*before.get("reached", {}).get(subject, [])] for subject in sorted(news.keys() - sent)
    }
    failures = []
    if reached or "failure" in before:
        write_state(home, before)  # what cannot be noted would go out again each minute
        failures = _deliver(setup, news, reached)
    state: dict[str, Any] = {"sent": sorted(sent | (news.keys() - reached.keys()))}
    if failures:
        state |= {"reached": reached, "failure": ". ".join(dict.fromkeys(failures))}
    if state != before:
        write_state(home, state)
    return not failures


def _deliver(setup: SiteSetup, paths: dict[str, str], reached: dict[str, list[str]]) -> list[str]:
    """Send each subject in `reached` to the other recipients, and return the failures.

    Those who get it are added there, and a subject that all have is removed. Without one, it only probes.
    """
    assert setup.mail is not None
    failures: list[str] = []
    try:
        if not reached:
            return [*probe(setup.mail).values()]
        for subject in [*reached]:
            others = [entry for entry in recipients_of(setup.mail) if entry not in reached[subject]]
            if refused := send_mail(setup, subject, paths[subject], others):
                reached[subject] += [entry for entry in others if entry not in refused]
                failures += refused.values()
            else:
                del reached[subject]
    except LedgerFedError as error:
        failures.append(str(error))
    return failures


def _keep_sending(home: Path, setup: SiteSetup, over: threading.Event) -> None:
    waiting: dict[str, float] = {}
    pause = 0.0
    while not over.wait(pause):
        try:
            pause = LOOK_SECONDS if send_news(home, setup, waiting, time.time()) else RETRY_SECONDS
        except (OSError, LedgerFedError) as error:
            _log.warning("no mail goes out until the list of sent mails can be written: %s", error)
            pause = RETRY_SECONDS


def _subject_of_draft(path: Path) -> str | None:
    """Return what a custodian is told of a draft; nothing while it waits for its author, or is gone."""
    try:
        draft = dict(json.loads(path.read_bytes()))
    except FileNotFoundError:
        return None
    except OSError, ValueError, TypeError:
        return f"The draft {path.stem} cannot be read"
    if "returned" in draft:
        return None
    if times := draft.get("times_returned"):
        return f"The draft {path.stem} was sent again after return {times}, and waits for a custodian"
    return f"The draft {path.stem} waits for a custodian"


def _is_asked_for_fewer(study: StudySummary) -> bool:
    """Return whether another site has agreed to go on with fewer members, and this one has not."""
    if study.own is None or study.wait is None or (remainder := study.wait.remainder) is None:
        return False
    return study.own.member in remainder.unconsenting and remainder.unconsenting != remainder.members


def _news(home: Path, waiting: dict[str, float], now: float) -> Iterator[tuple[str, str]]:
    """Yield the subject of each mail that is due, with the path of its page."""
    for draft in (home / DRAFTS).glob("*.json"):
        if subject := _subject_of_draft(draft):
            yield subject, f"/drafts/{quote(draft.stem)}"
    for study in study_overview(home):
        news: list[str] = []
        is_member = study.part is Part.MEMBER and not study.has_ended
        if study.part is Part.ASKED and study.waits:
            news.append("waits for your answer")
            if study.deadline is not None and study.deadline - now < NEAR_SECONDS:
                news.append("needs your answer soon")
        if _is_asked_for_fewer(study):
            news.append("waits for your consent to fewer sites")
        since = waiting.pop(study.name, now)
        if is_member and study.wait is not None:
            waiting[study.name] = since
        is_held = now - waiting.get(study.name, now) >= HELD_SECONDS
        needs_site = bool(study.waits) and study.part is not Part.ASKED
        if is_held or needs_site or study.state in (DAMAGED, StudyState.FAILED, StudyState.PAUSED):
            news.append("is held up")
        if study.state == StudyState.FINISHED:
            news.append(_FINISHED)
        yield from ((f"The study {study.name} {event}", f"/studies/{quote(study.name)}") for event in news)
