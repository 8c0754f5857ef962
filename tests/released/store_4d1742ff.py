"""Makes stored/4d1742ff with that commit's own program: what rules 11 changed, a consortium, and the demo.

    PYTHONPATH=tests python -m released.store_4d1742ff [NAME ...]

The script says how the files came about, and is a pattern for the next release; the files themselves never
change. The keys in them are made on the spot, and open nothing but these files. The plan of a risk model has
the tutorial's liver patients (ledgerfed/data/datasets/data/liver.md has their source and licence). All other
patients are generated.
"""

from __future__ import annotations

from functools import partial

import numpy as np
import pandas as pd
from released import store_2e47c226, store_d8bc4538
from released.clinics import founder_port, running
from released.plans import FOUNDER, NAMES, PARTNERS, PLANS_OF_4D1742FF
from released.store_177d5a9e import command, propose
from released.stored_clinics import WITH_COPIES, WITH_HORIZON
from released.stored_consortium import hear
from released.stored_horizon import HORIZON, STUDIES, SURVIVAL, VALIDATION, questions
from released.stored_site import CODEBOOK_ENTRIES
from released.storing import back_up, pack, store_each, write_answers

CODEBOOK = [entry | {"listed": entry["kind"] != "id"} for entry in CODEBOOK_ENTRIES]
"""This release reads only listed columns, and the studies need the age."""


def write_survival(folder, name):
    """Write 200 generated patients with their follow-up. West's ends before the horizon."""
    random, size = np.random.default_rng(NAMES.index(name)), 200
    age, score = random.integers(40, 90, size), random.integers(0, 20, size)
    months = np.ceil(random.exponential(20 * np.exp(-0.04 * (age - 65) - 0.08 * (score - 10))))
    followed = random.integers(3, HORIZON - 2 if name == "west" else 3 * HORIZON, size)
    ids = [f"{name}-{number}" for number in range(size)]
    outcomes = {"ds": np.minimum(months, followed).astype(int), "y": (months <= followed).astype(int)}
    path = folder / f"outcomes-{name}.csv"
    pd.DataFrame({"unique_id": ids, "age": age, "score": score, **outcomes}).to_csv(path, index=False)
    return path


def play_survival(program, clinics):
    run = partial(command, program, clinics)
    tables = {name: write_survival(clinics.folder, name) for name in NAMES}
    trainers = ("south", "east")
    settings = "--task", "risk", "--horizon", HORIZON, "--privacy", "open", "--publish-units"
    propose(program, clinics, SURVIVAL, trainers, tables[FOUNDER], *settings)
    for name in trainers:
        run(name, "study", "approve", SURVIVAL, tables[name], "--yes")
    for name in (FOUNDER, *trainers):
        hear(clinics, name, "converged", SURVIVAL)
    run(FOUNDER, "study", "validate", SURVIVAL, "--privacy", "open", "--yes")
    for name in PARTNERS:
        hear(clinics, name, "proposed", VALIDATION)
        exposed = ("--expose", name) if name == "west" else ()  # it is the only site outside the training
        run(name, "study", "approve", VALIDATION, tables[name], *exposed, "--yes")
    for name in NAMES:
        hear(clinics, name, "converged", VALIDATION)


def store_horizon(program, stored, scratch, play=play_survival):
    folder, port = stored.made_in, founder_port()
    with running(folder) as clinics:
        store_2e47c226.found_consortium(program, clinics, port)
        play(program, clinics)
        clinics.stop()
    founder = "--dir", folder / FOUNDER
    for study in STUDIES:
        program("audit", "export", "--study", study, *founder, "-o", folder / f"{study}.zip")
    program("models", "--export", folder / "model.json", "--study", SURVIVAL, *founder)
    back_up(program, folder, scratch)
    pack(folder, stored.archive)
    said = {"port": port} | {what: program(*words) for what, words in questions(folder).items()}
    for study in STUDIES:
        said[f"verify {study}"] = program("audit", "verify", f"{study}.zip")
    write_answers(stored, said)


def store(program, stored, scratch):
    if stored == WITH_COPIES:
        play = partial(store_d8bc4538.play_studies, codebook=CODEBOOK)
        store_2e47c226.store_consortium(program, stored, scratch, play)
    elif stored == WITH_HORIZON:
        store_horizon(program, stored, scratch)
    else:
        store_d8bc4538.store(program, stored, scratch)


if __name__ == "__main__":
    store_each("4d1742ff", (WITH_COPIES.name, WITH_HORIZON.name, *PLANS_OF_4D1742FF), store)
