"""What the founder decides about secure sums, and how members are told what that promises."""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from typing import Any, ClassVar, Final

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.membership.disclosure import DISCLOSURES
from ledgerfed.membership.secure_defaults import HOLDERS, fewest_summands, with_holders, with_privacy
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record, field_names
from ledgerfed.protocol.noise_budget import budget_of
from ledgerfed.protocol.privacy import FEWEST_HOLDERS, MODES, MOST_HOLDERS, OPEN, SECURE_SUM, SecureSum
from ledgerfed.protocol.quorum import FEWEST_TOLERANT
from ledgerfed.protocol.versions import rules_of

AUTO: Final = "auto"
PRICE: Final = "a verified update is then only proved to be bounded, and a poisoner is limited but not named"
PRICE_OF_DESCENT: Final = (
    "a member whose direction points against the others' is named and left out of the fit, but an adaptive "
    "poisoner, which passes that test, is limited and not named; confidence intervals are only estimates"
)
NEW_FEDERATION: Final = (
    "privacy cannot change after the founding; for other terms, found a new federation with "
    "`ledgerfed init --privacy MODE --file NEW.toml` and a new --dir, and invite the partners again"
)
_NUMBER: Final = r"[0-9]+(\.[0-9]*)?([eE][-+]?[0-9]+)?"
OF_RISK: Final = ("batches", "cases", "patients", "epsilon", "delta")
_LIMITS: Final = {
    "holders": (FEWEST_HOLDERS, MOST_HOLDERS),
    "min_members": (FEWEST_HOLDERS, 1024),
    "min_cases": (1, 1 << 30),
    "batches": (1, 64),
    "cases": (1, 1 << 30),
    "patients": (1, 1 << 30),
}
_WITHOUT_NOISE: Final = ("min_cases", "batches", "cases", "patients")


@dataclass(frozen=True, slots=True)
class SecureSettings(Record):
    """The settings that go with `privacy = "secure-sum"`; None stands for the default.

    `holders` is the size of the committee. A sum has at least `min_members`, each with at least `min_cases`.
    Where the task counts them, an ordinary member has so many `cases` of so many `patients`, and cuts them
    into so many `batches`. `epsilon` and `delta` are decimal texts, and ask for differential privacy.
    """

    CONSTANTS: ClassVar = {"mode": SECURE_SUM}
    holders: int | None = None
    min_members: int | None = None
    min_cases: int | None = None
    batches: int | None = None
    cases: int | None = None
    patients: int | None = None
    epsilon: str | None = None
    delta: str | None = None

    def __post_init__(self) -> None:
        for name, (least, most) in _LIMITS.items():
            value = getattr(self, name)
            if value is not None and (type(value) is not int or not least <= value <= most):
                raise InvalidValueError(
                    f'{name} is "{AUTO}" or a whole number from {least} to {most}, got {value!r}'
                )
        for name in ("epsilon", "delta"):
            if (text := getattr(self, name)) is not None and not re.fullmatch(_NUMBER, str(text)):
                raise InvalidValueError(f"{name} is a number above zero, got {text!r}")
        Record.__post_init__(self)
        if self.epsilon is None and self.delta is not None:
            raise InvalidValueError("delta needs epsilon; add epsilon, or remove delta")
        for name in _WITHOUT_NOISE if self.epsilon is not None else ():
            if getattr(self, name) is not None:
                raise InvalidValueError(f"with epsilon, no count may shape a sum; remove {name}")

    @classmethod
    def taken_from(cls, document: dict[str, Any], mode: object) -> SecureSettings | None:
        """Return the settings in a founder's file, None if the `mode` is open; remove their keys."""
        given = {name: document.pop(name) for name in field_names(cls) if name in document}
        chosen = {name: value for name, value in given.items() if value != AUTO}
        chosen |= {name: str(chosen[name]) for name in ("epsilon", "delta") if name in chosen}
        if require_mode(mode) == SECURE_SUM:
            return cls(**chosen)
        for name in chosen:
            raise InvalidValueError(f'{name} needs privacy = "{SECURE_SUM}"; set that, or remove {name}')
        return None

    def require_fit(self, members: int) -> None:
        """Raise InvalidValueError unless so many members can make sums with these settings."""
        holders = self.holders or min(members, HOLDERS)
        if holders > members:
            raise InvalidValueError(f"holders is {holders}, and there are {members} members; lower it")
        if holders < (needed := min(members, FEWEST_TOLERANT)):
            raise InvalidValueError(f"holders is {holders}, and {members} members need {needed}; raise it")
        fewest = fewest_summands(holders)
        if self.min_members is not None and not fewest <= self.min_members <= members:
            raise InvalidValueError(
                f"with {holders} holders among {members} members, min_members is from {fewest} to "
                f"{members}, got {self.min_members}"
            )

    def applied(self, config: FederationConfig, usual: SecureSum) -> FederationConfig:
        """Return a new federation's open configuration in this mode; `usual` has its task's defaults."""
        config = with_holders(config, self.holders or min(len(config.committee), HOLDERS))
        config = replace(config, min_updates=self.min_members or config.min_updates)
        privacy = replace(usual, min_cases=self.min_cases or usual.min_cases)
        return with_privacy(config, privacy)

    @classmethod
    def in_force(cls, config: FederationConfig, privacy: SecureSum, members: int) -> SecureSettings:
        """Return the settings that give the promises of a founded federation of so many members."""
        sizes = len(config.committee), min(config.min_updates, members)
        if privacy.noise is not None:
            return cls(*sizes, epsilon=privacy.noise.epsilon, delta=privacy.noise.delta)
        return cls(*sizes, privacy.min_cases)


