"""Whose copies a host waits for before it makes the chain again, if the consortium has studies.

Rules:
- any two members can have a study, and its newest certificate may be in one copy alone. The others need not
  even have heard of it. So the host waits for every member;
- it does not wait for the former host, nor for those whom its member names with `chain move --without`. The
  copies of the latter are not used either;
- both hold until the chain is made. Neither lowers the number of validators that must answer.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from pathlib import Path

from ledgerfed.display.shell import shell_words
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.chain.forks import Entry
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.store.chain_place import Waiver, read_waiver


class Awaited:
    """The members of `file`, as the one with the directory `home` and the registry `index` waits for them.

    `has_studies` may be set when the chain shows some of which the directory knows nothing.
    """

    def __init__(self, home: Path, file: FederationFile, index: int) -> None:
        self._home, self._file, self._index = home, file, index
        book = StudyBook(home)
        self._records = [*book.read().values()]
        self.has_studies = bool(self._records or book.damaged) or file.config.task_name == CONSORTIUM

    @property
    def started(self) -> set[tuple[bytes, int]]:
        """Contract and block of each study whose start the directory has."""
        return {(one.start.start.contract, one.start.start.block) for one in self._records if one.start}

    def left_out(self) -> frozenset[int]:
        """Return the members whose copies are not used."""
        return self._indices(self._waiver().without)

    def unheard(self, answered: Collection[int]) -> list[int]:
        """Return the members that are still waited for."""
        if not self.has_studies:
            return []
        spared = {self._index, *answered, *self._indices(self._waiver().former), *self.left_out()}
        return [index for index in self._file.places.values() if index not in spared]

    def waiting(self, unheard: Collection[int]) -> str:
        """Return the sentence that says who is waited for, and how to give up."""
        who = "; ".join(map(self._with_studies, unheard))
        return (
            f"waiting for these members' nodes, whose copies may have certified rounds of studies: {who}. To "
            f"go on and give such rounds up, run here: {self._command(unheard)}"
        )

    def rivalry(self, sides: Collection[Collection[int]]) -> str:
        """Return the sentence that says whose copies contradict each other, and how to decide."""
        told = " and that of ".join(self._names(side) for side in sides)
        commands = " or ".join(f"`{self._command(side)}`" for side in sides)
        return (
            f"waiting for a decision: the chain of {told} each have certified rounds of studies that the "
            f"other lacks, so one is forged or outdated. Ask these members, and leave one side out, here: "
            f"{commands}"
        )

    def loss(self, dropped: Iterable[Entry]) -> str:
        """Return the sentence that says of which studies certificates are not taken."""
        names = {one.start.start.contract: one.name for one in self._records if one.start}
        contracts = [entry.contract for entry in dropped]
        counts = (f"{names.get(one, to_hex(one))}: {contracts.count(one)}" for one in sorted({*contracts}))
        return f"certified rounds on other branches of the chain are not taken ({', '.join(counts)})"

    def _with_studies(self, index: int) -> str:
        address = self._file.addresses[index]
        studies = ", ".join(record.name for record in self._records if record.runs_at(address))
        return f"{self._file.names[index]} (in {studies})" if studies else self._file.names[index]

    def _command(self, members: Iterable[int]) -> str:
        names = self._file.names
        words = ["ledgerfed", "chain", "move", names[self._index]]
        for index in sorted({*members, *self.left_out()}):
            words += ["--without", names[index]]
        return shell_words(*words)

    def _names(self, members: Iterable[int]) -> str:
        return ", ".join(self._file.names[index] for index in sorted(members))

    def _indices(self, addresses: Collection[bytes]) -> frozenset[int]:
        return frozenset(index for index, one in enumerate(self._file.addresses) if one in addresses)

    def _waiver(self) -> Waiver:
        return read_waiver(self._home) or Waiver()
