"""The configuration of a federation: every number that a decision depends on, under one hash.

The hash is part of the contract's first *transcript*, its running hash over all state changes. So nobody can
change a rule without changing the history. An agreed change starts a new *epoch*, a run of rounds with the
same members and configuration.

Rules:
- an invalid configuration cannot be made. A `Record` checks each field against its type and the limits in
  `Annotated[int, lowest, highest]`, and `__post_init__` checks the fields against each other;
- a configuration has one spelling as JSON, and so one hash. A field that a later release has added is left
  out while it has its default, so that earlier configurations keep their hashes;
- "rules 7" and RULES_7 are a version of the logic that decides rounds. A configuration that uses a feature
  must have a version that knows it.

Up to f validators, fewer than a third of the committee, may be Byzantine. Fractions are Q16 integers, in
which ONE, 65536, stands for 1.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import pairwise
from typing import Annotated, Any, ClassVar

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.anchor import AnchorPlace
from ledgerfed.protocol.canonical import canonical_json, parse_canonical
from ledgerfed.protocol.document import Document, Readers, Record, read_value
from ledgerfed.protocol.hashing import Hash, keccak, require_range
from ledgerfed.protocol.leaf import MAX_SAMPLES
from ledgerfed.protocol.merkle import MAX_DEPTH
from ledgerfed.protocol.messages import PROPOSER, MessagePlan
from ledgerfed.protocol.model import (
    TOTALS,
    TOTALS_WIDTH,
    GlobalModel,
    decode_model,
    genesis_model,
    vector_model,
)
from ledgerfed.protocol.network.basis import MAX_VALUES, REFITTED, NetworkBasis, Training, read_network_basis
from ledgerfed.protocol.network.model_parts import require_optimizable, require_same_method
from ledgerfed.protocol.network.vector import VECTOR
from ledgerfed.protocol.payload import INFORMATION, MAX_WIDTH
from ledgerfed.protocol.predecessor import Predecessor
from ledgerfed.protocol.predictions import PREDICTIONS
from ledgerfed.protocol.privacy import FEWEST_HOLDERS, MOST_HOLDERS, SecureSum, readers_among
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
from ledgerfed.protocol.risk.descent import DEEPEST, FINEST_SCALE
from ledgerfed.protocol.rule import BY_COORDINATE, NETWORK_RULES, Aggregation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.statistics.analysis_plan import MAX_LEVELS_7, MAX_TERMS_7, AnalysisPlan, read_plan
from ledgerfed.protocol.task import CONSORTIUM, STATISTICS, TaskId, implied_task
from ledgerfed.protocol.totals import (
    MAX_SIZE,
    MAX_SIZE_7,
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
    RULES_8,
    RULES_9,
    RULES_10,
    Contract,
    Format,
    rules_of,
)

PROTOCOL = "LFR-2"
"""The version of the documents' format, which each configuration and each round's manifest names."""
MAX_COMMITTEE = 31
"""The most validators that the contract allows."""
MAX_STALE_ROUNDS = 64
MAX_SERIES = 1000
SAMPLES_PER_COLUMN = 3
"""The fewest rows per column behind an update: fewer reveal too much of a series, and give a poor fit."""
EXCHANGE = Exchange.INFORMATION
"""What members exchange, unless a configuration of the first release says otherwise."""
MAX_FORCE_WINDOW = 256
"""For a forced commitment, today's contract looks up the hash of the seal's block; the EVM keeps so many."""

_Window = Annotated[int, 2, 1_000_000]
_Factor = Annotated[int, ONE, 1 << 40]
_Limit = Annotated[int, 1, 1 << 32]
_Distance = Annotated[int, 0, 1 << 32]
_Scale = Annotated[int, 0, 62]
_RulesVersion = Annotated[int, RULES_7.version, RULES.version]


@dataclass(frozen=True, slots=True)
class Windows(Record):
    """How long each phase of a round may last, in blocks of the chain.

    Members commit to their updates by hashes. The *seal* writes the Merkle root of these to the chain.

    Attributes
    ----------
    commit : int
        For members to train and commit, up to the seal.
    force : int
        After the seal, for a member that was left out to put its commitment on the chain itself. At most 256,
        except on the first version of the contract.
    score : int
        After that, for members to reveal their updates, and for validators to commit to their scores.
    certify : int
        After that, for validators to reveal their scores, decide the round, and have a quorum sign its
        outcome.
    challenge : int
        After the certificate, for anybody to overturn it by proving a fault.
    """

    commit: _Window
    force: Annotated[int, 0, 1_000_000]
    score: _Window
    certify: _Window
    challenge: Annotated[int, 0, 1_000_000]


@dataclass(frozen=True, slots=True)
class Gates(Record):
    """The limits of the *gates*, the checks that an update must pass, and of the aggregation.

    Gate V4 checks the format, V5 plausibility, V6 copies, V7 the distance from the other updates, and V8 the
    validators' scores. Numbers that are no counts are fixed-point integers in which 65536 stands for 1. A
    forecast's update is a regression in square-root form: R'R is its precision, and its coefficients solve
    R theta = z. A *whitened* distance is a mean square per coefficient, in the update's own standard errors.
    A federation that trains a neural network reads only some of these limits.

    Attributes
    ----------
    max_payload_bytes : int
        V4: the largest size of an encoded update.
    stale_rounds : int
        V4: by how many certified models the one from which an update was trained may be behind.
    stale_discount : int
        The factor on an update's weight for each model that it is behind.
    root_bound : int
        V5: every root of an update's autoregression must have a smaller modulus.
    noise_band : int
        V5: the claimed residual per row, in units of the claimed noise variance, lies in [1 / band, band].
    norm_bound : int
        V5: the largest size of a coefficient.
    base_distance : int
        V6: the least whitened distance from the global model; a nearer update shows no training.
    copy_alignment_bits : int
        V6: two updates are copies when the squared cosine of their R exceeds 1 - 2^-bits.
    copy_memory : int
        V6: the number of earlier rounds whose updates are compared.
    moment_band : int
        V5: the mean square that an update implies for a lag of the target lies in [1 / band, band], and that
        of any other column below band.
    lag_spread : int
        V5: R and z state each autocovariance several times. This is the greatest difference between the
        statements, as a share of the variance.
    twin_alignment_bits : int
        V6: updates whose R are aligned to only so many bits are copies if they are also within
        `twin_distance`.
    twin_distance : int
        V6: the whitened distance between the coefficients of such updates.
    ring_distance : int
        V6: updates of one round whose coefficients agree within this whitened distance count once; 0 turns
        that off.
    outlier_factor : int
        V7: the largest whitened distance from the updates' robust centre, in multiples of the median
        distance.
    score_floor : int
        V8: the lowest median score. It is negative: an update may do a little harm.
    regret_limit : int
        V8: the largest *regret*, the share by which an update's hold-out error exceeds that of the median
        update.
    regret_scale : int
        The regret at which an update keeps a quarter of its weight.
    trace_cap : int
        The trace of an update's claimed precision counts up to so many times the median.
    sample_cap : int
        Its claimed number of samples counts up to so many times the median.
    model_root_bound : int
        Every root of the global model's autoregression has a smaller modulus; 1 allows none on the unit
        circle.
    drift_share : int
        The share of the updates with weight that must report a change of their data, for the round to declare
        a drift.
    misfit_limit : int, default 0
        Distance and low scores reject no update whose *misfit* is at most this: the global model's error on
        its rows, over the error that it states. V5 then measures `lag_spread` against the largest variance,
        and of updates within `ring_distance`, V6 keeps the one whose data is known longest. 0 turns all three
        off.
    step_memory : int, default 0
        The number of certified steps of which a network's model keeps samples, to tell whether an update
        brings something new. 0 keeps the gates and weights of version 6 of the rules.
    stated_cases : int, default 0
        The number of cases of an ordinary member, in a risk federation without secure aggregation and from
        version 9 of the rules on. 0 states none.
    """

    max_payload_bytes: Annotated[int, 1, 1 << 26]
    stale_rounds: Annotated[int, 0, MAX_STALE_ROUNDS]
    stale_discount: Annotated[int, 0, ONE]
    root_bound: _Factor
    noise_band: _Factor
    norm_bound: _Factor
    base_distance: _Distance
    copy_alignment_bits: Annotated[int, 1, 40]
    copy_memory: Annotated[int, 1, 1024]
    moment_band: _Factor
    lag_spread: _Limit
    twin_alignment_bits: int
    twin_distance: _Distance
    ring_distance: _Distance
    outlier_factor: _Factor
    score_floor: Annotated[int, -ONE, -1]
    regret_limit: _Limit
    regret_scale: _Limit
    trace_cap: _Factor
    sample_cap: _Factor
    model_root_bound: Annotated[int, ONE // 2, 1 << 40]
    drift_share: Annotated[int, 1, ONE]
    misfit_limit: _Distance = 0
    step_memory: Annotated[int, 0, 16] = 0
    stated_cases: Annotated[int, 0, 1 << 30] = 0

    def __post_init__(self) -> None:
        Record.__post_init__(self)
        require_range("twin_alignment_bits", self.twin_alignment_bits, 1, self.copy_alignment_bits)

    def document(self) -> dict[str, Any]:
        """Write the limits as a JSON object.

        Returns
        -------
        dict
            A key for each field, but none for `misfit_limit`, `step_memory` or `stated_cases` while it is 0.
        """
        return _omit_defaults(Record.document(self), _OMITTED_GATE_DEFAULTS)

    @classmethod
    def from_document(cls, document: object) -> Gates:
        """Read the limits from a JSON object.

        Parameters
        ----------
        document : dict
            What `document` has returned.

        Returns
        -------
        Gates
            The limits.

        Raises
        ------
        InvalidValueError
            The object is malformed.
        """
        # `completed` builds a record from its JSON, and takes the fields that the JSON lacks as keywords.
        return cls.completed(document, **_restore_defaults(document, _OMITTED_GATE_DEFAULTS))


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
        The indices of the validators, ascending. A *seat* is a position in it.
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
        if not 0 < len(self.name) <= 64:
            raise InvalidValueError(f"the name of a federation has 1 to 64 characters, got {self.name!r}")

        # Task, scheme and basis fit each other.
        if self.task is not None and self.rules is None:
            raise InvalidValueError(f"a configuration that names its task names rules {RULES_7.version}")
        if self.task is None and self.exchange is Exchange.SUM:
            raise InvalidValueError("a configuration of the scheme sum names its task")
        if (self.training is None) == (self.exchange is Exchange.VECTOR):
            raise InvalidValueError("the configuration of a network has `training`, and no other has")
        if self.training is None:
            require_range("width", self.width, 2, MAX_WIDTH)
        else:
            self._require_network_settings(self.training)
        _read_shape(self.basis, self.width, self.exchange)  # raises if the basis is malformed

        # The version of the rules knows the features of a risk model.
        if self.least_rules < RULES_8.version and self.risk is not None and self.risk.points:
            raise InvalidValueError(f"a risk model with operating points names rules {RULES_8.version}")
        if self.least_rules < RULES_9.version and self.risk is not None and self.risk.rules:
            raise InvalidValueError(f"a risk model with interactions names rules {RULES_9.version}")
        if self.least_rules < RULES_9.version and self.gates.stated_cases:
            raise InvalidValueError(f"a configuration with stated_cases names rules {RULES_9.version}")

        # Committee and members can decide a round.
        require_range("the committee size", len(self.committee), 1, MAX_COMMITTEE)
        for index in self.committee:
            require_range("an index of the committee", index, 0, self.capacity - 1)
        if any(a >= b for a, b in pairwise(self.committee)):
            raise InvalidValueError(f"the committee must ascend, got {list(self.committee)}")
        require_range("min_updates", self.min_updates, 1, 1 << self.depth)
        if self.training is None and self.min_updates < self.aggregation.least_updates:
            raise InvalidValueError(
                f"with {self.aggregation.hostile} Byzantine updates a round needs at least "
                f"{self.aggregation.least_updates}, min_updates is {self.min_updates}"
            )
        if 4 * self.genesis_reputation.trainer.value <= ONE:
            raise InvalidValueError(
                f"members that start with a reputation of {self.genesis_reputation.trainer.value}/{ONE} have "
                "no influence; let the founding members start above a quarter"
            )

        # The optional parts fit the rest.
        if self.task is not None and self.task.name == STATISTICS and not isinstance(self.plan, AnalysisPlan):
            raise InvalidValueError(
                f"the task {STATISTICS} has the scheme sum, and an analysis plan as basis"
            )
        if self.roster or self.exchange is Exchange.SUM:
            self._require_roster()
        if self.predecessor is not None:
            self._require_inherited_model()
        if self.privacy is not None:
            self._require_secure_aggregation()
        if self.sizes and not self.bounds_cases:
            raise InvalidValueError(
                f"sizes are for a risk model that is fitted by descent under rules {RULES_10.version}; leave "
                f"them out of {self.name!r}"
            )
        require_range("the number of agreed sizes", len(self.sizes), 0, self.capacity)

    def _require_inherited_model(self) -> None:
        """Check that the predecessor's model has this configuration's basis and scales."""
        model = self.genesis_model()
        inherited = model.schema, model.width, model.kind, model.theta.scale, model.precision.scale
        scales = (0, 0) if self.training is not None else (self.theta_scale, self.precision_scale)
        if inherited != (self.schema, self.width, self.model_kind, *scales):
            raise InvalidValueError("the predecessor's model has another basis than the configuration")

    def _require_network_settings(self, training: Training) -> None:
        """Check that a neural network's training, basis and aggregation rule fit each other."""
        self.aggregation.require_for_networks()

        # The first networks had version 6 of the rules, which is never named. These settings came later.
        later_settings = list(training.later_fields)
        if self.gates.step_memory:
            later_settings.append("step_memory")
        basis = read_network_basis(self.basis)
        later_settings.extend(basis.later_features)
        if later_settings and self.rules is None:
            raise InvalidValueError(
                f"{later_settings[0]} needs rules {RULES_7.version}, and {self.name!r} was founded under "
                f"rules {RULES_6.version}; leave it out, or found a new study"
            )
        self._require_later_network_settings(training)
        require_range("the number of agreed sizes", len(training.sizes), 0, self.capacity)

        require_optimizable(basis, training, self.task_name, self.gates.step_memory)
        if self.predecessor is not None and training.optimizer is not None:
            raise InvalidValueError("a predecessor's model has no state for this optimizer; leave it out")

        # With a `public` data set, members distil: they exchange predictions on it, and no weights. `top_k`
        # is the share of an update's values that is sent, and `fraction` the share of members that trains.
        if basis.public and (training.top_k < ONE or training.gossip_steps):
            raise InvalidValueError(
                "members that distil send their predictions whole and do not gossip; leave out top_k and "
                "gossip_steps"
            )
        if basis.public and (training.fraction < ONE or training.patience):
            raise InvalidValueError(
                "members that distil score by the models that they train in each round, and share no loss; "
                "leave out fraction and patience"
            )
        if self.aggregation.rule in BY_COORDINATE and training.top_k < ONE:
            raise InvalidValueError(
                f"the rule {self.aggregation.rule} works on each coordinate, where most updates are zero "
                f"under top_k, so the model would hardly move; set top_k to 1, or name {NETWORK_RULES[0]}"
            )

    def _require_later_network_settings(self, training: Training) -> None:
        """Check the settings of a network that came with version 10 of the rules."""
        basis = read_network_basis(self.basis)
        needing = [name for name in training.later_fields if name in ("scoring_loss", "exempt")]
        if basis.classes is not None:
            needing.append("class_names")
        if needing and self.least_rules < RULES_10.version:
            raise InvalidValueError(
                f"{needing[0]} needs rules {RULES_10.version}, and {self.name!r} was founded under rules "
                f"{self.least_rules}; leave it out, or found a new study"
            )
        for index in training.exempt:
            require_range("the index of an exempt member", index, 0, self.capacity - 1)
        if basis.public is not None and training.scoring_loss == REFITTED:
            raise InvalidValueError("members that distil score by predictions; leave out scoring_loss")

    def _require_roster(self) -> None:
        """Check the scheme `sum`: its roster, the members whose numbers each sum has, and its plan."""
        if self.exchange is not Exchange.SUM:
            raise InvalidValueError(f"only the scheme sum has a roster; leave it out for {self.exchange}")
        if self.predecessor is not None:
            raise InvalidValueError(
                "a plan of sums cannot continue another federation; keep the federation that you have"
            )
        if self.privacy is not None and self.privacy.noise is not None:
            raise InvalidValueError("the scheme sum gives exact totals; leave out epsilon")
        if not FEWEST_HOLDERS <= len(self.committee) <= MOST_HOLDERS:
            raise InvalidValueError(
                f"the scheme sum needs a committee of {FEWEST_HOLDERS} to {MOST_HOLDERS} members, got "
                f"{len(self.committee)}"
            )
        require_range("the length of the roster", len(self.roster), 1, self.capacity)
        for declared in self.roster:
            require_range("a size in the roster", declared.size, 0, MAX_SIZE)
        if self.min_updates != len(self.summands):
            raise InvalidValueError(
                f"every sum has the whole roster of {len(self.summands)} members, so min_updates is that "
                f"number; got {self.min_updates}"
            )

        plan = self.plan
        if isinstance(plan, FixedPlan):
            plan.require_countable(max(declared.size for declared in self.roster))
        elif isinstance(plan, MessagePlan):
            self._require_open_messages()
        elif plan is not None and self.least_rules < (plan.rules or 0):
            raise InvalidValueError(f"a configuration with a plan of rules {plan.rules} names them too")
        names_sites = isinstance(plan, AnalysisPlan) and plan.rule_set.names_sites
        if any(declared.is_named for declared in self.roster) and not names_sites:
            raise InvalidValueError("only a statistics plan of rules 10 or later names its sites")
        if self.least_rules < rules_for(self.basis, self.roster):
            raise InvalidValueError(
                f"a plan with round_to, or with more than {MAX_TERMS_7} terms or {MAX_LEVELS_7} levels, or "
                f"a size above {MAX_SIZE_7}, names rules {RULES_8.version}"
            )

    def _require_open_messages(self) -> None:
        """Check a plan whose rounds record messages between members, and add nothing up."""
        if self.least_rules < RULES_10.version:
            raise InvalidValueError(f"a configuration with a plan of messages names rules {RULES_10.version}")
        if self.privacy is not None:
            raise InvalidValueError("messages are not added up, so secure aggregation cannot hide them")
        if any(stake.allows_restart for stake in self.roster):
            raise InvalidValueError("a plan of messages never starts again; leave out allow_restart")

    def _require_descent(self) -> None:
        """Check a risk model that is fitted by gradient descent on repeated secure sums."""
        if self.exchange is not Exchange.NEWTON or self.rules is None:
            raise InvalidValueError(f"steps of descent are for risk models under rules {RULES_7.version}")
        require_range("the theta_scale of a fit by descent", self.theta_scale, 0, FINEST_SCALE)
        require_range("the depth of a fit by descent", self.depth, 0, DEEPEST)

    def _require_small_committee(self) -> None:
        """Check secure aggregation with a committee of two or three, all of whom hold shares."""
        holders = len(self.committee)
        if not self.is_unanimous:
            raise InvalidValueError(
                f"secure aggregation needs a committee of {FEWEST_TOLERANT} to {MOST_HOLDERS} members, got "
                f"{holders}; a smaller one names rules {RULES_7.version}"
            )
        least = PAIR if self.roster else holders  # a fixed roster is summed whole; later holders have no rows
        if self.min_updates < least:
            raise InvalidValueError(
                f"with {holders} holders, secure aggregation needs {least} updates; min_updates is "
                f"{self.min_updates}"
            )

    def _require_secure_aggregation(self) -> None:
        """Check that scheme and committee allow secure aggregation, in which validators hold shares."""
        if self.exchange not in (Exchange.INFORMATION, Exchange.NEWTON, Exchange.SUM):
            raise InvalidValueError(
                f"secure aggregation is for forecasts and risk models, not for {self.exchange}"
            )
        if self.has_descent:
            self._require_descent()
        if self.predecessor is not None:
            raise InvalidValueError(
                "a federation with secure aggregation cannot continue another one: its members would send "
                "the same values again; keep the federation that you have"
            )
        if not FEWEST_HOLDERS <= len(self.committee) <= MOST_HOLDERS:
            raise InvalidValueError(
                f"secure aggregation needs a committee of {FEWEST_HOLDERS} to {MOST_HOLDERS} members, got "
                f"{len(self.committee)}"
            )
        if len(self.committee) < FEWEST_TOLERANT:
            self._require_small_committee()
        if self.min_updates <= 2 * self.faults:
            raise InvalidValueError(
                f"with a committee of {len(self.committee)}, secure aggregation needs {2 * self.faults + 1} "
                f"updates, or {self.faults} members could read another's; min_updates is {self.min_updates}"
            )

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
        return _read_shape(self.basis, self.width, self.exchange)[0]

    @property
    def columns(self) -> int:
        """The number of columns of the basis, whatever is exchanged."""
        return _read_shape(self.basis, self.width, self.exchange)[1]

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
        """The number f of validators that may be faulty: floor((C - 1) / 3) of a committee of C."""
        return faults_among(len(self.committee))

    @property
    def quorum(self) -> int:
        """The number of validators that must sign: floor(2C / 3) + 1 of a committee of C."""
        return quorum_among(len(self.committee))

    @property
    def is_unanimous(self) -> bool:
        """Whether the committee has two or three members, under rules that know such committees.

        All of them must then score, hold shares and sign.
        """
        return PAIR <= len(self.committee) < FEWEST_TOLERANT and rules_of(self).knows_small_committees

    @property
    def enough_reveals(self) -> Threshold[int]:
        """The threshold of validators whose scores a decision needs: 2f + 1, but all of two or three."""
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
        fields["prior"] = str(
            self.prior
        )  # it may exceed 2^53, up to which JSON's readers keep integers exact
        # These versions are written even where they only follow from the other fields.
        if self.predecessor is not None or self.least_rules >= RULES_4.version:
            fields["rules"] = self.least_rules
        return _omit_defaults(fields, _OMITTED_DEFAULTS)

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
        defaults = _restore_defaults(document, _OMITTED_DEFAULTS)
        absent_fields = {name: () if value == [] else value for name, value in defaults.items()}
        return cls.completed(document, readers, **absent_fields)


