"""The names of the messages between nodes, and the two messages that have a format of their own.

A node *publishes* a message under a topic, or sends a *request* to a peer and gets an answer. Each name below
says what its message holds. In a round:

1. each member sends its leaf, and gets a receipt for it from the committee, which then seals the round;
2. each member sends its opening and its payload;
3. the validators send commitments to their scores, and then the reveals;
4. a validator proposes the round's evidence (`protocol.evidence`). Each validator computes the outcome from
   it, and sends its signature for the certificate.

Nodes also compare transcripts, to find out whether they see the same history, and request blobs by hash.
"""

from __future__ import annotations

from dataclasses import dataclass

from ledgerfed.protocol.document import Document
from ledgerfed.protocol.hashing import Hash, MemberIndex, Signature, require_range
from ledgerfed.transport.in_process import ASIDE

# The topics of every round.
EVIDENCE = "evidence"
"""Leaves, openings, commitments or reveals, as a *fragment*: the evidence document with only these pieces.

So there is one format and one way to merge."""
PAYLOAD = "payload"
"""The payload of the leaf that the sender opens next, so that nobody has to request it."""
PROPOSAL = "proposal"
"""The whole evidence document, from which the sender proposes to decide the round."""
RECEIPT = "receipt"
"""A `Statement` that acknowledges a leaf."""
SIGNATURE = "signature"
"""A `Statement` that signs an outcome, for the certificate."""
TOPICS = (EVIDENCE, PAYLOAD, PROPOSAL, RECEIPT, SIGNATURE)
"""The topics that fill a node's inbox, processed in this order."""
SETTLED = "settled"
"""The 32-byte transcript that is final on the sending validator's chain. It confirms a seal to nodes
whose own chain endpoint could have made that up."""
STATEMENT = "statement"
"""The hash of a document that the member has signed, and a secret. Together they hash to the salt of its
opened leaf, which ties the document to the update. It has nothing to do with the class `Statement`."""

# The requests of every round.
BLOB = "blob"
"""A hash, such as that of a model, of a payload that the asker has missed, or of a shard of either. The
answer is the bytes, or nothing."""
ANYBODY = b"?"
"""Follows the hash in a `blob` request that goes to all peers at once."""
SHORT_BYTES = 2048
"""The longest blob with which a peer answers such a request, since it would come from every peer. For a
longer one it answers with the hash alone, and one such peer is then asked for the bytes."""
BLOBS = "blobs"
"""Many hashes. The answer has those blobs that the peer holds, each after its length in four bytes."""
BATCH_BYTES = 1 << 21
"""Bounds the answer to a `blobs` request."""
HELD = "held"
"""The transcript at which a round opened. The answer is the validator's evidence of it, once it is sealed."""
WORD = "word"
"""The transcript as the asker sees it; a node that starts asks so, lest it contradict what it has signed.

A peer that sees the same transcript answers with what it knows that the asker has signed in this round: a
fragment, then receipts and signatures of outcomes, one a line."""
HANDOVERS = "handovers"
"""The transcript with which an epoch begins. The answer has the handovers to it that the peer holds."""

# Under secure aggregation, members send secret shares of their updates to the holders.
SHARE = "share"
"""A request, in the form of a `ShareRequest`. The answer is the holder's share, encrypted with HPKE."""
VOTE = "vote"
"""A holder's signature of the sum's roster (`consensus.secure.roster`)."""
PART = "part"
"""A holder's share of the sum."""

# Topics beside the rounds. With the prefix ASIDE, a message that is still waiting does not count as unread,
# which matters for the answer to `word`.
BALLOT = f"{ASIDE}ballot"
"""A member's votes on changes of the federation."""
INQUIRY = f"{ASIDE}inquiry"
"""Asks the others to publish their ballots again, and their federation files (the topic `bulletin`)."""
PACE = f"{ASIDE}pace"
"""How long the sender's training and scoring take, so that the others know how long to wait."""
ATTENDANCE = f"{ASIDE}attendance"
"""One word that says whether the sender can send an update."""
WELCOME = f"{ASIDE}welcome"
"""The same word, for a member that has just started."""
REFIT = f"{ASIDE}refit"
"""Asks the others for a new fit of a risk model; it begins with the transcript at which the round opened."""


@dataclass(frozen=True, slots=True)
class Statement(Document):
    """A committee member's signature: a receipt for a leaf, or its part of a certificate.

    Attributes:
        round: the round's number.
        signer: the member that signs.
        index: the member whose leaf a receipt acknowledges; for a certificate, the signer.
        subject: the leaf, or the transcript to which the signed outcome leads; 32 bytes.
        signature: the signer's signature.
    """

    round: int
    signer: int
    index: int
    subject: Hash
    signature: Signature

    def __post_init__(self) -> None:
        require_range("the round of a statement", self.round, 1, (1 << 32) - 1)
        require_range("the signer of a statement", self.signer, 0, (1 << 20) - 1)
        require_range("the index of a statement", self.index, 0, (1 << 20) - 1)


@dataclass(frozen=True, slots=True)
class ShareRequest(Document):
    """Under secure aggregation, a committee member's request for its secret shares of others' updates.

    Attributes:
        index: the member that asks, the holder.
        terms: the hash of the public parameters of one sum; the key is signed for that sum only.
        key: the public key under which the shares are to be encrypted.
        wanted: the members whose shares it asks for.
        signature: the holder's signature of the key.
    """

    index: MemberIndex
    terms: Hash
    key: Hash
    wanted: tuple[MemberIndex, ...]
    signature: Signature
