"""Consortia for tests: directories whose members sign without running, and node processes."""

import shutil
import signal
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path

from ledgerfed.data.tables.source import Source
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, write_federation_file
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.chain.embedded import EMBEDDED_ID
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.node.runtime.studies.proposals.answering import (
    Contribution,
    Offer,
    approve_study,
    propose_study,
)
from ledgerfed.protocol.charter import SignedStart, Start, study_digest
from ledgerfed.protocol.federation import Federation
from ledgerfed.sdk.functions import init
from ledgerfed.tasks.consortium.task import ConsortiumSettings
from ledgerfed.transport import Peer
from ledgerfed.transport.tls import TlsKey
from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running, called

NAMES = ("north", "south", "east", "west")
QUIET = CallbackReporter(lambda _: None)


@dataclass
class Sites:
    """The members of a consortium, each with its node's directory under `root`."""

    root: Path
    names: tuple
    nodes: dict = field(default_factory=dict)

    def home(self, name):
        return self.root / name

    def address(self, name):
        return own_signer(self.home(name)).address

    def record(self, name, study):
        return StudyBook(self.home(name)).named(study)

    def propose(self, name, study, table, offer=None, **keywords):
        """Propose what `init` makes of a table and these keywords; `offer` has further fields of an Offer.

        Unless the keywords say otherwise, statistics and updates with noise are hidden, and all others open.
        """
        task = keywords.get("task")
        is_hidden = task in ("statistics", "defect_rate") or (task == "risk" and "epsilon" in keywords)
        keywords.setdefault("privacy", "secure-sum" if is_hidden else "open")
        file = self.root / f"{name}-{study}.toml"
        file.unlink(missing_ok=True)
        init(table, file=file, members=len(self.names), **keywords)
        offer = Offer(**{"name": study, "purpose": f"To try {study}."} | (offer or {}))
        return propose_study(self.home(name), offer, read_founder(file), QUIET)

    def approve(self, name, study, table, **fields):
        return approve_study(self.home(name), study, Contribution(source=Source(str(table)), **fields), QUIET)

    def share(self):
        """Give every directory all signed documents, as running nodes would."""
        books = [StudyBook(self.home(name)) for name in self.names]
        for record in [record for book in books for record in book.read().values()]:
            for book in books:
                held = next((one for one in book.read().values() if one.signed == record.signed), None)
                if held is None:
                    with book.draft() as draft:
                        held = book.add_proposal(record.signed, draft)
                for answer in record.answers:
                    book.add_answer(held, answer)
                if record.start is not None:
                    book.add_start(held, record.start)

    def start_on_paper(self, proposer, study, contract=b"\x07" * 20, block=9):
        """Sign and share the start of a study with those who have approved it; nothing is deployed."""
        self.share()
        record = self.record(proposer, study)
        approvals = record.possible_charter(record.proposal.invited).approvals
        start = Start(
            proposal=record.proposal.hash(), approvals=approvals, contract=contract, block=block, time=9
        )
        signature = own_signer(self.home(proposer)).sign_digest(
            study_digest(record.proposal.federation, start)
        )
        StudyBook(self.home(proposer)).add_start(record, SignedStart(start, signature))
        self.share()

    def done(self, name, *words):
        """Run a command in a member's directory, and return what it prints."""
        ended = called(*map(str, words), "--dir", str(self.home(name)))
        assert ended.code == 0, ended.err
        return ended.out

    def start(self, name, *words):
        """Start a member's node: with `up`, or with these words."""
        words = words or ("up", "--file", str(self.root / "federation.toml"))
        self.nodes[name] = Running(
            *PROGRAM, *words, "--dir", str(self.home(name)), "--json", no_proxy="127.0.0.1"
        )
        return self.nodes[name]

    def hear(self, name, event, study=None, seconds=240):
        return self.nodes[name].expect(
            lambda line: line["event"] == event and line.get("study") == study, seconds
        )


def on_paper(root, names=NAMES):
    """Return the directories of a consortium that has keys and a federation file, but no chain."""
    sites = Sites(root, tuple(names))
    signers = [own_signer(sites.home(name)) for name in names]
    peers = tuple(
        Peer(one.address, None, name, TlsKey(one).vouched) for name, one in zip(names, signers, strict=True)
    )
    config = ConsortiumSettings(name="trial", members=len(names)).configuration(len(names), 0.25)
    file = FederationFile(Federation(EMBEDDED_ID, b"\x01" * 20), 1, bytes(32), config, peers)
    for name in names:
        write_federation_file(sites.home(name) / FOUNDED, file)
    return sites


def copied(sites, root):
    """Return a copy of directories `on_paper`; making keys takes longer."""
    shutil.copytree(sites.root, root, dirs_exist_ok=True)
    return Sites(root, sites.names)


@contextmanager
def running(root, names=NAMES):
    """Found a consortium as users do, with a process for each member; all are killed in the end."""
    sites, (founder, *partners) = Sites(root, tuple(names)), names
    file = root / "federation.toml"
    init(consortium=True, members=len(names), file=file)
    text = file.read_text()
    file.write_text(text.replace(f'member = "{read_founder(file).member}"', f'member = "{founder}"'))
    try:
        sites.start(founder)
        sites.hear(founder, "partners")
        for name in partners:
            sites.start(name, *sites.done(founder, "invite", name, "--file", file).split()[1:])
        for name in partners:
            sites.hear(name, "asked")
        sites.done(founder, "approve", *partners, "--yes")
        for name in names:
            sites.hear(name, "started")
        yield sites
    finally:
        for node in sites.nodes.values():
            node.end(signal.SIGKILL)
