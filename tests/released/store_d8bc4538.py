"""Makes stored/d8bc4538 with that commit's own program: what rules 9 changed, a site's files, and the demo.

    PYTHONPATH=tests python -m released.store_d8bc4538 [NAME ...]

The script says how the files came about, and is a pattern for the next release; the files themselves never
change. The keys in them are made on the spot, and open nothing but these files. The trial's patients are
generated. Those of the risk model are the tutorial's liver patients (ledgerfed/data/datasets/data/liver.md
has their source and licence).
"""

from __future__ import annotations

import json

from released import store_2e47c226, store_55f9e6c
from released.clinics import ROUND_SECONDS, running
from released.plans import FOUNDER, NAMES, PLANS_OF_D8BC4538, RISK, STATISTICS, write_analyses, write_trial
from released.store_f92c6ee_clinics import STATEMENT
from released.stored_clinics import CONSORTIUM, MIDWAY_ROUNDS, answers
from released.stored_consortium import FINISHED, RUNNING, WAITING, hear
from released.stored_site import (
    CODEBOOK_PATH,
    DRAFT,
    KEY_OPTIONS,
    MAPPING,
    RESOURCES,
    SITE,
    bearer,
    page_client,
    proposal_hash,
    write_site,
)
from released.storing import ask, leave_copies, pack, store_each, write_answers
from support.harness.ports import reserved_port
from support.harness.waiting import until


def store_statistics(program, stored, scratch):
    """Store one run twice: in the middle of its fits, and at its end."""
    folder = stored.made_in
    with running(folder) as clinics:
        clinics.found(program, stored.plan, "--rounds", MIDWAY_ROUNDS)
        clinics.await_started()
        (scratch / "statement.toml").write_text(STATEMENT)
        program("statement", "sign", scratch / "statement.toml", "--dir", folder / "south")
        clinics.await_end()
    pack(folder, stored.midway_archive)
    with running(folder) as clinics:
        for name in NAMES:
            clinics.start(name, program)
        for node in clinics.nodes.values():
            node.expect(lambda line: line["event"] == "converged", 2 * ROUND_SECONDS)
        clinics.stop()
    key = leave_copies(program, folder, scratch)
    pack(folder, stored.archive)
    write_answers(stored, ask(program, stored.plan, folder, key, scratch))


def store_risk(program, stored, scratch):
    """Run two rounds, and keep the model's export among the answers."""
    store_55f9e6c.store(program, stored, scratch)
    export = scratch / "model.json"
    program("models", "--export", export, "--dir", stored.made_in / "south")
    write_answers(stored, answers(stored) | {"export": json.loads(export.read_text())})


def play_studies(program, clinics, codebook=()):
    """Play the three studies of every stored consortium; return the keys of SITE, and what it served.

    Its custodian approves the first with a mapping, and the running one with the remembered mapping.
    Before that, the custodian confirms any entries of a `codebook`.
    """
    folder, port = clinics.folder, reserved_port()
    write_trial(folder)
    write_site(folder, SITE)
    (folder / SITE / "policy.toml").write_text("min_cohort = 3\n")
    clinics.start(SITE, program, "--page-port", port)
    clinics.await_started()
    keys = {
        holder: program("key", "reader", holder, *options, "--dir", folder / SITE)["key"]
        for holder, options in KEY_OPTIONS.items()
    }

    def answer(verb, study, name, *words):
        program("study", verb, study, folder / f"patients-{name}.csv", *words, "--dir", folder / name)

    def propose(study, proposer, approvers, *settings):
        answer("propose", study, proposer, "--purpose", f"To store {study}.", *settings)
        for name in set(NAMES) - {proposer}:
            hear(clinics, name, "proposed", study)
        for name in approvers:
            answer("approve", study, name, "--yes")

    def analyses(study, *names):
        return "--task", "statistics", "--option", f"plan={write_analyses(folder / f'{study}.toml', *names)}"

    def approve_as_custodian(study, **fields):
        approval = {"proposal": proposal_hash(custodian, study), "data": "coded", **fields}
        custodian.post(f"/v1/studies/{study}/approval", json=approval).raise_for_status()

    with page_client(port, keys["custodian"]) as custodian:
        resources = RESOURCES
        if codebook:
            custodian.post(CODEBOOK_PATH, json={"entries": codebook}).raise_for_status()
            resources += (CODEBOOK_PATH,)
        propose(FINISHED, FOUNDER, ["east", "west"], *analyses(FINISHED, "table1", "survival"))
        approve_as_custodian(FINISHED, mapping=MAPPING, ethics="EC 1")
        risk = "--task", "risk", "--target", "dead", "--predictors", "age,arm"
        propose(WAITING, SITE, [FOUNDER], *risk, "--least", len(NAMES))  # so it waits beyond its days
        for name in NAMES:
            hear(clinics, name, "converged", FINISHED)
        download = f"/studies/{FINISHED}/v1/federations/{FINISHED}/results/table1.csv"
        until(lambda: custodian.get(download, headers=bearer(keys["reader"])).is_success, pause=1)
        custodian.post("/v1/drafts", json=DRAFT, headers=bearer(keys["researcher"])).raise_for_status()
        propose(RUNNING, "east", [FOUNDER, "west"], *analyses(RUNNING, "hazards"))
        approve_as_custodian(RUNNING)
        served = {path: custodian.get(path).raise_for_status().json() for path in resources}
    hear(clinics, "west", "certified", RUNNING, round=3)
    clinics.stop()
    return {"keys": keys, "served": served}


def store(program, stored, scratch):
    if stored.name == CONSORTIUM.name:
        store_2e47c226.store_consortium(program, stored, scratch, play_studies)
    elif stored.plan.inputs == STATISTICS:
        store_statistics(program, stored, scratch)
    elif stored.plan.inputs == RISK:
        store_risk(program, stored, scratch)
    else:
        store_55f9e6c.store(program, stored, scratch)


if __name__ == "__main__":
    store_each("d8bc4538", (CONSORTIUM.name, *PLANS_OF_D8BC4538), store)
