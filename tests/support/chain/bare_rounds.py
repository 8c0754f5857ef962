"""Contracts whose rounds are certified with hashes alone, without any update, and copies of their chains."""

from dataclasses import dataclass, replace

from ledgerfed.ledger.deployment import deploy
from ledgerfed.ledger.keys import demo_key
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.transition import Certify
from ledgerfed.protocol.typed_data import certificate_digest
from ledgerfed.tasks.consortium.task import ConsortiumSettings

KEYS = [demo_key(47, index) for index in range(7)]
ADDRESSES = [key.address for key in KEYS]
HASH = keccak(b"anything")


@dataclass
class Copy:
    """Raw blocks, as a member hands them out."""

    blocks: list

    @classmethod
    def of(cls, chain):
        return cls([*map(chain.raw_block, range(chain.head.header.number + 1))])

    def __len__(self):
        return len(self.blocks)

    def read(self, first, count):
        return self.blocks[first : first + count]


def configuration(size):
    plain = ConsortiumSettings(name="trial", members=size).configuration(size, 1.0)
    return replace(plain, windows=Windows(commit=20, force=1, score=20, certify=20, challenge=1))


def deployed(url, members):
    addresses = tuple(ADDRESSES[member] for member in members)
    return deploy(url, KEYS[members[0]], configuration(len(members)), addresses, HASH, HASH)


def certify(ledger, members, manifest=HASH):
    """Play the next round, with the outcome of this hash."""

    def relayer():
        ledger.wait_for_block(ledger.state().end)
        return KEYS[ADDRESSES.index(ledger.relayer())]

    number = ledger.state().round
    ledger.seal(relayer(), number, ledger.transcript(), HASH, len(members))
    ledger.scores(relayer(), number, ledger.transcript(), HASH)
    after = Certify(number, manifest, HASH, HASH).after(ledger.transcript())
    digest = certificate_digest(ledger.federation, number, after)
    signatures = [KEYS[member].sign_digest(digest) for member in members]
    ledger.certify(KEYS[members[0]], number, manifest, HASH, HASH, signatures)
