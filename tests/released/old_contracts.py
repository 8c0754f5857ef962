"""The way on for the stored federation of contract 2: `ledgerfed upgrade` of the last release that has it."""

from released.clinics import FOUNDER, PARTNERS, TODAY, released, running


def move_to_contract_3(folder, scratch):
    """Move the four directories in a folder, and return what the founder's `upgrade` has said."""
    program = released("326cf49c", scratch)
    moved = program("upgrade", "--dir", folder / FOUNDER)
    with running(folder) as clinics:
        clinics.start(FOUNDER, TODAY)  # it hosts the chain, on which the partners check the link
        clinics.await_started()
        for name in PARTNERS:
            program("upgrade", "--dir", folder / name, "--federation", moved["federation"])
        clinics.stop()
    return moved
