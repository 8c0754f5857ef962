"""What report, API and dashboard say of a federation that trains a neural network, from its public documents.

In a round, members send the differences of their weights as updates. Validators check each by fixed gates,
score it on their own data, and aggregate the admitted ones. Weights and updates are integers on a fixed grid,
cut into shards. With a *public* data set, members instead exchange their predictions on it, and each distils
a network of its own.

Weights of updates and shares in the settings are in Q16: integers in which ONE, 65536, stands for 1.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import asdict, dataclass
from itertools import groupby
from typing import Any, Final

from ledgerfed.audit.round_checks import RoundDocuments
from ledgerfed.consensus import needed_shards
from ledgerfed.consensus.history import held_openings
from ledgerfed.limits import some_of
from ledgerfed.membership.size_notes import MemberSize, sizes_listed
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import plain
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import NetworkBasis, Training, read_network_basis
from ledgerfed.protocol.score import ONE
from ledgerfed.results.network.checks import Exemption, scoring_loss_in_words
from ledgerfed.results.network.members import NetworkMemberFigures

COVERED: Final = (
    "The audit replays each certified round's gates, weights and aggregation, and computes every shard of "
    "every model again, bit for bit."
)
NO_TRAINING: Final = (
    "local training is not checked: no audit can tell by which code, on which data or from which model a "
    "member made its update, or on how many examples"
)
NO_EVALUATION: Final = (
    "the committee's evaluations are not checked: they are made on private data, so the audit proves only "
    "who signed which score, and what followed from the scores"
)
NO_GOSSIP: Final = (
    "gossip is not audited: between certified rounds, neighbours exchanged and averaged vectors that are in "
    "no bundle; only each member's final difference was committed, scored and replayed"
)
NO_STUDENTS: Final = (
    "the members' own networks are not audited: only their combined predictions on the public data set are "
    "certified, and the bundle has that set's hash, not the set"
)
_FLOAT32_BYTES: Final = 4


@dataclass(frozen=True, slots=True)
class Design:
    """What a network federation trains, and how.

    Attributes:
        configs: its configurations, oldest first; each later one began an epoch.
    """

    configs: tuple[FederationConfig, ...]

    @property
    def basis(self) -> NetworkBasis:
        """The agreed layout of the network's tensors and shards, which no epoch changes."""
        return read_network_basis(self.configs[-1].basis)

    @property
    def training(self) -> Training:
        """The settings of training in the newest configuration, which honest members follow."""
        return self.configs[-1].training or Training()

    @property
    def subject(self) -> str:
        """What is trained, to follow "train"."""
        if self.configs[-1].plug_in is None:
            return subject_of(self.basis)
        return f"a vector of {self.basis.size:,} values in {_pluralize(len(self.basis.tensors), 'tensor')}"

    @property
    def facts(self) -> list[tuple[str, str]]:
        """The settings, each behind its name; those that epochs changed are told in their order."""
        basis = self.basis
        shards = f"{len(basis.spans):,} of at most {basis.shard_size:,} values, on a grid of 2^-{basis.scale}"
        facts = [("shards of a model", shards)]
        for name, describe in _SETTINGS.items():
            # The setting's words under each configuration, without immediate repeats.
            stages = [words for words, _ in groupby(map(describe, self.configs))]
            if any(stages):
                facts.append((name, "; later: ".join(stages)))
        if basis.classes is not None:
            facts.append(("classes, in their order", some_of(basis.classes)))
        if basis.public is not None:
            facts.append(("SHA-256 of the public data set", basis.public.hex()))
        return facts

    @property
    def gossips(self) -> bool:
        """Whether members were ever to gossip: to average with their neighbours between certified rounds."""
        return any(config.training and config.training.gossip_steps for config in self.configs)

    @property
    def not_covered(self) -> tuple[str, ...]:
        """Sentences on what no audit of this federation can check."""
        limits = [NO_TRAINING, NO_EVALUATION]
        if self.gossips:
            limits.append(NO_GOSSIP)
        if self.basis.public is not None:  # members distil from predictions on a public data set
            limits.append(NO_STUDENTS)
        return tuple(limits)

    def document(self) -> dict[str, Any]:
        """Return basis and newest settings as one JSON object; `top_k` and `stale_discount` are Q16."""
        basis, config = self.basis, self.configs[-1]
        return layout_of(basis) | {
            "size": basis.size,
            "public": plain(basis.public),
            "builtin": basis.builtin,
            "rule": str(config.aggregation.rule),
            **self.training.document(),
            "scoring_loss": self.training.scoring_loss,
            "exempt": [*self.training.exempt],
            "classes": plain(basis.classes),
            "stale_rounds": config.gates.stale_rounds,
            "stale_discount": config.gates.stale_discount,
            "covered": COVERED,
            "not_covered": [*self.not_covered],
        }


