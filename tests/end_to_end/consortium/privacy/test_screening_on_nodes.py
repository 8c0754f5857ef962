"""On four node processes, no total of a study is over one or two patients, unless its plan keeps them."""

import numpy as np
import pytest
import statsmodels.formula.api as smf
from support.federations.consortium import running
from support.harness.node_processes import called
from support.harness.waiting import until
from support.statistics.repeated_visits import SITES, patients

import ledgerfed as lf
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.consensus.totals.plan import replay

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1200)]
PLAN = """
analysis = [
    {name = "group", kind = "describe", columns = ["age"], by = "hiv"},
    {name = "table1", kind = "describe", columns = ["hiv"]},
    {name = "level", kind = "glm", formula = "egfr ~ age + hiv + crp"},
    {name = "all", kind = "glm", formula = "egfr ~ age"},
    {name = "filtered", kind = "glm", formula = "egfr ~ age", subset = "age < 90"},
    {name = "complete", kind = "glm", formula = "egfr ~ bmi"},
]

[columns]
age = {range = [18, 110]}
egfr = {range = [0, 150]}
bmi = {range = [10, 60]}
crp = {range = [0, 300]}
hiv = {levels = ["no", "yes"]}
"""
PLANS = {"usual": PLAN, "keeps": f"keep_patients = true\n{PLAN}"}


def test_small_groups_and_levels_end_and_lone_patients_leave(tmp_path):
    rows, random = patients(0), np.random.default_rng(1)
    rows = rows.assign(hiv="no", bmi=random.normal(27, 4, 160).round(1), crp=random.gamma(4, 9, 160).round())
    rows.loc[0, "hiv"], rows.loc[41, "bmi"], rows.loc[82, "crp"] = "yes", np.nan, np.nan
    for name, own in rows.groupby("site"):
        own[["unique_id", "age", "egfr", "bmi", "crp", "hiv"]].to_csv(tmp_path / f"{name}.csv", index=False)

    with running(tmp_path, SITES) as sites:
        home = sites.home("south")
        for study, text in PLANS.items():
            (plan := tmp_path / f"{study}.toml").write_text(text)
            options = {"plan": str(plan)}
            sites.propose("north", study, tmp_path / "north.csv", task="statistics", options=options)
            for name in SITES[1:]:
                until(lambda name=name, study=study: study in lf.consortium(sites.home(name)).studies)
                shown = " ".join(called("study", "show", study, "--dir", str(sites.home(name))).out.split())
                assert ("all patients are kept" in shown) == (study == "keeps")
                sites.approve(name, study, tmp_path / f"{name}.csv")
        for study in PLANS:
            lf.consortium(home).studies[study].wait(timeout=900)

    tables = {}
    for study in PLANS:
        bundle = tmp_path / f"{study}.zip"
        assert called("audit", "export", "--study", study, "-o", str(bundle), "--dir", str(home)).code == 0
        assert called("audit", "verify", str(bundle)).code == 0
        report = verify_bundle(bundle, TrustInputs())
        progress = report.study.progress
        tables[study] = {table["name"]: table for table in progress.tables}
        asks = [
            ask for at in range(len(progress.sums)) for ask in replay(report.config, progress.sums[:at]).asks
        ]
        summed = {progress.tables[ask.analysis]["name"] for ask in asks if ask.step not in ("screen", "salt")}
        assert summed == {"table1", "all", "filtered", "complete"}

    # One patient is 97, and one lacks `bmi`. The one without `crp` stays, since that model has ended.
    counts = {study: [table["rows"] for table in own.values()] for study, own in tables.items()}
    assert counts == {"usual": [None, 158, None, 158, 158, 158], "keeps": [None, 160, None, 160, 159, 159]}
    reference = smf.ols("egfr ~ age + site", rows.query("age < 90").dropna(subset="bmi")).fit().params
    assert [*map(float, tables["usual"]["all"]["params"])] == pytest.approx([reference["age"]])

    printed = " ".join(called("results", "--exact", "--study", "usual", "--dir", str(home)).out.split())
    assert printed.count("merge the level with another") == 2
    assert printed.count("2 patients left the whole study") == 4
