"""The configuration of a federation: every number that a decision depends on, under one hash.

The hash is part of the contract's first transcript (`protocol.transcript`). So nobody can change a rule
without changing the history. An agreed change starts a new epoch.

Rules:
- an invalid configuration cannot be made. A `Record` checks each field against its type and the limits in
  `Annotated[int, lowest, highest]`, and `configuration_checks` checks the fields against each other;
- a configuration has one spelling as JSON, and so one hash. A field that a later release has added is left
  out while it has its default, so that earlier configurations keep their hashes;
- "rules 7" and RULES_7 are a version of the logic that decides rounds. A configuration that uses a feature
  must have a version that knows it.

Up to f validators, fewer than a third of the committee, may be Byzantine. Fractions are Q16 integers, in
which ONE, 65536, stands for 1.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Annotated, Any, ClassVar

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.anchor import AnchorPlace
from ledgerfed.protocol.basis_shape import plan_in, read_shape
from ledgerfed.protocol.canonical import canonical_json, parse_canonical
from ledgerfed.protocol.configuration_checks import require_consistent
from ledgerfed.protocol.document import Document, Readers, read_value
from ledgerfed.protocol.hashing import Hash, keccak
from ledgerfed.protocol.leaf import MAX_SAMPLES
from ledgerfed.protocol.merkle import MAX_DEPTH
from ledgerfed.protocol.messages import PROPOSER, MessagePlan
from ledgerfed.protocol.model import (
    TOTALS,
    GlobalModel,
    decode_model,
    genesis_model,
    vector_model,
)
from ledgerfed.protocol.network.basis import MAX_VALUES, NetworkBasis, Training, read_network_basis
from ledgerfed.protocol.network.model_parts import require_same_method
from ledgerfed.protocol.network.vector import VECTOR
from ledgerfed.protocol.omitted_defaults import omit_defaults, restore_defaults
from ledgerfed.protocol.payload import INFORMATION
from ledgerfed.protocol.predecessor import Predecessor
from ledgerfed.protocol.predictions import PREDICTIONS
from ledgerfed.protocol.privacy import SecureSum, readers_among
from ledgerfed.protocol.quorum import (
    FEWEST_TOLERANT,
    PAIR,
    Threshold,
    faults_among,
    honest_majority,
    quorum,
    quorum_among,
)
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.risk.basis import RiskBasis, read_risk_basis
from ledgerfed.protocol.round_limits import Gates, Windows
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.task import CONSORTIUM, TaskId, implied_task
from ledgerfed.protocol.totals import (
    DeclaredSize,
    FixedPlan,
    Progress,
    require_later_roster,
    totals_model,
)
from ledgerfed.protocol.update import Exchange
from ledgerfed.protocol.versions import (
    NEWEST_CONTRACT,
    RULES,
    RULES_2,
    RULES_3,
    RULES_4,
    RULES_5,
    RULES_6,
    RULES_7,
    Contract,
    Format,
    rules_of,
)

PROTOCOL = "LFR-2"
"""The version of the documents' format, which each configuration and each round's manifest names."""
MAX_SERIES = 1000
SAMPLES_PER_COLUMN = 3
"""The fewest rows per column behind an update: fewer reveal too much of a series, and give a poor fit."""
EXCHANGE = Exchange.INFORMATION
"""What members exchange, unless a configuration of the first release says otherwise."""
MAX_FORCE_WINDOW = 256
"""For a forced commitment, today's contract looks up the hash of the seal's block; the EVM keeps so many."""

_Scale = Annotated[int, 0, 62]
_RulesVersion = Annotated[int, RULES_7.version, RULES.version]


@dataclass(frozen=True, slots=True)
class FederationConfig(Document):
    """All that the members of a federation have agreed on, and that the decision of a round depends on.

    Members are named by their index in the contract's registry.

    Attributes
    ----------
    name : str
        The federation's name, of 1 to 64 characters.
    basis : bytes
        Canonical JSON that says what updates are about. By `exchange`, it holds the columns of a forecast's
        regression, the features of a risk model, the tensors of a network, a plan of sums, or the inputs of
        the retired predictions. Its hash is the `schema` of every update.
    width : int
        The number of the regression's columns (at least two, since the search for copies compares
        directions), of the network's values, or of the predictions. It is 2 for a plan of sums.
    depth : int
        The depth of the Merkle trees, which have room for 2^depth members.
    committee : tuple of int
        The indices of the committee members, ascending. A *seat* is a position in it.
    min_updates : int
        The fewest updates that a round needs; it must be enough for the `aggregation`.
    windows : Windows
        How many blocks each phase of a round may last.
    gates : Gates
        The limits of the checks that an update must pass.
    genesis_reputation : Reputation
        The first reputation of the founding members. Later members start without any record.
    prior : int
        The ridge penalty: the precision of a prior that all coefficients are zero, with `precision_scale`
        fractional bits.
    theta_scale : int
        The fractional bits of the global model's coefficients.
    precision_scale : int
        The fractional bits of the global model's precision matrix.
    leaves_on_chain : bool, default False
        Whether each member's commitment is written to the chain, and not only the Merkle root of all.
    aggregation : Aggregation, optional
        The robust rule that weighs the updates.
    min_series : int, default 1
        The fewest series that must stand behind a member's update.
    anchors : AnchorPlace, optional
        A second chain to which certificates are written.
    exchange : Exchange, default "information"
        The *scheme*, the kind of update: "information" for forecasts, "newton" for risk models, "vector" for
        neural networks, "sum" for totals. Rounds of the retired "predictions" are only replayed.
    predecessor : Predecessor, optional
        The federation whose model and reputations this one begins with.
    privacy : SecureSum, optional
        The terms of secure aggregation. With them, updates are hidden, and the committee holds their shares.
    training : Training, optional
        How members train a neural network; set for the scheme "vector", and only then.
    rules : int, optional
        The version of the logic that decides rounds, from 7 on. Without it, the first version that allows the
        configuration applies (`least_rules`).
    task : TaskId, optional
        What the federation learns; set unless that follows from the other fields.
    roster : tuple of DeclaredSize, optional
        For the scheme "sum", the most rows that each member has, by index. One with 0 is in no sum.
    charter : bytes, optional
        For a study of a consortium, the hash of its signed proposal and approvals.
    sizes : tuple of int, optional
        The most cases that each member may declare, by index, where a risk model is fitted by gradient
        descent on secure sums.
    """

    CONSTANTS: ClassVar = {"protocol": PROTOCOL}  # a further key of the JSON, with its only allowed value
    name: str
    basis: bytes
    width: Annotated[int, 1, MAX_VALUES]
    depth: Annotated[int, 0, MAX_DEPTH]
    committee: tuple[int, ...]
    min_updates: int
    windows: Windows
    gates: Gates
    genesis_reputation: Reputation
    prior: Annotated[int, 1, (1 << 62) - 1]
    theta_scale: _Scale
    precision_scale: _Scale
    leaves_on_chain: bool = False
    aggregation: Aggregation = Aggregation()
    min_series: Annotated[int, 1, MAX_SERIES] = 1
    anchors: AnchorPlace | None = None
    exchange: Exchange = EXCHANGE
    predecessor: Predecessor | None = None
    privacy: SecureSum | None = None
    training: Training | None = None
    rules: _RulesVersion | None = None
    task: TaskId | None = None
    roster: tuple[DeclaredSize, ...] = ()
    charter: Hash | None = None
    sizes: tuple[Annotated[int, 0, MAX_SAMPLES], ...] = ()

    def __post_init__(self) -> None:
        if type(self.exchange) is str:  # a caller may name the scheme by its text
            object.__setattr__(self, "exchange", read_value("exchange", Exchange, self.exchange))
        Document.__post_init__(self)
        require_consistent(self)

    @property
    def least_rules(self) -> int:
        """The first version of the rules, after the first release's, that allows this configuration."""
        if self.rules is not None:
            return self.rules
        if self.exchange is Exchange.VECTOR:
            return RULES_6.version
        if self.privacy is not None:
            return RULES_5.version
        if self.exchange is Exchange.NEWTON:
            return RULES_4.version
        has_defaults = self.aggregation.is_default and self.exchange is EXCHANGE and self.predecessor is None
        return (RULES_2 if has_defaults else RULES_3).version

    @property
    def has_rounds(self) -> bool:
        """Whether rounds are played; the contract of a consortium without a root study only keeps members."""
        return self.task is None or self.task.name != CONSORTIUM

    @property
    def task_name(self) -> str:
        """The name of the task that members run."""
        if self.task is not None:
            return self.task.name
        network = self.network
        has_builtin_model = network is not None and network.builtin is not None
        return implied_task(self.exchange, has_builtin_model=has_builtin_model)

    @property
    def plug_in(self) -> TaskId | None:
        """The task, if it comes from another package."""
        return self.task if self.task is not None and self.task.is_plug_in else None

    @property
    def risk(self) -> RiskBasis | None:
        """The basis of the scheme `newton`; None for another scheme."""
        return read_risk_basis(self.basis) if self.exchange is Exchange.NEWTON else None

    @property
    def network(self) -> NetworkBasis | None:
        """The basis of the scheme `vector`; None for another scheme."""
        return read_network_basis(self.basis) if self.exchange is Exchange.VECTOR else None

    @property
    def plan(self) -> FixedPlan | AnalysisPlan | MessagePlan | None:
        """The basis of the scheme `sum`; None for another scheme."""
        return plan_in(self.basis) if self.exchange is Exchange.SUM else None

    @property
    def message_plan(self) -> MessagePlan | None:
        """The plan, if its rounds record messages between members instead of adding numbers up."""
        plan = self.plan
        return plan if isinstance(plan, MessagePlan) else None

    @property
    def dispensable(self) -> tuple[int, ...]:
        """The members of the roster without whom a plan that has begun can still be completed."""
        if self.message_plan is not None:
            return tuple(index for index in self.summands if index != PROPOSER)
        return tuple(index for index in self.summands if self.roster[index].allows_restart)

    @property
    def has_sums(self) -> bool:
        """Whether a round certifies the total of the members' updates, instead of judging each one."""
        return self.privacy is not None or self.exchange is Exchange.SUM

    @property
    def has_descent(self) -> bool:
        """Whether a risk model is fitted by descent on repeated secure sums, and so has no precision."""
        return self.privacy is not None and self.privacy.steps is not None

    @property
    def bounds_cases(self) -> bool:
        """Whether the members of a risk federation agree on `sizes`, which bound their declared cases."""
        return self.has_descent and rules_of(self).approves_sizes

    def most_cases(self, index: int) -> int:
        """Return the most cases that a member of a risk federation may declare.

        Parameters
        ----------
        index : int
            The member's index.

        Returns
        -------
        int
            Its entry in `sizes`, but at least the `min_cases` of `privacy`. Without `sizes`, 2^40 - 1.
        """
        if self.privacy is None or not self.sizes:
            return MAX_SAMPLES
        size = self.sizes[index] if index < len(self.sizes) else 0
        return max(size, self.privacy.min_cases)

    @property
    def summands(self) -> tuple[int, ...]:
        """The members that are in every sum of the scheme `sum`: those with a size above 0."""
        return tuple(index for index, declared in enumerate(self.roster) if declared.size)

    def size_of(self, index: int) -> int:
        """Return a member's size in the roster.

        Parameters
        ----------
        index : int
            The member's index.

        Returns
        -------
        int
            The most rows that it has declared; 0 if it is not on the roster.
        """
        return self.roster[index].size if index < len(self.roster) else 0

    @property
    def schema(self) -> bytes:
        """The keccak-256 of `basis`, by which updates and models name it."""
        return keccak(self.basis)

    @property
    def lags(self) -> tuple[int, ...]:
        """The lags of the target, ascending; they are the first columns of the basis."""
        return read_shape(self.basis, self.width, self.exchange)[0]

    @property
    def columns(self) -> int:
        """The number of columns of the basis, whatever is exchanged."""
        return read_shape(self.basis, self.width, self.exchange)[1]

    @property
    def model_kind(self) -> int:
        """The kind of the federation's models."""
        return _MODEL_KINDS[self.exchange]

    @property
    def min_samples(self) -> int:
        """The least number of samples of an update: enough for every column, from each of `min_series`.

        A network has more values than its members have examples, and asks for one.
        """
        return SAMPLES_PER_COLUMN * self.columns * self.min_series if self.training is None else 1

    @property
    def capacity(self) -> int:
        """The number of registry positions in the Merkle trees: 2^depth."""
        return 1 << self.depth

    @property
    def faults(self) -> int:
        """The number f of committee members that may be faulty: floor((C - 1) / 3) of a committee of C."""
        return faults_among(len(self.committee))

    @property
    def quorum(self) -> int:
        """The number of committee members that must sign: floor(2C / 3) + 1 of a committee of C."""
        return quorum_among(len(self.committee))

    @property
    def is_unanimous(self) -> bool:
        """Whether the committee has two or three members, under rules that know such committees.

        All of them must then score, hold shares and sign.
        """
        return PAIR <= len(self.committee) < FEWEST_TOLERANT and rules_of(self).knows_small_committees

    @property
    def enough_reveals(self) -> Threshold[int]:
        """The threshold of committee members whose scores a decision needs: 2f + 1, but all of 2 or 3."""
        return quorum(self.committee) if self.is_unanimous else honest_majority(self.committee)

    @property
    def conspirators(self) -> int:
        """How many members may collude without breaking a secure sum's promises: f, and at least one."""
        return max(1, self.faults)

    @property
    def readers(self) -> int:
        """The fewest others who can together read a member's hidden update."""
        return readers_among(len(self.committee), self.min_updates)

    def require_successor(
        self, after: FederationConfig, contract: Contract = NEWEST_CONTRACT, *, was_small: bool = False
    ) -> None:
        """Check that a new epoch, an agreed change, may replace this configuration by another.

        The version of the rules stays, but a committee that shrinks to two or three takes one that knows such
        committees.

        Parameters
        ----------
        after : FederationConfig
            The proposed configuration.
        contract : Contract, optional
            The version of the federation's contract; by default the newest.
        was_small : bool, default False
            Whether an epoch between the two may have had such a committee, and so changed the version.

        Raises
        ------
        InvalidValueError
            `after` changes a value that the contract or the present model fixes, a network's optimiser or
            `proximal_mu`, or the roster otherwise than by sizes of 0. Or it drops all `sizes`. Or it
            introduces another way to weigh updates, which only networks and the first contract allow.
        """
        takes_new_rules = was_small or (self.rules is None and after.is_unanimous)
        for name in _FIXED_ACROSS_EPOCHS:
            old, new = getattr(self, name), getattr(after, name)
            if old != new and not (name == "rules" and takes_new_rules):
                raise InvalidValueError(f"an epoch cannot change {name}; it is {old!r}, proposed is {new!r}")
        require_later_roster(self.roster, after.roster)
        if self.sizes and not after.sizes:
            raise InvalidValueError("without any agreed size, no claim of cases would be bounded; keep one")
        if self.training is not None and after.training is not None:
            require_same_method(self.training, after.training)

        current, proposed = self.aggregation, after.aggregation
        allows_any_rule = after.training is not None or rules_of(after, contract).lets_epochs_change_weighing
        if not allows_any_rule and (current.rule, current.mixing) != (proposed.rule, proposed.mixing):
            proposed.require_known()  # only the default rule passes

    def genesis_model(self) -> GlobalModel:
        """Return the global model from which the first round starts.

        Returns
        -------
        GlobalModel
            The predecessor's model, if there is one. Otherwise empty totals, a network's agreed first
            weights, or coefficients of zero.
        """
        if self.predecessor is not None:
            return decode_model(self.predecessor.model)
        if self.exchange is Exchange.SUM:
            return totals_model(self.schema, 0, Progress())
        if (network := self.network) is not None:
            return vector_model(self.schema, 0, self.width, network.initial)
        scales = self.theta_scale, self.precision_scale
        return genesis_model(self.schema, self.width, self.prior, *scales, self.model_kind)

    def genesis_reputations(self, founders: int) -> tuple[Reputation, ...]:
        """Return the first reputations of the founding members.

        Parameters
        ----------
        founders : int
            How many they are.

        Returns
        -------
        tuple of Reputation
            By index: those that the predecessor hands over, or else `genesis_reputation` for each.

        Raises
        ------
        InvalidValueError
            The predecessor hands over another number of reputations.
        """
        if self.predecessor is None:
            return (self.genesis_reputation,) * founders
        carried = self.predecessor.reputations
        if len(carried) != founders:
            raise InvalidValueError(f"{founders} members, but the predecessor has {len(carried)} reputations")
        return carried

    def document(self) -> dict[str, Any]:
        """Write the configuration as a JSON object.

        Returns
        -------
        dict
            A key for each field, except for those that later releases have added while they have their
            defaults.
        """
        fields: dict[str, Any] = Document.document(self)
        fields["basis"] = parse_canonical(self.basis)
        # It may exceed 2^53, up to which JSON's readers keep integers exact.
        fields["prior"] = str(self.prior)
        # These versions are written even where they only follow from the other fields.
        if self.predecessor is not None or self.least_rules >= RULES_4.version:
            fields["rules"] = self.least_rules
        return omit_defaults(fields, _OMITTED_DEFAULTS)

    @classmethod
    def from_document(cls, document: object) -> FederationConfig:
        """Read a configuration from a JSON object.

        Parameters
        ----------
        document : dict
            What `document` has returned.

        Returns
        -------
        FederationConfig
            The configuration.

        Raises
        ------
        NewerVersionError
            It names the rules or the protocol of a later release.
        InvalidValueError
            It is malformed.
        """
        fields = document if isinstance(document, dict) else {}
        require_known_protocol(fields, "the configuration")

        # A version from 7 on is a choice, and becomes the field `rules`. An earlier one follows from the
        # newest feature in use: the JSON must name exactly that version, and the field stays None.
        features = (
            (fields.get("exchange") == Exchange.SUM, "the scheme sum", RULES_7),
            (fields.get("exchange") == Exchange.VECTOR, "a network", RULES_6),
            (fields.get("privacy") is not None, "secure aggregation", RULES_5),
            (fields.get("exchange") == Exchange.NEWTON, "Newton steps", RULES_4),
            (fields.get("predecessor") is not None, "a predecessor", RULES_3),
        )
        features_in_use = [(feature, rules) for is_used, feature, rules in features if is_used]
        is_chosen = fields.get("rules") in range(RULES_7.version, RULES.version + 1)
        if features_in_use and not is_chosen:
            feature, rules = features_in_use[0]
            if fields.get("rules") != rules.version:
                allowed = " or ".join(map(str, sorted({rules.version, RULES_7.version})))
                raise InvalidValueError(f"a configuration with {feature} names rules {allowed}")
            document = {name: value for name, value in fields.items() if name != "rules"}

        readers: Readers = {
            "basis": canonical_json,
            "prior": _read_prior,
        }  # the others are read by their types
        defaults = restore_defaults(document, _OMITTED_DEFAULTS)
        absent_fields = {name: () if value == [] else value for name, value in defaults.items()}
        return cls.completed(document, readers, **absent_fields)


