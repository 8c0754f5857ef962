"""A generated patient with unique values, and the four sites' tables; only west's have that patient.

Each number has eight digits, in a unit that makes it so. No port, block number or coordinate is that large,
so a search can take even its first three digits for the patient's.
None is close to a time of the survival curves' grid.
"""

import numpy as np
import pandas as pd
from support.linked import linked_data
from support.linked_nodes import SERVICE

OWN, OTHER = "west", "south"
SITES = (SERVICE, "north", OTHER, OWN)
PATIENTS_A_SITE, DAYS = 100, 120

ID = "MRN-TELLING"
DIAGNOSIS = "Erdheim-Chester"
AGE = 55_391_327
"""In minutes: 105 years. Everybody else is under 90."""
VIRAL_LOAD = 73_418_529
DEATH = 41_736_583
"""In seconds after admission."""
READING = 68_257_941
"""The newest value of the patient's series."""
COST = 12_675_942
"""Everybody else has cost about 85 million."""
NUMBERS = AGE, VIRAL_LOAD, DEATH, READING, COST
RANGES = {
    "cost": (0, 99_000_000),
    "age": (9_000_000, 58_000_000),
    "viral_load": (0, 90_000_000),
    "followed": (0, 64_000_000),
    "weight": (30, 300),
}


def patients(site):
    """Return a site's patients. The planted one alone has HIV, that diagnosis, and a weight above 200."""
    random, count = np.random.default_rng(SITES.index(site)), PATIENTS_A_SITE
    illness = random.normal(size=count)
    table = pd.DataFrame(
        {
            "patient_id": [f"{site}-{number}" for number in range(count)],
            "age": random.integers(16_000_000, 40_000_000, count),
            "viral_load": (30_000_000 + 7_000_000 * illness).round().astype(int),
            "weight": random.integers(50, 120, count),
            "arm": random.choice(["control", "treated"], count),
            "hiv": "no",
            "diagnosis": random.choice(["asthma", "gout"], count),
            "followed": random.integers(1_000_000, 64_000_000, count),
            "died": (random.random(count) < 1 / (1 + np.exp(0.5 - 1.5 * illness))).astype(int),
            "cost": random.integers(80_000_000, 90_000_000, count),
        }
    )
    if site == OWN:
        table.loc[0] = ID, AGE, VIRAL_LOAD, 243, "treated", "yes", DIAGNOSIS, DEATH, 1, COST
    return table


def mean_costs():
    """Return the mean of all sites' patients, and the same without the planted one."""
    everybody = pd.concat(map(patients, SITES))
    return everybody.cost.mean(), everybody.cost[everybody.patient_id != ID].mean()


def share_in_arm():
    """Return the patient's share of the treated, which is that of the patients with HIV."""
    return 1 / sum((patients(site).arm == "treated").sum() for site in SITES)


def readings(site):
    """Return a daily series of each of two patients."""
    random, days = np.random.default_rng(SITES.index(site)), pd.date_range("2026-01-01", periods=DAYS)
    week = 4_000_000 * np.sin(np.arange(DAYS) * 2 * np.pi / 7)
    series = []
    for name in (ID if site == OWN else f"{site}-0", f"{site}-1"):
        values = (60_000_000 + week + random.normal(0, 1_000_000, DAYS)).round().astype(int)
        if name == ID:
            values[-1] = READING
        series.append(pd.DataFrame({"unique_id": name, "ds": days, "y": values}))
    return pd.concat(series)


def write_linked_tables(folder):
    """Write the tables of a service and two hospitals, and return them as `LinkedData.write` does.

    The patient is one of the service's users, so the service has the id too.
    """
    data = linked_data(users=300, hospitals=2, new=5)
    data.outcomes["member"] = data.outcomes.member.replace({"north": OWN})
    renamed = {data.hospitals[OWN].unique_id[0]: ID}
    for table in (data.users, data.vitals, data.outcomes):
        table["unique_id"] = table.unique_id.replace(renamed)
    return data.write(folder)
