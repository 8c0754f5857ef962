"""What the founders of a federation of clinics decide."""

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
