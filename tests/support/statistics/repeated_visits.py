"""Generated patients with rare values, whose rows can be repeated as visits."""

import numpy as np
import pandas as pd

SITES = ("north", "south", "east", "west")


def patients(seed, each=40):
    """Return a row for each. At each site, one to four have `rare`, the `ward` "c", a `dose` and a `test`."""
    random, count = np.random.default_rng(seed), each * len(SITES)
    place, few = np.tile(np.arange(each), len(SITES)), random.integers(1, 5)
    table = pd.DataFrame({"site": np.repeat(SITES, each), "unique_id": [f"P{n}" for n in range(count)]})
    is_few = (place < few) & (table.site == "west")
    age = random.integers(40, 85, count).astype(float)
    table = table.assign(
        age=age,
        egfr=random.normal(75, 15, count).clip(20, 140).round(1),
        y=(random.random(count) < 1 / (1 + np.exp((63 - age) / 15))) * 1,
        rare=np.where(table.site == "west", is_few, place < 15) * 1,
        ward=np.where(is_few, "c", random.choice(["a", "b"], count)),
        dose=np.where(is_few, 5 + (-1) ** place * (1 + place / 10), 5),
        test=np.where(is_few, np.nan, random.normal(5, 1, count)),
        risk=(1 / (1 + np.exp((63 - age) / 15))).round(3),
    )
    table.loc[table.site.eq("west").idxmax(), ["age", "egfr"]] = 97, 17.8
    return table


def repeated(table, visits):
    """Return each patient's row at so many visits; every second one has the id in another spelling."""
    rows = table.merge(pd.DataFrame({"ds": range(visits)}), how="cross")
    return rows.assign(unique_id=rows.unique_id.where(rows.ds % 2 == 0, rows.unique_id.str.lower()))
