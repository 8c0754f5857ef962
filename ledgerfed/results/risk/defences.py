"""Collects what the defences did to a risk model, a federated logistic regression.

The *defences* protect privacy or limit bad updates, and change the estimates on the way:
- an update of a large or unusual member gets less weight;
- a member with fewer than `min_events` events sends nothing, and one *masks* a value that fewer cases have;
- values are *cut* at a limit of some standard deviations from the mean;
- a ridge penalty shrinks the coefficients.

`Defences.published` reads the facts from the ledger's documents, for nodes, REST, dashboard and report. An
open update has a *mark* for each column: whether the member sent it as it is, as a constant, or cut, and
which outcomes occur on its two sides. A simulation, which has all rows, replaces what it knows better.
`defence_notes` puts the facts into words.

Shapes: m updates, p columns, d coefficients with the intercepts, of which the last is the common one. Weights
and a fit's figures are fixed-point integers, in which ONE stands for 1.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Final

import numpy as np

from ledgerfed.consensus.newton.rare_flags import counted_flags
from ledgerfed.errors import NotFoundError, StoreError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.column_mark import Values, mark_of, read_mark
from ledgerfed.protocol.risk.descent import WEIGHT_BITS
from ledgerfed.protocol.risk.newton import Fit, Summary, decode_newton, read_summary
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.versions import rules_of
from ledgerfed.results.risk.counted_cases import MemberCases, published_cases
from ledgerfed.results.risk.descent_progress import FitProgress
from ledgerfed.results.risk.estimable import (
    MASKED,
    ColumnFacts,
    Findings,
    centred,
    find_attributes,
    find_unlearned,
    findings,
    penalties,
)
from ledgerfed.results.risk.newton_steps import JITTER, Floats, Step
from ledgerfed.results.risk.odds_ratios import OddsRatio, OwnCovariance, odds_ratios, precision_of

Blobs = Callable[[bytes], bytes]
"""Returns a document or a payload by its hash."""
# Why a fit gives no odds ratio at all, as results show it.
NOISE, ONE_PASS, SMALL_SITES, COPIES = "noise", "one pass", "small sites", "copies"
MOST_COPIES: Final = 0.1
"""With this share of copies among the subjects, a 95 % interval still covers in 92 %."""
SMALL_SITE: Final = 20
"""With fewer cases on average, no member can estimate the intervals of a descent. With open updates few such
sites can send, and the ridge then shrinks an effect out of its interval."""


@dataclass(frozen=True, eq=False)
class Defences:
    """A certified risk model, with what is known of its members and its columns.

    Attributes:
        config: the federation's configuration.
        basis: the outcome, modalities and columns that are in force.
        manifest: the signed outcome of the round that left the model.
        model: the model.
        fit: the state of the fit after that round.
        members: how many of each member's cases count.
        columns: what is known of each column, such as how many members have masked or cut it.
        unread: whether the round's updates are not at hand, so that their marks of the columns are missing.
        own: a member's estimate of the covariance, from its own cases. It stands in for the precision of a
            model that was fitted by gradient descent under secure aggregation, which publishes none.
        copies: the share of the subjects that repeat another member's; only a simulation can see them.
    """

    config: FederationConfig
    basis: RiskBasis
    manifest: Manifest
    model: GlobalModel
    fit: Fit
    members: tuple[MemberCases, ...]
    columns: ColumnFacts
    unread: bool = False
    own: OwnCovariance | None = None
    copies: float = 0.0

    @classmethod
    def published(
        cls, config: FederationConfig, basis: RiskBasis, manifest: Manifest, model: GlobalModel, blobs: Blobs
    ) -> Defences:
        """Return what anybody can know of the model that a round left.

        Raises:
            NotFoundError: the round has fitted no risk model.
        """
        if manifest.fit is None:
            raise NotFoundError(f"round {manifest.round} has fitted no risk model")
        p = len(basis.columns)
        no_facts = ColumnFacts.unknown(p)
        defences = cls(
            config=config,
            basis=basis,
            manifest=manifest,
            model=model,
            fit=manifest.fit,
            members=published_cases(config, manifest),
            columns=no_facts,
        )
        if defences.is_hidden:
            return defences

        # The model's precision shows which columns vary together, and the updates' marks show the rest.
        defences = replace(defences, columns=replace(no_facts, products=centred(defences.information, p)))
        try:
            updates = [*_read_updates(manifest, blobs)]
        except NotFoundError, StoreError:
            return replace(defences, unread=True)
        marks = np.array([_read_marks(basis, summary, step) for summary, step in updates])
        return replace(defences, columns=_add_marks_to_facts(defences, marks))

    @property
    def is_hidden(self) -> bool:
        """Whether the updates were hidden by secure aggregation."""
        return self.config.privacy is not None

    @property
    def is_noisy(self) -> bool:
        """Whether it was fitted under differential privacy."""
        return self.config.privacy is not None and self.config.privacy.noise is not None

    @property
    def counted(self) -> float | None:
        """As how many the cases of all members count, with their weights; None under differential privacy."""
        if self.manifest.sums is None or self.config.has_descent:
            return sum(member.counted or 0 for member in self.members)
        if self.is_noisy:
            return None
        # Secure sums in one pass hide each member's weight, and keep the total first in their state.
        return self.manifest.sums.state[0] / ONE

    @property
    def progress(self) -> FitProgress | None:
        """The fit by descent that has left the model; None if it was fitted in another way."""
        return FitProgress.of(self.config, self.manifest)

    @property
    def unclipped(self) -> float:
        """About the share of the information that clipping has left in the later steps of a descent."""
        descent = self.manifest.sums.descent if self.manifest.sums else None
        if descent is None or self.fit.information is None:
            return 1.0
        information_per_case = descent.weight / 2**WEIGHT_BITS
        without_clipping = information_per_case * sum(map(descent.counts_as, descent.cases))
        return min(1.0, float(self.fit.information / ONE / without_clipping))

    @cached_property
    def information(self) -> Floats:
        """The model's precision [d, d] without the ridge, and without what only keeps it invertible."""
        # Each update has JITTER on its diagonal, and the aggregation adds the configuration's `prior`.
        total_weight = sum(verdict.weight for verdict in self.manifest.verdicts) / ONE
        floor = JITTER * total_weight + self.config.prior / 2**self.config.precision_scale
        ridge = np.r_[penalties(self.basis, self.fit), np.zeros(self.basis.intervals)]
        return np.asarray(precision_of(self.model) - np.diag(ridge + floor))

    @property
    def informing_cases(self) -> Floats:
        """About how many cases [p] inform each column of an open fit, with their members' weights."""
        basis, fit = self.basis, self.fit
        # A column's information is about that of a case, times the cases that differ, each by one scale.
        if basis.site_intercepts:  # the common intercept then lacks the members' information
            event_rate = fit.events / max(1, fit.cases)
            information_per_case = event_rate * (1 - event_rate)
        else:
            information_per_case = self.information[-1, -1] / (self.counted or 1)
        # In a 0/1 column, a case differs by 1 / scale instead.
        squared_scales = np.array(
            [float(column.scale) ** 2 if column.flag else 1.0 for column in basis.columns]
        )
        column_information = np.diag(centred(self.information, len(basis.columns)))
        return np.asarray(column_information * squared_scales / max(information_per_case, 1e-3))

    @cached_property
    def findings(self) -> Findings:
        """The columns whose odds ratios would mislead, with the reasons."""
        cases = self.fit.cases or sum(member.cases or 0 for member in self.members)
        # Several cases of one patient tell less than as many independent ones, by the design effect.
        effective_cases = cases * ONE // self.fit.design_effect
        is_current = rules_of(self.config).frees_site_intercepts
        own = self.own if is_current else None
        return findings(
            self.basis,
            self.model,
            self.fit,
            self.columns,
            effective_cases,
            own,
            withholds_bent=is_current,
            dropped=self.dropped,
        )

    @property
    def dropped(self) -> list[int]:
        """The positions of the flags that a descent has left out, as next to no patient has them."""
        if not (self.config.has_descent and rules_of(self.config).counts_rare_flags):
            return []
        return [position for position in counted_flags(self.basis) if not self.model.theta.values[position]]

    @cached_property
    def unlearned(self) -> tuple[int, ...]:
        """The positions of the columns whose rare values get no risk, as the fit has not seen them."""
        if self.is_hidden:
            return find_attributes(self.basis, self.dropped)
        if not rules_of(self.config).frees_site_intercepts:
            return ()
        return find_unlearned(self.basis, self.columns, self.findings.reasons[MASKED], self.informing_cases)

    @property
    def why_no_ratios(self) -> str:
        """Why this kind of fit gives no odds ratio at all; empty if it gives some."""
        if not rules_of(self.config).frees_site_intercepts:
            return ""
        if self.is_noisy:
            return NOISE
        if self.is_hidden and not self.config.has_descent:
            return ONE_PASS
        if self.copies > MOST_COPIES:
            return COPIES
        is_exact = not self.is_hidden and not self.basis.is_penalised
        has_small_sites = self.fit.cases < SMALL_SITE * self.model.contributors
        return SMALL_SITES if self.basis.site_intercepts and has_small_sites and not is_exact else ""

    def terms(self, level: float = 95) -> list[OddsRatio]:
        """Return the model's terms with intervals at `level` per cent; misleading ones have no odds ratio."""
        withheld = self.findings.withheld()
        if self.why_no_ratios:
            withheld = dict.fromkeys(range(self.basis.width), self.why_no_ratios)
        terms = odds_ratios(self.basis, self.model, self.fit, level, withheld, self.own)
        if self.is_noisy:  # the ridge's share of a noisy precision is not known
            return [replace(term, shrinkage=np.nan) for term in terms]
        return terms


