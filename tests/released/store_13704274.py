"""Makes stored/13704274 with that commit's own program: every task, a consortium, and the demo.

    PYTHONPATH=tests python -m released.store_13704274 [NAME ...]

The script says how the files came about; the files themselves never change.
The two scripts that it calls say where keys and patients come from.
"""

from __future__ import annotations

from released import store_2e47c226, store_55f9e6c
from released.plans import PLANS, PLANS_OF_13704274
from released.stored_clinics import CONSORTIUM
from released.storing import store_each


def store(program, stored, scratch):
    """Stop open federations after two rounds, so that they can go on; run secure ones to their end."""
    (store_55f9e6c if stored.name in PLANS else store_2e47c226).store(program, stored, scratch)


if __name__ == "__main__":
    store_each("13704274", (CONSORTIUM.name, *PLANS_OF_13704274), store)
