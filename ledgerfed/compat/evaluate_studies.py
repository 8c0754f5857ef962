"""Finds the experiments that 80fc69b had in `ledgerfed.evaluation`, for `python -m` and the digits.

Rules:
- the wheel carries `experiments/` inside this package, so that nothing of that name lands in site-packages;
- it joins `sys.path` only in a process that asks for an experiment, and worker processes inherit it from
  there.
"""

from __future__ import annotations

import sys
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import spec_from_file_location
from pathlib import Path
from types import CodeType
from typing import Final

from ledgerfed.compat.notes import note

PACKAGE: Final = "ledgerfed.evaluation"
MOVED: Final = {
    "attack_study": "attack_study",
    "attack_study.calibration": "gate_limits",
    "attacks.vectors": "digits.attacks",
    "calibration": "gate_limits",
    "digits": "digits",
    "drift_calibration": "drift.threshold",
    "drift_study": "drift.study",
    "exchange_study": "exchange.study",
    "modality_study": "modalities.study",
    "page": "results_page",
    "personal_study": "personal.study",
    "prior_study": "personal.prior",
    "quantisation_study": "exchange.quantisation",
    "reputation_study": "reputation",
    "stability_study": "exchange.stability",
}
"""The name in `experiments` of each released module or package of PACKAGE."""
REPLACED: Final = {
    "attack_study.averaging": "`ledgerfed evaluate --attacks`, which reports FedAvg and the median",
    "attack_study.default_gates": "`ledgerfed evaluate --attacks`, which has the default gates",
    "attack_study.search": "`ledgerfed evaluate --attacks`, which tries fixed strengths",
    "basis_study": "`ledgerfed evaluate`, which measures the columns that members get",
    "robustness_study": "`ledgerfed evaluate`, which compares in several years and batches, and newcomers",
    "transit": "`ledgerfed evaluate riders`, or `ledgerfed demo --json` for the one-step errors",
}
"""What answers the question of each experiment that is gone."""


def find_studies() -> Path:
    """Make `experiments` importable, from the wheel or else from the clone, and return its folder."""
    here = Path(__file__).parent
    home = here / "shipped" if (here / "shipped").is_dir() else here.parents[1]
    if sys.path[:1] != [str(home)]:
        sys.path.insert(0, str(home))
    return home / "experiments"


class ReleasedStudies:
    """Loads an experiment's file under its released name; `compat.modules` asks it."""

    @staticmethod
    def find_spec(name: str, _path: object = None, _target: object = None, /) -> ModuleSpec | None:
        """Return the spec of a released module, or None for any other name.

        Raises:
            ModuleNotFoundError: the experiment is gone; the message says what replaces it.
        """
        if not name.startswith(f"{PACKAGE}."):
            return None
        old = name.removeprefix(f"{PACKAGE}.")
        if old in REPLACED:
            raise ModuleNotFoundError(f"{name} is gone; use {REPLACED[old]}", name=name)
        if old not in MOVED:
            return None
        place = find_studies().joinpath(*MOVED[old].split("."))
        file = place / "__init__.py" if place.is_dir() else place.with_suffix(".py")
        return spec_from_file_location(name, file, loader=_NotingLoader(name, str(file)))


class _NotingLoader(SourceFileLoader):
    def get_code(self, fullname: str) -> CodeType | None:
        """Return the code, after a deprecation note; both `import` and `python -m` ask for it."""
        note(fullname, f"experiments.{MOVED[fullname.removeprefix(f'{PACKAGE}.')]} in a clone")
        return super().get_code(fullname)
