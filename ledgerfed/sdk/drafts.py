"""A researcher's drafts of studies, which wait at the site until its custodian signs or discards them.

Rules:
- a draft is checked without any row being read: a refusal could quote a patient's value;
- one that a custodian has returned waits for its author, and cannot be signed until it is saved again;
- a field that release 0.2.0 lacks is stored and hashed only if it is set, so its drafts keep their digests.
"""

from __future__ import annotations

import hashlib
import json
import re
import secrets
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, Literal

from ledgerfed.errors import ConflictError, InvalidValueError, LedgerFedError, NotFoundError, StoreError
from ledgerfed.files import write_whole
from ledgerfed.membership.default_privacy import SUM_OF_TWO
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import settings_of as study_settings
from ledgerfed.membership.wanted_columns import ColumnCount, WantedColumn
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.node.runtime.studies.mail import DRAFTS
from ledgerfed.node.runtime.studies.proposals.answering import Offer, invited_to
from ledgerfed.node.runtime.task import task_named
from ledgerfed.options import Scope, Setting, settings_of
from ledgerfed.protocol.quorum import PAIR
from ledgerfed.protocol.task import FORECAST, LINKED, RISK, STATISTICS
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.mappings import MappedColumn
from ledgerfed.sdk.values import source_of
from ledgerfed.store.site_setup import NAME

TASKS: Final = (STATISTICS, RISK, FORECAST)
"""The tasks that run no code of a member's, so that a browser may propose and approve them."""
APPROVED_IN_A_BROWSER: Final = (*TASKS, LINKED)
"""A hospital may approve a linked study there too; its service proposes it in a terminal."""
ROLES_OF_COLUMNS: Final = ("target", "time", "series")
MOST_DRAFTS: Final = 200
_LATER_FIELDS: Final = ("event", "privacy", "returned", "times_returned")
_SURROGATE: Final = re.compile(r"[\ud800-\udfff]")


class FieldError(InvalidValueError):
    """The `field` of a request, a path such as ("settings", "horizon"), has a value that is not allowed."""

    def __init__(self, message: str, *field: str) -> None:
        super().__init__(message)
        self.field = field


@contextmanager
def about_field(*field: str) -> Iterator[None]:
    """Turn a LedgerFedError into a FieldError."""
    try:
        yield
    except FieldError, StoreError:
        raise
    except LedgerFedError as error:
        raise FieldError(str(error), *field) from error


def offered_settings(task: str) -> dict[str, Setting]:
    """Return the settings that a task declares for a founding, by name."""
    found = task_named(task)
    return settings_of(found.settings, *found.SETTING_GROUPS, scope=Scope.FOUNDING)


def can_be_pair(home: Path, invite: Sequence[str], least: int | None) -> bool:
    """Return whether two sites alone can start a study that asks those of `invite`, or else all."""
    file, own = require_founded(home), own_signer(home).address
    others = {name for name, place in file.places.items() if file.addresses[place] != own}
    partners = others.intersection(invite) if invite else others
    return least == PAIR or len(partners) == 1


@dataclass(frozen=True, slots=True, kw_only=True)
class Return:
    """The `comment` with which a `person` has returned a draft at a Unix `time`."""

    comment: str
    person: str
    time: int


