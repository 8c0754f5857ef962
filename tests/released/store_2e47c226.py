"""Makes stored/2e47c226 with that commit's own program: four clinics for each plan, a consortium, the demo.

    FLOWER_PYTHON=$PWD/.venv/flower/bin/python PYTHONPATH=tests python -m released.store_2e47c226

Names as arguments choose among them. The script says how the files came about;
the files themselves never change. The keys in them are made on the spot, and own nothing outside
their development chain. The trial's patients are generated. Those of the descent are the tutorial's liver
patients (ledgerfed/data/datasets/data/liver.md has their source and licence).
"""

from __future__ import annotations

from released import stored_consortium
from released.clinics import ROUND_SECONDS, founder_port, running
from released.plans import (
    APP,
    FOUNDER,
    NAMES,
    PARTNERS,
    PLANS_OF_2E47C226,
    Plan,
    write_analyses,
    write_trial,
)
from released.store_f92c6ee_clinics import STATEMENT
from released.stored_clinics import BACKED_UP, CONSORTIUM, signed
from released.stored_consortium import FINISHED, RUNNING, STARTED, WAITING, hear
from released.storing import ask, back_up, leave_copies, pack, store_each, write_answers


def store_federation(program, stored, scratch):
    """Run statistics and the descent to their end, and two of the app's four rounds."""
    plan, folder = stored.plan, stored.made_in

    with running(folder) as clinics:
        clinics.found(program, plan, *(("--rounds", 2) if plan.inputs == APP else ()))
        clinics.await_started()
        (scratch / "statement.toml").write_text(STATEMENT)
        program("statement", "sign", scratch / "statement.toml", "--dir", folder / "south")
        if plan.inputs == APP:
            clinics.await_end()
        else:
            for node in clinics.nodes.values():
                node.expect(lambda line: line["event"] == "converged", 2 * ROUND_SECONDS)
            clinics.stop()
    key = leave_copies(program, folder, scratch)
    pack(folder, stored.archive)
    write_answers(stored, ask(program, plan, folder, key, scratch))


def play_studies(program, clinics):
    folder = clinics.folder

    def answer(verb, study, name, *words):
        program("study", verb, study, folder / f"patients-{name}.csv", *words, "--dir", folder / name)

    def propose(study, proposer, approvers, *settings):
        answer("propose", study, proposer, "--purpose", f"To store {study}.", *settings)
        for name in (name for name in NAMES if name != proposer):
            hear(clinics, name, "proposed", study)
        for name in approvers:
            answer("approve", study, name, "--yes")

    def analyses(study, *names):
        return "--task", "statistics", "--option", f"plan={write_analyses(folder / f'{study}.toml', *names)}"

    write_trial(folder)
    (folder / "south" / "policy.toml").write_text("min_cohort = 3\n")
    propose(FINISHED, FOUNDER, PARTNERS, *analyses(FINISHED, "table1", "survival"))
    risk = "--task", "risk", "--target", "dead", "--predictors", "age,arm"
    propose(WAITING, "south", [FOUNDER], *risk, "--least", len(NAMES))  # so it waits beyond its days
    for name in NAMES:
        hear(clinics, name, "converged", FINISHED)
    propose(RUNNING, "east", [FOUNDER, "south", "west"], *analyses(RUNNING, "hazards"))
    hear(clinics, "west", "certified", RUNNING, round=3)
    clinics.stop()


def found_consortium(program, clinics, port):
    program("init", "--consortium", "--members", len(NAMES), "--file", clinics.decisions)
    clinics.decisions.write_text(Plan().edited(clinics.decisions.read_text(), port))
    clinics.admit(program, lambda _: ())
    clinics.await_started()


def store_consortium(program, stored, scratch, play=play_studies):
    """`play` runs the studies, and may return further answers to keep."""
    folder, port = stored.made_in, founder_port()
    with running(folder) as clinics:
        found_consortium(program, clinics, port)
        further_answers = play(program, clinics) or {}
    for study in STARTED:
        program("audit", "export", "--study", study, "--dir", folder / FOUNDER, "-o", folder / f"{study}.zip")
    back_up(program, folder, scratch)
    pack(folder, stored.archive)
    said = {"port": port} | {f"verify {one}": program("audit", "verify", f"{one}.zip") for one in STARTED}
    for name in NAMES:
        said[name] = {"signed": {one: signed(folder / name / "studies" / one) for one in STARTED}}
    for name in BACKED_UP:
        said[name] |= {k: program(*words) for k, words in stored_consortium.questions(folder / name).items()}
    write_answers(stored, said | further_answers)


def store(program, stored, scratch):
    (store_consortium if stored.name == CONSORTIUM.name else store_federation)(program, stored, scratch)


if __name__ == "__main__":
    store_each("2e47c226", (*PLANS_OF_2E47C226, CONSORTIUM.name), store)
