"""A generated trial as it would be published: one row a patient, with baseline and follow-up columns."""

import numpy as np
import pandas as pd

BASELINE = ["AGE", "SEX", "DROWSY"]
FOLLOW_UP = ["DIED_IN_HOSPITAL", "CAUSE", "RECOVERED", "OUTCOME_CODE"]


def trial(each=150, sites="ABCD", seed=0):
    """Return the rows without ids. The hazard rises with age and drowsiness; `TD` ends at 200 days."""
    rng, n = np.random.default_rng([43, seed]), each * len(sites)
    age, drowsy = rng.normal(70, 10, n).round(), rng.random(n) < 0.3
    days = np.ceil(rng.exponential(700 / np.exp(0.05 * (age - 70) + 1.0 * drowsy)))
    died = days <= 200
    return pd.DataFrame(
        {
            "SITE": np.repeat([*sites], each),
            "AGE": age,
            "SEX": rng.choice(["F", "M"], n),
            "DROWSY": np.where(drowsy, "Y", "N"),
            "DIED": died.astype(int),
            "TD": np.minimum(days, 200),
            "DIED_IN_HOSPITAL": np.where(died & (days < 70), "Y", "N"),
            "CAUSE": np.where(died & (rng.random(n) < 0.6), rng.integers(1, 5, n), np.nan),
            "RECOVERED": np.where(died, "", rng.choice(["Y", "N"], n)),
            "OUTCOME_CODE": np.where(died, 1, rng.integers(2, 5, n)),
        }
    )
