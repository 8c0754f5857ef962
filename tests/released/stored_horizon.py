"""The consortium with the two kinds of studies that rules 11 changed, and the questions about them.

- `survival` is an open risk model with a horizon, fitted by north, south and east.
- `survival-validation` is its finished validation. West takes part, and followed nobody to the horizon. So
  the censoring weights come from all sites.

All patients are generated.
"""

from __future__ import annotations

from released.plans import FOUNDER

SURVIVAL, VALIDATION = STUDIES = "survival", "survival-validation"
HORIZON = 12


def questions(folder):
    """Return the command lines, by a short name, with which members ask about these studies."""
    founder, partner = ("--dir", folder / FOUNDER), ("--dir", folder / "south")
    return {
        "model": ("model", "--study", SURVIVAL, *partner),
        "terms": ("terms", "--study", SURVIVAL, *partner),
        "show": ("study", "show", VALIDATION, *partner),
        "founder's validation": ("results", "--study", VALIDATION, *founder),
        "partner's validation": ("results", "--study", VALIDATION, *partner),
    }
