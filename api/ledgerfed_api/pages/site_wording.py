"""What the people of a site with a `site.toml` read in place of an operator's texts.

None of them has a terminal. Templates print the plain form of every `display.wording.Wording` by themselves,
and the macros of wording.html add what a custodian can pass on to IT.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from jinja2 import Environment
from markupsafe import Markup

from ledgerfed.display.text import on_page
from ledgerfed.display.wording import Wording, error_wording, is_for_it, plain_of
from ledgerfed.errors import LedgerFedError
from ledgerfed.node.runtime.health import concerns as kinds
from ledgerfed.node.runtime.health.concerns import TITLES, Concern
from ledgerfed_api.problems import CATALOGUE

_ASK_THEM: Final = "Ask those sites to check their nodes; the study then goes on by itself."
_REMEDIES: Final = {
    kinds.DISK_FULL: "Ask your IT to make room on it.",
    kinds.NODE_STOPPED: "Ask your IT to start it again.",
    kinds.INVALID_BLOCK: "Its certified results stay. Tell your IT and the other sites.",
    kinds.ROUNDS_LACKING: "Its certified results stay. Tell your IT.",
    kinds.HOST_WAITS: "Ask the other sites to start their nodes, and tell your IT.",
    kinds.CHAIN_AWAY: "No study can go on without it. Ask your IT to find out who runs it.",
    kinds.CERTIFICATE_EXPIRES: "Ask your IT to renew it.",
    kinds.LINK_FAILS: "Ask your IT to check the connection.",
    kinds.QUORUM_MISSING: _ASK_THEM,
    kinds.MEMBERS_UNHEARD: "Ask your IT to check the connection, and those sites whether their nodes run.",
    kinds.MEMBERS_OUTDATED: "Ask those sites to have their IT upgrade ledgerfed.",
    kinds.RULES_MISSING: "It asks the other sites for them. If this notice stays, tell your IT.",
    kinds.TERMS_CHANGED: "Your custodian decides whether to accept them.",
    kinds.POLICY_DAMAGED: "No study gets data until your IT has mended it.",
    kinds.MAIL_FAILS: "Ask your IT to check the mail server's settings; the node keeps trying.",
    kinds.TOO_FEW_UPDATES: _ASK_THEM,
    kinds.ROUNDS_ABORT: "The nodes try again by themselves. If this notice stays, tell your IT.",
    kinds.MEMBERS_SIT_OUT: "Each of those sites can see its own reason.",
    kinds.NODE_SITS_OUT: "Your IT can see the reason. It sends again once that is over or mended.",
    kinds.DATA_UNREADABLE: "Ask your IT to mend the file or the database; the node then reads it again.",
    kinds.MODEL_DRIFTS: (
        "The study's results have the figures for your custodian. Check the new rows' coding, and that no "
        "outcomes are still missing. If the change is real, tell those who use the risks, and ask your IT to "
        "end this warning."
    ),
    kinds.DRIFT_UNMEASURED: "Ask your IT to check the study's data.",
    kinds.CHANGE_WAITS: "The members' IT vote on it.",
    kinds.STUDY_FAILS: "Ask your IT to check the study's data; the node tries again by itself.",
    kinds.STUDY_HELD_UP: "Its results so far stay. Its page says what it waits for.",
    kinds.STUDY_WAITS: "Your custodian answers on its page.",
    kinds.STUDY_UNSTARTED: "Its page says how it can go on.",
}
_OF_NAMES_AND_NUMBERS: Final = (
    kinds.NODE_STOPPED,
    kinds.INVALID_BLOCK,
    kinds.ROUNDS_LACKING,
    kinds.HOST_WAITS,
    kinds.QUORUM_MISSING,
    kinds.MEMBERS_UNHEARD,
    kinds.MEMBERS_OUTDATED,
    kinds.TOO_FEW_UPDATES,
    kinds.ROUNDS_ABORT,
    kinds.MEMBERS_SIT_OUT,
    kinds.MODEL_DRIFTS,
    kinds.STUDY_WAITS,
    kinds.STUDY_UNSTARTED,
)
"""These concerns quote no error and no setting, so everybody can read what they say."""
_PROBLEMS: Final = {
    "not-found": "what it would show is not at this site, or not yet",
    "invalid-value": "the page's address has a value that cannot be used",
    "invalid-cursor": "open the list again from its first page",
    "cursor-stale": "open the list again from its first page",
    "out-of-scope": "you have no access to this study; ask your site's IT",
    "forbidden": "ask your site's IT for another role",
    "indexing": "the node is still reading the study's history; this page keeps trying",
    "busy": "this page keeps trying",
    "too-many": "wait a minute, and try again",
}
_WITH_PLAIN_TITLES: Final = ("forbidden", "too-many", "provider")
_ANY_PROBLEM: Final = "the node cannot make this page; if that stays so, tell your IT"


def with_plain_wording(concern: Concern) -> Concern:
    """Return a concern whose texts have a plain form: the one of their source, or else that of its kind."""
    what, remedy = concern.what, concern.remedy
    if not isinstance(what, Wording) and concern.kind not in _OF_NAMES_AND_NUMBERS:
        what = Wording(what, TITLES.get(concern.kind, "This site's node has a fault."), is_for_it=True)
    if not isinstance(remedy, Wording):
        remedy = Wording(remedy, _REMEDIES.get(concern.kind, "Tell your IT."), is_for_it=True)
    return replace(concern, what=what, remedy=remedy)


def problem_title(error: LedgerFedError) -> Wording:
    """Return the heading of a page that cannot be shown."""
    title = CATALOGUE[error.code].title
    return Wording(title, title if error.code in _WITH_PLAIN_TITLES else "This page cannot be shown")


def problem_wording(error: LedgerFedError) -> Wording:
    """Return why a page cannot be shown, as a clause."""
    return error_wording(error, _PROBLEMS.get(error.code, _ANY_PROBLEM))


def with_code(text: str) -> Markup:
    """Return a text for a terminal as markup, with what stands in backticks as code."""
    parts = enumerate(text.split("`"))
    return Markup().join(Markup("<code>{}</code>").format(part) if at % 2 else part for at, part in parts)


def add_wording(templates: Environment, *, is_at_site: bool) -> Environment:
    """Let templates print texts as their readers get them; the filter `said` does so before other filters."""
    templates.finalize = _plain_on_page if is_at_site else on_page
    templates.filters.update(said=plain_of if is_at_site else with_code, for_terminal=with_code)
    templates.globals.update(is_for_it=is_for_it, with_plain_wording=with_plain_wording)
    return templates


def _plain_on_page(value: object) -> object:
    return on_page(value.plain if isinstance(value, Wording) else value)