@lru_cache(maxsize=16)
def plan_in(basis: bytes) -> FixedPlan | AnalysisPlan | MessagePlan:
    """Return the plan that is a basis of the scheme `sum`; InvalidValueError: it is none."""
    document = parse_canonical(basis)
    if document.get("plan") == MessagePlan.CONSTANTS["plan"]:
        return MessagePlan.from_document(document)
    is_fixed = document.get("plan") == FixedPlan.CONSTANTS["plan"]
    return FixedPlan.from_document(document) if is_fixed else read_plan(basis)


def rules_for(basis: bytes, roster: Sequence[DeclaredSize] = ()) -> int:
    """Return the first version of the rules that allows this plan of sums and this roster.

    Raises:
        InvalidValueError: `basis` is no plan.
    """
    plan = plan_in(basis)
    if isinstance(plan, MessagePlan):
        return RULES_10.version
    if isinstance(plan, AnalysisPlan) and plan.rules is not None:
        return plan.rules

    # Version 7 has lower limits, and its analyses first test for small cells by noisy *flags*.
    plan_fits_7 = isinstance(plan, FixedPlan) or (
        plan.has_flags
        and all(len(variable.levels) <= MAX_LEVELS_7 for variable in plan.variables)
        and all(len(regression.terms) <= MAX_TERMS_7 for regression in plan.regressions)
    )
    if plan_fits_7 and all(declared.size <= MAX_SIZE_7 for declared in roster):
        return RULES_7.version
    return RULES_8.version


