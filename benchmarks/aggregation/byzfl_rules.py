"""byzfl's aggregators, in the environment that holds byzfl 0.0.11; the project itself never imports it."""

from __future__ import annotations

import importlib
import importlib.util
import sys
import types
from collections.abc import Callable
from typing import Any

WITHOUT_HOSTILE = ("Average", "Median", "GeometricMedian", "CenteredClipping")


def load_aggregators() -> Any:
    """Return the module `byzfl.aggregators` without the training harness that `import byzfl` brings along.

    The harness asks for torchvision, matplotlib and seaborn; the aggregators need numpy, scipy and torch.
    """
    found = importlib.util.find_spec("byzfl")
    if found is None or found.submodule_search_locations is None:
        raise SystemExit("byzfl is not installed here; write_byzfl_vectors.py says how")
    package = types.ModuleType("byzfl")
    package.__path__ = list(found.submodule_search_locations)
    sys.modules["byzfl"] = package
    return importlib.import_module("byzfl.aggregators")


def rule_of(aggregators: Any, name: str, hostile: int) -> Callable[[Any], Any]:
    """Return byzfl's rule as a function; `NNM+` before the name mixes nearest neighbours first."""
    if name.startswith("NNM+"):
        mix, rest = aggregators.NNM(f=hostile), rule_of(aggregators, name.removeprefix("NNM+"), hostile)
        return lambda vectors: rest(mix(vectors))
    make = getattr(aggregators, name)
    rule: Callable[[Any], Any] = make() if name in WITHOUT_HOSTILE else make(f=hostile)
    return rule
