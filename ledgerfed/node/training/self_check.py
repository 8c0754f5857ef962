"""An honest member tries its update at the gates before it commits, and sits out rather than be rejected.

A rejection lowers the member's reputation. The member runs the validators' own code (`consensus.gates`) on a
made-up round that has only its update, with the federation's real configuration, global model and recent
updates. Rules:
- it foresees the gates V4 (format and base model), V5 (plausible values), and V6 (no copy) as far as that
  concerns the global model and earlier rounds;
- it cannot foresee a copy within the round, V7 (outliers) or V8 (bad scores): these depend on updates and
  scores that nobody has shown yet. V1 to V3 concern the member's conduct, not its update's content;
- a member that sits out is absent, which adds no bad evidence to its reputation. It still scores and signs.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.consensus.gates import COPY_OF, pass_gates
from ledgerfed.consensus.round_input import Candidate, RoundInput
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.task import RoundStart
from ledgerfed.protocol.commitment import Commitment, make_leaf
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.network.vector import ReadShard, VectorUpdate, no_shards
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.reputation import NEWCOMER
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.signature import SIGNATURE_BYTES

NOWHERE: Final = Federation(1, b"\x01" * 20)
"""The federation of evidence that is never sent."""
_CHECK_TABLE: Final = "check the table for wrong values, gaps and changes of unit, or give more rows"
_SAME_FILES: Final = "use the founder's federation file and the same version of ledgerfed"
_ADVICE: Final[Mapping[Reason, tuple[str, str]]] = {
    Reason.UNDECODABLE: ("it is larger than the federation allows", "ask the owner for a larger limit"),
    Reason.WRONG_SCHEMA: ("it has other columns than the federation's", _SAME_FILES),
    Reason.WRONG_BASE: ("it was trained from an outdated model", "check the links to the other members"),
    Reason.TOO_FEW_SAMPLES: ("too few rows stand behind it", "give more rows"),
    Reason.TOO_FEW_EVENTS: ("too few events or non-events stand behind it", "give more outcomes"),
    Reason.INCONSISTENT_NOISE: ("its residuals do not match its noise variance", _CHECK_TABLE),
    Reason.INCONSISTENT_INFORMATION: ("its sums are unlike those of regular rows", _CHECK_TABLE),
    Reason.OUT_OF_RANGE: ("its coefficients are out of range", _CHECK_TABLE),
    Reason.UNSTABLE: (
        "its autoregression is explosive",
        "check the newest rows for wrong values; a series that keeps growing needs more rows",
    ),
    Reason.BASE_COPY: ("it does not differ from the global model", "wait for new rows"),
    Reason.COPY: (
        "it shows the same data as an earlier update of another member",
        "give only rows that no other member trains on",
    ),
}
"""What each gate has found, and the remedy. These words are for the update's honest author."""
_VECTOR_ADVICE: Final[Mapping[Reason, tuple[str, str]]] = {
    Reason.UNDECODABLE: ("its shards cannot be read", _SAME_FILES),
    Reason.WRONG_SCHEMA: ("it has other tensors than the federation's", _SAME_FILES),
    Reason.WRONG_BASE: (
        "it was trained from an outdated model",
        "train for fewer steps a round, or propose a larger stale_rounds",
    ),
    Reason.TOO_FEW_SAMPLES: ("it claims no examples", "let fit return the number of its examples"),
    Reason.OUT_OF_RANGE: ("its values are out of range", "lower the learning rate, and scale the inputs"),
    Reason.BASE_COPY: (
        "it does not differ from the global model",
        "let fit train and return the new parameters, or raise the learning rate",
    ),
    Reason.COPY: (
        "it is the same difference as an earlier update",
        "if the model has converged, set patience or more bits; else let fit start from the parameters that "
        "it is given",
    ),
}
"""The same for a neural network's update, a difference of weights that travels in parts (shards)."""
_UNEXAMINED: Final = frozenset(
    {Reason.ABSENT, Reason.QUARANTINED, Reason.FAULT, Reason.EQUIVOCATION, Reason.WITHHELD}
)
"""The reasons that say nothing of an update's content: absence, and those of V1 to V3."""


