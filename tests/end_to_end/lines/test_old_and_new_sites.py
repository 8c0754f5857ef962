"""Nodes of 0.2.0 and of today finish studies together behind slow lines."""

import pandas as pd
import pytest
import statsmodels.api as sm
from support.lines.sites import Sites
from support.lines.studies import patients, start_network_study, start_statistics_study

import ledgerfed as lf

pytestmark = [pytest.mark.slow, pytest.mark.integration]


@pytest.mark.parametrize("old", [(1, 3), (0, 3)], ids=["new founder", "old founder"])
def test_they_finish_a_network_study_and_a_statistics_study(tmp_path, old):
    """With two nodes of either version, no quorum signs unless both decide alike.

    Site 1 listens, so shards go both directly and through others. An old site proposes, as it knows no newer
    rules than its own.
    """
    with Sites(tmp_path, 4, old=old) as sites:
        new_site, old_site = sites[2], sites[3]
        sites.relay.throttle(mbit=10, round_trip_ms=80)
        sites.found(listening=[1])
        start_network_study(sites, "net", values=600_000, rounds=2, proposer=old_site.number)
        sites.wait("finished", study="net")
        start_statistics_study(sites, "cox", proposer=old_site.number)
        sites.wait("converged", study="cox")
        for study in ("net", "cox"):
            rounds = len(sites[0].events("certified", study=study))
            for site in (new_site, old_site):
                report = site.audit(study)
                assert report["passed"]
                assert [entry["admitted"] for entry in report["rounds"]] == [[0, 1, 2, 3]] * rounds
    assert len({lf.open(site.directory, study="net").model(2).hash() for site in sites}) == 1
    rows = pd.concat(patients(site, "cox").assign(site=site.number) for site in sites)
    pooled = sm.PHReg(rows.weeks, rows[["age", "dose"]], rows.died, strata=rows.site, ties="efron").fit()
    for site in sites:
        federated = lf.open(site.directory, study="cox").results["survival"].params
        assert federated.to_numpy() == pytest.approx(pooled.params, abs=1e-5)
