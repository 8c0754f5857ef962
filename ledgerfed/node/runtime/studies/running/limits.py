"""Says at each step of a running study whether the site's limits let it have more data.

Rules:
- the limits are the site's policy as it is now. `membership.studies.departures` keeps the signed ones;
- a study that breaks one gets no updates and no scores, and gets them again once it breaks none. The site
  stays a member, since only its operator can leave. A damaged policy counts as broken;
- before its first sum, a study also waits until every site that it would expose is provided for
  (`runtime.studies.review.exposure`), and until the site knows what `min_cell` means now. It gets nothing
  while its task would use a patient who has withdrawn;
- patients are recorded when the node starts, and when a table has changed. Without studies and without a
  policy, only statistics record them, once, since their table cannot tell later whom their sums have.
"""

from __future__ import annotations

import os
import time
from collections.abc import Iterator
from decimal import Decimal
from typing import Final

from ledgerfed.errors import ConfigurationError, LedgerFedError
from ledgerfed.membership.data_use import Patients
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.membership.studies.policy import Policy, policy_path, read_policy
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.node.runtime.storage.patient_record import (
    read_patients,
    record_path,
    record_paths,
    record_patients,
)
from ledgerfed.node.runtime.studies.proposals.roles import is_proposer
from ledgerfed.node.runtime.studies.review import min_cell
from ledgerfed.node.runtime.studies.review.exposure import Exposure, Exposures
from ledgerfed.node.runtime.studies.review.overlap import overlap_of, site_studies
from ledgerfed.node.runtime.studies.review.site_view import withdrawn_among
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.task import CONSORTIUM, STATISTICS
from ledgerfed.store.study_folders import STUDIES, is_study

SETTLED_SECONDS: Final = 1.0
"""A table counts as written when it has stayed as it is for so long; a risk model waits longer."""
SERVER_SECONDS: Final = 600.0
"""A database on a server does not say when it has changed."""
RETRY_SECONDS: Final = 30.0


