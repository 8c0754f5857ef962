"""Drafts, proposes and approves studies by the keywords of their commands, in a terminal or in a program."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, cast

from ledgerfed.data.tables.consistent_read import consistent_read
from ledgerfed.display.notes import decisive
from ledgerfed.display.text import visible
from ledgerfed.errors import ConfigurationError, ConflictError, InvalidValueError, NotFoundError
from ledgerfed.files import require_spared
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.message_plan import MessageSettings
from ledgerfed.membership.modality_tables import as_places
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.settings_file import read_study_settings
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import planned_configuration, require_fit_for_study, settings_of
from ledgerfed.node.runtime.progress import CallbackReporter, NodeEvent, Reporter
from ledgerfed.node.runtime.storage.directory import BLOCK_SECONDS, JOINED, own_signer
from ledgerfed.node.runtime.storage.inputs import node_inputs
from ledgerfed.node.runtime.storage.withdrawal_record import scratch_directory
from ledgerfed.node.runtime.studies.proposals.answering import Contribution, Offer, invited_to, propose_study
from ledgerfed.node.runtime.studies.review.brief import brief_of
from ledgerfed.node.runtime.studies.review.check_hash import data_hash
from ledgerfed.node.runtime.studies.review.disclosing import privacy_lines
from ledgerfed.node.runtime.studies.review.site_view import site_view
from ledgerfed.node.runtime.studies.review.table_check import wanted_by
from ledgerfed.node.runtime.studies.review.wording import settings_in_words
from ledgerfed.node.runtime.task import task_named
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.small_federation import planned_caveats
from ledgerfed.protocol.task import FORECAST, LINKED, STATISTICS
from ledgerfed.sdk.codebook.entries import require_listed
from ledgerfed.sdk.column_keywords import listed_names
from ledgerfed.sdk.data_keywords import (
    Mapped,
    find_data_set,
    further_tables,
    keywords_for_study,
    product_of_study,
    with_data_set,
)
from ledgerfed.sdk.keywords import ApproveKeywords, Place
from ledgerfed.sdk.listed_columns import through_codebooks
from ledgerfed.sdk.own_files import OwnFiles, inherited_files, own_files, validated_model, validation_files
from ledgerfed.sdk.series_keywords import KnownSeries
from ledgerfed.sdk.study_settings import (
    UNWRITTEN,
    Asked,
    Notes,
    column_naming,
    require_only_file,
    write_study_settings,
)
from ledgerfed.sdk.study_view import (
    about_added_modalities,
    brief_section,
    differences_from,
    settings_lines,
    succession_lines,
)
from ledgerfed.sdk.values import client_of, source_of
from ledgerfed.store.study_folders import consortium_home

_SCRATCH: Final = "study.toml"
_OF_A_PLAN: Final = ("analysis", "codebook", "disclosure")


@dataclass(frozen=True, slots=True, kw_only=True)
class Draft:
    """What a proposal says, or would say: its `settings` by subject, and their `differences` from those of
    the `predecessor`.

    `notes` say what was chosen, and what becomes public. `file` has the settings if one was asked for; they
    are empty while it is a template. `in_short` are the lines that `study propose` prints.
    """

    name: str
    settings: Mapping[str, str]
    notes: tuple[str, ...]
    predecessor: str | None = None
    differences: tuple[str, ...] = ()
    file: Path | None = None
    in_short: tuple[str, ...] = ()

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return {
            "name": self.name,
            "settings": dict(self.settings),
            "notes": [*self.notes],
            "predecessor": self.predecessor,
            "differences": [*self.differences],
            "file": None if self.file is None else str(self.file),
        }

    def lines(self) -> Iterator[str]:
        """Yield the same for people."""
        yield from settings_lines(
            self.settings, self.predecessor if self.settings else None, self.differences
        )
        yield from self.notes

    def __str__(self) -> str:
        return "\n".join(map(visible, self.lines()))


@dataclass(frozen=True, slots=True, kw_only=True)
class PreparedProposal:
    """What was `asked` for, as the arguments of `propose_study`."""

    asked: Asked
    offer: Offer
    founder: Founder
    notes: Notes

    @property
    def tell(self) -> Reporter:
        """A reporter for what `describe` does not say."""
        return _besides(self.notes, self.asked.tell)

    def describe(self, settings: Settings) -> Draft:
        """Return what the proposal says with its finished settings."""
        return _described(self.asked, settings, self.notes)


def draft(
    directory: Path, name: str, table: Place, given: Mapping[str, Any], write: Path | None, tell: Reporter
) -> Draft:
    """Return what `propose` would sign, and `write` its settings into a new file; raises as `propose`."""
    if write is not None:
        require_spared(node_inputs(directory), [write])
    asked, _ = _asked(directory, name, table, "a draft", given, tell)
    if write is None:
        founder, notes = _founder(asked)
    elif given["file"] is not None:
        raise ConfigurationError("--write makes the file that --file reads; give one of the two")
    else:
        notes = write_study_settings(asked, write, write)
        try:
            founder = read_study_settings(write, name, asked.members, asked.least)
        except ConfigurationError as error:  # a template is there to be filled in
            return Draft(name=name, settings={}, notes=(*notes, str(error)), file=write)
    require_fit_for_study(founder.decisions, name)
    with scratch_directory(asked.home) as scratch, column_naming(given):
        settings, _ = task_named(founder.task_name).preview(scratch, founder, _besides(notes, tell))
    return replace(_described(asked, settings, notes), file=write)


def prepare_proposal(
    directory: Path,
    name: str,
    table: Place,
    purpose: str,
    given: Mapping[str, Any],
    tell: Reporter,
    *,
    watches: bool,
) -> PreparedProposal:
    """Return a proposal's offer and settings; if it `watches`, the data are hashed before they are read."""
    if not purpose.strip():
        raise InvalidValueError('a study needs a purpose; add --purpose "what it is to find out"')
    asked, offer = _asked(directory, name, table, purpose, given, tell)
    if watches:
        data_hash(source_of(asked.table, asked.given), as_places(asked.given["modalities"]))
    founder, notes = _founder(asked)
    if watches:  # a predecessor or a file of settings may have named more
        data_hash(founder.source, founder.places)
    return PreparedProposal(asked=asked, offer=offer, founder=founder, notes=notes)


