"""Shared units by a secure sum: public ranges, the members' means, and the basis in force."""

from dataclasses import replace
from functools import cache

import numpy as np
import pytest
from support.risk.risk_sites import sites

from ledgerfed.consensus.newton.totals import BLOCK, TOTALS, refined, summed_columns, totals_are_due
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.data.modalities.encoder import Work
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.secure_defaults import with_privacy
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.node.training.sum_task import SumStart, checked
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.risk.basis import Column, RiskBasis
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.sums import Sums
from ledgerfed.tasks.risk.defaults import risk_configuration
from ledgerfed.tasks.risk.model.cases.cohort import cohort_of
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.units import as_range, design_of
from ledgerfed.tasks.risk.model.data_checks.checks import off_by_a_factor
from ledgerfed.tasks.risk.model.features.founding import basis_of, propose_basis, survey
from ledgerfed.tasks.risk.model.features.options import RiskOptions
from ledgerfed.tasks.risk.model.secure.totals import in_units, totals_lacks, totals_summand

MEMBERS, EACH = 20, 30


@cache
def federation(with_labs=MEMBERS):
    """Return the survey, the founding basis, and each member's cohort; only the first ones have labs."""
    outcomes, tables = sites(MEMBERS, EACH)
    tables["labs"] = tables["labs"][: with_labs * EACH]
    found = survey(RiskData(outcomes, tables), RiskOptions(), Work(), "site")
    members = [(outcomes.site == name).to_numpy() for name in outcomes.site.unique()]
    basis, _ = basis_of(found, members[:1], coarse=True)
    everybody = cohort_of(basis, found.outcomes, found.encoded, dict.fromkeys(tables, "table"))
    return found, basis, [everybody[cases] for cases in members]


def start_of(basis, min_cases=3, spent=()):
    privacy = SecureSum(min_cases=min_cases, shared_units=True)
    config = with_privacy(risk_configuration("risk", basis, MEMBERS), privacy)
    before = BatchStart(config, config.genesis_model(), Sums())
    return SumStart(before, TOTALS.blocks(before), 0, Spent().plus(spent))


def totals_of(start, cohorts, lies=(), salt=b""):
    sent = [checked(start, totals_summand(one, start, bytes([k]) + salt)) for k, one in enumerate(cohorts)]
    values = [*(one.values for one in sent), *lies]
    total = tuple(map(sum, zip(*values, strict=True)))
    return TOTALS.advance(start.before, OpenedTotal(total, len(values), (), ())).totals


def units(basis):
    return {c.feature: (float(c.centre), float(c.scale)) for c in basis.columns}


def test_a_founder_publishes_only_powers_of_four_and_their_multiples():
    outcomes, tables = sites(1)
    tables["labs"]["crp"] = np.exp(np.random.default_rng(0).normal(3, 1, len(outcomes)))
    options = RiskOptions(units={"labs": {"sodium": (139, 3.5)}})
    basis, _ = propose_basis(RiskData(outcomes, tables), options, publish_units=False, coarse=True)
    assert units(basis) == {
        **{"age": (64, 16), "pulse": (80, 16), "lactate": (8, 1), "sodium": (139, 3.5), "crp": (3, 1)},
        **dict.fromkeys(("ward=a", "ward=c"), (0.5, 0.5)),
    }
    assert {column.log_shift for column in basis.columns} == {None, "4"}
    assert [feature for _, feature in summed_columns(basis)] == ["age", "pulse", "lactate", "crp"]
    assert RiskBasis.from_bytes(basis.to_bytes()) == basis


def test_published_units_keep_their_bytes():
    assert b"coarse" not in propose_basis(RiskData(*sites(1)), RiskOptions())[0].to_bytes()


def test_with_all_units_by_hand_nothing_of_the_founders_values_is_used():
    given = {
        "patients": {"age": (50, 20), "pulse": (70, 15)},
        "labs": {"lactate": (2, 1), "sodium": (140, 4)},
    }
    data, options = RiskData(*sites(1)), RiskOptions(units=given)
    basis, _ = propose_basis(data, options, coarse=True)
    assert basis == propose_basis(data, options, publish_units=False)[0]
    assert not totals_are_due(start_of(basis).before)


