"""A certified model's risks on the files that a site brings to its validation."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

import numpy as np

from ledgerfed.consensus.newton.totals import basis_in_force
from ledgerfed.errors import InvalidValueError, LedgerFedError
from ledgerfed.membership.modality_tables import resolved_places
from ledgerfed.membership.scored_cases import ScoredCases
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.member_record import remembered
from ledgerfed.node.runtime.storage.patient_record import read_patients
from ledgerfed.node.runtime.studies.proposals.model_origin import model_origin
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Manifest
from ledgerfed.protocol.model import adopt_model
from ledgerfed.protocol.statistics.certified_model import CertifiedModel, RiskKind
from ledgerfed.protocol.versions import rules_of
from ledgerfed.store.study_folders import is_study
from ledgerfed.tasks.risk.cohort_files import own_cases, own_cohort
from ledgerfed.tasks.risk.founding import outcomes_source
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.measures.certified_risks import certified_log_odds
from ledgerfed.tasks.risk.model.secure.totals import in_units
from ledgerfed.tasks.risk.scoring.cases import scored_cases
from ledgerfed.tasks.risk.scoring.sent_patients import patient_hash, read_sent
from ledgerfed.tasks.risk.scoring.training import risk_kinds


def score_certified(site: Site, certified: CertifiedModel, columns: Sequence[str]) -> ScoredCases:
    """Return a site's cases with the model's risks; a LedgerFedError: its files cannot be used."""
    config = FederationConfig.from_bytes(certified.configuration.encode())
    manifest = Manifest.from_bytes(certified.manifest.encode())
    if manifest.fit is None:
        raise InvalidValueError(f"round {manifest.round} of {config.name!r} ended no fit; name a later model")
    founding, basis = basis_in_force(config, None), basis_in_force(config, manifest)
    source, places = outcomes_source(site.source).resolved(), resolved_places(site.modalities)
    read = own_cases(source, places, founding, work_in(site.home, site.tell))
    cohort = read.cohort(founding, rules_of(config))
    kinds, weight, notes = _find_training(site, certified, cohort, config, manifest)
    cohort = in_units(cohort, basis)
    model = adopt_model(certified.model_bytes, certified.hash)
    trained = np.array([kind is RiskKind.HELD_OUT for kind in kinds], np.bool_)
    log_odds = certified_log_odds(cohort, basis, model, manifest.fit, weight=weight, trained=trained)
    cases = scored_cases(basis, read, cohort, log_odds=log_odds, kinds=kinds, columns=columns)
    return replace(cases, notes=(*cases.notes, *notes))


def _find_training(
    site: Site, certified: CertifiedModel, cohort: Cohort, config: FederationConfig, manifest: Manifest
) -> tuple[list[RiskKind], float, list[str]]:
    """Return how each case stands to the training, the site's weight in the model, and notes."""
    if not is_study(site.home):  # a preview of settings, which only counts the rows
        return [RiskKind.UNCERTAIN] * len(cohort), 0.0, []
    origin = model_origin(site.home, certified)
    if origin.patient_record is None:
        note = f"this site had no part in {origin.name!r}, so all its patients count as external"
        return [RiskKind.NEW] * len(cohort), 0.0, [note]
    sent = read_sent(origin.folder, config, manifest)
    training, notes = None, []
    if sent.used - {*map(patient_hash, cohort.patients)}:
        data, work = remembered(origin.folder), work_in(origin.folder, site.tell)
        try:
            training = own_cohort(data.source, data.modalities, certified.basis, work, rules_of(config))
        except LedgerFedError as error:
            notes.append(f"without the files of {origin.name!r}, a changed id is not recognised: {error}")
    kinds = risk_kinds(cohort, sent, read_patients(origin.patient_record), training)
    counts = Counter(kind for _, kind in {*zip(cohort.patients, kinds, strict=True)})
    trained = counts[RiskKind.HELD_OUT] + counts[RiskKind.APPARENT]
    notes.append(
        f"of your {counts.total():,} patients, {trained:,} are known from the training of {origin.name!r}, "
        f"{counts[RiskKind.HELD_OUT]:,} get held-out risks, and {counts[RiskKind.NEW]:,} count as external"
    )
    if uncertain := counts[RiskKind.UNCERTAIN]:
        why = (
            "only the ids of that study's table tell them apart, so name them in the codebook"
            if sent.is_complete
            else "its journal is not all here"
        )
        notes.append(f"{uncertain:,} cannot be told from training patients, and count as such; {why}")
    return kinds, sent.weight, notes
