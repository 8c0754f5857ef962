"""`min_sites`: nobody is asked for a second moment of the members' own figures unless they are enough."""

import pytest
from support.statistics.method_studies import LINEAR, cohort, run_of, shown_of

from ledgerfed.consensus.totals.statistics.closing import PARTS

COMPARED = LINEAR | {"heterogeneity": "arm", "site_effects": "none"}
ANALYSES = [COMPARED, LINEAR | {"cov_type": "cluster"}, LINEAR | {"site_effects": "random"}]


def asked(run, analysis):
    """Return the steps of an analysis, with the parts of its closing sum in place of that."""
    found = set()
    for one in run.opened(analysis):
        parts = {part for part, size in zip(PARTS, one.reals, strict=False) if size}
        found |= parts if one.ask.step == "closing" else {one.ask.step}
    return found


def has_figures(shown):
    (row,) = shown.part("heterogeneity").records()
    return row["sites"], row["Q"] is not None, row["coef"] is not None


@pytest.mark.parametrize(
    "rows",
    [cohort(2), cohort(3), cohort().assign(y=lambda rows: rows.y.where(rows.site < "site 3"))],
    ids=["2", "3", "3 of 5 with complete rows"],
)
def test_too_few_members_are_asked_for_no_moment_of_their_own_figures(rows):
    run, members = run_of(ANALYSES, rows), rows.dropna().site.nunique()
    assert [asked(run, at) for at in range(3)] == [{"first", "within"}, {"first"}, {"first"}]
    compared, *refused = shown_of(run).values()
    assert has_figures(compared) == (members, False, False)
    assert f"heterogeneity of arm[T.treated] is withheld: with {members} sites" in " ".join(compared.notes)
    for one in refused:
        assert one.problem.startswith(f"{members} members have rows")
        assert "min_sites = 4" in one.problem


def test_four_members_get_all_but_the_random_effects_estimate():
    run = run_of(ANALYSES[:2], cohort(4))
    assert asked(run, 0) == {"first", "within", "within_matrix", "scores"}
    compared, clustered = shown_of(run).values()
    assert (has_figures(compared), clustered.problem) == ((4, True, False), None)
    assert "the random-effects estimate of arm[T.treated] is withheld" in " ".join(compared.notes)


def test_only_members_with_an_estimate_of_their_own_count():
    rows = cohort().assign(arm=lambda rows: rows.arm.where(rows.site < "site 3", "control"))
    run = run_of([COMPARED], rows)
    assert (has_figures(shown_of(run)["0"]), "scores" in asked(run, 0)) == ((3, False, False), False)


@pytest.mark.parametrize(("members", "controls"), [(5, {}), (3, {"min_sites": 2})])
def test_one_member_more_than_min_sites_gives_the_estimate(members, controls):
    assert has_figures(shown_of(run_of([COMPARED], cohort(members), **controls))["0"]) == (
        members,
        True,
        True,
    )
