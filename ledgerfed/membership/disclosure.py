"""What an update discloses under each scheme. No task can change that, so no task is asked."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, fields
from typing import Final

from ledgerfed.display.wording import Wording, abridged, compose, setting_key
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import read_network_basis
from ledgerfed.protocol.risk.basis import read_risk_basis
from ledgerfed.protocol.statistics.analysis_plan import ROUND_TO, AnalysisPlan, release_in_words
from ledgerfed.protocol.statistics.plan_words import further_sums_in_words, screening_in_words
from ledgerfed.protocol.update import Exchange
from ledgerfed.protocol.versions import rules_of

PRICE_OF_HIDING: Final = (
    "until there are several sums, forecasts gain less than from open updates; on weekly influenza, the "
    "error of members with six months of rows was a fifth larger"
)
"""From docs/measurements/privacy.md."""
UNCHECKED: Final = (
    "a member that poisons the model is bounded, but nobody is rejected or named for its values"
)
"""The other price of hidden forecasts."""
_SINGLE_PATIENTS: Final = "members can work out single patients"


@dataclass(frozen=True, slots=True, kw_only=True)
class Disclosure:
    """`terms` returns the scheme's fields of `MemberTerms`, and `when_open` sentences on an open update.

    `when_hidden` says what hiding costs all members.
    `cases` is what `min_cases` counts under secure sums. `holds` returns what leaves a member in any privacy
    mode, and `cohort` the least number of patients, rows or series that the rules put behind it. `at_worst`
    returns the most that its readers can learn without noise, and `weakened` the controls on what is
    released that are weaker than the defaults.
    """

    terms: Callable[[FederationConfig], Mapping[str, int]]
    at_worst: Callable[[FederationConfig], str] = lambda _: _SINGLE_PATIENTS
    when_open: Callable[[FederationConfig], Iterable[str]] = lambda _: ()
    when_hidden: tuple[str, ...] = ()
    cases: str = "rows"
    holds: Callable[[FederationConfig], Iterable[str]] = lambda _: ()
    cohort: Callable[[FederationConfig], int] = lambda _: 1
    weakened: Callable[[FederationConfig], Iterable[str]] = lambda _: ()


def _least_series(config: FederationConfig) -> dict[str, int]:
    return {"min_series": config.min_series}


def _least_events(config: FederationConfig) -> dict[str, int]:
    basis = read_risk_basis(config.basis)
    return {"min_events": basis.min_events, "min_units": basis.min_units}


def _gossip(config: FederationConfig) -> dict[str, int]:
    return {"gossip_steps": 0 if config.training is None else config.training.gossip_steps}


def _about_vectors(config: FederationConfig) -> Iterator[str]:
    if read_network_basis(config.basis).public is not None:
        yield (
            "it holds the member's predictions on the public data set and its number of examples. Your "
            "weights stay with you, but predictions can show whether an example was trained on"
        )
    else:
        yield (
            "it holds the change of the member's weights and its number of examples. Training examples can "
            "be reconstructed from such changes, above all with few examples and steps; no noise is added"
        )
    yield "committee members publish how some or all updates score on their own data"
    if config.training is not None and config.training.gossip_steps:
        yield "neighbours also see the member's model after each gossip step, which no audit covers"


def _least_cells(config: FederationConfig) -> dict[str, int]:
    plan = config.plan
    if not isinstance(plan, AnalysisPlan):
        return {}
    return {"min_cell": plan.min_cell, "rows_per_column": plan.rows_per_column}


def _about_answers(config: FederationConfig) -> Iterator[str]:
    del config
    yield (
        "it holds the member's own counts and sums, however few rows stand behind them, so every site's own "
        "figures are public"
    )


def _of_series(config: FederationConfig) -> Iterator[str]:
    yield compose(
        "no row and no name of a series, but the sums of products of the model's columns and of the target, "
        "over {} or more series{}",
        config.min_series,
        setting_key("min_series"),
    )
    if config.privacy is None:
        yield "if this site is on the committee, a score of each update, computed on its own rows"
    else:
        yield f"the updates are hidden, at a price: {PRICE_OF_HIDING}"
    if config.min_series == 1:
        where = "from its successive updates" if config.privacy is None else "in part even from a small sum"
        yield f"if a site has only one series, its newest values can be read {where}"


def _of_cases(config: FederationConfig) -> Iterator[str]:
    privacy, basis, nothing = config.privacy, read_risk_basis(config.basis), "no row and no id, but"
    counts_subjects = rules_of(config).counts_subjects
    if privacy is None:
        counts = "events, cases and patients" if counts_subjects else "events and cases"
        yield (
            f"{nothing} the sums of each feature over the cases with and without an event, "
            f"the cross-products of all features, the numbers of {counts}, and the accuracy here"
        )
        yield compose(
            "behind an update stand {} or more events and as many non-events{}, each from {} or more "
            "patients{}",
            basis.min_events,
            setting_key("min_events"),
            basis.min_units,
            setting_key("min_units"),
        )
        yield "whoever has a patient's record can tell whether it is behind an update, and read its outcome"
        return
    if privacy.noise is not None:
        yield f"{nothing} shares of the sum of the patients' clipped features or gradients, with noise"
        return
    what = "clipped gradients" if config.has_descent else "gradients and information matrix"
    counts = (
        "numbers of events and patients" if config.has_descent and counts_subjects else "number of events"
    )
    yield f"{nothing} shares of the patients' summed {what}; the sums also show the {counts}"
    if config.has_descent and rules_of(config).fits_unlike_columns:
        yield "where features are strongly correlated or sites unlike, shares of a sketch of their covariance"
    if privacy.shared_units:
        yield (
            f"once, shares of each feature's count, sum and sum of squares over {privacy.min_cases} "
            "patients, which give the model its units"
        )


def _least_patients(config: FederationConfig) -> int:
    return read_risk_basis(config.basis).min_units if config.privacy is None else config.privacy.min_cases


def _of_vectors(config: FederationConfig) -> Iterator[str]:
    is_distilled = read_network_basis(config.basis).public is not None
    what = "predictions on the public data set" if is_distilled else "change of the model's values"
    yield f"no example, but this site's {what}, and its number of examples"
    yield "if this site is on the committee, scores of some or all updates, computed on its own data"


def _of_answers(config: FederationConfig) -> Iterator[str]:
    plan, shares = config.plan, "" if config.privacy is None else "shares of "
    if not isinstance(plan, AnalysisPlan):
        yield f"{shares}the counts and sums that the plan asks for; the totals are exact"
        return
    for kind in plan.kinds:
        yield f"for {kind.subject}, {shares}{kind.sums}"
    if plan.rule_set.has_model_options:
        yield from (f"{shares}{words}" for words in further_sums_in_words(plan))
    yield (
        "no row and no id is sent. Totals are exact, so members can work out some sites' figures and single "
        "patients from them; a least cell size protects against no member"
    )
    if plan.rule_set.screens_cells:
        yield "first, counts of patients; an analysis with a group or level of one or two patients ends"
        yield screening_in_words(plan)
    if plan.rule_set.rounds_releases:
        yield release_in_words(plan)
        return
    if plan.regressions:
        yield (
            "in the open, a bound on this site's pull on each fit. A faulty member can steer the fit until "
            "that is a count of this site's patients; ask the proposer to upgrade, and to propose it anew"
        )
    if plan.min_cell > 1:
        yield compose(
            "cells of fewer than {} rows at all sites together are merged{}; counts of missing values and of "
            "the censored are opened however small",
            plan.min_cell,
            setting_key("min_cell"),
        )
    else:
        yield compose(
            "cells are not merged, so a total can stand for a single row{}", setting_key("min_cell")
        )


def _least_in_cell(config: FederationConfig) -> int:
    plan = config.plan
    return max(1, plan.min_cell) if isinstance(plan, AnalysisPlan) and config.privacy is not None else 1


def _weakened_controls(config: FederationConfig) -> Iterator[str]:
    plan = config.plan
    if not isinstance(plan, AnalysisPlan):
        return
    effects = {
        "min_cell": f"only counts below {plan.min_cell} are redacted"
        if plan.min_cell > 1
        else "no count is redacted",
        "round_to": "no count is rounded" if plan.round_to == 1 else "counts are rounded less",
    }
    if plan.regressions:
        effects["rows_per_column"] = "models are released from fewer rows"
    if plan.regressions or plan.validations:
        effects["min_sites"] = "the spread between sites is released from fewer sites"
    defaults = {field.name: field.default for field in fields(plan)} | {"round_to": ROUND_TO}
    for name, effect in effects.items():
        value = getattr(plan, name)
        if value is not None and value < defaults[name]:
            limit = Wording(name, "its limit")
            yield abridged(compose("{} ({} is {}, not {})", effect, limit, value, defaults[name]), effect)


def _worst_of_answers(config: FederationConfig) -> str:
    plan = config.plan
    if isinstance(plan, AnalysisPlan) and plan.keep_patients:
        return abridged(screening_in_words(plan), f"all patients are kept, and {_SINGLE_PATIENTS}")
    return _SINGLE_PATIENTS


def _worst_of_series(config: FederationConfig) -> str:
    if config.min_series > 1:
        return "a dishonest member may work out values of single series"
    part = "" if config.privacy is None else "some of "
    return f"members can read {part}the newest values of a site that has one series"


def _worst_of_cases(config: FederationConfig) -> str:
    if config.privacy is None:
        return (
            "a member that has a patient's record can read that patient's outcome. If two yes/no columns "
            "differ in only one patient, members can read that patient's values"
        )
    return "a member that sends false sums can read single patients"


def _worst_of_vectors(config: FederationConfig) -> str:
    if read_network_basis(config.basis).public is not None:
        return "members can tell whether an example was trained on"
    return "members can reconstruct training examples"


def _of_messages(config: FederationConfig) -> Iterator[str]:
    plan = config.message_plan
    assert plan is not None
    yield f"a message in each of {len(plan.steps)} steps, whose content the task decides"


_OF_MESSAGES: Final = Disclosure(
    terms=lambda _: {},
    at_worst=lambda _: "members can read whatever the task's messages show of a single patient",
    holds=_of_messages,
)
_OF_SERIES: Final = Disclosure(
    terms=_least_series,
    at_worst=_worst_of_series,
    when_hidden=(UNCHECKED,),
    holds=_of_series,
    cohort=lambda config: config.min_series,
)
DISCLOSURES: Final[Mapping[Exchange, Disclosure]] = {
    Exchange.INFORMATION: _OF_SERIES,
    Exchange.PREDICTIONS: _OF_SERIES,
    Exchange.NEWTON: Disclosure(
        terms=_least_events,
        at_worst=_worst_of_cases,
        cases="subjects",
        holds=_of_cases,
        cohort=_least_patients,
    ),
    Exchange.VECTOR: Disclosure(
        terms=_gossip, at_worst=_worst_of_vectors, when_open=_about_vectors, holds=_of_vectors
    ),
    Exchange.SUM: Disclosure(
        terms=_least_cells,
        when_open=_about_answers,
        holds=_of_answers,
        cohort=_least_in_cell,
        at_worst=_worst_of_answers,
        weakened=_weakened_controls,
    ),
}


def disclosure_for(config: FederationConfig) -> Disclosure:
    """Return that of a configuration's scheme. In a plan of messages, only the task can say more."""
    return DISCLOSURES[config.exchange] if config.message_plan is None else _OF_MESSAGES