@dataclass(frozen=True, slots=True, kw_only=True)
class SavedDraft:
    """The arguments of `Consortium.propose` as an `author` has drafted them at a Unix `time`.

    Attributes:
        plan: the TOML of a statistics plan.
        settings: a task's declared ones, and ROLES_OF_COLUMNS.
        event: the level of a risk study's target that is the event; empty if the target says that itself.
        privacy: the mode; None for the default, which a study that two sites can start does not have.
        revision: tells a draft that was changed and put back from the first; release 0.2.0 has stored none.
        returned: why it waits for its author; None while it waits for a custodian.
        times_returned: how often that has happened.
    """

    name: str
    purpose: str
    data: str
    task: str
    plan: str = ""
    settings: Mapping[str, Any] = field(default_factory=dict)
    event: str = ""
    predecessor: str | None = None
    invite: Sequence[str] = ()
    least: int | None = None
    privacy: Literal["secure-sum", "open"] | None = None
    days: float = 14.0
    author: str = ""
    time: int = 0
    revision: str = field(default_factory=lambda: secrets.token_hex(16))
    returned: Return | None = None
    times_returned: int = 0

    @property
    def digest(self) -> str:
        """The SHA-256 of this revision, so that a custodian signs what was shown."""
        text = json.dumps([self.content, self.time, self.revision]) if self.revision else self.content
        return hashlib.sha256(text.encode()).hexdigest()

    @property
    def content(self) -> str:
        """What is drafted, whenever it was, as JSON."""
        document = replace(self, time=0, returned=None, times_returned=0).document()
        del document["revision"]
        return json.dumps(document, sort_keys=True)

    def document(self) -> dict[str, Any]:
        """Return the JSON object that is stored."""
        return {key: value for key, value in asdict(self).items() if value or key not in _LATER_FIELDS}

    def require_digest(self, digest: str) -> None:
        """Raise ConflictError unless this is the revision that somebody has read."""
        if digest != self.digest:
            raise ConflictError("the draft has changed since you read it; load it anew, and read it again")

    def wanted(self, home: Path) -> tuple[WantedColumn, ...]:
        """Return the columns that the draft names, after a check; FieldError: it cannot be proposed."""
        if not re.fullmatch(NAME, self.name):
            raise FieldError(f"a name has small letters, digits and -, got {self.name!r:.80}", "name")
        if not self.purpose.strip():
            raise FieldError("a study needs a purpose: what it is to find out", "purpose")
        if self.data not in SiteData.all(home):
            raise FieldError(f"there is no data set {self.data!r:.80}; choose one of this site's", "data")
        if self.event and (self.task != RISK or not self.settings.get("target")):
            raise FieldError("an event is a level of a risk study's target; name the target too", "event")
        earlier = self._earlier(home)
        offer = Offer(name=self.name, purpose=self.purpose, days=self.days)
        for name, changes in {
            "name": {},
            "invite": {"invited": self.invite},
            "least": {"least": self.least},
        }.items():
            with about_field(name):
                invited_to(home, offer := replace(offer, **changes))  # type: ignore[arg-type]
        options = self.options()
        with about_field("plan"):
            return task_named(self.task).drafted_columns(self.plan, earlier, options)

    def require_privacy(self, home: Path) -> None:
        """Raise FieldError if the draft must state its privacy mode, and does not."""
        is_stated = self.privacy is not None or "epsilon" in self.settings
        if not is_stated and can_be_pair(home, self.invite, self.least):
            raise FieldError(f"{SUM_OF_TWO}; to accept that, choose a privacy mode", "privacy")

    def counts(self, data: SiteData, mapping: Sequence[MappedColumn]) -> tuple[ColumnCount, ...]:
        """Return a custodian's counts, also of rows that do not fit; only a plan names columns beforehand."""
        if self.task != STATISTICS:
            return ()
        from ledgerfed.tasks.statistics.init import drafted_plan
        from ledgerfed.tasks.statistics.wanted_columns import column_counts

        named = data.keywords(mapping, ())
        plan = drafted_plan(self.plan, self._earlier(data.home), self.options())
        return tuple(column_counts(source_of(named["data"], named), plan))

    @contextmanager
    def keywords(self) -> Iterator[dict[str, Any]]:
        """Yield the keywords of `Consortium.propose` and `draft`, but for the data set's.

        Raises:
            ConflictError: the draft was returned.
        """
        if self.returned is not None:
            raise ConflictError("the draft was returned to its author, who must send it again first")
        roles = {name: self.settings[name] for name in ROLES_OF_COLUMNS if name in self.settings}
        terms = ("task", "privacy", "predecessor", "invite", "least", "days")
        given = {key: getattr(self, key) for key in terms}
        with TemporaryDirectory() as scratch:
            (plan := Path(scratch, "plan.toml")).write_text(self.plan, "utf-8")
            yield given | roles | self.options() | ({"options": {"plan": str(plan)}} if self.plan else {})

    def _earlier(self, home: Path) -> Any:
        """Return the settings of the predecessor, if there is one."""
        if self.predecessor is None:
            return None
        with about_field("predecessor"):
            record = StudyBook(home).named(self.predecessor)
        if record.proposal.task != self.task:
            raise FieldError(f"{self.predecessor!r} has another task than {self.task}", "predecessor")
        return study_settings(record.proposal)

    def options(self) -> dict[str, Any]:
        """Return the task's settings as their declared types; FieldError: one is unknown or wrong."""
        if self.task not in TASKS:
            raise FieldError(f"a task is one of {', '.join(TASKS)}; code is proposed in a terminal", "task")
        offered, found = offered_settings(self.task), {}
        for name, value in self.settings.items():
            if name in ROLES_OF_COLUMNS and isinstance(value, str):
                continue
            if name not in offered:
                raise FieldError(f"{self.task} has no setting {name!r:.80}", "settings", name)
            with about_field("settings", name):
                found[name] = offered[name].read(value)
        return found


