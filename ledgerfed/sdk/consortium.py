"""A site's consortium and its studies in Python: what `ledgerfed study` does. `ledgerfed` exports them.

Nothing here prints or asks, and none of it needs a running node; the node tells the others when it runs.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Self, Unpack

from ledgerfed.data.tables.consistent_read import consistent_read
from ledgerfed.errors import ConflictError, LedgerFedError, NotFoundError, WaitTimeoutError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.wanted_columns import ColumnCount, WantedColumn
from ledgerfed.node.runtime.progress import CallbackReporter, NodeEvent, Reporter
from ledgerfed.node.runtime.storage.backlog import read_backlog
from ledgerfed.node.runtime.storage.default_paths import DEFAULT_NODE
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.choosing import named_directory
from ledgerfed.node.runtime.studies.condition import StudyState
from ledgerfed.node.runtime.studies.overview import (
    Part,
    StudySummary,
    node_runs,
    study_overview,
    summary_named,
)
from ledgerfed.node.runtime.studies.proposals.answering import (
    answer_study,
    approve_study,
    hurry_study,
    invite_to_study,
    require_approvable,
)
from ledgerfed.node.runtime.studies.review.table_check import wanted_by
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.task import RISK
from ledgerfed.sdk.data_keywords import Mapped, find_data_set, product_of_study, with_data_set, with_times
from ledgerfed.sdk.datasets import SiteData, id_readers
from ledgerfed.sdk.keywords import ApproveKeywords, OfPropose, Place
from ledgerfed.sdk.listed_columns import through_codebooks
from ledgerfed.sdk.members import open_study
from ledgerfed.sdk.review import Review, count_columns, review_approval, review_proposal
from ledgerfed.sdk.signature import with_keywords
from ledgerfed.sdk.studies import Draft, as_checked, contribution_of, draft, propose
from ledgerfed.sdk.study_view import StudyView, study_view, unlisted_notes
from ledgerfed.sdk.validation_keywords import ValidationKeywords
from ledgerfed.sdk.values import file_errors, source_of
from ledgerfed.store.site_record import acting, check_record, note
from ledgerfed.store.study_folders import consortium_home

if TYPE_CHECKING:
    from ledgerfed.node.runtime.studies.ending.closing import Closing
    from ledgerfed.tasks.site_withdrawal import SiteWithdrawal

POLL_SECONDS: Final = 0.5
OnEvent = Callable[[NodeEvent], None]


class UnknownStudyError(NotFoundError, KeyError):
    """`Consortium.studies` has no such name."""

    __str__ = NotFoundError.__str__


class ConsortiumStudy:
    """One study at this site. Any other attribute, such as `results` or `predict`, is that of `open()`."""

    def __init__(self, directory: Path, name: str, tell: Reporter) -> None:
        self._directory, self.name, self._tell = directory, name, tell

    def __repr__(self) -> str:
        study = self.status
        return f"<ConsortiumStudy {self.name!r}: {study.state}; {study.detail!r}>"

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_"):
            raise AttributeError(name)
        return getattr(self.open(), name)

    @property
    def status(self) -> StudySummary:
        """How the study stands now: its row of `ledgerfed study list --json`."""
        return summary_named(self._directory, self.name)

    def open(self, *, exact: bool = False) -> Any:
        """Open the study's results at this site.

        Parameters
        ----------
        exact : bool, default False
            Whether statistics and validations have exact figures; the node records that.

        Returns
        -------
        Member, RiskMember, NetworkMember, StatisticsMember or LinkedMember
            What `ledgerfed.open` gives for the study's task.

        Raises
        ------
        NotFoundError
            The study has not run here.
        """
        home = named_directory(self._directory, self.name)
        return open_study(home, exact=exact)

    @with_keywords
    def show(self, data: Place = "", *, mapped: Mapped = None, **given: Unpack[ApproveKeywords]) -> StudyView:
        """Return the study's settings, and what would leave this site.

        Parameters
        ----------
        data : str or path, optional
            Your table, as for `approve`; with it, the result also says in which studies its patients already
            are.
        mapped : list of MappedColumn, optional
            With a data set's name as the table: which of its columns stand for the study's, in place of its
            codebook's choice.

        Returns
        -------
        StudyView
            Text for `print`; its `document()` has the same as values.
        """
        with file_errors():
            brought = contribution_of(self._directory, self.name, data, given, mapped) if data else None
            return study_view(self._directory, self.name, self._tell, brought=brought, task=given["task"])

    @with_keywords
    def review(self, data: Place = "", *, mapped: Mapped = None, **given: Unpack[ApproveKeywords]) -> Review:
        """Check how this site's data fit the study, and sign nothing.

        Parameters
        ----------
        data : str or path, optional
            Your table, as for `approve`.
        mapped : list of MappedColumn, optional
            With a data set's name as the table: which of its columns stand for the study's, in place of its
            codebook's choice.

        Returns
        -------
        Review
            Any `problem`, the study in `brief`, this site's counts in `columns`, and the hash `checked` for
            `approve`.
        """
        return review_approval(self._directory, self.name, data, given, mapped, self._tell)

    @with_keywords
    def approve(
        self,
        data: Place = "",
        *,
        mapped: Mapped = None,
        ethics: str = "",
        checked: str | None = None,
        **given: Unpack[ApproveKeywords],
    ) -> StudySummary:
        """Take part with these files; a later call, also after the start, corrects where they are.

        Parameters
        ----------
        data : str or path, optional
            Your table, as a file, a database URL or the name of a data set, whose codebook then maps its
            columns.
        mapped : list of MappedColumn, optional
            Which of the data set's columns stand for the study's, in place of its codebook's choice. The data
            set remembers them.
        ethics : str, optional
            A reference to the ethics approval, for the site's record.
        checked : str, optional
            The hash `checked` of a review; the call then takes only the rows and the mapping that were
            reviewed.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.

        Raises
        ------
        ConflictError
            The study takes no approval, the site's policy is against it, or the data have changed since they
            were `checked`.
        LedgerFedError
            The files do not fit; nothing is signed.
        """
        reading = nullcontext() if checked is None else consistent_read()
        with file_errors(), acting(ethics=ethics, checked=checked), reading:
            require_approvable(self._directory, self.name)
            with as_checked(checked):
                brought = contribution_of(self._directory, self.name, data, given, mapped)
            record = approve_study(self._directory, self.name, brought, self._tell, checked)
            for line in unlisted_notes(record, brought):
                self._tell("note", line)
            if mapped:
                SiteData.all(self._directory)[str(data)].remember(mapped, self.wanted())
        return self.status

    @with_keywords
    def validate(
        self,
        data: Place = "",
        *,
        mapped: Mapped = None,
        ethics: str = "",
        checked: str | None = None,
        **given: Unpack[ValidationKeywords],
    ) -> Self:
        """Propose the validation of this risk study's certified model, as a new study.

        The proposal shows the model to all members of the consortium.

        Parameters
        ----------
        data : str or path, optional
            Your table, as for `approve`; by default the one that the site has trained with.
        mapped : list of MappedColumn, optional
            With a data set's name as the table: which of its columns stand for the study's, in place of its
            codebook's choice.
        ethics : str, optional
            A reference to the ethics approval, for the site's record.
        checked : str, optional
            The hash `checked` of a review; the call then takes only the rows and the mapping that were
            reviewed.

        Returns
        -------
        ConsortiumStudy
            The new study.

        Raises
        ------
        ConflictError
            No fit has ended yet, the name is taken, or the site's policy is against it.
        LedgerFedError
            A keyword or the files are wrong; nothing is signed.
        """
        from ledgerfed.sdk.validation_proposal import validation_proposal

        site = Consortium(
            self._directory, on_event=lambda event: self._tell(event.name, event.detail, **event.fields)
        )
        with file_errors(), validation_proposal(self._directory, self.name, data, mapped, given) as made:
            study = site.propose(
                made.name, made.table, purpose=made.purpose, ethics=ethics, checked=checked, **made.keywords
            )
            if mapped:
                site.datasets[str(data)].remember(mapped, study.wanted())
        return type(self)(self._directory, study.name, self._tell)

    @with_keywords
    def review_validation(
        self, data: Place = "", *, mapped: Mapped = None, **given: Unpack[ValidationKeywords]
    ) -> Review:
        """Check how this site's data fit the validation that `validate` would propose, and sign nothing.

        Parameters
        ----------
        data : str or path, optional
            Your table, as for `validate`.
        mapped : list of MappedColumn, optional
            With a data set's name as the table: which of its columns stand for the study's, in place of its
            codebook's choice.

        Returns
        -------
        Review
            Any `problem`, the study in `brief`, this site's counts in `columns`, and the hash `checked` for
            `validate`.
        """
        from ledgerfed.sdk.validation_proposal import validation_proposal

        events: list[NodeEvent] = []
        site = Consortium(self._directory, on_event=events.append)
        try:
            with file_errors(), validation_proposal(self._directory, self.name, data, mapped, given) as made:
                review = site.review(made.name, made.table, purpose=made.purpose, **made.keywords)
        except LedgerFedError as error:
            return Review(problem=str(error))
        of_table = (event.detail for event in events if event.name == "table")
        return replace(review, notes=(*of_table, *review.notes))

    def wanted(self) -> tuple[WantedColumn, ...]:
        """Return the columns that the study reads, to which a data set's can be mapped.

        Returns
        -------
        tuple of WantedColumn
            Each with its `table` and `name`.
        """
        return wanted_by(StudyBook(self._directory).named(self.name))

    def counts(self, data: str, mapped: Mapped = None) -> tuple[ColumnCount, ...]:
        """Return how many values of each wanted column a data set lacks, or has outside the codebook.

        Parameters
        ----------
        data : str
            The name of one of the site's data sets.
        mapped : list of MappedColumn, optional
            Which of its columns stand for the study's, in place of its codebook's choice.

        Returns
        -------
        tuple of ColumnCount
            The counts of each column.
        """
        record = StudyBook(self._directory).named(self.name)
        with file_errors():
            data_set = SiteData.all(self._directory)[data]
            named = data_set.keywords(data_set.mapper().map_columns(self.wanted(), mapped), None)
            home, places = data_set.home, named.get("modalities", {})
            source = through_codebooks(home, source_of(named["data"], named), places, named=data_set)
            return count_columns(home, record, source, places) if self.wanted() else ()

    def remove(self, member: str) -> StudySummary:
        """Vote that the study goes on without a member.

        Parameters
        ----------
        member : str
            That member's name.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.

        Raises
        ------
        ConflictError
            Too few members would be left, or a plan would halt.
        """
        from ledgerfed.node.runtime.members.governance import remove_member

        with file_errors():
            remove_member(named_directory(self._directory, self.name), member)
            note(self._directory, f"vote to remove {member}", self.name)
        return self.status

    def decline(self, reason: str = "", *, expose: str | None = None) -> StudySummary:
        """Take no part in the study; a member of a study that has started leaves it.

        Parameters
        ----------
        reason : str, optional
            Why; all members can read it.
        expose : str, optional
            This site's own name, to allow that the difference from an earlier study shows its figures.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.
        """
        with file_errors():
            answer_study(self._directory, self.name, Stance.DECLINE, reason, [*filter(None, [expose])])
        return self.status

    def leave(self, reason: str = "") -> StudySummary:
        """Leave the study for good; what this site has sent stays in its results.

        Parameters
        ----------
        reason : str, optional
            Why; all members can read it.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.
        """
        return self.decline(reason)

    def start(self) -> StudySummary:
        """Start a study that this site has approved, with those who have approved it so far.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.

        Raises
        ------
        ConflictError
            They are too few.
        """
        with file_errors():
            hurry_study(self._directory, self.name)
        return self.status

    def go_on(self, *without: str, expose: Sequence[str] = ()) -> StudySummary:
        """Agree that a waiting study goes on `without` these members; it does once all the others have.

        It signs this site's consent to so few members. Before the start, the site then waits for no further
        answers; before the first sum, it votes to remove them.

        Parameters
        ----------
        *without : str
            The names of the members for which the study waits.
        expose : list of str, optional
            Accept, on the record, that the difference from an earlier study shows these members' figures.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.

        Raises
        ------
        ConflictError
            The study does not wait for just these members, or the site's policy is against it.
        """
        from ledgerfed.node.runtime.studies.going_on import require_offered, stop_waiting

        with file_errors():
            record = StudyBook(self._directory).named(self.name)
            smaller = require_offered(self.status, record, without)
            if smaller.needs_consent or expose:
                least = len(smaller.members) if smaller.needs_consent else None
                self.approve(least=least, expose=[*expose])
            stop_waiting(record, smaller)
        return self.status

    def accept_terms(self, change: str) -> StudySummary:
        """Accept a change of the study that discloses more than this site has agreed to.

        Parameters
        ----------
        change : str
            The change's id.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.

        Raises
        ------
        NotFoundError
            No change with that id waits.
        """
        from ledgerfed.membership.consent import TermsFile

        with file_errors():
            offer = TermsFile(self.status.folder).accept(change)
            note(self._directory, "accept the terms of", self.name, what="; ".join(offer.changes))
        return self.status

    def invite(self, *members: str) -> StudySummary:
        """Let further members answer a proposal; they take part if every approver has invited them.

        Parameters
        ----------
        *members : str
            Their names.

        Returns
        -------
        StudySummary
            The study's `status` afterwards.
        """
        with file_errors():
            invite_to_study(self._directory, self.name, members)
        return self.status

    def without_evidence(self) -> tuple[str, ...]:
        """Return the other members that are not known to have all evidence; look before you erase yours.

        This site's running node asks them now. If it does not run, all are named.

        Returns
        -------
        tuple of str
            Their names.
        """
        from ledgerfed.membership.studies.book import StudyBook
        from ledgerfed.node.runtime.studies.ending.evidence_holders import members_without_evidence

        with file_errors():
            return members_without_evidence(StudyBook(self._directory).named(self.name).folder)

    def close(
        self, reason: str = "", *, erase: bool = False, output: Place | None = None, rpc: str | None = None
    ) -> Closing:
        """Vote to close the study; once it is closed here, write its final audit bundle.

        Parameters
        ----------
        reason : str, optional
            Why the study ends.
        erase : bool, default False
            Keep only the signed documents afterwards. First a warning is logged that names the members
            `without_evidence`.
        output : str or path, optional
            A file to which the bundle is copied.
        rpc : str, optional
            The chain's JSON-RPC URL, in place of the one that the node knows.

        Returns
        -------
        Closing
            The study's `state`, the `bundle`, what was `erased`, and the members `without_evidence`.

        Raises
        ------
        ConflictError
            The study cannot be erased or copied yet; the message says whether the vote is signed.
        VerificationError
            The final bundle does not verify; it is kept, and nothing is erased.
        """
        from ledgerfed.node.runtime.studies.ending.closing import close_study

        copy = None if output is None else Path(output)
        with file_errors():
            return close_study(self._directory, self.name, reason=reason, erase=erase, output=copy, rpc=rpc)

    def wait(self, rounds: int | None = None, *, timeout: float | None = None) -> StudySummary:
        """Wait until the study is finished, or so many `rounds` are certified, and this site has the results.

        Parameters
        ----------
        rounds : int, optional
            Wait only until so many rounds are certified. A forecast never finishes, so it needs this.
        timeout : float, optional
            The most seconds to wait; by default there is no limit.

        Returns
        -------
        StudySummary
            The study's `status` then.

        Raises
        ------
        ConflictError
            The study has ended before that, or goes on without this site.
        WaitTimeoutError
            `timeout` seconds have passed.
        """
        began = time.monotonic()
        while True:
            study = self.status
            said = f"{self.name!r} is {study.state}: {study.detail}"
            has_rounds = rounds is not None and (study.last_round or 0) >= rounds
            if study.state == StudyState.FINISHED or has_rounds:
                backlog = read_backlog(study.folder)
                if backlog is None or (rounds is not None and backlog.recorded >= rounds):
                    return study
                said += f". {backlog.fact}"
            if study.has_ended or study.part not in (Part.ASKED, Part.APPROVED, Part.MEMBER):
                raise ConflictError(said)
            if timeout is not None and time.monotonic() - began >= timeout:
                raise WaitTimeoutError(f"after {timeout:g} s, {said}")
            time.sleep(POLL_SECONDS)


class Consortium:
    """A site's view of its consortium, with which it proposes and answers studies, as `ledgerfed study` does.

    `ledgerfed.consortium` is this class. No call needs a running node; the node tells the others what the
    site has signed when it runs.

    Parameters
    ----------
    directory : str or path, default "ledgerfed-node"
        Your node's directory.
    on_event : callable, optional
        Gets the notes that the commands would print, each as a `NodeEvent`.

    Examples
    --------
    Two sites found a consortium, each in a thread, and the founder proposes a study:

    >>> import ledgerfed as lf, queue, threading
    >>> from concurrent.futures import ThreadPoolExecutor
    >>> notes = lf.init(consortium=True, members=2)
    >>> keys, started, stop = queue.SimpleQueue(), threading.Event(), threading.Event()
    >>> def note(event):
    ...     if event.name == "key":
    ...         keys.put(event.fields["key"])
    ...     if event.name == "started":
    ...         started.set()
    >>> pool = ThreadPoolExecutor()
    >>> founder = pool.submit(lf.up, stop=stop)
    >>> partner = pool.submit(lf.join, lf.invite("south"), directory="south", stop=stop, on_event=note)
    >>> lf.approve("south", keys.get(timeout=60))
    >>> started.wait(timeout=60)
    True
    >>> stop.set()
    >>> pool.shutdown()
    >>> outcomes, modalities = lf.load_liver(event_log=True)
    >>> outcomes.merge(modalities["patients"]).drop(columns=["ds", "clinic"]).to_csv("liver.csv", index=False)
    >>> open_updates = {"privacy": "open", "publish_units": True}
    >>> site = lf.consortium("ledgerfed-node")
    >>> study = site.propose("liver", "liver.csv", task="risk", purpose="Who is at risk?", **open_updates)
    >>> list(site.studies)
    ['liver']
    """

    def __init__(self, directory: Place = DEFAULT_NODE, *, on_event: OnEvent | None = None) -> None:
        self.directory = consortium_home(Path(directory))
        self.name = require_founded(self.directory).config.name
        self._tell = CallbackReporter(on_event or (lambda _: None))

    def __repr__(self) -> str:
        return f"<Consortium {self.name!r} in {self.directory}: studies {[*self.studies]}>"

    @property
    def members(self) -> tuple[str, ...]:
        """The names of the present members."""
        return tuple(require_founded(self.directory).places)

    @property
    def node_runs(self) -> bool:
        """Whether this site's node runs, and so tells the others what the site signs."""
        return node_runs(self.directory)

    @property
    def studies(self) -> dict[str, ConsortiumStudy]:
        """The studies that this site knows now, by name and oldest first, the root study included."""
        return _Studies({one.name: self._study(one.name) for one in study_overview(self.directory)})

    @property
    def datasets(self) -> dict[str, SiteData]:
        """The data sets that the site's `site.toml` declares, by name."""
        return SiteData.all(self.directory)

    @with_keywords
    def draft(
        self,
        name: str,
        table: Place = "",
        *,
        write: Place | None = None,
        mapped: Mapped = None,
        **given: OfPropose,
    ) -> Draft:
        """Return what `propose` would sign, and sign nothing.

        Parameters
        ----------
        name : str
            The study's name.
        table : str or path, optional
            Your table, as a file, a database URL or the name of one of the `datasets`.
        write : str or path, optional
            A new file for the settings, which you can edit and give to `propose` as `file`.
        mapped : list of MappedColumn, optional
            With a data set's name as the table: which of its columns stand for the study's, in place of its
            codebook's choice.

        Returns
        -------
        Draft
            The `settings`, the `notes` on what was chosen, and the `differences` from a `predecessor`.
        """
        with file_errors():
            table, named = with_data_set(self.directory, table, given, mapped)
            return draft(
                self.directory, name, table, named, None if write is None else Path(write), self._tell
            )

    @with_keywords
    def review(
        self, name: str, table: Place = "", *, purpose: str, mapped: Mapped = None, **given: OfPropose
    ) -> Review:
        """Check how this site's data fit a study that it would propose, and sign nothing.

        Parameters
        ----------
        name : str
            The study's name.
        table : str or path, optional
            Your table, as a file, a database URL or the name of one of the `datasets`.
        purpose : str
            What the study is to find out.
        mapped : list of MappedColumn, optional
            With a data set's name as the table: which of its columns stand for the study's, in place of its
            codebook's choice.

        Returns
        -------
        Review
            Any `problem`, the study in `brief`, this site's counts in `columns`, and the hash `checked` for
            `propose`.
        """
        return review_proposal(
            self.directory, name, table, purpose=purpose, given=given, mapped=mapped, tell=self._tell
        )

    @with_keywords
    def propose(
        self,
        name: str,
        table: Place = "",
        *,
        purpose: str,
        mapped: Mapped = None,
        ethics: str = "",
        checked: str | None = None,
        **given: OfPropose,
    ) -> ConsortiumStudy:
        """Propose a study, and approve it with this site's files.

        All members see the settings. The study starts with at `least` so many of those whom you `invite`,
        once all have answered or after so many `days`. The keywords after `days` are the tasks' settings, as
        for `init`.

        Parameters
        ----------
        name : str
            The study's name, which no other study of the consortium has.
        table : str or path, optional
            Your table, as a file, a database URL or the name of one of the `datasets`.
        purpose : str
            What the study is to find out; the others read it before they answer.
        mapped : list of MappedColumn, optional
            With a data set's name as the table: which of its columns stand for the study's, in place of its
            codebook's choice.
        ethics : str, optional
            A reference to the ethics approval, for the site's record.
        checked : str, optional
            The hash `checked` of a review; the call then takes only the rows and the mapping that were
            reviewed.

        Returns
        -------
        ConsortiumStudy
            The new study.

        Raises
        ------
        ConflictError
            The name is taken, or the site's policy is against it.
        LedgerFedError
            A keyword, the settings or the files are wrong; nothing is signed.
        """
        with file_errors(), acting(ethics=ethics, checked=checked), as_checked(checked):
            place, named = with_data_set(self.directory, table, given, mapped)
            made = propose(self.directory, name, place, purpose, named, self._tell, checked=checked)
            if (data := find_data_set(self.directory, table, mapped, given)) is not None:
                is_risk = product_of_study(StudyBook(self.directory).named(made.name)) == RISK
                chosen = with_times(data, None, mapped, given)[0] if is_risk else mapped
                if chosen:
                    data.remember(chosen, self._study(made.name).wanted())
        for line in made.notes:
            self._tell("note", line)
        return self._study(made.name)

    def withdraw(self, *ids: str | int, wait: float | None = None) -> SiteWithdrawal:
        """Withdraw patients from all of this site's studies for good, as `ledgerfed withdraw` does.

        Parameters
        ----------
        *ids : str or int
            The patients' ids.
        wait : float, optional
            The most seconds to wait for the first models without them; by default 300.

        Returns
        -------
        SiteWithdrawal
            What became of the patients in each study.

        Raises
        ------
        NotFoundError
            No study or data set has an id.
        """
        from ledgerfed.tasks.site_withdrawal import withdraw_everywhere
        from ledgerfed.tasks.withdrawal import WAIT_SECONDS

        seconds = WAIT_SECONDS if wait is None else wait
        with file_errors():
            return withdraw_everywhere(
                self.directory, ids, wait=seconds, tell=self._tell, data_sets=id_readers
            )

    def check_record(self, head: str | None = None) -> dict[str, Any]:
        """Check the hash chain of the site's record of what it has signed and done.

        Parameters
        ----------
        head : str, optional
            The `head` of an earlier check; a record that was hashed anew since then is not intact either.

        Returns
        -------
        dict
            Whether the record is `intact`, its `breaks`, and its `head` to keep elsewhere.
        """
        return check_record(self.directory, head).document()

    def _study(self, name: str) -> ConsortiumStudy:
        return ConsortiumStudy(self.directory, name, self._tell)


class _Studies(dict[str, ConsortiumStudy]):
    def __missing__(self, name: str) -> ConsortiumStudy:
        raise UnknownStudyError(
            f"there is no study {name!r:.80}; this site knows {', '.join(self) or 'none yet'}"
        )
