"""Who is named beside an own estimate, what a release keeps, and who can write into a slot."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from support.histories.second_verifier import verify_bundle

import ledgerfed as lf
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.consensus.totals.quantities import blocks_of
from ledgerfed.consensus.totals.statistics.named_sites import site_estimates
from ledgerfed.consensus.totals.steps import Consent
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.node.runtime.storage.audit_export import read_directory
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.entry import is_within
from ledgerfed.protocol.totals import (
    REAL,
    DeclaredSize,
    FixedPlan,
    Quantity,
    require_later_roster,
    require_one_sum,
)
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

USUAL, SMALL, SEPARATED = (30, 20, 20, 30), (30, 20, 20, 2), (30, 20, 20, 0)
UNTREATED = (30, 20, 0, 0)


def patients(*tables):
    """Return sites with these cells: controls without and with an event, and then the treated."""
    rows = pd.DataFrame(
        {"member": f"site{site}", "treated": cell // 2, "y": cell % 2}
        for site, cells in enumerate(tables)
        for cell in np.repeat(range(4), cells)
    )
    return rows.assign(risk=np.random.default_rng(0).uniform(0.1, 0.7, len(rows)) + 0.2 * rows.y)


def fit_of(*tables, named=True, formula="y ~ treated", **chosen):
    study = lf.simulate_statistics(patients(*tables), named=named, **chosen)
    return study.glm(formula, "binomial", heterogeneity="treated")


def names_in(result):
    try:
        return [*result.sites["site"].unique()]
    except NotFoundError:
        return []


def test_nobody_is_named_by_default():
    fit = lf.simulate_statistics(patients(*[USUAL] * 5)).glm("y ~ treated", "binomial", heterogeneity=True)
    assert not names_in(fit)
    assert "named" not in fit.summary()


@pytest.mark.parametrize("others", [[USUAL], [SEPARATED], [USUAL] * 4, [*[USUAL] * 4, UNTREATED]])
def test_no_slot_is_asked_for_if_the_others_would_follow_by_subtraction(others, monkeypatch):
    steps, answer = set(), SiteAnswers.answer
    monkeypatch.setattr(SiteAnswers, "answer", lambda site, ask, *_: steps.add(ask.step) or answer(site, ask))
    fit = fit_of(USUAL, USUAL, *others, named=["site0", "site1"])
    assert "first" in steps
    assert "sites" not in steps
    for result in (fit, fit.release()):
        assert "for treated, no site is named, since the figures of those that do not" in result.summary()


def test_only_those_that_consent_are_named_among_enough_others():
    fit = fit_of(*[USUAL] * 7, named=["site1", "site6"])
    assert names_in(fit) == names_in(fit.release()) == ["site1", "site6"]
    assert [*fit.sites["estimate"]] == pytest.approx([2.25, 2.25])
    assert fit.release().sites.iloc[0][["coef", "se"]].tolist() == [0.81, 0.41]
    assert fit.site_summary["sites"].item() == 7


def test_a_release_keeps_the_interval_of_a_ratio_near_one():
    rows = patients(USUAL, USUAL, USUAL)
    study = lf.simulate_statistics(rows.assign(dose=10_000 * rows.risk), named=True)
    fit = study.glm("y ~ dose", "binomial", heterogeneity=True)
    assert [*fit.release().sites["lower"]] == pytest.approx([*fit.sites["lower"]], abs=5e-6)
    assert 1 < fit.release().site_summary["lower"].item() < 1.001


def test_two_sites_are_named_without_a_summary():
    fit = fit_of(USUAL, USUAL)
    assert [label.get_text() for label in fit.plot_sites().axes[0].get_yticklabels()] == ["site0", "site1"]


@pytest.mark.parametrize("formula", ["y ~ treated", "y ~ C(treated)", "y ~ treated + risk"])
def test_a_small_cell_is_released_neither_by_name_nor_in_a_summary_of_three(formula):
    fit = fit_of(USUAL, USUAL, SMALL, formula=formula)
    assert len(names_in(fit)) == 3
    assert "the small cells of site2" in fit.summary()
    assert fit.heterogeneity[["Q", "tau2", "coef"]].notna().to_numpy().tolist() == [[False, True, True]]
    assert "there is no Q of" in fit.summary()  # from three small sites' own errors it would be too large
    assert not names_in(fit.release())
    assert fit.release().heterogeneity[["Q", "tau2", "coef"]].isna().all(axis=None)
    assert "site2" not in repr(fit.release()._shown)


def test_a_release_leaves_out_a_small_site_among_enough_unnamed_ones():
    assert names_in(fit_of(SMALL, *[USUAL] * 6, named=["site0", "site1"]).release()) == ["site1"]


def test_a_release_does_not_leave_the_cross_table_of_a_site_without_an_estimate():
    fit = fit_of(USUAL, USUAL, USUAL, SEPARATED)
    assert "there is no estimate for site3 alone" in fit.summary()
    assert not names_in(fit.release())
    assert not names_in(fit_of(USUAL, USUAL, USUAL, UNTREATED).release())
    assert len(names_in(fit_of(USUAL, USUAL, USUAL, UNTREATED, formula="y ~ treated + risk").release())) == 3


def test_several_rows_of_a_patient_do_not_fill_a_cell():
    rows = pd.concat([patients(USUAL, USUAL, SMALL).reset_index(names="patient")] * 3)
    study = lf.simulate_statistics(rows, named=True, cluster_col="patient")
    assert not names_in(study.glm("y ~ treated", "binomial", heterogeneity=True).release())


def test_a_validation_of_two_risks_guards_the_cells_of_each_site():
    rows = patients(USUAL, USUAL, SMALL)
    study = lf.simulate_statistics(rows.assign(coarse=0.3 + 0.3 * rows.treated), named=True)
    assert len(names_in(study.validate("y", "risk").release())) == 3
    coarse = study.validate("y", "coarse").release()
    assert not names_in(coarse)
    assert coarse.heterogeneity["Q"].isna().all()


@pytest.mark.parametrize("named", [["site9"], "yes", 1, {"site0": False}])
def test_consent_names_members(named):
    with pytest.raises(InvalidValueError, match="named is True, or a list of members"):
        fit_of(USUAL, USUAL, named=named)


def test_a_slot_has_the_bound_zero_for_all_but_its_owner():
    for index in range(3):
        blocks = blocks_of([Quantity(REAL, 1, 8, owner=1)], size=4, largest=64, votes=(), index=index)
        assert is_within(blocks, (0, 0))
        assert is_within(blocks, (0, 1)) == is_within(blocks, (1, 0)) == (index == 1)


def test_a_member_that_writes_into_the_slot_of_another_gets_no_sum(monkeypatch):
    honest = AnsweringTask.summand

    def faulty(task, start):
        summand = honest(task, start)
        is_of_slots = len(summand.values) == 18 and not any(summand.values[:12])
        return replace(summand, values=(1, *summand.values[1:])) if is_of_slots else summand

    monkeypatch.setattr(AnsweringTask, "summand", faulty)
    with pytest.raises(lf.FitError, match="site2"):
        fit_of(USUAL, USUAL, USUAL)


@pytest.mark.parametrize("terms", [1, 100])
def test_the_slots_of_many_sites_take_several_sums(terms):
    require_one_sum(next(site_estimates(0, Consent(tuple(range(1024))), terms, ())).quantities)


def test_neither_an_epoch_nor_a_fixed_plan_names_a_member():
    with pytest.raises(InvalidValueError, match="consents to be named"):
        require_later_roster([DeclaredSize(4)], [DeclaredSize(4, is_named=True)])
    with pytest.raises(InvalidValueError, match="leave out `owner`"):
        FixedPlan(((Quantity(REAL, 1, owner=0),),))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("privacy", "named"), [("secure-sum", True), ("open", ["site2"]), ("open", ["site0", "site2"])]
)
def test_both_verifiers_replay_the_slots(privacy, named, tmp_path):
    rows = patients(USUAL, SMALL, USUAL, USUAL)
    study = lf.simulate_statistics(
        rows, named=named, privacy=privacy, min_sites=2, workspace=tmp_path / "study"
    )
    for result in (study.glm("risk ~ treated * y", heterogeneity=True), study.validate("y", "risk")):
        assert bool(names_in(result)) == (named != ["site0", "site2"])
        bundle = result.workspace.with_suffix(".zip")
        write_bundle(read_directory(result.workspace, None), bundle)
        assert verify_bundle(bundle).passed
        assert [*lf.open(result.workspace).status.values()] == ["done"]