def unless_refused[Made: Update | VectorUpdate](
    start: RoundStart, update: Made, shard: ReadShard = no_shards
) -> Made:
    """Return the update unchanged, if it passes the gates that its author can foresee.

    Args:
        start: what the member knows of the round.
        update: the update that it would send.
        shard: returns a part of a network's update or model by its hash.

    Raises:
        InvalidValueError: a gate would reject it; the message has the reason and a remedy.
    """
    # The commitment is never sent, so its salt need not be secret.
    commitment = make_leaf(NOWHERE, start.round, start.index, update, keccak(b"self-check"))
    members = max(start.index, start.config.committee[-1]) + 1  # enough to include it and the validators
    round_input = RoundInput(
        _without_draws(start.config),
        start.base,
        (NEWCOMER,) * members,  # their reputations
        unsigned_evidence(start.round, [commitment]),
        {commitment.opening.update_hash: commitment.payload},
        start.history,
        shard=shard,
    )
    if why := foreseen_refusals(round_input).get(start.index):
        raise InvalidValueError(why)
    return update


def foreseen_refusals(given: RoundInput) -> dict[int, str]:
    """Return reason and remedy, by member, for each update of the round `given` with a foreseeable fault."""
    revealed = frozenset(opening.index for opening in given.evidence.openings)
    is_network = given.config.training is not None
    refusals = {}
    for candidate in pass_gates(given, revealed):  # each member's update, with the gates' findings
        reason = _foreseeable_reason(candidate)
        if reason is not None:
            explanation = in_words(reason, _format_figures(given.config, candidate), of_network=is_network)
            refusals[candidate.index] = f"the others would reject the update {explanation}"
    return refusals


def in_words(reason: Reason, figures: str = "", *, of_network: bool = False) -> str:
    """Return the gate, what it has found and the remedy, to follow "would reject the update"."""
    advice = _VECTOR_ADVICE if of_network else _ADVICE
    finding, remedy = advice.get(reason, ("its values fail that gate", _CHECK_TABLE))
    return f"at gate {reason.value}: {finding}{figures}; {remedy}"


def unsigned_evidence(round_number: int, made: Sequence[Commitment]) -> RoundEvidence:
    """Return the messages of a round without a chain, in which the commitments `made` are revealed.

    Each member has a leaf with a blank signature, and its opening. Nobody has scored.
    """
    leaves = tuple(
        SignedLeaf(commitment.opening.index, commitment.leaf, 0, bytes(SIGNATURE_BYTES))
        for commitment in made
    )
    openings = tuple(commitment.opening for commitment in made)
    opened_at = keccak(b"dry run" + word(round_number))  # in place of a transcript
    return RoundEvidence(NOWHERE, round_number, opened_at, leaves, (), openings, (), ())


def _without_draws(config: FederationConfig) -> FederationConfig:
    """Return the configuration without client sampling, so that the gates examine every update.

    A network's round may draw only a `fraction` of the members, but a late update may go into any round.
    """
    if config.training is None or config.training.fraction == ONE:  # the fixed-point number 1
        return config
    return replace(config, training=replace(config.training, fraction=ONE))


def _foreseeable_reason(candidate: Candidate) -> Reason | None:
    """Return why the gates reject an update, if its author could know that alone; else None."""
    # Only a copy of an earlier round's update has the measure COPY_OF, which names the member copied.
    is_copy_in_round = candidate.reason is Reason.COPY and COPY_OF not in dict(candidate.measures)
    return None if is_copy_in_round or candidate.reason in _UNEXAMINED else candidate.reason


def _format_figures(config: FederationConfig, candidate: Candidate) -> str:
    """Return the figures of a refusal that its author can act on, in parentheses; "" if there are none."""
    measures = dict(candidate.measures)
    if candidate.reason is Reason.TOO_FEW_SAMPLES:
        return f" ({measures['samples']} of the {config.min_samples} needed)"
    return f" (node {measures[COPY_OF]})" if COPY_OF in measures else ""
