"""On four node processes without a `site.toml`, no way out and no release gives one patient's value."""

import shlex

import httpx
import pytest
from support.federations.consortium import running
from support.harness.node_processes import PROGRAM, Running, called
from support.harness.waiting import until
from support.statistics.repeated_visits import SITES, patients

import ledgerfed as lf
from ledgerfed.store.site_record import entries

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
COLUMNS = "[columns]\nage = {range = [18, 110]}\negfr = {range = [0, 1500]}\n"
PLAN = f'{COLUMNS}[[analysis]]\nname = "mean"\nkind = "glm"\nformula = "egfr ~ 1"\n'
PLANS = {"everybody": PLAN, "younger": f'{PLAN}subset = "age < 90"\n'}
WAITS = "custodian has checked and released it"


def test_two_studies_that_are_one_patient_apart_are_held_until_one_is_released(tmp_path):
    rows = patients(0)
    rows["egfr"] *= 1 + 9 * (rows["site"] == "south")  # in another unit
    for name, own in rows.groupby("site"):
        own[["unique_id", "age", "egfr"]].to_csv(tmp_path / f"{name}.csv", index=False)
    figures = {"everybody": rows["egfr"].mean(), "younger": rows.query("age < 90")["egfr"].mean()}

    with running(tmp_path, SITES) as sites:
        home = sites.home("south")
        for study, text in PLANS.items():
            (plan := tmp_path / f"{study}.toml").write_text(text)
            options = {"plan": str(plan)}
            sites.propose("north", study, tmp_path / "north.csv", task="statistics", options=options)
            for name in SITES[1:]:
                until(lambda name=name, study=study: study in lf.consortium(sites.home(name)).studies)
                sites.approve(name, study, tmp_path / f"{name}.csv")
        for study in PLANS:
            lf.consortium(home).studies[study].wait(timeout=900)

        def typed(*words):
            return called(*map(str, words), "--dir", str(home))

        key = typed("key", "reader", "journalist", "--all-studies", "--json").document["key"]
        with (
            Running(*PROGRAM, "serve", "--port", "0", "--json", "--dir", str(home)) as server,
            httpx.Client(
                base_url=server.expect(lambda line: "url" in line)["url"],
                headers={"Authorization": f"Bearer {key}"},
                timeout=120,
                trust_env=False,
            ) as reader,
        ):

            def gets_out(study):
                """Return for each way out whether it has the study's mean."""
                path = f"/studies/{study}/v1/federations/{study}/results"
                until(lambda: reader.get(path).json().get("state") == "finished", seconds=120, pause=0.5)
                assert reader.get(f"{path}?exact=true").status_code == 403
                assert typed("audit", "report", "--study", study, "-o", tmp_path / "report.html").code == 0
                texts = [
                    reader.get(path).text,
                    reader.get(f"/studies/{study}/results").text,
                    typed("results", "--study", study, "--release").out,
                    (tmp_path / "report.html").read_text("utf-8"),
                ]
                as_read, as_json = f"{figures[study]:.4g}", f"{figures[study]:.6f}"[:6]
                shows = {as_read in text or as_json in text for text in texts}
                assert {WAITS not in text for text in texts} == shows
                return shows

            assert [gets_out(study) for study in PLANS] == [{False}, {False}]
            command = typed("study", "release", "everybody", "mean").out.splitlines()[-1]
            assert called(*shlex.split(command)[1:]).code == 0
            assert [gets_out(study) for study in PLANS] == [{True}, {False}]

    # The member gets the held one too, with its own findings.
    usual, exact = (typed("results", "--study", "younger", *flags).out for flags in ((), ("--exact",)))
    assert ("About 160 rows" in usual, "159" in usual, "159 rows" in exact) == (True, False, True)
    assert "your mean of egfr" in usual
    assert [*lf.open(home, study="younger").results["mean"].pulls.index] == ["south"]
    assert entries(home)[-1]["what"] == "exact results, to the terminal"

    # A release and exact files never share a folder.
    own, paper = tmp_path / "own", tmp_path / "paper"
    assert typed("results", "--study", "younger", "--exact", "--csv", own).code == 0
    written = (own / "mean.csv").read_bytes()
    assert "may be exact" in typed("results", "--study", "younger", "--release", "--csv", own).err
    assert (own / "mean.csv").read_bytes() == written
    for _ in range(2):
        assert typed("results", "--study", "everybody", "--release", "--csv", paper).code == 0
    assert "has a release" in typed("results", "--study", "younger", "--exact", "--csv", paper).err
