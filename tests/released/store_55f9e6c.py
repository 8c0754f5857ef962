"""Makes stored/55f9e6c, with that commit's own program: four clinics for each plan, and the demonstration.

    PYTHONPATH=tests python -m released.store_55f9e6c [demo] [PLAN ...]

The Transformer's plans need PyTorch. The script says how the files came about; the files themselves
never change. The keys in them are made on the spot, and own nothing outside their development chain.
The tables are the tutorial's generated ones, and its liver patients
(ledgerfed/data/datasets/data/liver.md has their source and licence).
"""

from __future__ import annotations

from released.clinics import running
from released.plans import PLANS
from released.store_f92c6ee_clinics import STATEMENT
from released.storing import ask, leave_copies, pack, store_each, write_answers


def store(program, stored, scratch):
    """Found, and run two rounds."""
    plan, folder = stored.plan, stored.made_in
    with running(folder) as clinics:
        clinics.found(program, plan, "--rounds", 2)
        clinics.await_started()
        (scratch / "statement.toml").write_text(STATEMENT)
        program("statement", "sign", scratch / "statement.toml", "--dir", folder / "south")
        if plan == PLANS["forecast"]:  # the others have a second round without new rows
            assert clinics.await_round(0) == 1
            clinics.pass_days(7)
        clinics.await_end()
    key = leave_copies(program, folder, scratch)
    pack(folder, stored.archive)
    write_answers(stored, ask(program, plan, folder, key, scratch))


if __name__ == "__main__":
    store_each("55f9e6c", PLANS, store)
