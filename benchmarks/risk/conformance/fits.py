"""The fits that the checks need on one split, as rows of measures by `model`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from statistics import geometric_mean
from typing import Any

import numpy as np

import ledgerfed as lf
from benchmarks.risk.conformance.layouts import Kind, among, rows_of
from benchmarks.risk.conformance.measures import area, by_member, measures, plausible_lead
from benchmarks.risk.conformance.record import Record, recorded
from benchmarks.risk.conformance.references import (
    members_alone,
    pooled_lightgbm,
    pooled_logistic,
    scikit_learn_alone,
)
from benchmarks.risk.machine_data import KEYS, MachineSet
from ledgerfed.data.metrics import log_loss
from ledgerfed.data.series.arrays import Floats

MODES = {"secure": "secure-sum", "open": "open"}
"""The default first."""
LOGISTIC, LIGHTGBM, ALONE = "pooled logistic", "pooled LightGBM", "alone"
LOCAL = ("local, few cases", "local, all cases")
FEW, FEWEST_OF_EACH = 100, 3
WITH_RULES = {"interactions": True}

Row = dict[str, Any]


@dataclass(frozen=True, slots=True)
class View:
    """How the test cases are predicted: by the global model from all modalities, unless a field is set.

    A `personal` risk is that of the `member`'s model, by default of each case's own member.
    """

    modalities: tuple[str, ...] = ()
    personal: bool = False
    member: str | None = None


@dataclass(frozen=True, slots=True, eq=False)
class Federated:
    """The test cases' risks in each view, the course of the fit, and how many cases counted by member."""

    risks: Mapping[View, Floats]
    course: Row
    counted: Mapping[str, float]


GLOBAL, PERSONAL = View(), View(personal=True)


def defaults(data: MachineSet, record: Record) -> Iterator[Row]:
    """Yield pooled logistic regression, and the global model in each privacy mode."""
    yield {"model": LOGISTIC, **measures(data.test, reference(pooled_logistic, data, record))}
    for mode in MODES:
        fit = federated(data, record, mode)
        yield {"model": mode, **measures(data.test, fit.risks[GLOBAL]), **fit.course}


def local_models(data: MachineSet, record: Record) -> Iterator[Row]:
    """Yield the local models' log loss over scikit-learn's, with a FEW of each member's cases and with all.

    It is the geometric mean over the members with FEWEST_OF_EACH cases of each outcome. Where events are
    rare, the few cases go on until they have so many.
    """
    earlier = data.train.groupby("member").y
    is_few = (earlier.cumcount() < FEW) | (earlier.cumsum() - data.train.y < FEWEST_OF_EACH)
    for model, train in zip(LOCAL, (data.train[is_few], data.train), strict=True):
        outcomes = train.groupby("member").y
        rarer = np.minimum(outcomes.transform("sum"), outcomes.transform("size") - outcomes.transform("sum"))
        kept = train[rarer >= FEWEST_OF_EACH]
        own = replace(data, train=kept, test=data.test[data.test.member.isin(kept.member)])
        theirs = own.test.assign(risk=reference(scikit_learn_alone, own, record))
        ours = recorded(record.federations, own, "local", partial(_local_losses, own))
        ratios = [
            ours[str(member)] / log_loss(cases.y.to_numpy(float), cases.risk.to_numpy())
            for member, cases in theirs.groupby("member")
        ]
        yield {"model": model, "over_scikit_learn": geometric_mean(ratios)}


def with_rules(data: MachineSet, record: Record) -> Iterator[Row]:
    """Yield pooled LightGBM, and the global model with rules in each privacy mode."""
    yield {"model": LIGHTGBM, **measures(data.test, reference(pooled_lightgbm, data, record))}
    for mode in MODES:
        fit = federated(data, record, mode, [GLOBAL], **WITH_RULES)
        yield {"model": f"{mode}, rules", **measures(data.test, fit.risks[GLOBAL]), **fit.course}


def machines(data: MachineSet, record: Record) -> Iterator[Row]:
    """Yield the rows of `defaults`, with their leads over members alone and over the best single modality."""
    test, alone = data.test, reference(members_alone, data, record)
    singles = [
        federated(replace(data, modalities={name: table}), record, "open").risks[GLOBAL]
        for name, table in data.modalities.items()
        if len(data.modalities) > 1
    ]
    yield {"model": LOGISTIC, **measures(test, reference(pooled_logistic, data, record))}
    yield {"model": ALONE, "personal": area(test, alone, by_member)}
    for mode in MODES:
        fit = federated(data, record, mode, [GLOBAL, PERSONAL])
        row = {"model": mode, **measures(test, fit.risks[GLOBAL]), **fit.course}
        row["personal"] = area(test, fit.risks[PERSONAL], by_member)
        row["over_alone"] = plausible_lead(test, fit.risks[PERSONAL], alone, by_member)
        if singles:
            best = max(singles, key=lambda risk: area(test, risk))
            row["over_single"] = plausible_lead(test, fit.risks[GLOBAL], best)
        yield row


