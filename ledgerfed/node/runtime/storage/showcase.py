"""What the demo leaves in a workspace for the dashboard: a title, and its simulated members' forecasts.

A real member's forecasts are private and come from its node's directory. The demo's data are public.

Internal: it may change in any release.
"""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.files import write_whole

SHOWCASE: Final = "showcase.json"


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
