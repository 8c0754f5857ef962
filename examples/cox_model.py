"""Table 1 and a Cox model over four hospitals, under secure aggregation: only totals over all are opened.

The patients are generated. The drug's true hazard ratio is 0.6, and that of a year of age is 1.03.
"""

import numpy as np
import pandas as pd

import ledgerfed as lf

PATIENTS, FOLLOW_UP_DAYS = 800, 1000

rng = np.random.default_rng(0)
age = rng.normal(62, 10, PATIENTS).round()
drug = rng.integers(0, 2, PATIENTS)
days = np.ceil(rng.exponential(900 / (1.03 ** (age - 62) * 0.6**drug)))
df = pd.DataFrame(
    {
        "hospital": rng.choice(["north", "south", "east", "west"], PATIENTS),
        "age": age,
        "arm": np.where(drug, "drug", "control"),
        "time": np.minimum(days, FOLLOW_UP_DAYS),
        "dead": (days <= FOLLOW_UP_DAYS).astype(int),
    }
)

# This computes the integers that nodes would send, without encrypting them. With workspace="study",
# each analysis runs with the cryptography on a local chain, and leaves a workspace to audit.
study = lf.simulate_statistics(df, member_col="hospital", privacy="secure-sum")

print(study.describe(["age", "dead"], by="arm"), end="\n\n")

cox = study.cox("time ~ age + C(arm)", event="dead")  # stratified by hospital
print(cox.summary())
