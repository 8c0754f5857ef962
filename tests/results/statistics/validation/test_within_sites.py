"""The AUROC within sites leads, verdicts rest on it, and a release guards it."""

import numpy as np
import pandas as pd
import pytest
from scipy.special import expit
from support.statistics.predicted_risks import patients, validate

WITHIN = ["auroc_within", "against_within", "gain_within"]
WITHHELD = "an AUROC within sites is withheld in: all"


def told_apart_by_site(sites):
    """The risk knows only each site's level. The old score knows a little of the patient, and no site."""
    random, site = np.random.default_rng(1), np.repeat(range(sites), 2400 // sites)
    level, own = np.linspace(-2.5, 1.5, sites)[site], random.normal(size=len(site))
    risk = expit(level + random.normal(size=len(site)) / 2)
    dead = random.binomial(1, expit(level + own / 2))
    return pd.DataFrame(
        {"member": [f"site{at}" for at in site], "risk": risk, "old": expit(own), "dead": dead}
    )


@pytest.mark.parametrize("sites", [4, 6])
def test_a_risk_that_only_tells_sites_apart_gets_no_credit(sites):
    public = validate(told_apart_by_site(sites), against="old").release()
    row, (_, areas, gain, *_) = public.table.iloc[0], public.headline
    assert row.auroc_lower > 0.7
    assert row.auroc_within_lower < 0.5 < row.auroc_within_upper
    assert areas.startswith(f"The AUROC is {row.auroc_within:.3f} ")
    assert f"but about {row.auroc:.3f} " in areas
    assert "within sites, not clearly different from chance" in areas
    assert not any("below one half" in note for note in public.notes)
    assert row.gain_lower > 0
    assert gain.startswith("It is lower than that of old within sites")


@pytest.mark.parametrize("sites", [2, 3])
def test_among_few_sites_the_pooled_auroc_and_its_gain_are_in_the_table_alone(sites):
    exact = validate(told_apart_by_site(sites), against="old")
    for result in (exact, exact.release()):
        assert result.table[WITHIN].isna().all(axis=None)
        assert result.headline[1] == "No AUROC within sites can be given; the table has the pooled one."
        assert "old" not in " ".join(result.headline).split()
        assert "pooled AUROC of old" in result.summary()
        [note] = [note for note in result.notes if "AUROC within sites" in note]
        assert "fewer than min_sites = 4 sites" in note


def test_a_risk_that_is_reversed_only_within_sites_raises_the_alarm():
    rows = told_apart_by_site(4)
    result = validate(rows.assign(risk=rows.groupby("member").risk.transform("mean") * (1 - rows.old / 10)))
    assert result.table.auroc_lower[0] > 0.7
    assert any("within sites, below the 0.5 of chance" in line for line in result.headline)
    assert any("below one half in: all (within sites)" in note for note in result.notes)


def test_every_group_has_every_figure_within_sites_and_a_release_rounds_it():
    exact = validate(patients(), {"min_sites": 2}, against="old", by="sex", trained="seen")
    public = exact.release()
    assert len(public.table) == 5
    assert public.table[WITHIN].equals(exact.table[WITHIN].round(3))
    assert "within sites, and about" in public.headline[1]
    assert public.headline[2].startswith("It is higher than that of old within sites")
    assert any("approximate, since pooled ranks come from bins" in note for note in public.notes)
    text = public.summary()
    assert text.count("AUROC within sites") == 3  # the risk's, the gain, and the subgroups'
    assert text.index("AUROC of old within sites") < text.index("pooled AUROC of old")
    assert text.index("AUROC within sites") < text.index("pooled AUROC")
    assert text.index("AUROC within sites (95 % CI)") < text.index("pooled AUROC (95 % CI)")


@pytest.mark.parametrize(("risks", "area"), [((0.2, 0.8), 1), ((0.8, 0.2), 0), ((0.3, 0.3), 0.5)])
def test_an_auroc_without_variance_has_no_interval(risks, area):
    rows = patients()
    result = validate(rows.assign(risk=np.take(risks, rows.dead), old=rows.dead / 2), against="old")
    assert (result.table.auroc[0], result.table.auroc_within[0]) == pytest.approx((area, area))
    assert result.table.filter(regex="^(auroc|against|gain).*_(se|lower|upper)$").isna().all(axis=None)
    assert f"The AUROC is {area:.3f} within sites" in result.summary()
    assert any("Its difference from that of old" in line for line in result.headline)


def test_a_release_of_constant_risks_has_no_interval_either():
    public = validate(patients().assign(risk=0.3)).release()
    assert public.table.auroc[0] == 0.5
    assert public.table.filter(regex="^auroc.*_(se|lower|upper)$").isna().all(axis=None)


def test_the_pooled_auroc_of_a_group_at_one_site_is_that_within_it():
    rows = patients()
    table = validate(rows.assign(seen=1 * (rows.member != "site0")), trained="seen").table.set_index("group")
    assert table.auroc_within["not in the training"] == table.auroc["not in the training"]


def test_with_both_outcomes_at_one_site_alone_there_is_no_figure_and_no_verdict():
    rows = patients()
    exact = validate(rows.assign(dead=rows.dead * (rows.member == "site0")), against="old")
    for result in (exact, exact.release()):
        assert result.table[WITHIN].isna().all(axis=None)
        assert any(note.startswith(WITHHELD) for note in result.notes)
        assert result.headline[1].startswith("No AUROC within sites")


def few_events_beside_a_case_series(rows):
    return rows.assign(dead=1 * ((rows.member == "site0") | rows.index.isin([1, 2, 3, 4])))


def separated_within_each_site(rows):
    return rows.assign(risk=(rows.index % 5 + (rows.dead + rows.risk) / 2) / 5)


@pytest.mark.parametrize("change", [few_events_beside_a_case_series, separated_within_each_site])
def test_a_release_withholds_a_figure_within_sites_that_rests_on_a_small_count(change):
    exact = validate(change(patients()), against="old")
    public = exact.release()
    assert exact.table[WITHIN].notna().all(axis=None)
    assert public.table.auroc.notna().all()
    assert public.table.filter(like="_within").isna().all(axis=None)
    assert any(note.startswith(WITHHELD) for note in public.notes)


def test_an_old_score_that_separates_within_sites_costs_only_its_own_figures():
    rows = patients()
    public = validate(rows.assign(old=separated_within_each_site(rows).risk), against="old").release()
    assert public.table[WITHIN].notna().iloc[0].tolist() == [True, False, False]
    assert public.headline[2].startswith("Its difference from that of old is")
