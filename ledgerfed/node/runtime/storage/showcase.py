"""What the demo leaves for the dashboard: its workspaces, each with a title and its members' forecasts.

A real member's forecasts are private and come from its node's directory. The demo's data are public.
"""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole
from ledgerfed.node.runtime.storage.directory import KEY, SEED_FILE

SHOWCASE: Final = "showcase.json"
WORKSPACES: Final = {"forecast": Path(), "risk": Path("risk"), "statistics": Path("statistics", "cox")}
"""Where the demo's directory has the federation of each task."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ShownForecast:
    """A member's newest `observed` values, then its forecasts with the 80 % prediction interval.

    `times` are seconds since 1970, first of the observed values and then of the forecasts.
    """

    member: str
    times: Sequence[int]
    observed: Sequence[float | None]
    federated: Sequence[float]
    local: Sequence[float]
    low: Sequence[float]
    high: Sequence[float]


@dataclass(frozen=True, slots=True)
class Showcase:
    """A federation's `title`, a sentence `about` it, and the `forecasts` of its members, if it makes any."""

    title: str
    about: str
    forecasts: Sequence[ShownForecast] = ()


def is_simulated(directory: Path) -> bool:
    """Return whether one process has played all members in a directory, as in the demo."""
    return (directory / "nodes").is_dir() and not (directory / KEY).exists()


def demo_workspaces(directory: Path) -> dict[str, Path]:
    """Return, by task, the finished workspaces of the demo that a directory is one of; else none.

    The directory itself is among them as it was given.
    """
    if not (directory / SHOWCASE).exists():
        return {}
    whole = Path(os.path.abspath(directory))
    for own, below in WORKSPACES.items():
        top = Path(*whole.parts[: len(whole.parts) - len(below.parts)])
        if top / below == whole and (top / SEED_FILE).is_file():
            places = {task: top / place for task, place in WORKSPACES.items()} | {own: directory}
            return {task: place for task, place in places.items() if (place / SHOWCASE).exists()}
    return {}


def write_showcase(directory: Path, showcase: Showcase) -> None:
    """Write the workspace's showcase, in place of an earlier one."""
    write_whole(directory / SHOWCASE, json.dumps(asdict(showcase), allow_nan=False).encode())


def read_showcase(directory: Path) -> Showcase | None:
    """Return the workspace's showcase, or None if it has none; ConfigurationError: the file is damaged."""
    path = directory / SHOWCASE
    if not path.exists():
        return None
    try:
        found = json.loads(path.read_bytes())
        return Showcase(found["title"], found["about"], [ShownForecast(**one) for one in found["forecasts"]])
    except (ValueError, KeyError, TypeError) as error:
        raise ConfigurationError(f"{path} is damaged; delete it, or run `ledgerfed demo` again") from error
