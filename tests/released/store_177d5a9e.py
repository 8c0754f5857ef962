"""Makes stored/177d5a9e with that commit's own program: what rules 10 changed, two consortia, and the demo.

    PYTHONPATH=tests python -m released.store_177d5a9e [NAME ...]

The script says how the files came about; the files themselves never change. The keys in them are made on the
spot, and open nothing but these files. The plans of risk models have the tutorial's liver patients
(ledgerfed/data/datasets/data/liver.md has their source and licence). All other patients are generated.
"""

from __future__ import annotations

import json
from functools import partial

import numpy as np
import pandas as pd
from released import store_2e47c226, store_d8bc4538
from released.clinics import ROUND_SECONDS, founder_port, running
from released.plans import FOUNDER, NAMES, PLANS_OF_177D5A9E, REGRESSION, write_analyses, write_trial
from released.stored_clinics import FURTHER_STUDIES, WITH_CODEBOOK
from released.stored_consortium import hear
from released.stored_site import CODEBOOK_ENTRIES, SITE, write_site
from released.stored_studies import (
    DRIFTED,
    EXPORTED,
    HOSPITALS,
    LAX,
    LINKED,
    LINKED_WAITING,
    SERVICE,
    SHORT,
    VALIDATION,
    await_linked_results,
    final_bundle,
    questions,
)
from released.storing import back_up, pack, store_each, write_answers
from support.harness.waiting import until
from support.linked import linked_data

from ledgerfed.store.blobs import BlobStore

PARTNERS = ("south", "east")
"""The founder's partners in the studies that west is not in."""


def command(program, clinics, name, *words):
    return program(*words, "--dir", clinics.folder / name)


def propose(program, clinics, study, invited, *settings):
    """Let the founder propose a study, and wait until the invited have it."""
    terms = "--purpose", f"To store {study}.", "--invite", ",".join(invited)
    command(program, clinics, FOUNDER, "study", "propose", study, *settings, *terms)
    for name in invited:
        hear(clinics, name, "proposed", study)


def play_linked(program, clinics):
    data = linked_data(users=300, hospitals=len(HOSPITALS), new=20)
    files = data.write(clinics.folder / "linked")
    for generated_as, name in zip(data.hospitals, HOSPITALS, strict=True):
        files[generated_as].rename(clinics.folder / "linked" / f"outcomes-{name}.csv")
    settings = files["users"], "--task", "linked", "--modality", f"vitals={files['vitals']}"
    for study in (LINKED, LINKED_WAITING):
        propose(program, clinics, study, HOSPITALS, *settings, "--id-kind", "insurance number")
    for name in HOSPITALS:
        outcomes = clinics.folder / "linked" / f"outcomes-{name}.csv"
        command(program, clinics, name, "study", "approve", LINKED, outcomes, "--yes")
    await_linked_results(clinics, LINKED)


def write_outcomes(folder, name, later_cases=0):
    """Write 300 generated patients, and so many later ones whose odds of the event are 7 times as high."""
    random, size = np.random.default_rng(NAMES.index(name)), 600
    age, score = random.integers(40, 90, size), random.integers(0, 20, size)
    log_odds = 0.05 * (age - 65) + 0.1 * (score - 10) - 1 + 2 * (np.arange(size) >= 300)
    event = (random.logistic(size=size) < log_odds).astype(int)
    ids = [f"{name}-{number}" for number in range(size)]
    patients = pd.DataFrame({"unique_id": ids, "age": age, "score": score, "y": event})
    draft = folder / "outcomes.draft"  # a running node must not read half a table
    patients.head(300 + later_cases).to_csv(draft, index=False)
    return draft.replace(folder / f"outcomes-{name}.csv")


def play_risk(program, clinics):
    """Fit a model and validate it; then the outcomes of SITE change."""
    tables = {name: write_outcomes(clinics.folder, name) for name in (FOUNDER, *PARTNERS)}
    settings = "--task", "risk", "--privacy", "open", "--publish-units"
    propose(program, clinics, DRIFTED, PARTNERS, tables[FOUNDER], *settings)
    for name in PARTNERS:
        command(program, clinics, name, "study", "approve", DRIFTED, tables[name], "--yes")
    for name in tables:
        hear(clinics, name, "converged", DRIFTED)
    terms = "--privacy", "open", "--invite", ",".join(PARTNERS), "--yes"
    command(program, clinics, FOUNDER, "study", "validate", DRIFTED, *terms)
    for name in PARTNERS:
        hear(clinics, name, "proposed", VALIDATION)
        command(program, clinics, name, "study", "approve", VALIDATION, tables[name], "--yes")
    for name in tables:
        hear(clinics, name, "converged", VALIDATION)
    write_outcomes(clinics.folder, SITE, later_cases=300)
    hear(clinics, SITE, "drift", DRIFTED)