def _read_updates(manifest: Manifest, blobs: Blobs) -> Iterator[tuple[Summary, Step]]:
    """Yield the summary and the step of each update with weight, as the evidence names them."""
    for opening in RoundEvidence.from_bytes(blobs(manifest.evidence)).openings:
        if manifest.verdicts[opening.index].weight:
            payload = blobs(opening.update_hash)
            summary, _ = read_summary(payload)
            yield summary, Step.of(decode_newton(payload, opening))


def _read_marks(basis: RiskBasis, summary: Summary, step: Step) -> list[tuple[int, int, int]]:
    """Return the marks of an update: for each column its `Values`, upper side and lower side."""
    p = len(basis.columns)
    blank, constant = mark_of(Values.AS_THEY_ARE, 0, 0), mark_of(Values.UNIFORM, 0, 0)
    marks = summary.marks
    if marks is None or len(marks) != p:
        # Before version 7 of the protocol's rules there are none; the matrix shows what is constant.
        information = step.information - JITTER * np.eye(basis.width)
        marks = tuple(blank if variance else constant for variance in np.diag(centred(information, p)))
    # A member says nothing of the columns of a modality (a kind of data) that it lacks.
    absent_modalities = {basis.modalities[position] for position in summary.absent}
    return [
        read_mark(blank if column.modality in absent_modalities else mark)
        for column, mark in zip(basis.columns, marks, strict=True)
    ]


