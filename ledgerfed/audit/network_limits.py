"""What passes the gates of a network that earns its reputation, and which `rule` helps against it.

docs/measurements/networks.md has the measurements behind each row.

Internal: it may change in any release.
"""

from __future__ import annotations

from typing import Final

HEADINGS: Final = ("what passes", "what it does", "which rule helps")
PASSING: Final = (
    (
        "other members' earlier updates",
        "earns reputation without training, and costs little accuracy",
        "none",
    ),
    (
        "wrong labels at one member",
        "often passes at a small member; where it passes at a large one, it can ruin the model",
        "none does better than the default",
    ),
    ("wrong labels at several members", "is often admitted, and costs some accuracy", "multi-krum"),
    (
        "harm that is adapted to the gates",
        "can cost much accuracy",
        "multi-krum",
    ),
    ("a backdoor from one member", "mostly takes hold", "median or multi-krum"),
    ("a backdoor from a third of the members", "takes hold", "none"),
    ("a backdoor from a giant", "takes hold", "median or multi-krum, which lose the giant's data"),
)
PRICE: Final = "Both rules cost accuracy without an attack, most where a member alone holds a class."
