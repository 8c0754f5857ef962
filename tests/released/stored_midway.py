"""The consortia that 326cf49c left in the middle of a study of each task, and how their studies are ended.

North, south and east are in every study, so no round is certified without all three. West is in none.

- `visits` forecasts the tutorial's tables. It has no end of its own: it gets one more day, and so one round.
- `cox` is a Cox model under secure aggregation.
- `stroke` is a risk model with open updates.
- `regression` is a network.
- `alarm` has linked outcomes. North is its service; south and east are its hospitals.
- `patches` trains the Transformer on the tutorial's tables. It needs PyTorch, and has a consortium of its own.

All patients are generated.
"""

from __future__ import annotations

from released.plans import FOUNDER
from released.stored_clinics import MIDWAY, MIDWAY_TRANSFORMER
from released.stored_consortium import hear
from released.stored_studies import await_linked_results

MEMBERS = (FOUNDER, "south", "east")
FORECAST, STATISTICS, RISK, NETWORK, LINKED = "visits", "cox", "stroke", "regression", "alarm"
TRANSFORMER = "patches"
STUDIES = {MIDWAY: (FORECAST, STATISTICS, RISK, NETWORK, LINKED), MIDWAY_TRANSFORMER: (TRANSFORMER,)}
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
    if study == RISK:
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
    """Wait until the nodes that run now have the last results of a study."""
    if study == LINKED:
        await_linked_results(clinics, study)
        return
    last_event = {FORECAST: "certified", NETWORK: "finished", TRANSFORMER: "finished"}.get(study, "converged")
    for name in MEMBERS:
        hear(clinics, name, last_event, study)
