"""Patients of five sites with predicted risks, whose faults a test chooses."""

import numpy as np
import pandas as pd
from scipy.special import expit

import ledgerfed as lf


def patients(rows=1500, *, base=-1.0, shifts=(0,) * 5, slope=1.0, seed=1):
    """The true log odds are `slope` times the predicted ones, plus the site's shift."""
    random = np.random.default_rng(seed)
    site, logit = np.arange(rows) % len(shifts), base + random.normal(size=rows)
    return pd.DataFrame(
        {
            "member": [f"site{at}" for at in site],
            "risk": expit(logit),
            "old": expit(logit + 2 * random.normal(size=rows)),
            "dead": random.binomial(1, expit(slope * logit + np.array(shifts)[site])),
            "sex": random.choice(["f", "m"], rows),
            "seen": (site < 3).astype(int),
            "days": random.uniform(1, 400, rows).round(),
            "household": np.arange(rows) % (rows // 15 * 5),
        }
    )


def validate(rows, controls=None, **keys):
    return lf.simulate_statistics(rows, **controls or {}).validate("dead", "risk", **keys)