def by_kind(data: MachineSet, record: Record, kinds: Sequence[Kind]) -> Iterator[Row]:
    """Yield what each `kind` gets from its modalities: pooled, among all members, and among its own kind.

    The pooled model has every case with these modalities. Members of one stay have no model to compare with.
    """
    compared = [kind for kind in kinds if kind.stays > 1]
    views = [view for kind in compared for view in _views(kind)]
    together = {mode: federated(data, record, mode, views) for mode in MODES}
    for kind in compared:
        owners = [other for other in kinds if set(kind.modalities) <= set(other.modalities)]
        pooled = reference(pooled_logistic, among(data, owners, kind.modalities), record)
        yield {"kind": kind.name, "model": LOGISTIC, **measures(data.test, pooled)}
        own = among(data, [kind], kind.modalities)
        for mode, fit in together.items():
            counted = sum(fit.counted[member] for member in own.train.member.unique()) / len(own.train)
            yield {"model": mode, "counted": counted, **_of_kind(data, kind, fit.risks), **fit.course}
            yield {"model": f"{mode}, own kind", **_of_kind(data, kind, _own_risks(own, record, mode, kind))}


def reference(model: Callable[[MachineSet], Floats], data: MachineSet, record: Record) -> Floats:
    """Return the test cases' risks under a model of references.py."""
    return np.array(recorded(record.references, data, model.__name__, lambda: model(data).tolist()))


def federated(
    data: MachineSet, record: Record, mode: str, views: Sequence[View] = (GLOBAL,), **settings: Any
) -> Federated:
    """Return what `simulate_risk` predicts; it trains without the rows of the test cases' units."""

    def fit() -> Row:
        tables = {name: rows_of(table, data.train) for name, table in data.modalities.items()}
        outcomes = data.train.filter([*KEYS, "y", "member"])
        chosen = {"privacy": MODES[mode], **settings}
        if mode == "open" and outcomes.unique_id.duplicated().any():  # only machines have several cases
            chosen["min_units"] = 2
        fed = lf.simulate_risk(outcomes, tables, on_progress=lambda _: None, **chosen)
        rounds, cases = fed.rounds(), fed.cases()
        return {
            "risks": [fed.predict(*_asked(data, view)).risk.tolist() for view in views],
            "course": {"rounds": len(rounds), "converged": int(rounds.converged.iloc[-1])},
            "counted": dict(zip(cases.member, cases.counted.astype(float), strict=True)),
        }

    found = recorded(record.federations, data, (mode, [*views], settings), fit)
    # A case without a risk counts with the event rate, so that withholding costs what it leaves unsaid.
    filled = (np.nan_to_num(risk, nan=data.train.y.mean()) for risk in found["risks"])
    risks = dict(zip(views, filled, strict=True))
    return Federated(risks, found["course"], found["counted"])


def _local_losses(data: MachineSet) -> dict[str, float]:
    """Return the log loss of each member's local model on its test cases."""
    train, test = (
        (
            cases.filter([*KEYS, "y", "member"]),
            {n: rows_of(table, cases) for n, table in data.modalities.items()},
        )
        for cases in (data.train, data.test)
    )
    compared = lf.simulate_risk(*train, privacy="open", min_events=1, on_progress=lambda _: None).compare(
        *test
    )
    return dict(compared.loc[compared.model == "local", ["member", "log_loss"]].itertuples(index=False))


def _asked(data: MachineSet, view: View) -> tuple[Any, dict[str, Any]]:
    cases = data.test.filter(KEYS)
    if view.personal:
        cases = cases.assign(member=view.member or data.test.member)
    return cases, {name: rows_of(data.modalities[name], cases) for name in view.modalities or data.modalities}


def _views(kind: Kind) -> tuple[View, View]:
    return View(kind.modalities), View(kind.modalities, personal=True, member=f"{kind.name} 1")


def _own_risks(own: MachineSet, record: Record, mode: str, kind: Kind) -> Mapping[View, Floats]:
    """Return the risks of a kind's own federation; a single member has its logistic regression instead."""
    if kind.members == 1:
        return dict.fromkeys(_views(kind), reference(pooled_logistic, own, record))
    return federated(own, record, mode, _views(kind)).risks


def _of_kind(data: MachineSet, kind: Kind, risks: Mapping[View, Floats]) -> Row:
    shared, personal = (risks[view] for view in _views(kind))
    return {"kind": kind.name, **measures(data.test, shared), "personal": area(data.test, personal)}
