"""Layouts: stays assigned at random to kinds of member that differ in modalities, size or event rate."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd

from benchmarks.risk.machine_data import MachineSet, columns
from benchmarks.risk.risk_data import icu_tables
from ledgerfed.data.series.arrays import Floats

TESTED = 2000
LABS, VITALS, BEDSIDE = (("patients", name) for name in ("labs", "vitals", "bedside"))
SIGNALS, ALL = (*VITALS, "bedside"), (*LABS, "vitals", "bedside")


@dataclass(frozen=True, slots=True, eq=False)
class Stays:
    """An outcome for each stay, in random order, and all modalities of all stays."""

    outcomes: pd.DataFrame
    modalities: Mapping[str, pd.DataFrame]


@dataclass(frozen=True, slots=True)
class Kind:
    """So many `members` with so many `stays` each; an event is `referral` times as likely to come to them."""

    name: str
    members: int
    modalities: tuple[str, ...]
    stays: int = 300
    referral: float = 1


LAYOUTS = {
    "disjoint": (Kind("hospitals", 4, LABS), Kind("services", 4, SIGNALS)),
    "one-complete": (Kind("complete", 1, ALL), Kind("hospitals", 3, LABS), Kind("services", 4, SIGNALS)),
    "three-kinds": (
        Kind("complete", 1, ALL),
        Kind("hospitals", 3, LABS),
        Kind("monitors", 3, VITALS),
        Kind("wards", 3, BEDSIDE),
    ),
    "tiny-members": (Kind("wards", 5, BEDSIDE), Kind("tiny", 12, BEDSIDE, stays=1)),
    "event-rates": (Kind("centres", 2, BEDSIDE, stays=200, referral=10), Kind("wards", 6, BEDSIDE)),
}


def icu_stays(folder: Path, seed: int) -> Stays:
    """Return the 8,000 ICU stays: death in hospital, predicted at hour 48."""
    outcomes, tables = icu_tables(folder)
    return Stays(outcomes.iloc[np.random.default_rng(seed).permutation(len(outcomes))], tables)


def laid_out(stays: Stays, kinds: Sequence[Kind], seed: int) -> MachineSet:
    """Return the first stays with a `kind`, a member and its modalities; the last ones test, with all."""
    cases = stays.outcomes.assign(group=stays.outcomes.unique_id)
    left, test, parts = cases[: sum(kind.members * kind.stays for kind in kinds)], cases[-TESTED:], []
    for kind in kinds:
        count = kind.members * kind.stays
        own = left[:count] if kind.referral == 1 else _referred(left, count, kind.referral, seed)
        members = [f"{kind.name} {k // kind.stays + 1}" for k in range(count)]
        parts.append(own.assign(kind=kind.name, member=members))
        left = left.drop(own.index)
    train, tables = pd.concat(parts), {}
    for name in ALL:
        if owners := [kind.name for kind in kinds if name in kind.modalities]:
            tables[name] = rows_of(stays.modalities[name], pd.concat([train[train.kind.isin(owners)], test]))
    return MachineSet(train, test, tables, stay_statistics)


def among(data: MachineSet, kinds: Sequence[Kind], modalities: Sequence[str]) -> MachineSet:
    """Return the members of these kinds by themselves, with these modalities."""
    train = data.train[data.train.kind.isin([kind.name for kind in kinds])]
    tables = {name: rows_of(data.modalities[name], pd.concat([train, data.test])) for name in modalities}
    return MachineSet(train, data.test, tables, data.encode)


def rows_of(table: pd.DataFrame, cases: pd.DataFrame) -> pd.DataFrame:
    """Return the rows of the cases' units."""
    return table[table.unique_id.isin(cases.unique_id)]


def stay_statistics(table: pd.DataFrame, cases: pd.DataFrame) -> Floats:
    """Return attributes as they are; of a long table, each variable's ends, extremes, mean and count."""
    if "variable" not in table:
        return columns(table, cases)
    values = table.sort_values("ds", kind="stable").groupby(["unique_id", "variable"]).value
    wide = values.agg(["first", "last", "min", "max", "mean", "count"]).unstack()
    return np.asarray(wide.reindex(cases.unique_id), float)


def _referred(cases: pd.DataFrame, count: int, referral: float, seed: int) -> pd.DataFrame:
    chance = np.where(cases.y == 1, referral, 1)
    drawn = np.random.default_rng(seed).choice(len(cases), count, replace=False, p=chance / chance.sum())
    return cases.iloc[np.sort(drawn)]