def test_the_totals_give_the_means_and_spreads_of_all_members():
    _, basis, cohorts = federation()
    start = start_of(basis, min_cases=EACH // 2)
    totals = totals_of(start, cohorts)
    found = units(refined(basis, totals))
    for feature, (mean, spread) in {"pulse": (80, 12), "sodium": (140, 3)}.items():
        assert found[feature] == pytest.approx((mean, spread), abs=0.12 * spread)
    # the founder's 30 ages give too narrow a range, so the true spread of 10 is measured on values cut at 16
    assert (units(basis)["age"][1], found["age"][1]) == (4, 8.6)
    assert totals_are_due(start.before)
    assert not totals_are_due(replace(start.before, sums=Sums(totals=totals)))


def test_a_cohort_in_the_units_in_force_is_what_reading_it_again_would_give():
    found, basis, cohorts = federation(with_labs=15)
    in_force = refined(basis, totals_of(start_of(basis), cohorts))
    again = design_of(in_force, found.encoded, MEMBERS * EACH)
    assert np.array_equal(np.vstack([in_units(one, in_force).design.X for one in cohorts]), again.X)
    assert not np.array_equal(cohorts[0].design.X, again.X[:EACH])
    assert in_units(cohorts[0], basis) is cohorts[0]


@pytest.mark.parametrize("aim", [(0, 6, 0), (0, 0, -6), (0, 0, 6), (2, -4, -4), (-6, 0, 0)])
def test_liars_move_units_by_their_share_and_never_out_of_reach_of_the_range(aim):
    _, basis, cohorts = federation()
    start = start_of(basis)
    lie = tuple(BLOCK.radius * sixths // 6 for sixths in aim) * len(summed_columns(basis))
    honest, few, all_ = (
        units(refined(basis, totals_of(start, cohorts[liars:], [lie] * liars))) for liars in (0, 2, MEMBERS)
    )
    for feature, (centre, scale) in units(basis).items():
        assert (
            abs(few[feature][0] - honest[feature][0]) <= (5 * 2 / MEMBERS + 0.1) * scale
        )  # a tenth for rounding
        assert abs(all_[feature][0] - centre) <= 1.05 * scale
        assert 0.32 * scale <= all_[feature][1] <= 3 * scale


def test_a_value_that_one_patient_alone_has_is_not_read_from_the_totals():
    _, basis, cohorts = federation(with_labs=1)
    start, j = start_of(basis), summed_columns(basis)["labs", "lactate"]
    place = 1 + 3 * [*summed_columns(basis).values()].index(j)
    founder = cohorts[0][np.arange(EACH) < 6]
    founder.design.recorded[1:, j] = np.nan
    true = (founder.design.recorded[0, j] - float(basis.columns[j].centre)) / float(basis.columns[j].scale)
    tried = (totals_of(start, [founder, *cohorts[1:4]], salt=bytes([k])) for k in range(60))
    opened = [totals for totals in tried if totals[place]]
    assert len(opened) > 20
    assert {round(3 * totals[place] / ONE) for totals in opened} == {1}
    assert np.std([3 * totals[place + 1] / ONE - true for totals in opened]) > 2
    assert all(refined(basis, totals).columns[j] == basis.columns[j] for totals in opened)


def test_the_batch_is_of_unspent_patients_and_follows_from_the_secret():
    _, basis, (cohort, *_) = federation()
    start = start_of(basis)
    first = totals_summand(cohort, start, b"secret")
    assert first == totals_summand(cohort, start, b"secret")
    assert first.spends != totals_summand(cohort, start, b"another").spends
    assert len(first.spends) == first.cases == 3
    second = totals_summand(cohort, start_of(basis, spent=first.spends), b"secret")
    assert not {*first.spends} & {*second.spends}
    nearly_all = start_of(basis, spent=[Span(unit) for unit in cohort.cases.units[5:]])
    assert totals_lacks(cohort, start) is None
    assert "5 units with outcomes" in totals_lacks(cohort, nearly_all)
    with pytest.raises(InvalidValueError, match="takes 3 subjects"):
        totals_summand(cohort, nearly_all, b"secret")


@pytest.mark.parametrize("power", range(-20, 21, 4))
def test_units_in_force_are_spelled_in_two_digits_at_any_size(power):
    unit = 10.0**power
    column = as_range(Column("labs", "x", f"{-7 * unit:.3g}", f"{unit:.3g}"))
    basis = replace(federation()[1], columns=(column,))
    (found,) = refined(basis, (2, 2 * ONE, ONE // 2, 4 * ONE)).columns
    centre, scale = float(column.centre), float(column.scale)
    assert float(found.scale) == float(f"{scale * (2 - 1 / 16) ** 0.5:.2g}")
    assert float(found.centre) == pytest.approx(centre + scale / 4, abs=scale / 10, rel=0)
    assert not found.coarse


def test_totals_of_another_basis_are_refused():
    with pytest.raises(InvalidValueError, match="4 numbers are not the totals of 4 features"):
        refined(federation()[1], (1, 0, 0, 0))


def test_a_range_suspects_other_units_only_where_the_founders_own_would():
    rng, suspected = np.random.default_rng(0), 0
    for centre, scale, median in np.exp(rng.normal(0, 1.5, (500, 3))):
        exact, values = Column("labs", "x", f"{centre:.6g}", f"{scale:.6g}"), np.full(5, median)
        if off_by_a_factor(as_range(exact), values) is not None:
            suspected += 1
            assert off_by_a_factor(exact, values) is not None
    assert suspected > 50
    glucose = as_range(Column("labs", "glucose", "6.1", "1.3"))
    assert off_by_a_factor(glucose, np.full(5, 110.0)) == 110


def test_a_variable_that_only_may_be_in_other_units_is_named_and_kept():
    found, basis, _ = federation()
    labs, origins = found.encoded["labs"], {"labs": "labs.csv"}
    higher = {"labs": replace(labs, values=labs.values * [2.05, 1])}
    wide = replace(basis, columns=(Column("labs", "lactate", "8", "2", coarse=True),))
    asked = cohort_of(wide, found.outcomes, higher, origins)
    assert not asked.left_out
    (line,) = asked.notes
    assert line.startswith("labs.csv: 'lactate' has a median of 16.")
    assert not cohort_of(basis, found.outcomes, {"labs": labs}, origins).notes