def require_known_protocol(document: Mapping[str, Any], source: object) -> None:
    """Raise NewerVersionError if a document names the `protocol` or the `rules` of a later release."""
    rules, protocol = document.get("rules"), document.get("protocol")
    if type(rules) is int:
        RULES.require(rules, source)
    protocol_number = re.fullmatch("LFR-([1-9][0-9]{0,8})", protocol) if isinstance(protocol, str) else None
    if protocol_number:
        Format("protocol", int(PROTOCOL.removeprefix("LFR-"))).require(int(protocol_number[1]), source)


def _omit_defaults(document: Mapping[str, Any], defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return a JSON object without the keys that have their value in `defaults`."""
    return {
        name: value for name, value in document.items() if name not in defaults or value != defaults[name]
    }


def _restore_defaults(document: object, defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Return those `defaults` that a JSON object leaves out; InvalidValueError: it writes one out."""
    fields = document if isinstance(document, dict) else {}
    for name, value in defaults.items():
        if name in fields and fields[name] == value:
            raise InvalidValueError(f"a configuration has one spelling: leave out {name} if it is {value}")
    return {name: value for name, value in defaults.items() if name not in fields}


def _read_prior(text: object) -> int:
    if not isinstance(text, str) or not re.fullmatch("[1-9][0-9]{0,18}", text):
        raise InvalidValueError(f"prior must be a decimal string of a positive int64, got {text!r}")
    return int(text)


@lru_cache(maxsize=64)
def _read_shape(basis: bytes, width: int, exchange: Exchange) -> tuple[tuple[int, ...], int]:
    """Return a basis's lags, which only an autoregression has, and its number of columns.

    Raises:
        InvalidValueError: the basis is malformed, or does not have this `width`.
    """
    return _SHAPES[exchange](basis, width)


def _require_width(columns: int, width: int) -> int:
    if columns != width:
        raise InvalidValueError(f"the basis has {columns} columns, the width says {width}")
    return width


def _count_plan_columns(basis: bytes, width: int) -> int:
    """Return the width of the scheme `sum`, which is a constant, after a check of the plan."""
    plan_in(basis)
    return require_range("the width of the scheme sum", width, TOTALS_WIDTH, TOTALS_WIDTH)


def _count_probe_columns(probe: bytes, width: int) -> int:
    """Return the number of columns of a *probe*: the agreed inputs of the retired scheme `predictions`."""
    document = parse_canonical(probe)
    rows, burn = document.get("rows"), document.get("burn")
    if not isinstance(rows, list) or not all(isinstance(row, list) for row in rows):
        raise InvalidValueError("the probe document needs a list of rows")
    if not isinstance(burn, int) or len(rows) - burn != width or burn < 0:
        raise InvalidValueError(
            f"the probe has {len(rows)} rows with a burn-in of {burn}, the width says {width} predictions"
        )
    columns = {len(row) for row in rows}
    if len(columns) != 1 or not 0 < min(columns) <= MAX_WIDTH:
        raise InvalidValueError(f"the rows of the probe must have one width, got {sorted(columns)}")
    return columns.pop()


def _read_lags(basis: bytes, width: int) -> tuple[int, ...]:
    """Return the lags of a forecast's target, after a check that they ascend."""
    target = parse_canonical(basis).get("target")
    lags = target.get("lags") if isinstance(target, dict) else None
    if not isinstance(lags, list) or len(lags) > width:
        raise InvalidValueError(f"the basis document needs a list of at most {width} lags, got {lags!r}")
    previous = 0
    for lag in lags:
        previous = require_range("a lag of the basis", lag, previous + 1, 1 << 16)
    return tuple(lags)


_SHAPES: Mapping[Exchange, Callable[[bytes, int], tuple[tuple[int, ...], int]]] = {
    Exchange.INFORMATION: lambda basis, width: (_read_lags(basis, width), width),
    Exchange.PREDICTIONS: lambda basis, width: ((), _count_probe_columns(basis, width)),
    Exchange.NEWTON: lambda basis, width: ((), _require_width(read_risk_basis(basis).width, width)),
    Exchange.VECTOR: lambda basis, width: ((), _require_width(read_network_basis(basis).size, width)),
    Exchange.SUM: lambda basis, width: ((), _count_plan_columns(basis, width)),
}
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
_OMITTED_GATE_DEFAULTS: Mapping[str, Any] = {"misfit_limit": 0, "step_memory": 0, "stated_cases": 0}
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
