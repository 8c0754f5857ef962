"""Facts about the experiments that 80fc69b shipped as `python -m ledgerfed.evaluation.NAME`."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from pathlib import Path
from unittest.mock import patch

from released.lister.facts import Facts
from released.lister.names import MISSING, find

MODULES = [
    f"ledgerfed.evaluation.{name}"
    for name in (
        "attack_study.calibration",
        "attack_study.page",
        "calibration",
        "digits.table",
        "drift_calibration",
        "drift_study",
        "exchange_study",
        "modality_study",
        "page",
        "personal_study",
        "prior_study",
        "quantisation_study",
        "reputation_study",
        "stability_study",
    )
]
"""Written out, since a list that the program keeps would lose a name together with its experiment."""


def experiment_facts(modules: Iterable[str]) -> Facts:
    """Return those of the modules that can be imported, and that do something under `python -m`."""
    with patch.object(sys, "path", list(sys.path)):  # the adapter puts their folder first
        return {f"experiment {name}": "" for name in modules if _is_program(name)}


def _is_program(name: str) -> bool:
    module = find(name)
    return module is not MISSING and '__name__ == "__main__"' in Path(module.__file__).read_text("utf-8")