@dataclass(frozen=True, slots=True)
class AdmittedUpdate:
    """An update that passed a round's checks.

    Attributes:
        round: the round's number.
        node: its member's index in the contract's registry.
        bytes: its size, with all its shards.
        weight: its weight in the aggregation, in Q16.
        staleness: by how many certified models the one that it was trained from was behind the round's.
        discount: the factor with which it counted for that reason.
    """

    round: int
    node: int
    bytes: int
    weight: int
    staleness: int
    discount: float


@dataclass(frozen=True, slots=True)
class NetworkFigures:
    """What a network federation has done.

    Attributes:
        design: what it trains, and how.
        model: the last certified model, as the hashes of its shards; `width` is the number of its values.
        updates: all admitted updates, oldest first.
        members: each member's agreed size in examples, its weight and what it earned.
        exemptions: the members that were ever exempt from the check that an update does not harm the others.
    """

    design: Design
    model: GlobalModel
    updates: tuple[AdmittedUpdate, ...]
    members: tuple[NetworkMemberFigures, ...] = ()
    exemptions: tuple[Exemption, ...] = ()

    @property
    def sent_bytes(self) -> int:
        """The size of all admitted updates."""
        return sum(update.bytes for update in self.updates)

    @property
    def float32_bytes(self) -> int:
        """The size of as many whole models in float32."""
        return _FLOAT32_BYTES * self.model.width * len(self.updates)

    @property
    def stale(self) -> list[AdmittedUpdate]:
        """The updates that were trained on an older model than their round's."""
        return [update for update in self.updates if update.staleness]

    @property
    def traffic(self) -> str:
        """The size of the admitted updates against float32, in a sentence."""
        if not self.updates:
            return "No update has been admitted yet."
        traffic = (
            f"{_pluralize(len(self.updates), 'admitted update')} took {self.sent_bytes:,} bytes, against "
            f"{self.float32_bytes:,} in float32: a ratio of 1 to {self.float32_bytes / self.sent_bytes:.1f}."
        )
        return f"{traffic} Gossip is not counted." if self.design.gossips else traffic

    def document(self) -> dict[str, Any]:
        """Return all of it as one JSON object."""
        return self.design.document() | {
            "model": to_hex(self.model.hash()),
            "shards": plain(self.model.shards),
            "sent_bytes": self.sent_bytes,
            "float32_bytes": self.float32_bytes,
            "updates": [*map(asdict, self.updates)],
            "members": [*map(asdict, self.members)],
            "exemptions": [*map(asdict, self.exemptions)],
        }

    def lines(self) -> Iterator[str]:
        """Yield what the text report says besides the lines of the rounds and its notes."""
        yield f"the members train {self.design.subject}"
        yield from (f"{name}: {words}" for name, words in self.design.facts)
        if any(member.size for member in self.members):
            sizes = (MemberSize(f"member {member.node}", member.size) for member in self.members)
            yield f"agreed sizes: {sizes_listed([*sizes])}"
        for member in self.members:
            for epoch in member.sized_by_owner:
                yield f"epoch {epoch}: the owner changed the size of member {member.node} without a vote"
        for update in self.stale:
            lag = _pluralize(update.staleness, "model")
            yield (
                f"round {update.round}: the update of member {update.node} was {lag} late, and counted with "
                f"the factor {update.discount:.3g}"
            )
        yield from (self.traffic, COVERED)


