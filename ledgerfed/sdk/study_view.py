"""All that a site should know of one study before it answers, for `study show` and Python alike."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from ledgerfed.audit.checkpoint import Checkpoint
from ledgerfed.display.notes import kind_of, subject_of
from ledgerfed.display.shell import shell_words
from ledgerfed.display.text import visible
from ledgerfed.display.wording import compose, error_wording
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.naming_consent import NAMED, WHAT_NAMING_OPENS
from ledgerfed.membership.settings_words import ADDED, differences, in_words
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.membership.studies.waiting import clock
from ledgerfed.membership.wanted_columns import WantedColumn
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.own_checkpoint import kept_checkpoint
from ledgerfed.node.runtime.studies.overview import Part, Reply, StudySummary, summary_named
from ledgerfed.node.runtime.studies.proposals.answering import Contribution
from ledgerfed.node.runtime.studies.review.brief import exposures_in_words
from ledgerfed.node.runtime.studies.review.disclosing import StudyDisclosure, disclosure_of, may_load
from ledgerfed.node.runtime.studies.review.site_view import SiteView, site_view
from ledgerfed.node.runtime.studies.review.table_check import (
    TableCheck,
    check_table,
    unsigned_rules,
    wanted_by,
)
from ledgerfed.node.runtime.studies.review.wording import (
    for_people,
    proposed_in_words,
    root_settings,
    settings_in_words,
)
from ledgerfed.node.runtime.studies.stated_sizes import sizes_and_exemptions, study_sizes
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.privacy import SECURE_SUM
from ledgerfed.protocol.task import BUILT_IN, FORECAST, STATISTICS
from ledgerfed.sdk.codebook.entries import OUTCOMES
from ledgerfed.sdk.data_keywords import product_of_study
from ledgerfed.sdk.listed_columns import about_unlisted
from ledgerfed.sdk.own_files import own_files
from ledgerfed.store.site_setup import read_setup
from ledgerfed.store.study_folders import consortium_home

_OWN_RULES: Final = "Your approval shows all members these rules from your cases (--no-rules proposes none)"
_UNLISTED: Final = "Columns that are not listed"


@dataclass(frozen=True, slots=True, kw_only=True)
class StudyView:
    """A study's `summary`, its `settings` by subject, and their `differences` from its predecessor's.

    `disclosure` says what would leave the site, and `site` how the study stands to the site's policy and its
    other studies. `brief` has the worst case in five answers, by question. A root study has none of these.
    `table` says whether the table that was named fits the study. `checkpoint` has the two hashes that confirm
    a report, if this site has kept them. `rules` are those that an approval with that table would propose.
    `sizes` are sentences on the sizes, shares and exemptions of a network's members.
    With `is_named`, the approval would consent that the site is named. `unlisted` are sentences on the
    study's columns that the site's codebook does not list.
    """

    summary: StudySummary
    settings: Mapping[str, str]
    differences: tuple[str, ...] = ()
    disclosure: StudyDisclosure | None = None
    site: SiteView | None = None
    brief: Mapping[str, str] = field(default_factory=dict)
    table: TableCheck | None = None
    checkpoint: Checkpoint | None = None
    rules: tuple[str, ...] = ()
    sizes: tuple[str, ...] = ()
    is_named: bool = False
    unlisted: tuple[str, ...] = ()

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return self.summary.document() | {
            "settings": dict(self.settings),
            "differences": [*self.differences],
            "disclosure": None if self.disclosure is None else self.disclosure.document(),
            "site": None if self.site is None else self.site.document(),
            "brief": [{"question": question, "answer": answer} for question, answer in self.brief.items()],
            "table": None if self.table is None else self.table.document(),
            "checkpoint": None if self.checkpoint is None else self.checkpoint.document(),
            "rules": [*self.rules],
            "sizes": [*self.sizes],
            "unlisted": [*self.unlisted],
        }

    def lines(self) -> Iterator[str]:
        """Yield the same for people."""
        study = self.summary
        yield f"{study.name}: {study.state}; {study.detail}"
        if study.wait is not None and study.wait.steps:
            yield study.wait.steps
        if study.proposed_at is not None:
            when = clock(study.proposed_at)
            yield f"Proposed by {study.proposer} at {when}, for {study.least} members or more"
            yield f"Purpose, in the proposer's words: {study.purpose}"
        if study.is_root:
            yield f"It runs on the consortium's own contract, with {', '.join(study.members)}"
            yield "`ledgerfed terms` says what this site discloses in it"
        if study.contract is not None:
            yield f"Contract: {study.contract}"
        yield from section("To confirm another member's audit report", self._hashes())
        yield from brief_section(self.brief)
        yield from section(_UNLISTED, self.unlisted)
        yield from section("Answers", map(_reply, study.answers))
        yield from section("Sizes", self.sizes)
        yield from settings_lines(self.settings, study.predecessor, self.differences)
        for part in (self.disclosure, self.site, self.table):
            yield from () if part is None else part.lines()
        yield from section(_OWN_RULES, self.rules)

    def brief_lines(self) -> Iterator[str]:
        """Yield what a site reads before it signs: the purpose, the five lines, and what holds it up."""
        study = self.summary
        yield f"{study.name}, in the words of {study.proposer}: {study.purpose}"
        yield from brief_section(self.brief)
        yield from section(_UNLISTED, self.unlisted)
        yield from section("Sizes", self.sizes)
        yield from succession_lines(study.predecessor, self.differences)
        yield from about_added_modalities(self.settings, self.differences)
        yield from () if self.site is None else self.site.brief_lines()
        if self.is_named:
            yield f"You consent to be named: {WHAT_NAMING_OPENS}"
        yield from section(_OWN_RULES, self.rules)

    def _hashes(self) -> list[str]:
        command = f"ledgerfed audit hashes --study {shell_words(self.summary.name)}"
        if self.checkpoint is not None:
            return [*self.checkpoint.lines(), f"For a report of another round: `{command} --round N`"]
        if (self.summary.folder / FOUNDED).exists():
            return [f"`{command}` prints the two hashes"]
        return []

    def __str__(self) -> str:
        return "\n".join(map(visible, self.lines()))


def study_view(
    directory: Path,
    name: str,
    tell: Reporter,
    *,
    brought: Contribution | None = None,
    task: str | None = None,
    checks_table: bool = True,
) -> StudyView:
    """Return a study as this site sees it, with the files that it has `brought` or approved.

    `task` names a plug-in that may be loaded. An approval checks the table itself, and needs no
    `checks_table`.
    Raises:
        LedgerFedError: there is no such study, its folder is damaged, or what is brought cannot be read.
    """
    summary, book = summary_named(directory, name), StudyBook(directory)
    file = require_founded(book.home)
    if summary.is_root:
        kept = kept_checkpoint(book.home, file.federation)
        return StudyView(
            summary=summary,
            settings=_words_of(book, summary, loads=True),
            checkpoint=kept,
            sizes=sizes_and_exemptions(file),
        )
    record, predecessor = book.named(name), summary.predecessor
    loads = may_load(record, task)
    least = (brought.least if brought else None) or (summary.own.fewest if summary.own else None)
    settings = proposed_in_words(record, loads=loads)
    changes = () if predecessor is None else differences_from(book, predecessor, settings, loads=loads)
    disclosure = disclosure_of(record, task, least)
    options = brought.client.options if brought else {}
    return StudyView(
        summary=summary,
        settings=settings,
        differences=changes,
        disclosure=disclosure,
        site=site_view(book.home, name, brought, tell),
        brief=disclosure.brief(exposures_in_words(record)),
        table=check_table(record, brought, tell) if brought and checks_table else None,
        rules=unsigned_rules(record, brought, tell) if brought else (),
        is_named=summary.task == STATISTICS and options.get(NAMED) is True,
        unlisted=unlisted_notes(record, brought),
        sizes=study_sizes(record, file) if loads else (),
        checkpoint=None if record.federation is None else kept_checkpoint(record.folder, record.federation),
    )


def columns_of(record: StudyRecord) -> tuple[WantedColumn, ...]:
    """Return the columns that a study reads; of a forecast, its target and its table's covariates."""
    if product_of_study(record) != FORECAST:
        return wanted_by(record)
    config = planned_configuration(record.proposal)
    channels = task_for(config).data_use(config).reads[0].columns  # an indicator is called COLUMN=LEVEL
    return tuple(
        WantedColumn(OUTCOMES, name) for name in dict.fromkeys(one.partition("=")[0] for one in channels)
    )


