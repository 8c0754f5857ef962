"""Checks the fields of a configuration against each other, so that an invalid one cannot be made."""

from __future__ import annotations

from itertools import pairwise
from typing import Protocol

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.basis_shape import read_shape, rules_for
from ledgerfed.protocol.hashing import require_range
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.network.basis import REFITTED, Training, read_network_basis
from ledgerfed.protocol.network.model_parts import require_optimizable
from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.predecessor import Predecessor
from ledgerfed.protocol.privacy import FEWEST_HOLDERS, MOST_HOLDERS, SecureSum
from ledgerfed.protocol.quorum import (
    FEWEST_TOLERANT,
    PAIR,
)
from ledgerfed.protocol.reputation import Reputation
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.descent import DEEPEST, FINEST_SCALE
from ledgerfed.protocol.round_limits import Gates
from ledgerfed.protocol.rule import BY_COORDINATE, NETWORK_RULES, Aggregation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.statistics.analysis_plan import MAX_LEVELS_7, MAX_TERMS_7, AnalysisPlan
from ledgerfed.protocol.task import STATISTICS, TaskId
from ledgerfed.protocol.totals import (
    MAX_SIZE,
    MAX_SIZE_7,
    DeclaredSize,
    FixedPlan,
)
from ledgerfed.protocol.update import Exchange
from ledgerfed.protocol.versions import (
    RULES_6,
    RULES_7,
    RULES_8,
    RULES_9,
    RULES_10,
)

MAX_COMMITTEE = 31
"""The most validators that the contract allows."""


class Configuration(Protocol):
    """What the checks read of a `FederationConfig`, whose module imports this one."""

    @property
    def name(self) -> str: ...
    @property
    def basis(self) -> bytes: ...
    @property
    def width(self) -> int: ...
    @property
    def depth(self) -> int: ...
    @property
    def committee(self) -> tuple[int, ...]: ...
    @property
    def min_updates(self) -> int: ...
    @property
    def gates(self) -> Gates: ...
    @property
    def genesis_reputation(self) -> Reputation: ...
    @property
    def theta_scale(self) -> int: ...
    @property
    def precision_scale(self) -> int: ...
    @property
    def aggregation(self) -> Aggregation: ...
    @property
    def exchange(self) -> Exchange: ...
    @property
    def predecessor(self) -> Predecessor | None: ...
    @property
    def privacy(self) -> SecureSum | None: ...
    @property
    def training(self) -> Training | None: ...
    @property
    def rules(self) -> int | None: ...
    @property
    def task(self) -> TaskId | None: ...
    @property
    def roster(self) -> tuple[DeclaredSize, ...]: ...
    @property
    def sizes(self) -> tuple[int, ...]: ...
    @property
    def least_rules(self) -> int: ...
    @property
    def task_name(self) -> str: ...
    @property
    def risk(self) -> RiskBasis | None: ...
    @property
    def plan(self) -> FixedPlan | AnalysisPlan | MessagePlan | None: ...
    @property
    def has_descent(self) -> bool: ...
    @property
    def bounds_cases(self) -> bool: ...
    @property
    def summands(self) -> tuple[int, ...]: ...
    @property
    def schema(self) -> bytes: ...
    @property
    def model_kind(self) -> int: ...
    @property
    def capacity(self) -> int: ...
    @property
    def faults(self) -> int: ...
    @property
    def is_unanimous(self) -> bool: ...

    def genesis_model(self) -> GlobalModel: ...


