"""Generated hospitals whose outcomes follow a known logistic model."""

from __future__ import annotations

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.data.metrics import expit
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.tasks.risk.model.cases.cohort import cohort_of
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.features.founding import basis_of, survey
from ledgerfed.tasks.risk.model.features.options import RiskOptions


def sites(members=6, each=120, seed=0, shifts=None):
    """Return outcomes with `site` and the `true` risk, and the modalities; `shifts` move sites' log odds."""
    rng, n = np.random.default_rng(seed), members * each
    ids, site = seed * 100_000 + np.arange(n), np.arange(n) // each
    age, lactate, ward = rng.normal(size=n), rng.normal(size=n), rng.choice(["a", "b", "c"], n)
    pulse = 0.6 * lactate + 0.8 * rng.normal(size=n)
    odds = -1.5 + 0.8 * age + lactate + 0.4 * pulse + 0.7 * (ward == "c")
    true = expit(odds + (0 if shifts is None else np.array(shifts)[site]))
    outcomes = pd.DataFrame({"unique_id": ids, "y": (rng.random(n) < true).astype(int), "true": true})
    patients = pd.DataFrame({"unique_id": ids, "age": 60 + 10 * age, "pulse": 80 + 12 * pulse, "ward": ward})
    labs = pd.DataFrame({"unique_id": ids, "lactate": 8 + lactate, "sodium": rng.normal(140, 3, n)})
    return outcomes.assign(site=[f"s{k}" for k in site]), {"patients": patients, "labs": labs}


def trained(outcomes, modalities, **options):
    """Updates are open, which is quicker, unless the options ask for hidden ones."""
    mode = {} if "epsilon" in options else {"privacy": "open"}
    return lf.simulate_risk(outcomes, modalities, "site", **mode | options)


def cohorts(outcomes, modalities, **options):
    """Return the basis, and each site's cohort."""
    found = survey(RiskData(outcomes, modalities), RiskOptions(**options), Work(), "site")
    basis, _ = basis_of(found, [np.ones(len(outcomes), bool)])
    everybody = cohort_of(basis, found.outcomes, found.encoded, dict.fromkeys(modalities, "table"))
    return basis, [everybody[(outcomes.site == name).to_numpy()] for name in outcomes.site.unique()]
