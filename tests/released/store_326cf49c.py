"""Makes stored/326cf49c with that commit's own program: the demo, and consortia with studies of each task.

    PYTHONPATH=tests python -m released.store_326cf49c [NAME ...]

`midway-transformer` needs a Python with PyTorch. The script says how the files came about, and is a pattern
for the next release; the files themselves never change. The keys in them are made on the spot, and open
nothing but these files. The forecasts have the tutorial's tables. All patients are generated.
"""

from __future__ import annotations

import signal
from functools import partial

from released import store_2e47c226, store_4d1742ff, store_d8bc4538
from released.clinics import founder_port, running
from released.plans import FOUNDER, NAMES, REGRESSION, Plan, write_analyses, write_trial
from released.store_177d5a9e import command, play_short, propose, write_outcomes
from released.stored_clinics import (
    CONSORTIUM_OF_326CF49C,
    HORIZON_OF_326CF49C,
    MIDWAY,
    MIDWAY_DESCENT,
    MIDWAY_TRANSFORMER,
    answers,
    signed,
)
from released.stored_consortium import hear
from released.stored_midway import (
    ACCENTED_PASSPHRASE,
    DESCENT,
    FORECAST,
    LINKED,
    MEMBERS,
    NETWORK,
    RISK,
    STATISTICS,
    STOPPED_AFTER,
    STUDIES,
    TRANSFORMER,
    end_studies,
    export_and_verify,
    final_answers,
    midway_questions,
)
from released.stored_studies import HOSPITALS, SHORT, final_bundle
from released.storing import back_up, pack, store_each, write_answers
from support.linked import linked_data


def play_survival_and_short(program, clinics):
    store_4d1742ff.play_survival(program, clinics)
    play_short(program, clinics)


def store_horizon(program, stored, scratch):
    store_4d1742ff.store_horizon(program, stored, scratch, play_survival_and_short)
    report = program("audit", "verify", final_bundle(stored.made_in, "west"))
    write_answers(stored, answers(stored) | {f"verify {SHORT}": report})


def write_inputs(program, folder, stored):
    """Write the files of a consortium's studies."""
    Plan().lay_out(program.source / "docs" / "tutorial", folder)
    if stored == MIDWAY_TRANSFORMER:
        return
    write_trial(folder)
    write_analyses(folder / "plan.toml", "hazards")
    for name in NAMES:
        write_outcomes(folder, name)
    (folder / "client.py").write_text(REGRESSION)
    data = linked_data(users=240, hospitals=len(HOSPITALS), new=20)
    files = data.write(folder / "linked")
    for generated_as, name in zip(data.hospitals, HOSPITALS, strict=True):
        files[generated_as].rename(folder / "linked" / f"outcomes-{name}.csv")


def own_files(folder, study, name):
    """Return the arguments with which a member proposes or approves a study."""
    users = folder / "linked" / "users.csv", "--modality", f"vitals={folder}/linked/vitals.csv"
    return {
        FORECAST: (folder / f"{name}.csv",),
        STATISTICS: (folder / f"patients-{name}.csv",),
        RISK: (folder / f"outcomes-{name}.csv",),
        DESCENT: (folder / f"outcomes-{name}.csv",),
        NETWORK: ("--client", f"{folder}/client.py:Regression", "--option", f"seed={NAMES.index(name)}"),
        LINKED: users if name == FOUNDER else (folder / "linked" / f"outcomes-{name}.csv",),
        TRANSFORMER: (folder / f"{name}.csv", "--option", "steps=5"),
    }[study]


def settings(folder, study):
    """Return the further arguments of a study's proposal."""
    return {
        FORECAST: ("--target", "visits", "--privacy", "open"),
        STATISTICS: ("--task", "statistics", "--option", f"plan={folder}/plan.toml"),
        RISK: ("--task", "risk", "--privacy", "open", "--publish-units"),
        DESCENT: ("--task", "risk"),
        NETWORK: ("--rounds", 6),
        LINKED: ("--task", "linked", "--id-kind", "insurance number"),
        TRANSFORMER: ("--target", "visits", "--client", "transformer", "--rounds", 3),
    }[study]


def begin_studies(program, clinics, studies):
    """Start the studies together, and stop all nodes as soon as each has its first certified rounds."""
    folder = clinics.folder
    for study in studies:
        proposal = *own_files(folder, study, FOUNDER), *settings(folder, study)
        propose(program, clinics, study, MEMBERS[1:], *proposal)
    clinics.nodes.pop("east").end()  # its approvals wait for its node, and then arrive together
    for name in MEMBERS[1:]:
        for study in studies:
            command(
                program, clinics, name, "study", "approve", study, *own_files(folder, study, name), "--yes"
            )
    clinics.start("east", program)
    for study in studies:
        for name in MEMBERS:
            hear(clinics, name, "certified", study, round=STOPPED_AFTER.get(study, 1))
    for node in clinics.nodes.values():
        node.process.send_signal(signal.SIGINT)
    for node in clinics.nodes.values():
        node.process.wait()


def store_midway(program, stored, scratch):
    """Pack a consortium in the middle of its studies. Then end them, and keep only the answers of that."""
    folder, port, studies = stored.made_in, founder_port(), STUDIES[stored]
    write_inputs(program, folder, stored)
    with running(folder) as clinics:
        store_2e47c226.found_consortium(program, clinics, port)
        begin_studies(program, clinics, studies)
    said = {"port": port}
    for study in studies:
        said[f"verify {study}"] = export_and_verify(program, folder, study)
        said[f"signed {study}"] = {name: signed(folder / name / "studies" / study) for name in MEMBERS}
    back_up(program, folder, scratch, ACCENTED_PASSPHRASE)
    pack(folder, stored.archive)
    said |= {what: program(*words) for what, words in midway_questions(folder, stored).items()}
    assert {study["state"] for study in said["list"]["studies"]} == {"stopped"}, "one has ended; try again"
    end_studies(folder, stored, program)
    for study in studies:
        said[f"end of {study}"] = final_answers(program, folder, study)
    write_answers(stored, said)


def store(program, stored, scratch):
    if stored == CONSORTIUM_OF_326CF49C:
        play = partial(store_d8bc4538.play_studies, codebook=store_4d1742ff.CODEBOOK)
        store_2e47c226.store_consortium(program, stored, scratch, play)
    elif stored == HORIZON_OF_326CF49C:
        store_horizon(program, stored, scratch)
    else:
        store_midway(program, stored, scratch)


if __name__ == "__main__":
    consortia = CONSORTIUM_OF_326CF49C, HORIZON_OF_326CF49C, MIDWAY, MIDWAY_TRANSFORMER, MIDWAY_DESCENT
    store_each("326cf49c", [stored.name for stored in consortia], store)