def require_consistent(config: Configuration) -> None:
    """Raise InvalidValueError unless the fields of a configuration fit each other."""
    if not 0 < len(config.name) <= 64:
        raise InvalidValueError(f"the name of a federation has 1 to 64 characters, got {config.name!r}")

    # Task, scheme and basis fit each other.
    if config.task is not None and config.rules is None:
        raise InvalidValueError(f"a configuration that names its task names rules {RULES_7.version}")
    if config.task is None and config.exchange is Exchange.SUM:
        raise InvalidValueError("a configuration of the scheme sum names its task")
    if (config.training is None) == (config.exchange is Exchange.VECTOR):
        raise InvalidValueError("the configuration of a network has `training`, and no other has")
    if config.training is None:
        require_range("width", config.width, 2, MAX_WIDTH)
    else:
        _require_network_settings(config, config.training)
    read_shape(config.basis, config.width, config.exchange)  # raises if the basis is malformed

    # The version of the rules knows the features of a risk model.
    if config.least_rules < RULES_8.version and config.risk is not None and config.risk.points:
        raise InvalidValueError(f"a risk model with operating points names rules {RULES_8.version}")
    if config.least_rules < RULES_9.version and config.risk is not None and config.risk.rules:
        raise InvalidValueError(f"a risk model with interactions names rules {RULES_9.version}")
    if config.least_rules < RULES_9.version and config.gates.stated_cases:
        raise InvalidValueError(f"a configuration with stated_cases names rules {RULES_9.version}")

    # Committee and members can decide a round.
    require_range("the committee size", len(config.committee), 1, MAX_COMMITTEE)
    for index in config.committee:
        require_range("an index of the committee", index, 0, config.capacity - 1)
    if any(a >= b for a, b in pairwise(config.committee)):
        raise InvalidValueError(f"the committee must ascend, got {list(config.committee)}")
    require_range("min_updates", config.min_updates, 1, 1 << config.depth)
    if config.training is None and config.min_updates < config.aggregation.least_updates:
        raise InvalidValueError(
            f"with {config.aggregation.hostile} Byzantine updates a round needs at least "
            f"{config.aggregation.least_updates}, min_updates is {config.min_updates}"
        )
    if 4 * config.genesis_reputation.trainer.value <= ONE:
        raise InvalidValueError(
            f"members that start with a reputation of {config.genesis_reputation.trainer.value}/{ONE} have "
            "no influence; let the founding members start above a quarter"
        )

    # The optional parts fit the rest.
    if (
        config.task is not None
        and config.task.name == STATISTICS
        and not isinstance(config.plan, AnalysisPlan)
    ):
        raise InvalidValueError(f"the task {STATISTICS} has the scheme sum, and an analysis plan as basis")
    if config.roster or config.exchange is Exchange.SUM:
        _require_roster(config)
    if config.predecessor is not None:
        _require_inherited_model(config)
    if config.privacy is not None:
        _require_secure_aggregation(config)
    if config.sizes and not config.bounds_cases:
        raise InvalidValueError(
            f"sizes are for a risk model that is fitted by descent under rules {RULES_10.version}; leave "
            f"them out of {config.name!r}"
        )
    require_range("the number of agreed sizes", len(config.sizes), 0, config.capacity)


def _require_inherited_model(config: Configuration) -> None:
    """Check that the predecessor's model has the configuration's basis and scales."""
    model = config.genesis_model()
    inherited = model.schema, model.width, model.kind, model.theta.scale, model.precision.scale
    scales = (0, 0) if config.training is not None else (config.theta_scale, config.precision_scale)
    if inherited != (config.schema, config.width, config.model_kind, *scales):
        raise InvalidValueError("the predecessor's model has another basis than the configuration")


def _require_network_settings(config: Configuration, training: Training) -> None:
    """Check that a neural network's training, basis and aggregation rule fit each other."""
    config.aggregation.require_for_networks()

    # The first networks had version 6 of the rules, which is never named. These settings came later.
    later_settings = list(training.later_fields)
    if config.gates.step_memory:
        later_settings.append("step_memory")
    basis = read_network_basis(config.basis)
    later_settings.extend(basis.later_features)
    if later_settings and config.rules is None:
        raise InvalidValueError(
            f"{later_settings[0]} needs rules {RULES_7.version}, and {config.name!r} was founded under "
            f"rules {RULES_6.version}; leave it out, or found a new study"
        )
    _require_later_network_settings(config, training)
    require_range("the number of agreed sizes", len(training.sizes), 0, config.capacity)

    require_optimizable(basis, training, config.task_name, config.gates.step_memory)
    if config.predecessor is not None and training.optimizer is not None:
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
    if config.aggregation.rule in BY_COORDINATE and training.top_k < ONE:
        raise InvalidValueError(
            f"the rule {config.aggregation.rule} works on each coordinate, where most updates are zero "
            f"under top_k, so the model would hardly move; set top_k to 1, or name {NETWORK_RULES[0]}"
        )


def _require_later_network_settings(config: Configuration, training: Training) -> None:
    """Check the settings of a network that came with version 10 of the rules."""
    basis = read_network_basis(config.basis)
    needing = [name for name in training.later_fields if name in ("scoring_loss", "exempt")]
    if basis.classes is not None:
        needing.append("class_names")
    if needing and config.least_rules < RULES_10.version:
        raise InvalidValueError(
            f"{needing[0]} needs rules {RULES_10.version}, and {config.name!r} was founded under rules "
            f"{config.least_rules}; leave it out, or found a new study"
        )
    for index in training.exempt:
        require_range("the index of an exempt member", index, 0, config.capacity - 1)
    if basis.public is not None and training.scoring_loss == REFITTED:
        raise InvalidValueError("members that distil score by predictions; leave out scoring_loss")


