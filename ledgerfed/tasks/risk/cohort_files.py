"""A member's files for risk prediction: they are read and encoded again only when they have changed."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.modalities.reading.source_tables import main_table
from ledgerfed.data.tables.listed_series import NEW_VALUES
from ledgerfed.data.tables.read import files_of
from ledgerfed.data.tables.source import Source
from ledgerfed.display.notes import kind_of
from ledgerfed.errors import LedgerFedError
from ledgerfed.files import read_toml
from ledgerfed.membership.modality_tables import Places
from ledgerfed.node.runtime.progress import Reporter
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.versions import NEWEST_RULES, CohortRules
from ledgerfed.tasks.risk.model.cases.cohort import Cohort, EncodedCases, encode_cases
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.one_table import attributes_encoding, split_off_attributes_by_basis
from ledgerfed.tasks.risk.model.cases.own_settings import OwnSettings
from ledgerfed.tasks.risk.model.privacy.disclosure import shortage

SETTLED_SECONDS: Final = 3.0
"""Files are read when they have stayed as they are for so long: a program may be writing several."""
SERVER_SECONDS: Final = 600.0
"""A database on a server does not say when it has changed, so it is read again after so long."""


def risk_data(source: Source, places: Places) -> RiskData:
    """Return a member's tables; `source` has the outcomes, and names the columns of ids and times."""
    data = RiskData(main_table(source), places, source.series or "unique_id", source.time or "ds")
    return own_settings(source).applied(data)


def own_settings(source: Source) -> OwnSettings:
    """Return the column settings beside a member's outcomes; InvalidValueError: they are malformed."""
    named = read_toml(Path(source.mapping), "correct --mapping") if source.mapping else None
    return replace(OwnSettings.of(RiskData(source.place, {}), named), time_format=source.time_format)


def own_tables(source: Source, places: Places, basis: RiskBasis) -> RiskData:
    """Return `risk_data` for predictions: attributes without a file of their own are in that of outcomes."""
    attributes, data = attributes_encoding(basis.encodings), risk_data(source, places)
    if attributes is None or not has_attributes(source, places, basis):
        return data
    return replace(data, modalities={attributes.name: data.outcomes, **data.modalities})


def has_attributes(source: Source, places: Places, basis: RiskBasis) -> bool:
    """Return whether a member may have any of the predictors that the basis reads beside the outcomes."""
    if (own := attributes_encoding(basis.encodings)) is None or not places:
        return own is not None
    try:
        found = split_off_attributes_by_basis(
            replace(basis, outcome=source.target or basis.outcome), risk_data(source, places)
        )
    except LedgerFedError:  # raised again where the table is needed; cases may bring their own attributes
        return True
    return own.name in found.modalities


def own_cohort(
    source: Source, places: Places, basis: RiskBasis, work: Work, rules: CohortRules = NEWEST_RULES
) -> Cohort:
    """Read a member's cases; its outcomes may stand in a column of another name than the founder's."""
    cases = own_cases(source, places, basis, work)
    return cases.cohort(replace(basis, outcome=source.target or basis.outcome), rules)


def own_cases(source: Source, places: Places, basis: RiskBasis, work: Work) -> EncodedCases:
    """Return what `own_cohort` is made from."""
    attributes = attributes_encoding(basis.encodings)
    own_settings(source).require_known(
        [one.name for one in basis.encodings if one is not attributes or one.name in places]
    )
    return encode_cases(
        risk_data(source, places), replace(basis, outcome=source.target or basis.outcome), work
    )


def cohort_in_words(
    cohort: Cohort, places: Places, basis: RiskBasis, *, hidden: bool = False
) -> Iterator[str]:
    """Yield what a member has and lacks, and whether its events are too few for an open update."""
    yield f"{len(cohort)} cases with {cohort.events} events"
    yield from cohort.notes
    attributes = attributes_encoding(basis.encodings)
    for at, name in enumerate(basis.modalities):
        is_in_outcomes = (
            attributes is not None and name == attributes.name and cohort.design.present[:, at].any()
        )
        if name not in places and not is_in_outcomes:
            yield f"this member lacks the modality {name!r}; if you have it, add --modality {name}=FILE"
    if not hidden and (short := shortage(cohort, basis)):
        yield short


class CohortFiles:
    """Returns the member's cases when it is called: the same object, or error, until a file has changed.

    A withdrawal takes effect at once, also while the files cannot be read.
    """

    def __init__(
        self,
        source: Source,
        places: Places,
        basis: RiskBasis,
        work: Work,
        clock: Callable[[], float] = time.monotonic,
        rules: CohortRules = NEWEST_RULES,
        tell: Reporter | None = None,
    ) -> None:
        self._tell = tell
        self._read_cohort = partial(own_cohort, source, places, basis, work, rules)
        self._withdrawn = work.withdrawn
        self._left_out = work.withdrawn()
        self._clock = clock
        self._began = clock()
        self._places = source.place, *places.values()
        self._read = self._seen = self._stamp()
        self._seen_at = clock()
        self._cohort = self._read_cohort()
        self._error: LedgerFedError | None = None

    def __call__(self) -> Cohort:
        now = self._clock()
        stamp = self._stamp()
        if (withdrawn := self._withdrawn()) != self._left_out:
            self._left_out = withdrawn
            self._read = []
            if (gone := withdrawn.among(self._cohort.cases.units)).any():
                self._cohort = self._cohort[~gone]
            return self._cohort
        if stamp != self._seen:
            self._seen = stamp
            self._seen_at = now
        elif stamp != self._read and now >= self._seen_at + SETTLED_SECONDS:
            self._read = stamp
            self._error = None
            try:
                self._cohort = self._read_cohort()
            except LedgerFedError as error:
                self._error = error
            for note in self._cohort.notes:
                if self._tell is not None and kind_of(note) == NEW_VALUES:
                    self._tell.once("table", note)
        if self._error is not None:
            raise self._error.with_traceback(None)
        return self._cohort

    def _stamp(self) -> list[object]:
        period = (self._clock() - self._began) // SERVER_SECONDS
        stamps = ([file_stamp(file) for file in files_of(place)] for place in self._places)
        return [of_files or period for of_files in stamps]  # a database on a server has no files


def told_files(
    home: Path,
    source: Source,
    places: Places,
    basis: RiskBasis,
    tell: Reporter,
    *,
    hidden: bool = False,
    rules: CohortRules = NEWEST_RULES,
) -> CohortFiles:
    """Read a member's files for its node, and say once what they hold; `hidden` is for secure sums."""
    files = CohortFiles(source, places, basis, work_in(home, tell), rules=rules, tell=tell)
    for line in cohort_in_words(files(), places, basis, hidden=hidden):
        tell.once("table", line)
    return files
