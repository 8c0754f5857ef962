"""Proposes the settings of a risk federation, from the founder's outcomes and modalities."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from ledgerfed.membership.first_names import name_after
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.modality_tables import ModalitySettings
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.storage.directory import BLOCK_SECONDS
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.withdrawal_record import scratch_directory
from ledgerfed.options import given_for
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.cohort_files import cohort_in_words, own_cohort
from ledgerfed.tasks.risk.founding import (
    about_units,
    decisions_of,
    outcomes_source,
    proposed,
    ranges_in_words,
)
from ledgerfed.tasks.risk.model.cases.one_table import attributes_settings
from ledgerfed.tasks.risk.options import DESCENT, ONE_PASS, RiskPlan, refuse_open_limits, require_fit
from ledgerfed.tasks.risk.partners_modalities import only_needed
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.table_task import about_privacy


def propose(request: Request) -> Proposal:
    """Return the settings that the founder's files suggest; raises what `founding.proposed` raises."""
    return proposal_of(risk_founder(request), request)


def proposal_of(founder: Founder, request: Request) -> Proposal:
    """Return a founder's settings with the encodings and notes that its files give."""
    places = request.modalities
    with scratch_directory(request.site) as scratch:
        work = work_in(scratch, request.tell)
        basis, notes = proposed(founder, work)
        cohort = own_cohort(founder.source, places, basis, work)
    held = cohort_in_words(cohort, places, basis, hidden=request.privacy is not None)
    planned = replace(decisions_of(founder).settled(None), basis=basis)
    planned = planned.sized(len(cohort), cohort.units, cohort.events)
    of_privacy = tuple(about_privacy(planned))  # it refuses what conflicts
    choices = (*_about_features(basis), *_about_units(planned, founder.plan, request.file), *of_privacy)
    table_notes = tuple(dict.fromkeys((*held, *notes)))
    founder = replace(founder, modalities=only_needed(founder.modalities, basis, cohort.design))
    return Proposal(founder, table_notes=table_notes, choices=choices, encodings=basis.encodings)


def risk_founder(request: Request) -> Founder:
    """Return the founder that the options of `init` describe, without reading its files."""
    options, places = request.options, request.modalities
    target = outcomes_source(request.source).target or "y"
    named = (options.get(name, ()) for name in ("predictors", "ignore", "categories"))
    modalities = {
        name: ModalitySettings("", chosen) for name, chosen in attributes_settings(places, *named).items()
    }
    modalities |= {name: ModalitySettings(place) for name, place in places.items()}
    plan, privacy = RiskPlan(**given_for(RiskPlan, options)), request.privacy
    if privacy is not None:
        refuse_open_limits(options)
    has_own_sums = privacy is not None and bool(privacy.batches or privacy.epsilon)
    require_fit(options.get("fit"), is_hidden=privacy is not None, has_own_sums=has_own_sums)
    if has_own_sums or options.get("fit") == ONE_PASS:  # so that the founder's file says what holds
        plan = replace(plan, site_intercepts=False)
    usual_name = "risk" if target == "y" else name_after(target)
    has_plain_sums = privacy is not None and privacy.epsilon is None
    decisions = RiskDecisions(
        name=request.name or usual_name,
        target=target,
        members=request.members,
        privacy=privacy,
        fit=options.get("fit", ONE_PASS if has_own_sums else DESCENT) if has_plain_sums else None,
        outcome_event=options.get("outcome_event") or None,
        measured_in=tuple(options.get("measured_in", ())) or None,
    )
    return request.founder(decisions, subject=f"{target} outcomes events", modalities=modalities, plan=plan)


def _about_features(basis: RiskBasis) -> Iterator[str]:
    counts = Counter(column.modality for column in basis.columns)
    for one in basis.encodings:
        yield f"{one.name}: {counts[one.name]} features by the encoder {one.encoder!r}"


def _about_units(planned: RiskDecisions, plan: RiskPlan, file: Path) -> Iterable[str]:
    basis, terms = planned.require_basis(), planned.configuration(planned.members, BLOCK_SECONDS).privacy
    if not basis.has_ranges:
        return [about_units(file, published=plan.publish_units)]
    if terms is not None and terms.shared_units:
        return ranges_in_words(basis, summed=terms.min_cases)
    return ranges_in_words(basis)
