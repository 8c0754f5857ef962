"""Run the plug-in task in defect_rate/ on four real nodes: plants learn their pooled defect rate.

Install the plug-in first: pip install ./examples/defect_rate
The lots are generated. Each node is a thread here; in a real federation, each plant runs its own.
"""

import contextlib
import queue
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

import numpy as np
import pandas as pd

import ledgerfed as lf

TRUE_RATES = {"north": 0.02, "south": 0.03, "east": 0.01, "west": 0.04}
ROUNDS = 9  # at most: a node ends when the plan is complete, which takes two
SECONDS = 300

rng = np.random.default_rng(0)
parts = {plant: rng.integers(500, 2001, size=30) for plant in TRUE_RATES}
lots = {
    plant: pd.DataFrame({"parts": parts[plant], "defects": rng.binomial(parts[plant], rate)})
    for plant, rate in TRUE_RATES.items()
}
keys, stop = queue.SimpleQueue(), threading.Event()


def note_key(event):
    """Pass a partner's key fingerprint to the founder, as a telephone call would."""
    if event.name == "key":
        keys.put(event.fields["key"])


with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder), ThreadPoolExecutor(4) as pool:
    for plant, table in lots.items():
        table.to_csv(f"{plant}.csv", index=False)
    lf.init("north.csv", task="defect_rate")  # with secure aggregation, unless privacy="open"
    try:
        founder, partners = pool.submit(lf.up, directory="north", stop=stop), []
        for plant in ("south", "east", "west"):
            invitation = lf.invite(plant, directory="north")
            options = {"directory": plant, "rounds": ROUNDS, "stop": stop, "on_event": note_key}
            partners.append(pool.submit(lf.join, invitation, f"{plant}.csv", task="defect_rate", **options))
            lf.approve(plant, keys.get(timeout=SECONDS), directory="north", timeout=SECONDS)
        for partner in partners:
            partner.result(timeout=SECONDS)  # raises what the node raised
    finally:
        stop.set()
        founder.result()
    result = lf.open("south")

print(f"{result['defects']} defects in {result['parts']} parts of {result['lots']} lots")
print(f"Pooled defect rate {result['rate']:.2%}; the lots' rates spread by {result['spread']:.2%}")