def unlisted_notes(record: StudyRecord, brought: Contribution | None = None) -> tuple[str, ...]:
    """Return `about_unlisted` for the files that are `brought` to a study, or that the site has approved."""
    files, home = brought or own_files(record.folder), consortium_home(record.folder)
    if not files.source.place or record.proposal.task not in BUILT_IN or read_setup(home) is None:
        return ()
    try:
        return tuple(about_unlisted(home, files.source, files.modalities, columns_of(record)))
    except LedgerFedError as error:  # a study is shown also when a codebook or a folder is damaged
        return (
            compose(
                "it is not known whether the study's columns are listed: {}",
                error_wording(error, "tell your IT"),
            ),
        )


def differences_from(
    book: StudyBook, predecessor: str, settings: Mapping[str, str], *, loads: bool = True
) -> tuple[str, ...]:
    """Return how settings in words differ from those of an earlier study, or why that is not known.

    Unless it `loads` their task, both are compared as they are written. It loads no other plug-in.
    """
    try:
        study = summary_named(book.home, predecessor)
        is_known = study.is_root or may_load(book.named(predecessor), settings.get("task"))
        earlier = _words_of(book, study, loads=loads and is_known)
    except LedgerFedError as error:
        earlier = {"unreadable": str(error)}
    if "unreadable" in earlier:
        return (f"not known: {earlier['unreadable']}",)
    return tuple(differences(earlier, settings))


