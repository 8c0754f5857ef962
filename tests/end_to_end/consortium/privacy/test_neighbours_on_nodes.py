"""On four node processes, results that differ by one patient with ten visits are held."""

import pytest
from support.federations.consortium import running
from support.harness.node_processes import called
from support.harness.waiting import until
from support.statistics.repeated_visits import SITES, patients, repeated

import ledgerfed as lf
from ledgerfed.membership.federation_file import FOUNDED, read_federation_file
from ledgerfed.node.runtime.results import study_in
from ledgerfed.node.runtime.screening import Tier, screen_study
from ledgerfed.tasks.statistics.outputs import decide_output, site_outputs

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
PLAN = """
cluster_col = "unique_id"
keep_patients = true

[columns]
age = {{range = [18, 110]}}
egfr = {{range = [0, 150]}}

[[analysis]]
name = "main"
kind = "glm"
formula = "egfr ~ age"

[[analysis]]
name = "probe"
kind = "glm"
formula = "egfr ~ age"
subset = "age < {limit}"
"""
LIMITS = {"finds": 90, "misses": 99}


def test_both_are_held_and_the_released_one_does_not_tell_what_the_refused_one_found(tmp_path):
    rows = repeated(patients(0), 10).assign(unique_id=lambda rows: rows.unique_id.str.upper())
    for name, own in rows.groupby("site"):
        own[["unique_id", "age", "egfr"]].to_csv(tmp_path / f"{name}.csv", index=False)
    with running(tmp_path, SITES) as sites:
        for study, limit in LIMITS.items():
            (plan := tmp_path / f"{study}.toml").write_text(PLAN.format(limit=limit))
            sites.propose(
                "north", study, tmp_path / "north.csv", task="statistics", options={"plan": str(plan)}
            )
            for name in SITES[1:]:
                until(lambda name=name, study=study: study in lf.consortium(sites.home(name)).studies)
                sites.approve(name, study, tmp_path / f"{name}.csv")
        for study in LIMITS:
            lf.consortium(sites.home("south")).studies[study].wait(timeout=900)

    home = sites.home("south")
    outputs = {(output.study, output.result.name): output for output in site_outputs(home)}
    assert outputs.keys() == {(study, name) for study in LIMITS for name in ("main", "probe")}
    assert "It has 160 patients, and 'probe' has 159 patients" in outputs["finds", "main"].reasons[0]

    read = {}
    for (study, name), output in outputs.items():
        decide_output(home, study, name, output.digest, releases=name == "main")
    for study in LIMITS:
        folder = home / "studies" / study
        exact = study_in(folder, read_federation_file(folder / FOUNDED).config)
        results = screen_study(folder, exact, Tier.OUTSIDE).results(str)
        assert not results.named("probe")[1].rows
        read[study] = results.named("main")[1].lines(has_all_notes=True)
        assert results.named("main")[1].rows
    assert read["finds"] == read["misses"]

    here = "--study", "finds", "--dir", str(home)
    assert "more or fewer" in called("results", "--exact", *here).out
    released = called("results", "--release", *here)
    assert ("more or fewer" in released.out, "it was not released" in released.out) == (False, True)