def subject_of(basis: NetworkBasis) -> str:
    """Return what is trained, to follow "train"."""
    if basis.public is not None:
        return f"networks of their own, by distillation from {basis.size:,} shared predictions"
    kind = "a neural network" if basis.builtin is None else "the built-in Transformer"
    return f"{kind} of {basis.size:,} values in {_pluralize(len(basis.tensors), 'tensor')}"


def layout_of(basis: NetworkBasis) -> dict[str, Any]:
    """Return how shards make up a model's tensors, as a JSON object."""
    tensors = [tensor.document() | {"trained": tensor.is_trained} for tensor in basis.tensors]
    return {"tensors": tensors, "scale": basis.scale, "shard_size": basis.shard_size}


def admitted_updates(
    config: FederationConfig,
    documents: RoundDocuments,
    payloads: Mapping[bytes, bytes],
    size_of: Callable[[bytes], int],
) -> Iterator[AdmittedUpdate]:
    """Yield the admitted updates of a round that was replayed.

    Args:
        config: the configuration in that round.
        documents: its certified outcome, the `manifest`, and the signed messages behind it, the `evidence`.
        payloads: the updates' documents by hash; each names its shards.
        size_of: returns the bytes of a shard for its hash.
    """
    # An opening reveals the hash of a member's update. It is held if enough validators got it in time.
    for opening in held_openings(config, documents.evidence):
        verdict, payload = documents.manifest.verdicts[opening.index], payloads[opening.update_hash]
        if verdict.admitted:
            size = len(payload) + sum(map(size_of, needed_shards(config, opening, payload)))
            staleness = dict(verdict.measures)["staleness"]
            discount = (config.gates.stale_discount / ONE) ** staleness
            yield AdmittedUpdate(opening.round, opening.index, size, verdict.weight, staleness, discount)


def _describe_compression(config: FederationConfig) -> str:
    training = config.training or Training()
    share = "all" if training.top_k == ONE else f"the largest {100 * training.top_k / ONE:.3g} %"
    return f"{share} of an update's values, in {training.bits} bits each"


def _describe_lateness(config: FederationConfig) -> str:
    gates = config.gates
    if not gates.stale_rounds:
        return "refused"
    most, factor = _pluralize(gates.stale_rounds, "model"), gates.stale_discount / ONE
    return f"up to {most} late, with a discount factor of {factor:.3g} for each"


def _describe_gossip(config: FederationConfig) -> str:
    steps = (config.training or Training()).gossip_steps
    return f"{_pluralize(steps, 'step')} before each certified round, not audited" if steps else "none"


def _describe_optimizer(config: FederationConfig) -> str:
    optimizer = (config.training or Training()).optimizer
    if optimizer is None:
        return ""
    numbers = ", ".join(f"{name} {value}" for name, value in optimizer.numbers.items())
    return f"{optimizer.name} with {numbers}"


def _describe_proximal_term(config: FederationConfig) -> str:
    mu = (config.training or Training()).proximal_mu
    return "" if mu == "0" else f"proximal_mu {mu}, not audited"


def _describe_fraction(config: FederationConfig) -> str:
    fraction = (config.training or Training()).fraction
    return "" if fraction == ONE else f"{100 * fraction / ONE:.3g} % are drawn, at least {config.min_updates}"


def _describe_end(config: FederationConfig) -> str:
    training = config.training or Training()
    conditions = []
    if training.rounds:
        conditions.append(f"after {_pluralize(training.rounds, 'certified round')}")
    if training.patience:
        conditions.append(
            f"when most members report no lower loss for {_pluralize(training.patience, 'round')}"
        )
    return ", or ".join(conditions)


def _pluralize(number: int, thing: str) -> str:
    return f"1 {thing}" if number == 1 else f"{number:,} {thing}s"


_SETTINGS: Final[Mapping[str, Callable[[FederationConfig], str]]] = {
    "aggregation rule": lambda config: str(config.aggregation.rule),
    "the committee scores by": scoring_loss_in_words,
    "server optimiser": _describe_optimizer,
    "FedProx": _describe_proximal_term,
    "agreed compression": _describe_compression,
    "stale updates": _describe_lateness,
    "gossip": _describe_gossip,
    "members that train in a round": _describe_fraction,
    "end of the training": _describe_end,
}
"""What puts each setting into words, by its label. One whose words are always empty is left out."""