def _require_roster(config: Configuration) -> None:
    """Check the scheme `sum`: its roster, the members whose numbers each sum has, and its plan."""
    if config.exchange is not Exchange.SUM:
        raise InvalidValueError(f"only the scheme sum has a roster; leave it out for {config.exchange}")
    if config.predecessor is not None:
        raise InvalidValueError(
            "a plan of sums cannot continue another federation; keep the federation that you have"
        )
    if config.privacy is not None and config.privacy.noise is not None:
        raise InvalidValueError("the scheme sum gives exact totals; leave out epsilon")
    if not FEWEST_HOLDERS <= len(config.committee) <= MOST_HOLDERS:
        raise InvalidValueError(
            f"the scheme sum needs a committee of {FEWEST_HOLDERS} to {MOST_HOLDERS} members, got "
            f"{len(config.committee)}"
        )
    require_range("the length of the roster", len(config.roster), 1, config.capacity)
    for declared in config.roster:
        require_range("a size in the roster", declared.size, 0, MAX_SIZE)
    if config.min_updates != len(config.summands):
        raise InvalidValueError(
            f"every sum has the whole roster of {len(config.summands)} members, so min_updates is that "
            f"number; got {config.min_updates}"
        )

    plan = config.plan
    if isinstance(plan, FixedPlan):
        plan.require_countable(max(declared.size for declared in config.roster))
    elif isinstance(plan, MessagePlan):
        _require_open_messages(config)
    elif plan is not None and config.least_rules < (plan.rules or 0):
        raise InvalidValueError(f"a configuration with a plan of rules {plan.rules} names them too")
    names_sites = isinstance(plan, AnalysisPlan) and plan.rule_set.names_sites
    if any(declared.is_named for declared in config.roster) and not names_sites:
        raise InvalidValueError("only a statistics plan of rules 10 or later names its sites")
    if config.least_rules < rules_for(config.basis, config.roster):
        raise InvalidValueError(
            f"a plan with round_to, or with more than {MAX_TERMS_7} terms or {MAX_LEVELS_7} levels, or "
            f"a size above {MAX_SIZE_7}, names rules {RULES_8.version}"
        )


def _require_open_messages(config: Configuration) -> None:
    """Check a plan whose rounds record messages between members, and add nothing up."""
    if config.least_rules < RULES_10.version:
        raise InvalidValueError(f"a configuration with a plan of messages names rules {RULES_10.version}")
    if config.privacy is not None:
        raise InvalidValueError("messages are not added up, so secure aggregation cannot hide them")
    if any(stake.allows_restart for stake in config.roster):
        raise InvalidValueError("a plan of messages never starts again; leave out allow_restart")


def _require_descent(config: Configuration) -> None:
    """Check a risk model that is fitted by gradient descent on repeated secure sums."""
    if config.exchange is not Exchange.NEWTON or config.rules is None:
        raise InvalidValueError(f"steps of descent are for risk models under rules {RULES_7.version}")
    require_range("the theta_scale of a fit by descent", config.theta_scale, 0, FINEST_SCALE)
    require_range("the depth of a fit by descent", config.depth, 0, DEEPEST)


def _require_small_committee(config: Configuration) -> None:
    """Check secure aggregation with a committee of two or three, all of whom hold shares."""
    holders = len(config.committee)
    if not config.is_unanimous:
        raise InvalidValueError(
            f"secure aggregation needs a committee of {FEWEST_TOLERANT} to {MOST_HOLDERS} members, got "
            f"{holders}; a smaller one names rules {RULES_7.version}"
        )
    least = PAIR if config.roster else holders  # a fixed roster is summed whole; later holders have no rows
    if config.min_updates < least:
        raise InvalidValueError(
            f"with {holders} holders, secure aggregation needs {least} updates; min_updates is "
            f"{config.min_updates}"
        )


def _require_secure_aggregation(config: Configuration) -> None:
    """Check that scheme and committee allow secure aggregation, in which validators hold shares."""
    if config.exchange not in (Exchange.INFORMATION, Exchange.NEWTON, Exchange.SUM):
        raise InvalidValueError(
            f"secure aggregation is for forecasts and risk models, not for {config.exchange}"
        )
    if config.has_descent:
        _require_descent(config)
    if config.predecessor is not None:
        raise InvalidValueError(
            "a federation with secure aggregation cannot continue another one: its members would send "
            "the same values again; keep the federation that you have"
        )
    if not FEWEST_HOLDERS <= len(config.committee) <= MOST_HOLDERS:
        raise InvalidValueError(
            f"secure aggregation needs a committee of {FEWEST_HOLDERS} to {MOST_HOLDERS} members, got "
            f"{len(config.committee)}"
        )
    if len(config.committee) < FEWEST_TOLERANT:
        _require_small_committee(config)
    if config.min_updates <= 2 * config.faults:
        raise InvalidValueError(
            f"with a committee of {len(config.committee)}, secure aggregation needs {2 * config.faults + 1} "
            f"updates, or {config.faults} members could read another's; min_updates is {config.min_updates}"
        )
