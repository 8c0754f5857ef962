"""The consortia that 326cf49c left in the middle of a study of each task, and how their studies are ended.

North, south and east are in every study, so no round is certified without all three. West is in none.

- `visits` forecasts the tutorial's tables. It has no end of its own: it gets one more day, and so one round.
- `cox` is a Cox model under secure aggregation.
- `stroke` is a risk model with open updates.
- `regression` is a network.
- `alarm` has linked outcomes. North is its service; south and east are its hospitals.
- `patches` trains the Transformer on the tutorial's tables. It needs PyTorch, and has its own consortium.
- `relapse` is a risk model with the defaults of a study, so it is fitted by descent under secure aggregation.
  It takes many rounds, and has a consortium of its own too.

All patients are generated.
"""

from __future__ import annotations

from released.clinics import running
from released.plans import FOUNDER
from released.stored_clinics import MIDWAY, MIDWAY_DESCENT, MIDWAY_TRANSFORMER
from released.stored_consortium import hear
from released.stored_studies import await_linked_results

MEMBERS = (FOUNDER, "south", "east")
FORECAST, STATISTICS, RISK, NETWORK, LINKED = "visits", "cox", "stroke", "regression", "alarm"
TRANSFORMER, DESCENT = "patches", "relapse"
STUDIES = {
    MIDWAY: (FORECAST, STATISTICS, RISK, NETWORK, LINKED),
    MIDWAY_TRANSFORMER: (TRANSFORMER,),
    MIDWAY_DESCENT: (DESCENT,),
}
STOPPED_AFTER = {DESCENT: 6}
"""The rounds that a stored study has at least, if more than one. The first sums only prepare a descent."""
LAST_ROUNDS = {FORECAST: 2, LINKED: 5}
ACCENTED_PASSPHRASE = "Grüße-aus-Besançon-é€ 2026"
"""South's backup is encrypted with it."""


def midway_questions(folder, stored):
    """Return the command lines, by a short name, with which south asks about its unfinished studies."""
    asked = {"list": ("study", "list")}
    for study in STUDIES[stored]:
        asked[f"show {study}"] = ("study", "show", study)
        asked[f"terms {study}"] = ("terms", "--study", study)
    return {key: (*words, "--dir", folder / "south") for key, words in asked.items()}


def final_questions(folder, study):
    """Return the command lines, by a short name, with which members ask for the results of an ended study."""
    founder = "--study", study, "--dir", folder / FOUNDER
    partner = "--study", study, "--dir", folder / "south"
    if study in (FORECAST, TRANSFORMER):
        return {"forecast": ("forecast", "--horizon", "3", *partner)}
    if study == STATISTICS:
        return {"results": ("results", *partner)}
    if study in (RISK, DESCENT):
        return {"predict": ("predict", folder / "outcomes-west.csv", *partner)}
    if study == NETWORK:
        return {"models": ("models", *partner)}
    new_users = folder / "linked" / "new.csv", "--modality", f"vitals={folder}/linked/new_vitals.csv"
    return {
        "service": ("results", *founder),
        "hospital": ("results", *partner),
        "predict": ("predict", *new_users, *founder),
    }


def await_end(clinics, study):
    """Wait until the members' nodes have the last results of a study."""
    if study == LINKED:
        await_linked_results(clinics, study)
    for name in MEMBERS:
        if study in LAST_ROUNDS:
            hear(clinics, name, "certified", study, round=LAST_ROUNDS[study])
        elif study in (NETWORK, TRANSFORMER):
            hear(clinics, name, "finished", study)
        else:
            hear(clinics, name, "converged", study)


def end_studies(folder, stored, program):
    """Let nodes of one program end the studies of an unpacked consortium."""
    with running(folder) as clinics:
        if FORECAST in STUDIES[stored]:
            clinics.pass_days(1)
        for name in MEMBERS:
            clinics.start(name, program)
        for study in STUDIES[stored]:
            await_end(clinics, study)
        clinics.stop()


def export_and_verify(ask, folder, study):
    """Write the founder's bundle of a study as NAME.zip, and return its report; `ask` runs a command."""
    bundle = folder / f"{study}.zip"
    bundle.unlink(missing_ok=True)
    ask("audit", "export", "--study", study, "--dir", folder / FOUNDER, "-o", bundle)
    return ask("audit", "verify", bundle)


def final_answers(ask, folder, study):
    """Return what members are told about an ended study, and as `verify` the report on its bundle."""
    results = {what: ask(*words) for what, words in final_questions(folder, study).items()}
    return results | {"verify": export_and_verify(ask, folder, study)}
