"""Validations of a `RiskWalk`'s models, on generated patients and without a chain."""

from base64 import b64encode
from functools import cache

import numpy as np
import pandas as pd

from ledgerfed.protocol.statistics import certified_model as columns
from ledgerfed.tasks.statistics.plans.model_plan import CLUSTER, INPUTS, model_columns, model_validation
from support.histories.risk_walk import converged_walk
from support.statistics.shown_studies import walk_of

PATIENTS = 613
risk_study = cache(converged_walk)


def model_of(walk, position=-1):
    certified = walk.now.certified[position]
    return columns.CertifiedModel(
        study=walk.config.name,
        federation=walk.federation,
        round=certified.round,
        hash=certified.model,
        configuration=walk.config.to_bytes().decode(),
        manifest=walk.blobs[certified.manifest].decode(),
        encoded=b64encode(walk.blobs[certified.model]).decode(),
    )


@cache
def validation_of(model, subset=None):
    """Return a finished study of five sites, of which the first has a third of the predicted events."""
    rng, site = np.random.default_rng(0), np.arange(PATIENTS) % 5
    risk = rng.uniform(0.1, 0.9, PATIENTS)
    rows = {
        "site": site,
        CLUSTER: np.arange(PATIENTS),
        "died": (rng.random(PATIENTS) < np.where(site == 0, risk / 3, risk)).astype(int),
        columns.MODEL_RISK: risk,
        columns.IN_TRAINING: 0,
        columns.RISK_KIND: columns.RiskKind.NEW.value,
        columns.PREDICTORS: columns.PredictorsRead.ALL.value,
    }
    analyses, codebook = [INPUTS, model_validation(model.basis, {})], model_columns(model.basis)
    if subset:
        analyses = [{**analysis, "subset": subset} for analysis in analyses]
    return walk_of(
        analyses, columns=codebook, rows=pd.DataFrame(rows), risk_model=model, cluster_col=CLUSTER
    ).finish()