@contextmanager
def as_checked(checked: str | None) -> Iterator[None]:
    """Read consistently if there was a check; it has passed, so data that no longer fit are a conflict."""
    if checked is None:
        yield
        return
    try:
        with consistent_read():
            yield
    except (ConfigurationError, InvalidValueError, NotFoundError) as error:
        raise ConflictError(f"this is not what was checked, so nothing was signed: {error}") from error


def propose(
    directory: Path,
    name: str,
    table: Place,
    purpose: str,
    given: Mapping[str, Any],
    tell: Reporter,
    *,
    checked: str | None = None,
) -> Draft:
    """Sign the proposal of a study, and return what it says; with `checked`, call it `as_checked`.

    It raises what `propose_study` and `ledgerfed.init` raise; nothing is signed then.
    """
    prepared = prepare_proposal(directory, name, table, purpose, given, tell, watches=checked is not None)
    home = prepared.asked.home
    with column_naming(given):
        record = propose_study(home, prepared.offer, prepared.founder, prepared.tell, checked)
    made = prepared.describe(settings_of(record.proposal))
    site = site_view(home, record.name, None, tell)
    in_short = *brief_section(brief_of(record, at_home=True)), *made.in_short, *site.brief_lines()
    return replace(made, name=record.name, notes=(*made.notes, *site.lines()), in_short=in_short)


def contribution_of(
    directory: Path, name: str, table: Place, given: ApproveKeywords, mapped: Mapped = None
) -> Contribution:
    """Return what a site brings to a study; what it has brought before stays, unless it is named anew.

    A modality that is named without a place is dropped. If the site names no table for a successor, it
    brings the files that it has brought to a predecessor. A data set's columns are `mapped` as given, or else
    by its codebook.

    Raises:
        LedgerFedError: there is no such study, or a keyword is malformed.
    """
    book = StudyBook(directory)
    record = book.named(name)
    product = product_of_study(record)
    named = given["modalities"] or {}
    dropped = {modality for modality, place in named.items() if place in ("", None)}
    if dropped:
        given = {**given, "modalities": {one: place for one, place in named.items() if one not in dropped}}
    if (data := find_data_set(book.home, table, mapped, given)) is not None:
        config = planned_configuration(record.proposal)
        wanted = wanted_by(record, given["task"])
        model = validated_model(book.home, record.name)
        basis = config.risk if model is None else model.basis
        known = basis.modalities if basis else None
        if record.proposal.task in (STATISTICS, LINKED) and model is None:
            known = ()
        if product == LINKED and (codebook := data.codebook()) is not None:  # its ids leave, blinded
            require_listed(data.name, filter(None, [codebook.id_entry()]))
        table, keywords = keywords_for_study(
            data,
            given,
            mapped,
            wanted=wanted,
            modalities=further_tables(data, table, given, known),
            series=KnownSeries.of(record) if product == FORECAST else None,
        )
        given = cast("ApproveKeywords", keywords)
    before = own_files(record.folder)
    changes = source_of(table, given), as_places(given["modalities"]), client_of(given)
    files = before.changed(*changes)
    if data is None and before == OwnFiles() and validated_model(book.home, record.name) is not None:
        files = validation_files(inherited_files(book.home, record.name), *changes)
    if files.without_consent() == OwnFiles(modalities=files.modalities):
        earlier = inherited_files(book.home, name)
        files = replace(
            earlier,
            modalities={**earlier.modalities, **files.modalities},
            client=earlier.client.changed(files.client),
        )
    if absent := sorted(dropped - files.modalities.keys()):
        brought = ", ".join(files.modalities) or "none"
        raise NotFoundError(f"you have brought no modality {absent[0]!r} to drop, but {brought}")
    kept = {modality: place for modality, place in files.modalities.items() if modality not in dropped}
    files = replace(files, modalities=kept)
    names_more = table or files != before or given["family"] or given["other_size"]
    if files != before:
        source = through_codebooks(book.home, files.source, files.modalities, is_series=product == FORECAST)
        files = replace(files, source=source)
    has_approved = record.stance_of(own_signer(book.home).address) is Stance.APPROVE
    changes_terms = has_approved and (given["least"] is not None or bool(given["expose"]))
    has_named_task = (record.folder / JOINED).exists()
    return Contribution(
        source=files.source,
        modalities=files.modalities,
        client=files.client,
        family=given["family"] or files.family,
        other_size=given["other_size"],
        task=given["task"] or (record.proposal.task if has_named_task else None),
        least=given["least"],
        expose=listed_names(given["expose"]),
        keeps_rows=changes_terms and not names_more and given["rules"] is None,
        rules=given["rules"],
    )


