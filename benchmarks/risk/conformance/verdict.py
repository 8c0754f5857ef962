"""Whether a run passes: each check holds, or is a known miss that has not grown."""

from __future__ import annotations

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path

from benchmarks.risk.conformance.checks import Check

DRIFT = 0.005
"""How far a known miss may fall below its listed figure or rise above its limit, by other rounding."""


def known_misses() -> dict[str, float]:
    """Return the figures of the checks that the reported splits are known to miss."""
    return tomllib.loads(Path(__file__).with_name("known_misses.toml").read_text())


def failures(checks: Sequence[Check], known: Mapping[str, float]) -> list[str]:
    """Return a line for each new or grown miss, and for each listed one that holds."""
    lines = []
    for check in checks:
        figure = f'"{check.name}" = {check.value:.4f}'
        if check.name not in known:
            if not check.holds:
                lines.append(f"MISS {figure}  # must be at least {check.least}")
        elif check.value >= check.least + DRIFT:
            lines.append(f"MENDED {figure}  # delete it from the known misses")
        elif not check.value >= known[check.name] - DRIFT:
            lines.append(f"WORSE {figure}  # was {known[check.name]}")
    return lines