def settings_lines(
    settings: Mapping[str, str], predecessor: str | None, changes: Iterable[str]
) -> Iterator[str]:
    """Yield settings in words, and their `changes` if they have a predecessor."""
    yield from section("Settings", (f"{subject}: {text}" for subject, text in for_people(settings).items()))
    yield from succession_lines(predecessor, changes := [*changes])
    yield from about_added_modalities(settings, changes)


def brief_section(brief: Mapping[str, str]) -> list[str]:
    """Return a study's five lines under their title."""
    return section("In brief", (f"{question}: {answer}" for question, answer in brief.items()))


def succession_lines(predecessor: str | None, changes: Iterable[str]) -> Iterator[str]:
    """Yield how a study differs from its predecessor, if it has one."""
    if predecessor is not None:
        yield from section(f"It succeeds {predecessor}, and", [*changes] or ["has the same settings"])


def about_added_modalities(settings: Mapping[str, str], changes: Iterable[str]) -> Iterator[str]:
    """Yield what secure aggregation does not hide in a successor whose members may differ in modalities."""
    added = [subject_of(change) for change in changes if kind_of(change) == ADDED]
    if settings.get("privacy") == SECURE_SUM and any(key.startswith("modality ") for key in added):
        yield (
            "a modality's sums are only over the members that have it: if one has it, all read its figures, "
            "and if two have it, each reads the other's"
        )


def section(title: str, lines: Iterable[str]) -> list[str]:
    """Return lines under a title; nothing if there is none."""
    indented = [f"  {line}" for line in lines]
    return [f"{title}:", *indented] if indented else []


def _words_of(book: StudyBook, study: StudySummary, *, loads: bool) -> dict[str, str]:
    if not study.is_root:
        return proposed_in_words(book.named(study.name), loads=loads)
    try:
        settings = root_settings(book.home)
        return settings_in_words(settings) if loads else in_words(settings.document())
    except LedgerFedError as error:
        return {"unreadable": str(error)}


def _reply(reply: Reply) -> str:
    said = {Part.ASKED: "has not answered", Part.MEMBER: "approved"}.get(reply.part, str(reply.part))
    said += "" if reply.time is None or reply.part is Part.MISSED else f" at {clock(reply.time)}"
    said += f", with at most {reply.size:,} rows" if reply.size else ""
    said += f", for {reply.fewest} members or more" if reply.fewest else ""
    if reply.exposes:
        said += f"; accepts exposing {', '.join(reply.exposes)}"
    if reply.rules:
        said += f"; proposes the rules {'; '.join(reply.rules)}"
    if reply.votes_to_close:
        said += "; votes to close it"
    return f"{reply.member}: {said}" + (f"; its reason: {reply.reason}" if reply.reason else "")
