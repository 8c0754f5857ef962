"""Makes stored/177d5a9e with that commit's own program: a consortium in which one site has a codebook.

    PYTHONPATH=tests python -m released.store_177d5a9e consortium

The script says how the files came about; the files themselves never change. The keys in them are made on the
spot, and open nothing but these files. The patients are generated.
"""

from __future__ import annotations

from functools import partial

from released import store_2e47c226, store_d8bc4538
from released.stored_clinics import WITH_CODEBOOK
from released.stored_site import CODEBOOK_ENTRIES
from released.storing import store_each


def store(program, stored, scratch):
    play = partial(store_d8bc4538.play_studies, codebook=CODEBOOK_ENTRIES)
    store_2e47c226.store_consortium(program, stored, scratch, play)


if __name__ == "__main__":
    store_each("177d5a9e", (WITH_CODEBOOK.name,), store)