def _asked(
    directory: Path, name: str, table: Place, purpose: str, given: Mapping[str, Any], tell: Reporter
) -> tuple[Asked, Offer]:
    """Check the offer before any file is read."""
    home, (table, given) = consortium_home(directory), with_data_set(directory, table, given)
    offer = Offer(
        name=name,
        purpose=purpose,
        invited=listed_names(given["invite"]),
        least=given["least"],
        days=given["days"],
        predecessor=given["predecessor"],
    )
    invited, least = invited_to(home, offer)
    asked = Asked(
        home=home, name=name, members=len(invited), least=least, table=table, given=given, tell=tell
    )
    return asked, offer


def _founder(asked: Asked) -> tuple[Founder, Notes]:
    if (file := asked.given["file"]) is not None:
        require_only_file(asked.table, asked.given)
        founder = read_study_settings(Path(file), asked.name, asked.members, asked.least)
        source = through_codebooks(
            asked.home, founder.source, founder.places, is_series=founder.product == FORECAST
        )
        return replace(founder, source=source), Notes()
    with TemporaryDirectory() as scratch:
        path = Path(scratch, _SCRATCH)
        notes = write_study_settings(asked, path, UNWRITTEN)
        try:
            return read_study_settings(path, asked.name, asked.members, asked.least), notes
        except ConfigurationError as error:
            why = str(error).removeprefix(f"{path}: ")
            raise ConfigurationError(
                f"{why}; --write FILE writes the settings for you to complete"
            ) from error


def _besides(notes: Notes, tell: Reporter) -> Reporter:
    """Return a reporter that passes on what neither the notes nor the settings in words will say."""

    def hear(event: NodeEvent) -> None:
        if event.name not in _OF_A_PLAN and not event.detail.endswith(tuple(notes)):
            tell(event.name, event.detail, **event.fields)

    return CallbackReporter(hear)


def _described(asked: Asked, settings: Settings, notes: Notes) -> Draft:
    task, words, predecessor = (
        task_named(settings.task_name()),
        settings_in_words(settings),
        asked.given["predecessor"],
    )
    if settings.privacy is not None:
        mode = f"secure aggregation hides the updates: members learn only sums. --privacy {OPEN} changes that"
    elif task.usual_privacy() is None:
        mode = (
            f"updates are {OPEN}, as this task has no secure aggregation: the study's members read each one"
        )
    else:
        mode = f"updates are {OPEN}, as you have asked: the study's members read each one"
    modes: tuple[str, ...] = (mode,)
    if isinstance(settings, MessageSettings):
        modes = privacy_lines(settings.configuration(settings.members, BLOCK_SECONDS), is_proposer=True)
    caveats = planned_caveats(
        asked.least,
        has_noise=settings.privacy is not None and bool(settings.privacy.epsilon),
        is_open=settings.privacy is None,
    )
    public = decisive(
        "all members of the consortium see the settings, also those who decline or are not invited. Of "
        f"your data they contain {task.from_proposers_data(settings)}"
    )
    changes = () if predecessor is None else differences_from(StudyBook(asked.home), predecessor, words)
    return Draft(
        name=asked.name,
        settings=words,
        notes=(
            *notes,
            *(decisive(f"with {asked.least} members, {line}") for line in caveats),
            *modes,
            public,
        ),
        predecessor=predecessor,
        differences=changes,
        in_short=(
            *succession_lines(predecessor, changes),
            *notes.of_table,
            *(() if isinstance(settings, MessageSettings) else modes),  # the brief has the roles
            *about_added_modalities(words, changes),
            public,
        ),
    )