class Drafts:
    """The drafts in a node's directory."""

    def __init__(self, home: Path) -> None:
        self._home, self._folder = home, home / DRAFTS

    def all(self) -> list[SavedDraft]:
        """Return the drafts, oldest first; StoreError: one is damaged."""
        return sorted(map(self._read, self._folder.glob("*.json")), key=lambda one: (one.time, one.name))

    def named(self, name: str) -> SavedDraft:
        """Return a draft; NotFoundError: there is none of this name."""
        if not re.fullmatch(NAME, name) or not (path := self._folder / f"{name}.json").exists():
            raise NotFoundError(f"there is no draft {name!r:.80}; it may have been signed or discarded")
        return self._read(path)

    def save(self, draft: SavedDraft, replaces: SavedDraft | None = None) -> SavedDraft:
        """Check, keep and return a draft, in place of its author's earlier one unless that says the same.

        A draft that it `replaces` may have another name; it then takes the place of no further one.

        Raises:
            FieldError: it cannot be proposed. ConflictError: there are too many.
        """
        require_whole_characters(asdict(draft))
        draft.wanted(self._home)
        draft.require_privacy(self._home)
        others = {other.name: other for other in self.all()}
        earlier = others.pop((replaces or draft).name, None)
        if draft.name in others:
            raise FieldError(f"there is a draft {draft.name!r} already; choose another name", "name")
        if earlier is not None:
            if earlier.content == draft.content and earlier.returned is None:
                return earlier
            if earlier.author != draft.author:
                raise FieldError(f"somebody else has drafted {draft.name!r}; choose another name", "name")
            draft = replace(draft, times_returned=earlier.times_returned)
        if len(others) >= MOST_DRAFTS:
            raise ConflictError(f"{MOST_DRAFTS} drafts wait at this site; ask a custodian to discard some")
        self._write(draft)
        if earlier is not None and earlier.name != draft.name:
            self.discard(earlier.name)
        return draft

    def give_back(self, draft: SavedDraft, returned: Return) -> SavedDraft:
        """Keep and return a draft as one that waits for its author; FieldError: there is no comment."""
        require_whole_characters(asdict(returned))
        if not returned.comment.strip():
            raise FieldError("say what the author is to change", "comment")
        revision, times = secrets.token_hex(16), draft.times_returned + 1
        draft = replace(draft, returned=returned, times_returned=times, revision=revision)
        self._write(draft)
        return draft

    def discard(self, name: str) -> None:
        """Delete a draft; NotFoundError: there is none of this name."""
        (self._folder / f"{self.named(name).name}.json").unlink(missing_ok=True)

    def _write(self, draft: SavedDraft) -> None:
        self._folder.mkdir(exist_ok=True)
        write_whole(self._folder / f"{draft.name}.json", json.dumps(draft.document()).encode(), private=True)

    def _read(self, path: Path) -> SavedDraft:
        try:
            # Release 0.2.0 has saved halves of characters, which no answer can hold.
            text = json.dumps(json.loads(path.read_bytes()), ensure_ascii=False)
            document = {"revision": "", **json.loads(_SURROGATE.sub("\ufffd", text))}
            if "returned" in document:
                document["returned"] = Return(**document["returned"])
            return SavedDraft(**document)
        except (OSError, ValueError, TypeError) as error:
            raise StoreError(f"the draft {DRAFTS}/{path.name} cannot be read; IT can delete it") from error


def require_whole_characters(fields: Mapping[str, Any]) -> None:
    """Raise FieldError if a field has a lone surrogate, which no file or answer can hold."""
    for name, value in fields.items():
        if surrogate := _SURROGATE.search(json.dumps(value, ensure_ascii=False)):
            raise FieldError(f"{surrogate[0]!a} is half of a character; remove it", name)
