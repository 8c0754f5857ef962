"""docs/operate/studies.md: seven nodes run three studies, and one that declines a study reads none of it."""

import re
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import statsmodels.formula.api as smf
from statsmodels.duration.hazard_regression import PHReg
from support.federations.recorded_nodes import recording
from support.federations.study_secrecy import assert_unread
from support.harness.command_line import commands_of, run_in_shell, text_of
from support.harness.node_processes import called
from support.histories.second_verifier import refusal

import ledgerfed as lf
from ledgerfed.data.metrics import auroc
from ledgerfed.node.runtime.storage.directory import require_founded

PAGE = Path(__file__).parents[2] / "docs" / "operate" / "studies.md"
SECTION = "Example: three studies"
CLINICS = tuple(f"c{number}" for number in range(1, 8))
STUDIES = {"table1": CLINICS, "cox": CLINICS, "risk": CLINICS[:6]}
SECONDS = 1500

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(SECONDS + 900)]


def until(words, times):
    """Return a shell line that waits until the nodes have said something, and fails once one has ended."""
    alive = f"[ $(jobs -pr | wc -l) -ge 7 ]; [ $SECONDS -lt {SECONDS} ]"
    return f"until [ $(grep -c '{words}' said) -ge {times} ]; do {alive}; sleep 0.5; done\n"


def run_page(folder, script):
    """Run the page's commands, waiting where it says so; their output goes to `printed` and `said`."""
    finished = "".join(
        f"until [ $(ledgerfed study list --dir {name}/node | grep -c ' finished ') = 3 ]; do "
        f"[ $SECONDS -lt {SECONDS} ]; sleep 1; done\n"
        for name in ("c1", "c4")
    )
    for command, wait in (
        ("ledgerfed study propose table1", until("^[^:]* is in the federation .* of 7 members", 7)),
        ("ledgerfed study list", until("proposes the study", 3 * 6)),
        ("ledgerfed status", until(" converged ", 7 + 7 + 6) + finished),
    ):
        assert command in script
        script = script.replace(command, wait + command, 1)
    start = f"exec >> printed 2>> said\nexport no_proxy=127.0.0.1\n{recording(folder)}"
    assert run_in_shell(start + script, folder, SECONDS + 600).code == 0, (folder / "said").read_text("utf-8")
    return folder


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return run_page(tmp_path_factory.mktemp("clinics"), commands_of(PAGE, SECTION))


def site(folder, clinic):
    return lf.consortium(folder / clinic / "node")


def pooled(folder, table, clinics=CLINICS):
    own = (pd.read_csv(folder / name / f"{table}.csv").assign(site=at) for at, name in enumerate(clinics))
    return pd.concat(own, ignore_index=True)


def test_one_founding_and_one_port_carry_three_studies_with_hidden_updates(folder):
    members = require_founded(folder / "c7" / "node").members
    assert [bool(member.url) for member in members] == [True, *[False] * 6]
    assert re.fullmatch(r"wss://127\.0\.0\.1:\d+", members[0].url.partition("#")[0])
    assert len([*folder.rglob("key.json")]) == 7
    for clinic in CLINICS:
        found = {name: site(folder, clinic).studies[name].status for name in STUDIES}
        assert {name: tuple(sorted(one.members)) for name, one in found.items()} == STUDIES
        assert [one.proposer for one in found.values()] == ["c1", "c2", "c3"]
        assert len({one.contract for one in found.values()}) == 3
        assert {one.privacy for one in found.values()} == {"secure-sum"}


def test_table_1_is_that_of_the_pooled_rows(folder):
    (tables := folder / "tables").mkdir()
    assert (
        called("results", "--bundle", str(folder / "table1.zip"), "--exact", "--csv", str(tables)).code == 0
    )
    assert (
        site(folder, "c7").studies["table1"].open(exact=True).results["baseline"].to_csv().encode()
        == (tables / "baseline.csv").read_bytes()
    )
    table = pd.read_csv(tables / "baseline.csv").set_index(["column", "group"]).sort_index()
    for arm, own in pooled(folder, "patients").groupby("treatment"):
        for column in ("age", "bilirubin", "albumin"):
            row, values = table.loc[[(column, arm)]].iloc[0], own[column]
            assert row["count"] == len(values)
            assert (row["mean"], row["sd"]) == pytest.approx((values.mean(), values.std()), rel=1e-5)


def test_the_cox_model_is_the_pooled_fit_and_stands_on_the_page(folder):
    rows = pooled(folder, "patients")
    columns = [rows["treatment"] == "penicillamine", rows["age"], np.log(rows["bilirubin"])]
    design = np.column_stack(columns).astype(float)
    fit = PHReg(rows["days"], design, status=rows["event"], strata=rows["site"], ties="efron").fit()
    for clinic in CLINICS:
        ours = site(folder, clinic).studies["cox"].open(exact=True).results["hazards"]
        assert ours.nobs == 312
        assert (abs(ours.params.to_numpy() - fit.params) / fit.bse).max() < 0.01
        assert ours.bse.to_numpy() == pytest.approx(fit.bse, rel=0.01)
    on_page = re.search(r"```text\n(.*?)```", text_of(PAGE, SECTION), re.DOTALL)[1]
    assert on_page in (folder / "printed").read_text("utf-8")


def test_the_risk_model_ranks_the_other_clinics_visits_as_a_pooled_fit_does(folder):
    formula = "y ~ age + np.log(bilirubin) + albumin + np.log(prothrombin_time)"
    fit = smf.logit(formula, pooled(folder, "visits", STUDIES["risk"])).fit(disp=False)
    unseen = pd.read_csv(folder / "c7" / "visits.csv")
    risks = site(folder, "c4").studies["risk"].predict(unseen)
    both = unseen.assign(pooled=fit.predict(unseen)).merge(risks[["unique_id", "ds", "risk"]])
    assert len(both) == len(unseen)
    assert both["risk"].corr(both["pooled"], method="spearman") > 0.95
    ours, theirs = (auroc(both["y"].to_numpy(float), both[name].to_numpy()) for name in ("risk", "pooled"))
    assert ours > theirs - 0.02
    assert len(pd.read_csv(folder / "c4" / "risks.csv")) == len(pd.read_csv(folder / "c4" / "visits.csv"))


def test_both_verifiers_accept_each_final_bundle(folder):
    assert len(re.findall(r"^VERIFIED: ", (folder / "printed").read_text("utf-8"), re.MULTILINE)) == 3
    for name in STUDIES:
        assert refusal(folder / f"{name}.zip") is None
        purpose = site(folder, "c1").studies[name].status.purpose
        assert purpose in (folder / f"{name}.html").read_text("utf-8")


def test_the_clinic_that_declined_has_no_plain_message_and_no_model_of_that_study(folder):
    outsider = folder / "c7" / "node"
    assert_unread(folder, "risk", outsider, folder / "c4" / "node")
    assert {path.name for path in (outsider / "studies" / "risk").iterdir()} == {"proposal.json", "signed"}
    ended = called("predict", "--study", "risk", "--dir", str(outsider))
    assert (ended.code, "this site has declined it" in ended.err) == (4, True)


def test_the_successor_names_the_risk_study_and_what_it_leaves_out(folder):
    shown = site(folder, "c4").studies["risk-2"].show()
    assert shown.summary.predecessor == "risk"
    assert "leaves out predictor prothrombin_time of attributes" in shown.differences
