"""Two real nodes run a study of each task on data sets with planted columns, and no planted word gets out."""

import zipfile

import pytest
from support.federations import planted_sites as planted
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.waiting import until

import ledgerfed as lf
from ledgerfed.cli.demos.consortium import running
from ledgerfed.sdk.mappings import MappedColumn

pytestmark = [pytest.mark.integration, pytest.mark.slow, pytest.mark.timeout(1500)]
SITES = ("north", "south")
PLAN = """\
[columns]
age = {range = [0, 120], unit = "years"}
[[analysis]]
name = "table1"
kind = "describe"
columns = ["age"]
"""
DEAD = [MappedColumn(table="outcomes", name="y", column="status", codes={"dead": "1", "alive": "0"})]


def test_no_planted_word_is_in_a_nodes_studies_results_or_bundles(tmp_path):
    homes = [tmp_path / site / "node" for site in SITES]
    for part, home in enumerate(homes):
        home.mkdir(parents=True, mode=0o700)
        address = f"127.0.0.1:{reserved_port()}"
        planted.declare(home, part, url=f"http://{address}", listen=address)
        planted.confirm(home, beds={"name": "occupied"})
    (plan := tmp_path / "plan.toml").write_text(PLAN)
    studies = {
        "beds": ("ward", {"privacy": "open", "horizon": 7}),
        "table": ("queried", {"task": "statistics", "privacy": "secure-sum", "options": {"plan": str(plan)}}),
        "risk": ("visits", {"task": "risk", "privacy": "open", "publish_units": True}),
        "linked": ("registry", {"task": "linked", "series": "patient_id", "epsilon": 8}),
    }
    said = []
    with running(tmp_path, print, SITES):
        north, south = map(lf.consortium, homes)
        for name, (data, keywords) in studies.items():
            north.propose(name, data, purpose="Why", least=2, **keywords)
            until(lambda name=name: name in south.studies)
            south.studies[name].approve(data, mapped=DEAD if name == "linked" else None)
        for name in studies:
            south.studies[name].wait(1 if name == "beds" else None, timeout=900)
            here = "--study", name, "--dir", str(homes[1])
            done = [
                called("results", *here),
                called("audit", "export", *here, "--output", str(tmp_path / f"{name}.zip")),
            ]
            assert [one.code for one in done] == [0, 0], [one.err for one in done]
            bundle = zipfile.ZipFile(tmp_path / f"{name}.zip")
            said += [done[0].out, *(bundle.read(part).decode("latin-1") for part in bundle.namelist())]
        forecast = called(
            "forecast", "--study", "beds", "--dir", str(homes[1]), "--output", str(tmp_path / "beds.csv")
        )
        assert forecast.code == 0, forecast.err
        predicted = called("predict", "--study", "risk", "--dir", str(homes[1]))
        assert predicted.code == 0, predicted.err
        values = lf.open(homes[1], study="beds").forecast()

    assert not planted.PLANTED.search(" ".join([*said, forecast.out, predicted.out, predicted.err]))
    assert [planted.files_with(planted.PLANTED, home / "studies") for home in homes] == [[], []]
    assert values["ledgerfed"].min() > 45  # the last two days have the missing code 0
