"""The names of a consortium's members by address, also of those that were removed from it.

A removal takes the address out of every federation file. A study's charter keeps it, at the place where the
study's own file keeps the name.
"""

from __future__ import annotations

from collections import Counter

from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.store.names import read_names


def member_names(book: StudyBook, consortium: FederationFile) -> dict[bytes, str]:
    """Return the present members, and the former ones whose name no other key has or had in a study here."""
    present = {consortium.addresses[index]: name for name, index in consortium.places.items()}
    former: dict[bytes, str] = {}
    for record in book.read().values():
        if not present.keys() >= {*record.founders}:
            named = zip(record.founders, read_names(record.folder), strict=False)
            former |= {address: name for address, name in named if address not in present}
    uses = Counter([*present.values(), *former.values()])
    return present | {address: name for address, name in former.items() if uses[name] == 1}
