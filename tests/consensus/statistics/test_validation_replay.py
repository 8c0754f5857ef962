"""Both verifiers replay a validation alike, and neither raises: on honest, changed and invented totals."""

from __future__ import annotations

import json
from base64 import b64encode
from collections import Counter
from functools import cache, partial
from itertools import islice, pairwise
from random import Random

import numpy as np
import pytest
from scipy.special import expit
from support.federations.study_replies import COLUMNS, UNIT, arbitrary, played, show_and_release, sites
from support.histories.second_verifier import second_verifier

from ledgerfed.consensus.totals.statistics.validation.questions import Step, unpack
from ledgerfed.consensus.totals.steps import NO_CONSENT, Consent
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.protocol.statistics.certified_model import CertifiedModel
from ledgerfed.protocol.totals import COUNT
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

CODEBOOK = COLUMNS | {"risk": {"range": [0, 1]}, "old": {"range": [0, 1]}, "ward": {"levels": [*range(8)]}}
ANALYSES = {
    "plain": {},
    "tied score and a small subgroup": {"against": "pain", "by": "rare", "subset": "age > 35"},
    "censored": {"outcome": "dead", "time": "days", "horizon": 15, "against": "old", "trained": "arm"},
    "short follow-up": {"outcome": "dead", "time": "days", "horizon": 15, "by": "rare"},
    "by patient": {"thresholds": [0.5]},
    "widest": {"against": "old", "trained": "arm", "by": "ward", "thresholds": [*np.arange(1, 33) / 40]},
}
MOST_ROWS = 1 << 24


@cache
def plan_of(name):
    analysis = {"kind": "validate", "outcome": "ill", "risk": "risk"} | ANALYSES[name]
    return make_plan([analysis], CODEBOOK, cluster_col="pain" if name == "by patient" else None)


def honest_replies(plan, frame=None):
    """Return the function that adds up the answers of the frame's sites, or of five generated ones."""
    frame = sites(rows=600) if frame is None else frame
    frame = frame.assign(risk=expit(frame.level / 20 - 2.5), old=frame.age / 100, ward=frame.index % 8)
    if plan.validations[0].horizon and plan.validations[0].by:
        frame.loc[frame.site == frame.site[0], "days"] //= 10
    members = [
        SiteAnswers(plan, rows_of(rows, plan, place="a site"), b"") for _, rows in frame.groupby("site")
    ]

    def reply_to(ask):
        by_quantity = zip(ask.quantities, *(member.answer(ask) for member in members), strict=True)
        return [
            [int(total * (1 if quantity.kind == COUNT else UNIT)) for total in np.sum(answers, axis=0)]
            for quantity, *answers in by_quantity
        ]

    return reply_to


