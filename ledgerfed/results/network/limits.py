"""A table of the attacks on a neural network that pass the checks of updates, and of what helps against each.

The report shows it beside the members' reputations, since a good one does not prove honest training. Its rows
name gates (`protocol.manifest`), giants (`results.network.credit`), and the robust rules that a federation
may choose in place of the default (`consensus.aggregation.rules`). docs/measurements/networks.md has the
measurements behind each row.
"""

from __future__ import annotations

from typing import Final

HEADINGS: Final = ("what passes", "what it does", "which rule helps")
"""The headings of the table's columns."""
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
"""The table's rows."""
PRICE: Final = "Both rules cost accuracy without an attack, most where a member alone holds a class."
"""What the median and Multi-Krum cost."""
