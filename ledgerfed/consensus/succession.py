"""What a federation takes along to a new contract: a pure function of its ledger, which anybody can check.

Releases up to 0.5.0 could deploy a *successor* of a contract, whose configuration has a *link* to its
predecessor: that contract's transcript (`protocol.transcript`), with the model and the reputations at that
point. An audit checks the link.

Rules:
- the members are those of the present epoch, in their order; places of members that have left are closed up;
- the model is the one in force, and the reputations are those of the last certificate. A proven fault that no
  outcome has charged yet is charged now, and a quarantine lasts as many more rounds as it would have;
- a validator that a dispute has removed gets no seat;
- the owner stays, and so does the configuration. Only the force window (`protocol.round_limits`) is cut to
  what today's contract takes;
- the link is the transcript. After it, and until the new contract stands, no outcome, dispute or epoch may
  follow on the old one, so that nobody can go back to a state that suits them better.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from ledgerfed.consensus import reputation as reputation_rules
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import MAX_FORCE_WINDOW, FederationConfig
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.manifest import Conduct, Manifest, Reason
from ledgerfed.protocol.predecessor import Predecessor
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import Certified, Disputed, EpochOpened, LedgerEvent
from ledgerfed.protocol.reputation import NEWCOMER, Reputation

Fetch = Callable[[bytes], bytes]
"""Returns bytes by their keccak-256."""


@dataclass(frozen=True, slots=True)
class Succession:
    """What the new contract is deployed with.

    Attributes:
        config: its configuration, with the link to the predecessor.
        members: the members' addresses, by their new indices.
        owner: the owner's address; VACANT where there is none.
    """

    config: FederationConfig
    members: tuple[bytes, ...]
    owner: bytes


def succession(state: FederationState, fetch: Fetch) -> Succession:
    """Return the successor of a federation in this `state`, which replaying its contract's events gives.

    Raises:
        VerificationError: disputes have removed the whole committee, or a document has another hash.
    """

    def fetch_checked(digest: bytes) -> bytes:
        if keccak(data := fetch(digest)) != digest:
            raise VerificationError(f"the document {to_hex(digest)} has another hash")
        return data

    config = FederationConfig.from_bytes(fetch_checked(state.epoch.config_hash))
    present = [index for index, member in enumerate(state.members) if member != VACANT]
    if not state.active_validators:
        raise VerificationError("disputes have removed the whole committee; open an epoch with another one")

    # The reputations of the last certified outcome, or else the founders' first ones.
    if state.certified:
        earned = Manifest.from_bytes(fetch_checked(state.certified[-1].manifest)).reputations
    else:
        first_config = FederationConfig.from_bytes(fetch_checked(state.configs[0]))
        earned = first_config.genesis_reputations(state.founders)
    joined_since = len(state.members) - len(earned)
    reputations = (*earned, *[NEWCOMER] * joined_since)
    carried = tuple(_carry_reputation(state, index, reputations[index]) for index in present)

    link = Predecessor(
        federation=state.federation,
        transcript=state.transcript,
        rounds=state.round - 1,
        model=fetch_checked(state.model),
        reputations=carried,
    )
    new_config = replace(
        config,
        committee=tuple(present.index(index) for index in state.active_validators),
        windows=replace(config.windows, force=min(config.windows.force, MAX_FORCE_WINDOW)),
        predecessor=link,
    )
    return Succession(new_config, tuple(state.members[index] for index in present), state.owner)


def require_succession(
    told: Succession,
    deployed_in: int,
    unread: FederationState,
    events: Sequence[LedgerEvent],
    fetch: Fetch,
) -> None:
    """Check that a new contract was deployed as the true successor of its predecessor.

    Args:
        told: what the new contract was deployed with.
        deployed_in: the block of that deployment.
        unread: the predecessor's state before its first event.
        events: the predecessor's events, in the chain's order.
        fetch: returns the predecessor's documents and models by hash.

    Raises:
        VerificationError: it was not; the message says what differs.
    """
    link = told.config.predecessor
    if link is None or link.federation != unread.federation:
        raise VerificationError(f"it does not continue the federation {to_hex(unread.federation.contract)}")

    # Replay the predecessor up to the deployment: it must reach the link, and decide nothing after it.
    state = unread
    linked: FederationState | None = None  # the predecessor's state at the link
    for event in events:
        if event.at.block_number > deployed_in:
            break
        state = apply(state, event)
        if state.transcript == link.transcript and state.complete:
            linked = state
        elif linked is not None and isinstance(event, Certified | Disputed | EpochOpened):
            raise VerificationError(
                f"its predecessor went on after the link, with {type(event).__name__} in block "
                f"{event.at.block_number}"
            )
    if linked is None:
        raise VerificationError(f"its predecessor never had the transcript {to_hex(link.transcript)}")

    expected = succession(linked, fetch)
    assert expected.config.predecessor is not None
    comparisons = {
        "members": (told.members, expected.members),
        "owner": (told.owner, state.owner),
        "model": (link.model, expected.config.predecessor.model),
        "reputations": (link.reputations, expected.config.predecessor.reputations),
        "configuration": (told.config.hash(), expected.config.hash()),
    }
    for part, (actual, wanted) in comparisons.items():
        if actual != wanted:
            raise VerificationError(f"it did not take over the {part} of its predecessor")


def _carry_reputation(state: FederationState, index: int, reputation: Reputation) -> Reputation:
    """Return a member's reputation on the new contract, whose rounds count from 1 again."""
    ended = state.round - 1
    if index in state.faulted:  # proven, and not yet charged by an outcome
        reputation = reputation_rules.train_step(reputation, Reason.FAULT, quality=0, round_number=ended)
        if index in state.committee:
            reputation = reputation_rules.misconduct_step(reputation, Conduct.FAULT)
    return replace(reputation, quarantined_until=max(0, reputation.quarantined_until - ended))
