"""What the founders of a federation of clinics decide."""

from pathlib import Path

from ledgerfed.tasks.forecast.settings import Decisions

DECISIONS = Decisions(
    name="visits",
    target="visits",
    unit="patients",
    magnitude=2,
    step=86_400,
    columns=("temperature",),
    flags=("holiday",),
    rows=200,
    horizon=7,
    every=86_400,
    members=4,
)


def let_founder_own(file="federation.toml"):
    """Add the line with which a founder stays the owner among four or more."""
    Path(file).write_text(f"keep_owner = true\n{Path(file).read_text()}")