def change_some(ask, totals, rng, share):
    """Return the totals, of which a share of the quantities have one or all numbers changed."""
    for quantity, values in zip(ask.quantities, totals, strict=True):
        if rng.random() < share:
            most = quantity.bound * MOST_ROWS * (1 if quantity.kind == COUNT else UNIT)
            for place in range(len(values)) if rng.random() < 0.3 else [rng.randrange(len(values))]:
                old = values[place]
                new = rng.choice([0, 1, most, -most, -old, old + 1, old // 2, old >> 40, old << 20])
                values[place] = max(-most, min(most, new))
    return totals


class Inventor:
    """Replies with totals that pass every check of consistency, and are arbitrary otherwise."""

    def __init__(self, rng, *, is_robust):
        self.rng, self.rows, self.cells = rng, {}, {}
        self.sizes = {Step.TOTALS: 3, Step.BINS: 2, Step.BANDS: 2, Step.DERIVATIVES: 2 if is_robust else 1}
        self.sizes[Step.PAIRS] = 3

    def __call__(self, ask):
        totals = arbitrary(ask, self.rng)
        rest = iter(totals)
        for step, stratum, arguments in unpack(ask) if ask.step == "validate" else ():
            if step == Step.WEIGHTS:
                continue
            has_risks = step == Step.BINS and arguments[0] == [0]
            self.mend(step, stratum, arguments, *islice(rest, 3 if has_risks else self.sizes.get(step, 1)))
        return totals

    def parts(self, rows, count):
        cuts = sorted(self.rng.randint(0, rows) for _ in range(self.rng.choice([0, count // 2, count - 1])))
        filled = [end - start for start, end in pairwise([0, *cuts, rows])]
        return self.rng.sample(filled + [0] * (count - len(filled)), count)

    def mend(self, step, stratum, arguments, first, *others):
        rng = self.rng
        if step == Step.TOTALS:
            rows = self.rows[stratum] = rng.choice([3, 25, 900, 900, MOST_ROWS])
            first[:] = rows, rows, min(rows, 1024), *(rng.randint(0, rows) for _ in first[3:])
            others[0][0] = rng.choice([UNIT + 1, rows * UNIT // 2, (rows - 1) * UNIT - 1])
        elif step == Step.HISTOGRAM:
            (score, width, parts), starts = arguments
            cells = self.cells.setdefault((stratum, score), {0: self.rows[stratum]})
            first.clear()
            for start in starts:
                first += self.parts(cells[start], parts)
                cells.update(zip(range(start, start + parts * width, width), first[-parts:], strict=True))
        elif step in (Step.BINS, Step.BANDS):
            first[:] = [rows for _ in range(3) for rows in self.parts(self.rows[stratum], len(first) // 3)]
            others[0][:] = map(abs, others[0])
        elif step == Step.DERIVATIVES:
            shift = rng.choice([0, 0, 0, 8, 30])
            first[1:] = first[1] >> shift, first[2] >> shift, abs(first[3]), first[4] // 8, abs(first[5])
        elif step in (Step.FOLLOW_UP, Step.LIFE_TABLE, Step.PAIRED_SITES, Step.PAIRS):
            first[:] = map(abs, first)
        elif step == Step.ESTIMATING:
            first[0] = min(self.rows[0], rng.choice([0, 3, 4, 5, 9, 1024]))


@pytest.mark.parametrize("name", ANALYSES)
def test_honest_totals_give_the_same_asks_and_table(name):
    plan = plan_of(name)
    table, asks = played(plan, honest_replies(plan))
    assert table["status"] == "done"
    unasked = {*Step} - {step for ask in asks if ask.step == "validate" for step, *_ in unpack(ask)}
    of_censoring = {Step.FOLLOW_UP, Step.LIFE_TABLE, Step.WEIGHTS}
    assert unasked <= ({Step.BETWEEN} if name == "short follow-up" else of_censoring)
    show_and_release(plan, table)


@pytest.mark.parametrize("name", ANALYSES)
def test_a_validation_without_rows_has_too_few(name):
    table, _ = played(plan_of(name), lambda ask: [[0] * quantity.size for quantity in ask.quantities])
    assert (table["status"], table["rows"]) == ("too-few", 0)
    show_and_release(plan_of(name), table)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("name", ANALYSES)
def test_changed_totals_end_in_the_same_table_which_can_be_shown(name):
    plan, ends = plan_of(name), Counter()
    honest = honest_replies(plan)

    def reply_to(ask, rng):
        return change_some(ask, honest(ask), rng, share=0.4 / len(ask.quantities))

    for seed in range(30):
        table, _ = played(plan, partial(reply_to, rng=Random(seed)))
        show_and_release(plan, table)
        ends[table["status"]] += 1
    assert ends["done"]
    assert ends["inconsistent"]


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("name", ANALYSES)
def test_invented_totals_end_in_the_same_table_which_can_be_shown(name):
    plan, tables = plan_of(name), []
    for seed in range(60):
        inventor = Inventor(Random(seed), is_robust=name in ("censored", "short follow-up", "by patient"))
        consent = Consent((0, 1), 0) if seed % 2 else NO_CONSENT
        for reply_to in (inventor, partial(arbitrary, rng=Random(seed))):
            tables.append(played(plan, reply_to, consent=consent)[0])
            show_and_release(plan, tables[-1])
    done = [table for table in tables if table["status"] == "done"]
    assert len(done) >= 30
    assert {table["strata"][0]["slope"] is None for table in done} == {True, False}
    assert {"within" in table["strata"][0] for table in done} == {True, False}
    assert any(line.get("sites") for table in done for line in table["heterogeneity"])


@pytest.mark.parametrize(
    ("step", "quantity", "counts"), [(Step.TOTALS, 0, [2000, 2000, 1025, 0]), (Step.ESTIMATING, -1, [6])]
)
def test_more_members_than_there_can_be_are_inconsistent(step, quantity, counts):
    honest = honest_replies(plan_of("plain"))

    def reply_to(ask):
        totals = honest(ask)
        if any(asked == step for asked, *_ in unpack(ask)):
            totals[quantity][: len(counts)] = counts
        return totals

    assert played(plan_of("plain"), reply_to)[0]["status"] == "inconsistent"


HOME = {"chain_id": 1, "contract": "0x" + "11" * 20}


@pytest.mark.parametrize(
    "change",
    [
        {"encoded": "AAAA"},
        {"encoded": "AAAA", "hash": to_hex(keccak(bytes(3)))},
        {"round": 4},
        {"chain_id": 2},
    ],
)
def test_both_refuse_a_risk_model_that_is_not_that_of_its_manifest(change):
    plan, digest = json.loads(plan_of("plain").to_bytes()), to_hex(keccak(b"weights"))
    model = {"study": "risk", **HOME, "round": 3, "hash": digest, "configuration": "{}"}
    model["manifest"] = canonical_json(HOME | {"model": digest, "round": 3}).decode()
    model["encoded"] = b64encode(b"weights").decode()
    CertifiedModel.from_document(model)
    second_verifier().statistics_steps(plan | {"risk_model": model})

    with pytest.raises(InvalidValueError, match="the plan's model"):
        CertifiedModel.from_document(model | change)
    with pytest.raises(ValueError, match="the plan's risk model"):
        second_verifier().statistics_steps(plan | {"risk_model": model | change})


@pytest.mark.parametrize(
    ("rules", "members", "paired", "asked"),
    [(13, 3, 3, 0), (13, 5, 3, 1), (13, 4, 4, 2), (12, 3, 2, 2), (12, 3, 1, 1)],
)
def test_the_pairs_within_sites_need_min_sites_with_both_outcomes(rules, members, paired, asked):
    plan = make_plan([{"kind": "validate", "outcome": "ill", "risk": "risk"}], CODEBOOK, rules=rules)
    frame = sites(rows=600)
    frame = frame.assign(site=frame.index % members, ill=frame.ill.where(frame.index % members < paired, 0))
    table, asks = played(plan, honest_replies(plan, frame))
    steps = {step for ask in asks if ask.step == "validate" for step, *_ in unpack(ask)}
    assert steps & {Step.PAIRED_SITES, Step.PAIRS} == {*(Step.PAIRED_SITES, Step.PAIRS)[:asked]}
    assert ("within" in table["strata"][0]) == (asked == 2)