def _add_marks_to_facts(
    defences: Defences, marks: np.ndarray[tuple[int, ...], np.dtype[np.int64]]
) -> ColumnFacts:
    """Return the facts with what the members' marks [m, p, 3] add."""
    basis = defences.basis
    values, sides = marks[..., 0], marks[..., 1:]

    # A member that sends a column as a constant may have masked it, and so up to `min_events` - 1 cases.
    masking_members = (values == Values.UNIFORM).sum(0)
    if basis.min_events <= 1:  # nothing is masked, so such a column is just constant
        masking_members = np.zeros_like(masking_members)
    is_marked = marks.any(2)
    varying_members = ((values != Values.UNIFORM) & is_marked).sum(0)

    return replace(
        defences.columns,
        hidden=masking_members * (basis.min_events - 1),
        masking=masking_members,
        # Where a column varies and is not masked, at least `min_events` of the member's cases inform it.
        shown=np.maximum(defences.informing_cases, varying_members * basis.min_events),
        cut=(values >= Values.CUT).sum(0),  # CUT or MOSTLY_CUT
        mostly_cut=2 * (values == Values.MOSTLY_CUT).sum(0) > varying_members,
        sides=np.bitwise_or.reduce(sides, 0),  # a bit for events and one for non-events, at any member
    )
