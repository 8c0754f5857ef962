"""Every file in examples/ runs as a user would run it, and gives the result that it describes."""

import ast
import json
import re
import runpy
import sys
import tomllib
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from support.harness.node_processes import called
from support.harness.processes import finished

import ledgerfed as lf

EXAMPLES = Path(__file__).parents[2] / "examples"
NOTEBOOK = EXAMPLES / "tour.ipynb"
FILES = sorted(path for path in EXAMPLES.iterdir() if path.suffix in {".py", ".ipynb"})


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("no_proxy", "127.0.0.1")


def code_cells():
    return [cell for cell in json.loads(NOTEBOOK.read_text())["cells"] if cell["cell_type"] == "code"]


def source(path):
    if path != NOTEBOOK:
        return path.read_text()
    return "\n".join("".join(cell["source"]) for cell in code_cells()).replace("%matplotlib inline", "")


def variables_of(script):
    return runpy.run_path(str(EXAMPLES / script), run_name="__main__")


def assert_a_week_within_its_intervals(forecasts, df):
    assert forecasts.groupby("unique_id").size().to_dict() == dict.fromkeys(df["unique_id"], 7)
    assert forecasts["ledgerfed"].between(forecasts["ledgerfed-lo-80"], forecasts["ledgerfed-hi-80"]).all()
    last_week = df.groupby("unique_id").tail(7).groupby("unique_id")["y"].mean()
    assert np.allclose(forecasts.groupby("unique_id")["ledgerfed"].mean(), last_week, rtol=0.2)


def rejected(verdicts):
    return set(verdicts.loc[verdicts["verdict"] == "rejected", "member"])


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)
def test_an_example_has_a_test_and_a_row_in_the_readme(path):
    assert any(name.startswith(f"test_{path.stem}_") for name in globals())
    assert f"]({path.name})" in (EXAMPLES / "README.md").read_text()


