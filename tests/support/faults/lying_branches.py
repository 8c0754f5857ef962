"""The branches of a lying host: chains in memory, whose blocks are true or forged.

A forged block is consistent in itself: its roots and its hash fit what the host says that it did. Only
executing it shows the lie.
"""

from contextlib import contextmanager
from dataclasses import replace

from chain_devnet import Chain, pyevm
from chain_devnet.config import GENESIS_TIME
from chain_devnet.pyevm import PyEvmBackend
from chain_devnet.store import ChainStore
from ledgerfed.ledger.challenges import TwoStatements
from ledgerfed.ledger.fees import Fees
from ledgerfed.ledger.transactions import sign
from ledgerfed.node.runtime.chain.embedded import EMBEDDED_ID, genesis_of
from ledgerfed.protocol.hashing import EMPTY, keccak
from ledgerfed.protocol.transition import Fault
from ledgerfed.protocol.typed_data import leaf_digest

GAS = 900_000
_ECRECOVER = (1).to_bytes(20, "big")


class _Machine(PyEvmBackend):
    """An EVM whose receipts pass through `forge_receipts`."""

    forge_receipts = None

    def execute(self, *arguments):
        execution = super().execute(*arguments)
        if self.forge_receipts is None or not execution.receipts:
            return execution
        return replace(execution, receipts=tuple(self.forge_receipts(execution.receipts)))


class Branch(Chain):
    """A chain that begins with the blocks of a `store`, and makes a block for each transaction."""

    def __init__(self, store=None):
        own = ChainStore(None)
        if store is not None:
            store.copy_to(own)
        super().__init__(genesis_of(EMBEDDED_ID), own, _Machine(), clock=lambda: GENESIS_TIME)

    @property
    def newest(self):
        """The number of the newest block."""
        return self.head.header.number

    def fork(self, depth=0):
        """Return another branch, which lacks the newest `depth` blocks."""
        branch = Branch(self.store)
        branch.cut(self.newest - depth)
        return branch

    def transactions_after(self, number):
        """Return the signed bytes of all transactions in later blocks."""
        blocks = range(number + 1, self.newest + 1)
        return [stored.transaction.raw for block in blocks for stored in self.store.transactions(block)]

    def send(self, signer, to, calldata, forged_sender=None):
        """Mine a transaction, which is taken for that of a `forged_sender`; return whether it succeeded."""
        nonce = self.pending_nonce(forged_sender or signer.address)
        raw = sign(signer, EMBEDDED_ID, nonce, GAS, to, calldata, Fees(0, 0))
        if forged_sender is None:
            sent = self.submit(raw)
        else:
            honest = self.settings
            self.change_settings(replace(honest, impersonated=frozenset([forged_sender])))
            sent = self.submit_as(forged_sender, raw)
            self.change_settings(honest)
        return self.store.transaction(sent).receipt.status == 1


def two_leaves(federation, number, accused, signer):
    """Return the proof that `signer` has signed two leaves of a round for the `accused`, and its digests."""
    subjects = (keccak(b"one leaf"), keccak(b"another leaf"))
    digests = [leaf_digest(federation, number, accused, subject, EMPTY, 0) for subject in subjects]
    signatures = tuple(map(signer.sign_digest, digests))
    return TwoStatements(Fault.TWO_LEAVES, number, accused, EMPTY, subjects, signatures), digests


@contextmanager
def recovering(digests, address):
    """Let ecrecover name an address for some digests meanwhile; no member may execute a block then."""
    precompiles = pyevm._State.computation_class._precompiles
    honest = precompiles[_ECRECOVER]

    def ecrecover(computation):
        honest(computation)
        if bytes(computation.msg.data[:32]) in digests:
            computation.output = address.rjust(32, b"\0")
        return computation

    precompiles[_ECRECOVER] = ecrecover
    try:
        yield
    finally:
        precompiles[_ECRECOVER] = honest