SETTINGS: Final = ("privacy", *field_names(SecureSettings))
BUDGET: Final[tuple[str, ...]] = ("epsilon", "delta")


def require_mode(mode: object) -> str:
    """Return the name of a mode; InvalidValueError: there is no such mode."""
    if mode not in MODES:
        raise InvalidValueError(f'privacy is "{OPEN}" or "{SECURE_SUM}", got {mode!r}')
    return str(mode)


def mode_of(privacy: SecureSum | SecureSettings | None) -> str:
    """Return the value of the setting `privacy`."""
    return OPEN if privacy is None else SECURE_SUM


def promises(config: FederationConfig) -> Iterator[str]:
    """Yield who learns what of a member's update under this configuration, the mode first."""
    if (plan := config.message_plan) is not None:
        yield "by messages: all members, and whoever holds an audit bundle, get each message as it is sent"
        if plan.epsilon is not None:
            yield (
                f"the task declares epsilon {plan.epsilon} and delta {plan.delta} for the patients of each "
                "member but the proposer, which nobody can check"
            )
        return
    disclosure = DISCLOSURES[config.exchange]
    if config.privacy is None:
        yield f"{OPEN}: the other members, and whoever holds an audit bundle, read each member's update"
        yield from disclosure.when_open(config)
        return
    least = config.min_updates
    budget, summed = budget_of(config), f"the sum of {least} or more members' updates"
    cases = f"{config.privacy.min_cases} or more {disclosure.cases}"
    if config.roster:
        learned = f", each member's size, and totals over all {least} members"
    elif budget is None:
        learned = f", with how many cases, and {summed}, each from {cases}"
    else:
        learned = f", and {summed}"
    yield f"secure aggregation: no update is published. Others learn who took part{learned}"
    yield _about_holders(config)
    yield from disclosure.when_hidden
    if config.has_descent:
        yield (
            f"a fit uses the same {disclosure.cases} in {config.privacy.steps} steps, whose gradients have a "
            "little noise; that is no differential privacy. Each member declares in public its cases, its "
            "rounded curvature and design effect, and how far its direction agrees with the others'"
        )
    if config.has_descent and rules_of(config).fits_unlike_columns:
        yield (
            "each also declares whether its features are strongly correlated, or far from the founder's. If "
            "enough say so, one more sum shows how the features vary together, without any outcome"
        )
    if budget is not None:
        yield budget.promise.removesuffix(".")


def _about_holders(config: FederationConfig) -> str:
    holders, faults = len(config.committee), config.faults
    if config.is_unanimous:
        return f"a sum is opened only when all {holders} members give their shares"
    return (
        f"any {faults + 1} of the {holders} holders together can read every update; {faults} can narrow a "
        f"sum down to {config.min_updates - faults} other members"
        + ("" if holders >= HOLDERS else f". For data about people, have {HOLDERS} holders or more")
    )


def hides_less(config: FederationConfig, than: FederationConfig) -> bool:
    """Return whether one configuration breaks a promise that another one makes."""
    if than.privacy is None or config.privacy is None:
        return than.privacy is not None
    opens_information = than.has_descent and not config.has_descent and config.privacy.noise is None
    return (
        opens_information
        or config.readers < than.readers
        or config.min_updates < than.min_updates
        or config.privacy.min_cases < than.privacy.min_cases
        or than.privacy.noise not in (None, config.privacy.noise)
    )


def require_as_shown(shown: FederationConfig, config: FederationConfig) -> None:
    """Raise ConfigurationError if a federation hides less than a partner was `shown` before it asked."""
    if (shown.task, shown.task_name) != (config.task, config.task_name):
        raise ConfigurationError(
            f"{config.name!r} runs another task than its inviter said: {config.task_name!r}. Nothing was "
            "sent; ask the inviter"
        )
    if config.roster and config.basis != shown.basis:
        raise ConfigurationError(
            f"{config.name!r} was founded with another plan than its inviter showed. Nothing was sent; "
            "repeat the command, which prints that plan, and stop it if you do not agree"
        )
    if shown.privacy is not None and config.privacy is None:
        raise refusal_of_open(config, "its inviter said")
    if hides_less(config, shown):
        raise ConfigurationError(
            f"{config.name!r} hides less than its inviter said: {'; '.join(promises(config))}. Nothing was "
            "sent; repeat the command if you agree"
        )


def refusal_of_open(config: FederationConfig, source: str) -> ConfigurationError:
    """Return the error of a member whose federation is open, though a `source` calls it secure."""
    return ConfigurationError(
        f"the updates of {config.name!r} are open, but {source} {SECURE_SUM}, so this node sends nothing; "
        f"{NEW_FEDERATION}"
    )