def test_no_other_file_or_folder_is_without_a_test():
    others = {path.name for path in EXAMPLES.iterdir() if path not in FILES and path.name[0] not in "._"}
    assert others == {"README.md", "ruff.toml", "defect_rate"}


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.name)
def test_an_example_uses_only_public_names(path):
    code = source(path)
    nodes = list(ast.walk(ast.parse(code)))
    modules = {node.module for node in nodes if isinstance(node, ast.ImportFrom)}
    modules |= {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    assert {name.split(".")[0] for name in modules} - sys.stdlib_module_names <= {
        "ledgerfed",
        "numpy",
        "pandas",
    }
    assert not any(name.startswith("ledgerfed.") for name in modules)
    assert set(re.findall(r"\blf\.(\w+)", code)) <= set(dir(lf))
    assert not any(node.attr.startswith("_") for node in nodes if isinstance(node, ast.Attribute))


def test_the_notebook_is_small_and_holds_the_outputs_of_one_clean_run():
    cells = code_cells()
    assert [cell["execution_count"] for cell in cells] == list(range(1, len(cells) + 1))
    outputs = [output for cell in cells for output in cell["outputs"]]
    assert not any(output["output_type"] == "error" or output.get("name") == "stderr" for output in outputs)
    pictures = [picture for output in outputs if (picture := output.get("data", {}).pop("image/png", None))]
    assert len(pictures) == 3
    assert not re.search(r"/(tmp|home|work|Users|usr|opt)/|site-packages", json.dumps(cells))
    assert NOTEBOOK.stat().st_size < 400_000


@pytest.mark.slow
def test_tables_give_the_riders_a_week_of_forecasts():
    variables_of("tables.py")
    assert called("simulate", "riders.csv", "-o", "forecasts.csv", "--family", "ar").code == 0
    assert len(pd.read_csv("forecasts.csv")) == 7 * 7


@pytest.mark.slow
def test_new_station_cuts_each_station_in_turn_and_most_gain():
    found = variables_of("new_station.py")
    assert found["ratios"].index.tolist() == sorted(found["riders"].columns)
    assert found["known"][found["new"]].count().tolist() == [182] * 5
    assert (found["ratios"] < 1).mean() > 0.5


@pytest.mark.slow
def test_forecast_beats_the_baseline_and_rejects_the_byzantine_member():
    found = variables_of("forecast.py")
    assert_a_week_within_its_intervals(found["forecasts"], found["df"])
    assert rejected(found["verdicts"]) == {"Belmont"}
    errors = found["errors"].pivot(index="unique_id", columns="model", values="rmse")
    assert (errors["federated"] < errors["naive"]).all()


@pytest.mark.slow
def test_risk_is_predicted_better_than_locally_and_nearly_as_well_as_centrally():
    found = variables_of("risk.py")
    auroc, risks = found["scores"]["auroc"], found["risks"]["risk"]
    assert auroc["federated"] > auroc["local"] + 0.02
    assert auroc["federated"] == pytest.approx(auroc["centralized"], abs=0.01)
    assert risks.iloc[0] < 0.5 < risks.iloc[-1]  # the patient died within two years of the last visit


@pytest.mark.slow
def test_cox_model_equals_that_of_the_pooled_rows():
    from statsmodels.duration.hazard_regression import PHReg

    found = variables_of("cox_model.py")
    df, cox = found["df"], found["cox"]
    terms = pd.DataFrame({"C(arm)[T.drug]": df["arm"] == "drug", "age": df["age"]}, dtype=float)
    pooled = PHReg(df["time"], terms, df["dead"], strata=df["hospital"].factorize()[0], ties="efron").fit()
    assert cox.params[terms.columns].to_numpy() == pytest.approx(pooled.params, rel=1e-4)
    lower, upper = np.exp(cox.conf_int().loc["C(arm)[T.drug]"])
    assert lower < 0.6 < upper < 1


@pytest.mark.slow
def test_network_learns_without_pytorch_and_despite_the_byzantine_member(monkeypatch):
    monkeypatch.setitem(sys.modules, "torch", None)
    fed = variables_of("network.py")["fed"]
    assert fed.evaluate()["accuracy"].min() > 0.9
    weights = fed.verdicts().groupby("member")["weight"].mean()
    assert weights["west"] < weights.drop("west").min() / 4


@pytest.mark.slow
@pytest.mark.torch
def test_transformer_enters_the_forecasts():
    found = variables_of("transformer.py")
    assert_a_week_within_its_intervals(found["forecasts"], found["df"])
    weights = found["models"].query("model == 'transformer'")["weight"]
    assert len(weights) == 4
    assert weights.max() > 0


@pytest.mark.slow
@pytest.mark.integration
def test_plug_in_gives_the_totals_of_the_pooled_lots(tmp_path, monkeypatch):
    package = EXAMPLES / "defect_rate"
    project = tomllib.loads((package / "pyproject.toml").read_text())["project"]
    ((name, place),) = project["entry-points"]["ledgerfed.tasks"].items()
    (info := tmp_path / "ledgerfed_defect_rate-1.0.dist-info").mkdir()  # as pip would register it
    (info / "METADATA").write_text(f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: 1.0\n")
    (info / "entry_points.txt").write_text(f"[ledgerfed.tasks]\n{name} = {place}\n")
    monkeypatch.setenv("PYTHONPATH", f"{package}:{tmp_path}", prepend=":")
    program = (
        "import json, runpy, sys; found = runpy.run_path(sys.argv[1], run_name='__main__');"
        "print(json.dumps([found['result'], [t.to_dict('list') for t in found['lots'].values()]]))"
    )

    ended = finished([sys.executable, "-c", program, EXAMPLES / "plug_in.py"], seconds=600)

    assert ended.returncode == 0, ended.stderr
    result, tables = json.loads(ended.stdout.splitlines()[-1])
    lots = pd.concat(map(pd.DataFrame, tables))
    rate = lots["defects"].sum() / lots["parts"].sum()
    spread = np.sqrt(((lots["defects"] / lots["parts"] - rate) ** 2).mean())
    assert result == {"lots": 120, **lots.sum(), "rate": rate, "spread": pytest.approx(spread)}


@pytest.mark.slow
@pytest.mark.integration
def test_tour_runs_from_its_first_cell_to_its_last(tmp_path, monkeypatch):
    monkeypatch.setenv("MPLBACKEND", "agg")
    facts = "verdicts.to_csv('verdicts.csv'); auroc.to_csv('auroc.csv'); cox.conf_int().to_csv('cox.csv')"
    (script := tmp_path / "tour.py").write_text(f"{source(NOTEBOOK)}\n{facts}\n")

    ended = finished([sys.executable, script], seconds=600)

    assert ended.returncode == 0, ended.stderr
    assert rejected(pd.read_csv("verdicts.csv")) == {"Austin"}
    [(lower, upper)] = np.exp(pd.read_csv("cox.csv", index_col=0).to_numpy())
    assert lower < 0.6 < upper < 1
    auroc = pd.read_csv("auroc.csv", index_col=0).mean()
    assert auroc["federated"] > auroc["local"]


def test_dp_sgd_keeps_its_budget_and_learns():
    found = variables_of("dp_sgd.py")
    assert found["epsilon"](60) == pytest.approx(1.945, abs=0.005), "as dp-accounting's RdpAccountant has it"
    assert found["fed"].evaluate()["accuracy"].mean() > 0.7
    client, first = found["clients"][0], [np.zeros(found["FEATURES"], np.float32)]
    one, other = (found["PrivateClient"](1).fit(first, {})[0][0] for _ in range(2))
    assert not np.allclose(one, other), "the randomness follows from no seed"
    client.steps += 20
    with pytest.raises(RuntimeError, match="budget is spent"):
        client.fit(first, {})