def play_lax(program, clinics):
    folder = clinics.folder
    plan = write_analyses(folder / f"{LAX}.toml", "table1", "survival")
    settings = "--task", "statistics", "--privacy", "open", "--option", f"plan={plan}", "--min-cell", 0
    propose(program, clinics, LAX, PARTNERS, folder / f"patients-{FOUNDER}.csv", *settings)
    for name in PARTNERS:
        command(program, clinics, name, "study", "approve", LAX, folder / f"patients-{name}.csv", "--yes")
    for name in (FOUNDER, *PARTNERS):
        hear(clinics, name, "converged", LAX)
    (output,) = command(program, clinics, SITE, "study", "release", LAX, "table1")["outputs"]
    command(program, clinics, SITE, "study", "release", LAX, "table1", "--digest", output["digest"])


def give_first_weights(folder, name):
    """Copy SHORT's first weights to a member that has missed its start: no bundle is written without them."""
    source, target = (folder / member / "studies" / SHORT for member in (SITE, name))
    founded = json.loads((source / "founded.json").read_text())
    for shard in founded["configuration"]["basis"]["initial"]:
        weights = BlobStore(source / "blobs").get(bytes.fromhex(shard.removeprefix("0x")))
        BlobStore(target / "blobs").put(weights)


def play_short(program, clinics):
    """Train and close a network while west is away. West returns when no holder of the evidence runs."""
    folder, run = clinics.folder, partial(command, program, clinics)
    (folder / "client.py").write_text(REGRESSION)

    def client(name):
        return "--client", f"{folder}/client.py:Regression", "--option", f"seed={NAMES.index(name)}"

    def await_file(path):
        until(path.exists, str(path), seconds=ROUND_SECONDS, pause=0.2)

    propose(program, clinics, SHORT, NAMES[1:], *client(FOUNDER), "--rounds", 2)
    run("west", "study", "approve", SHORT, *client("west"), "--yes")
    hear(clinics, FOUNDER, "answered", SHORT, member="west")
    clinics.nodes.pop("west").end()
    for name in PARTNERS:
        run(name, "study", "approve", SHORT, *client(name), "--yes")
    for name in (FOUNDER, *PARTNERS):
        hear(clinics, name, "certified", SHORT, round=2)
    for name in (FOUNDER, *PARTNERS):
        run(name, "study", "close", SHORT)
    for name in (FOUNDER, *PARTNERS):
        await_file(final_bundle(folder, name))
    run(FOUNDER, "study", "close", SHORT, "--erase", "--yes")
    for name in PARTNERS:
        clinics.nodes.pop(name).end()
    give_first_weights(folder, "west")
    clinics.start("west", program)
    await_file(final_bundle(folder, "west").with_suffix(".json"))  # the note is written last


def store_further_studies(program, stored, scratch):
    folder, port = stored.made_in, founder_port()
    write_trial(folder)
    with running(folder) as clinics:
        store_2e47c226.found_consortium(program, clinics, port)
        write_site(folder, SITE)
        for play in (play_linked, play_risk, play_lax, play_short):
            play(program, clinics)
        clinics.stop()
    for study in EXPORTED:
        program("audit", "export", "--study", study, "--dir", folder / FOUNDER, "-o", folder / f"{study}.zip")
    for study in (LINKED, DRIFTED):
        export = folder / f"{study}-model.json"
        program("models", "--export", export, "--study", study, "--dir", folder / SERVICE)
    back_up(program, folder, scratch)
    pack(folder, stored.archive)
    said = {"port": port} | {what: program(*words) for what, words in questions(folder).items()}
    for study in EXPORTED:
        said[f"verify {study}"] = program("audit", "verify", f"{study}.zip")
    said[f"verify {SHORT}"] = program("audit", "verify", final_bundle(folder, "west"))
    said["validate"] = program("validate", f"{DRIFTED}-model.json", f"outcomes-{SITE}.csv")
    write_answers(stored, said)


def store(program, stored, scratch):
    if stored == WITH_CODEBOOK:
        play = partial(store_d8bc4538.play_studies, codebook=CODEBOOK_ENTRIES)
        store_2e47c226.store_consortium(program, stored, scratch, play)
    elif stored == FURTHER_STUDIES:
        store_further_studies(program, stored, scratch)
    elif stored.plan.is_secure:
        store_2e47c226.store_federation(program, stored, scratch)
    else:
        store_d8bc4538.store(program, stored, scratch)


if __name__ == "__main__":
    store_each("177d5a9e", (WITH_CODEBOOK.name, FURTHER_STUDIES.name, *PLANS_OF_177D5A9E), store)
