"""The consortium with the kinds of studies that came with 177d5a9e, and the questions about them.

- `alarm` has linked outcomes, and is finished. North is its service; south and east are its hospitals.
- `relapse` is the same study, but only proposed. So the service still has its file of users.
- `risk` is a risk model that has drifted at south, and `risk-validation` its finished validation.
- `lax` redacts less than usual. South has released `table1` of it, and still holds `survival`.
- `short` is a closed network. West was away, so its final bundle lacks both certified rounds.

All patients are generated.
"""

from __future__ import annotations

from released.clinics import ROUND_SECONDS
from released.plans import FOUNDER
from released.stored_site import SITE

LINKED, LINKED_WAITING = "alarm", "relapse"
DRIFTED, VALIDATION = "risk", "risk-validation"
LAX, SHORT = "lax", "short"
SERVICE, HOSPITALS = FOUNDER, ("south", "east")
EXPORTED = (LINKED, VALIDATION)
"""The studies whose bundles the founder has exported, as NAME.zip."""


def questions(folder):
    """Return the command lines, by a short name, with which members ask about these studies."""
    service, site = ("--dir", folder / SERVICE), ("--dir", folder / SITE)
    new_users = folder / "linked" / "new.csv", "--modality", f"vitals={folder}/linked/new_vitals.csv"
    return {
        "record": ("site", "record", *site),  # first, since other questions add to it
        "service": ("results", "--study", LINKED, *service),
        "hospital": ("results", "--study", LINKED, *site),
        "predict": ("predict", *new_users, "--study", LINKED, *service),
        "show": ("study", "show", LINKED_WAITING, *site),
        "model": ("model", "--study", DRIFTED, *site),
        "status": ("status", *site),
        "validation": ("results", "--study", VALIDATION, *site),
        "outputs": ("study", "release", *site),
        "lacking": ("models", "--study", SHORT, "--dir", folder / "west"),
    }


def final_bundle(folder, name):
    """Return the path of a member's final bundle of SHORT; west's has format 5."""
    return folder / name / "studies" / SHORT / "final-bundle.zip"


def await_linked_results(clinics, study):
    """Wait until the hospitals have their scores, and the service has erased its keys."""

    def hear_words(name, words):
        clinics.nodes[name].expect(
            lambda line: line.get("study") == study and words in line["detail"], ROUND_SECONDS
        )

    for name in HOSPITALS:
        hear_words(name, "have a score")
    hear_words(SERVICE, "keys of this study are erased")