def require_known_protocol(document: Mapping[str, Any], source: object) -> None:
    """Raise NewerVersionError if a document names the `protocol` or the `rules` of a later release."""
    rules, protocol = document.get("rules"), document.get("protocol")
    if type(rules) is int:
        RULES.require(rules, source)
    protocol_number = re.fullmatch("LFR-([1-9][0-9]{0,8})", protocol) if isinstance(protocol, str) else None
    if protocol_number:
        Format("protocol", int(PROTOCOL.removeprefix("LFR-"))).require(int(protocol_number[1]), source)


def _read_prior(text: object) -> int:
    if not isinstance(text, str) or not re.fullmatch("[1-9][0-9]{0,18}", text):
        raise InvalidValueError(f"prior must be a decimal string of a positive int64, got {text!r}")
    return int(text)


_MODEL_KINDS: Mapping[Exchange, int] = {
    Exchange.INFORMATION: INFORMATION,
    Exchange.PREDICTIONS: PREDICTIONS,
    Exchange.NEWTON: INFORMATION,
    Exchange.VECTOR: VECTOR,
    Exchange.SUM: TOTALS,
}
_OMITTED_DEFAULTS: Mapping[str, Any] = {"min_series": 1, "roster": [], "sizes": []} | dict.fromkeys(
    ("anchors", "predecessor", "privacy", "training", "rules", "task", "charter")
)
"""The fields that a configuration's JSON leaves out while they have these values."""
_FIXED_ACROSS_EPOCHS = (
    "name",
    "basis",
    "width",
    "depth",
    "windows",
    "prior",
    "theta_scale",
    "precision_scale",
    "leaves_on_chain",
    "exchange",
    "predecessor",
    "privacy",
    "rules",
    "task",
    "charter",
)
"""The fields that no epoch may change."""