class SiteLimits:
    """The limits of the member with this `address`, for the study whose files the `site` names."""

    def __init__(self, site: Site, config: FederationConfig, address: bytes) -> None:
        self._site, self._address, self._book = site, address, StudyBook(site.home)
        self._home, self._policy_path = self._book.home, policy_path(site.home)
        self._policy: tuple[object, Policy] = None, Policy()
        self._is_study, self._is_plug_in = is_study(site.home), config.plug_in is not None
        self._is_proposer = config.message_plan is not None and is_proposer(site.home)
        self._is_changing = False
        self._stamps: object = None
        self._due = 0.0
        self._count: int | None = None
        self._patients: Patients | None = None
        self._failure: str | None = None
        self._epsilon: tuple[object, Decimal | None] = None, None
        self._exposures = Exposures(self._home)
        self._found: tuple[object, list[Exposure]] = None, []
        self._gone: tuple[object, list[str]] = None, []
        if self._is_watched(config) or config.task_name == STATISTICS:  # before a task fixes its rows
            self._record(config, self._study())

    def __call__(self, config: FederationConfig, members: tuple[bytes, ...], has_begun: bool) -> str | None:
        """Return why the study with these rules and members gets no data now; None if it does.

        It `has_begun` once a round is certified.
        """
        if not self._is_watched(config):
            return None
        try:
            record = self._study()
            self._record(config, record)
            objections = [*self._objections(config, members, record)]
            others = [*self._withdrawn(), *map(str, () if has_begun else self._exposed(record, members))]
            if not objections and not has_begun and self._awaits_notice(config):
                return min_cell.HELD
        except LedgerFedError as error:
            return f"this site sends nothing until its limits can be checked: {error}"
        if not objections:
            return f"this site sends nothing, since {'; and '.join(others)}" if others else None
        return (
            f"this site sends nothing, since the study breaks its limits: {'; '.join(objections)}. Leave the "
            f"study, or change {self._policy_path}"
        )

    def _is_watched(self, config: FederationConfig) -> bool:
        has_limits = (self._home / STUDIES).exists() or os.path.lexists(self._policy_path)
        if self._is_plug_in and not has_limits:
            from ledgerfed.node.runtime.storage.withdrawal_record import FILE

            has_limits = (self._home / FILE).exists()
        return has_limits and config.task_name != CONSORTIUM

    def _outline(self, config: FederationConfig) -> Outline:
        return Outline.of(config, is_proposer=self._is_proposer)

    def _study(self) -> StudyRecord | None:
        return self._book.record_in(self._site.home) if self._is_study else None

    def _objections(
        self, config: FederationConfig, members: tuple[bytes, ...], record: StudyRecord | None
    ) -> Iterator[str]:
        policy, outline = self._read_policy(), self._outline(config)
        present = len({*members} - {VACANT, *(record.leavers if record else ())})
        yield from policy.objections(outline, present)
        has_budget = policy.max_epsilon is not None and outline.epsilon is not None
        if self._failure is not None and (has_budget or (policy.min_patients and self._count is None)):
            raise ConfigurationError(self._failure)
        yield from policy.own_objections(self._count, self._joint(outline, record) if has_budget else None)

    def _awaits_notice(self, config: FederationConfig) -> bool:
        if Outline.of(config).round_to is None or min_cell.is_accepted(self._home):
            return False
        return min_cell.is_awaited(self._home, self._read_policy(), site_studies(self._home, self._address))

    def _exposed(self, record: StudyRecord | None, members: tuple[bytes, ...]) -> list[Exposure]:
        if record is not None and (seen := (record, members, self._exposures.stamp())) != self._found[0]:
            self._found = seen, self._exposures.among(record, members)
        return self._found[1]

    def _withdrawn(self) -> list[str]:
        """Return why a plug-in must not use the present files; built-in tasks leave the withdrawn out."""
        from ledgerfed.node.runtime.storage.withdrawal_record import FILE

        stamp = file_stamp(self._home / FILE)
        if not self._is_plug_in or stamp is None or self._patients is None:
            return []
        if self._is_changing or self._failure is not None:
            return ["its table has yet to be searched for withdrawn patients"]
        if (stamp, self._patients) != self._gone[0]:
            self._gone = (stamp, self._patients), [*withdrawn_among(self._home, self._patients)]
        return self._gone[1]

    def _read_policy(self) -> Policy:
        stamp = os.path.lexists(self._policy_path), file_stamp(self._policy_path)
        if stamp != self._policy[0]:
            self._policy = None, Policy()  # a damaged file is read again, whatever its stamp becomes
            self._policy = stamp, read_policy(self._home)
        return self._policy[1]

    def _joint(self, outline: Outline, record: StudyRecord | None) -> Decimal | None:
        """Return the total epsilon of the worst-off patient, if another study adds to it."""
        records = [(path, file_stamp(path)) for path in record_paths(self._home)]
        seen = records, [*self._book.read().values()], self._patients
        if seen != self._epsilon[0] and self._patients is not None:
            own = record_path(self._home, record.proposal if record else None)
            studies = site_studies(self._home, self._address)
            others = [one for one in studies if one.path != own and one.outline.epsilon is not None]
            self._epsilon = seen, overlap_of(others, outline, self._patients, self._site.source).joint_epsilon
        return self._epsilon[1]

    def _record(self, config: FederationConfig, record: StudyRecord | None) -> None:
        """Add the patients of the present files to the record, if they may have changed."""
        from ledgerfed.data.tables.read import files_of

        site, now = self._site, time.monotonic()
        places = [place for place in (site.source.place, *site.modalities.values()) if place]
        stamps = [[file_stamp(file) for file in files_of(place)] for place in places]
        ages = (abs(time.time() - stamp[0] / 1e9) for files in stamps for stamp in files if stamp)
        has_changed = stamps != self._stamps and all(age >= SETTLED_SECONDS for age in ages)
        self._is_changing = stamps != self._stamps and not has_changed and now < self._due
        if not has_changed and now < self._due:
            return
        self._stamps, self._due = stamps, now + SERVER_SECONDS if [] in stamps else float("inf")
        try:
            self._read(config, record)
        except (LedgerFedError, OSError) as error:
            self._failure, self._due = f"its patients cannot be recorded: {error}", now + RETRY_SECONDS
            site.tell.once("trouble", f"in the study {config.name!r}, {self._failure}")
        else:
            self._failure = None

    def _read(self, config: FederationConfig, record: StudyRecord | None) -> None:
        site, task, outline = self._site, task_for(config), self._outline(config)
        path = record_path(self._home, record.proposal if record else None)
        if task.has_fixed_rows(site) and (kept := read_patients(path)) is not None:
            self._count = len(kept.marks) if self._count is None else self._count
            return
        patients = task.patients(site, config)
        record_patients(path, name=config.name, outline=outline, patients=patients, source=site.source)
        is_needed = outline.epsilon is not None or self._is_plug_in
        self._count, self._patients = patients.count, patients if is_needed else None
