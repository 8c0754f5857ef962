"""The operator of the sites, who reads the concerns of `status` and does only what one of them names.

Rules:
- it can start the node, make room, renew the certificate, move a named file or folder away, restore the
  newest backup or a new one, and run a `ledgerfed` command that stands in backticks;
- it moves the chain only away from a host whose block is invalid;
- it never gives up a certified round or a study, whatever a concern offers. Only a former host gives up what
  was certified after its own invalid block;
- it does one thing at a time, in the order of the text, and tries the next only if the concern stays.
"""

from __future__ import annotations

import re
import shlex
import tempfile
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Any

from ledgerfed.store.chain_place import BEHIND
from support.faults.sites import LOOPBACK, Consortium, Site
from support.faults.studies import Studies

MOST_STARTS = 3
"""A node that has ended so often after one fault needs another remedy."""
_GIVES_UP = re.compile(r"--without|^(chain move|remove|leave|study (leave|close|withdraw|decline))\b")
_ONLY_READS = re.compile(r"^(status|peers|model|results|audit|study (show|list))\b")
_PLACEHOLDER = re.compile(r"\b(?!TABLE\b)[A-Z]{3,}\b")
_MOVE_AWAY = re.compile(r"\b[Mm]ove (?P<what>[^;]{1,300}?) (away|aside)\b")


class Verb(StrEnum):
    START = "start the node"
    MAKE_ROOM = "make room"
    RENEW = "renew the certificate"
    MOVE_AWAY = "move away"
    RESTORE = "restore the backup"
    RESTORE_NEW = "make a backup, and restore it"
    RUN = "run ledgerfed"


@dataclass(frozen=True, slots=True)
class Action:
    """What a concern asks for; the `target` is a path in the node's directory, or a command's arguments."""

    verb: Verb
    target: str = ""

    def __str__(self) -> str:
        return f"{self.verb} {self.target}".strip()


def actions_named(concern: Mapping[str, Any], directory: Path) -> list[Action]:
    """Return what a concern of a node's directory names and the operator may do, in the order of its text."""
    text = f"{concern['what']} {concern['remedy']}"
    places: dict[int, Action] = {}
    for match in re.finditer(r"\b[Mm]ake room\b", text):
        places[match.start()] = Action(Verb.MAKE_ROOM)
    for match in re.finditer(r"\bRenew\b", text):
        places[match.start()] = Action(Verb.RENEW)
    for match in re.finditer(r"\b[Ss]tart (the|this) node again\b", text):
        places[match.start()] = Action(Verb.START)
    for match in _MOVE_AWAY.finditer(text):
        paths = _paths_in(match["what"], directory)
        if match["what"] in ("it", "that file", "that folder"):  # the path that was named last
            paths = _paths_in(text[: match.start()], directory)[-1:]
        if paths and paths[0].name != BEHIND:
            places[match.start()] = Action(Verb.MOVE_AWAY, str(paths[0]))
    for match in re.finditer(r"`ledgerfed ([^`]+)`", text):
        if action := _action_of_command(match[1], text_before=text[: match.start()]):
            places[match.start()] = action
    return [places[place] for place in sorted(places)]


def _action_of_command(command: str, text_before: str) -> Action | None:
    if _GIVES_UP.search(command) or _ONLY_READS.search(command):
        return None
    name = command.split()[0]
    if name == "restore":
        return Action(Verb.RESTORE_NEW if "`ledgerfed backup" in text_before else Verb.RESTORE)
    if _PLACEHOLDER.search(command):
        return None
    return Action(Verb.START) if name == "up" else Action(Verb.RUN, command)


def _paths_in(text: str, directory: Path) -> list[Path]:
    """Return the files and folders within a directory that a text names, relative to it."""
    paths = []
    for word in text.split():
        _, is_inside, inner = word.strip("`'\"().,:;").partition(f"{directory.name}/")
        if is_inside and inner and (directory / inner).exists():
            paths.append(Path(inner))
    return paths


class Operator:
    """Looks after all sites following one fault; `done` says what it did."""

    def __init__(self, consortium: Consortium, studies: Studies) -> None:
        self._consortium, self._studies = consortium, studies
        self._tried: Counter[tuple[str, Action]] = Counter()
        self.done: list[str] = []

    def attend(self, site: Site, concerns: Iterable[Mapping[str, Any]]) -> None:
        """Do the first thing that a site's concerns name, and that is still worth trying."""
        for concern in concerns:
            site.note(f"concern {concern['kind']}: {concern['what']} {concern['remedy']}")
            for action in actions_named(concern, site.directory):
                if self._is_worth_trying(site, action):
                    self._tried[site.name, action] += 1
                    self.done.append(f"{site.name}: {action}")
                    site.note(f"the operator: {action}")
                    self._do(site, action)
                    return

    def move_chain(self, heir: Site) -> None:
        """Let all partners, who are a quorum, vote that one of them runs the chain."""
        for site in self._consortium.partners:
            site.run("chain", "move", heir.name, "--at", f"{LOOPBACK}:{heir.port}")
        self.done.append(f"the partners: run ledgerfed chain move {heir.name}")
        self._consortium.host = heir

    def give_up_forged_rounds(self, liar: Site) -> None:
        """Run the command with which `status` lets a former host follow the others' history."""
        concerns = liar.status()["concerns"]
        offered = re.search(r"`ledgerfed (chain move \S+ --without \S+)`", str(concerns))
        assert offered, f"{liar.name} follows no chain, and has no way out: {concerns}"
        liar.run(*offered[1].split())
        self.done.append(f"{liar.name}: run ledgerfed {offered[1]}")

    def _is_worth_trying(self, site: Site, action: Action) -> bool:
        tries = self._tried[site.name, action]
        if action.verb is Verb.START:
            return not site.runs and tries < MOST_STARTS
        if action.verb is Verb.MAKE_ROOM:
            return site.ballast.exists()
        return not tries

    def _do(self, site: Site, action: Action) -> None:
        match action.verb:
            case Verb.START:
                site.start()
            case Verb.MAKE_ROOM:
                site.ballast.unlink()
            case Verb.RENEW:
                self._consortium.issue_certificate()
            case Verb.MOVE_AWAY:
                site.kill()
                aside = Path(tempfile.mkdtemp(prefix="moved-", dir=site.folder))
                (site.directory / action.target).rename(aside / Path(action.target).name)
                site.start()
            case Verb.RESTORE:
                site.restore()
                site.start()
            case Verb.RESTORE_NEW:
                site.kill()
                site.backup.unlink(missing_ok=True)  # without its journal, a backup needs a new file
                site.back_up()
                site.restore()
                site.start()
            case Verb.RUN:
                words = shlex.split(action.target)
                if words[:2] == ["study", "approve"]:
                    words = [*words[:3], *self._studies.inputs(site, words[2]), *words[4:], "--yes"]
                site.run(*words, check=False)  # a remedy that fails leaves its concern, and that is reported
