"""`ledgerfed models` lists the registry and shows what was chosen; `--family` reaches a simulation."""

import json
from importlib.metadata import entry_points

import pytest
from support.forecast.daily_series import NAMES, daily
from support.harness.node_processes import called

from ledgerfed.cli.models_text import MOST_SHOWN, chosen_lines
from ledgerfed.tasks.forecast.families import family

PLUGINS = """\
[ledgerfed.models]
mine = plugged:Mine
broken = unplugged:Broken
"""
MINE = '''\
from ledgerfed.tasks.forecast.families.ar import AR

class Mine:
    """The model of my firm.

    More about it.
    """
    name, exchange_weight = "mine", 0.0

    def fit(self, design):
        return AR().fit(design)
'''


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("LEDGERFED_PRETRAINED", "")
    monkeypatch.delenv("LEDGERFED_MODEL", raising=False)
    daily(90, NAMES[:4]).to_csv("shops.csv", index=False)


@pytest.fixture
def plugins(tmp_path, monkeypatch):
    """Install a package with a family that works and one that does not load."""
    about = tmp_path / "site" / "firm_models-1.0.dist-info"
    about.mkdir(parents=True)
    (about / "METADATA").write_text("Metadata-Version: 2.1\nName: firm-models\nVersion: 1.0\n")
    (about / "entry_points.txt").write_text(PLUGINS)
    (about.parent / "plugged.py").write_text(MINE)
    (about.parent / "unplugged.py").write_text("raise RuntimeError('no licence')")
    monkeypatch.syspath_prepend(about.parent)
    monkeypatch.setattr(family, "_registered", lambda: tuple(entry_points(group=family.GROUP)))


def models(*arguments):
    ended = called("models", *arguments, "--json")
    assert ended.code == 0, ended.err
    return ended.document


@pytest.mark.slow
@pytest.mark.usefixtures("plugins")
def test_every_family_is_listed_and_a_broken_plugin_stops_nothing():
    listed = {one["name"]: one for one in models()["families"]}
    assert set(listed) == set(family.family_names())
    assert (listed["ar"]["exchange_weight"], listed["theta"]["exchange_weight"]) == (1, 0)
    assert [listed[name]["auto"] for name in ("ar", "theta", "varx", "mine")] == [True, True, False, False]
    assert [name for name, one in listed.items() if one["problem"] or not one["description"]] == ["broken"]
    lines = {line.split()[0]: line for line in called("models").out.splitlines() if line}
    assert lines["mine"].endswith("The model of my firm (package firm-models)")
    assert all(word in lines["broken"] for word in ("BROKEN", "no licence", "firm-models"))


def test_added_models_are_listed_with_whether_they_are_installed(tmp_path, monkeypatch):
    assert [(one["name"], one["installed"]) for one in models()["added"]] == [
        ("chronos-2", False),
        ("own", False),
    ]
    (tmp_path / "weights").touch()
    (tmp_path / "own.py").write_text("def forecast(df, h, X_df): ...")
    monkeypatch.setenv("LEDGERFED_PRETRAINED", str(tmp_path / "weights"))
    monkeypatch.setenv("LEDGERFED_MODEL", str(tmp_path / "own.py"))
    assert [one["installed"] for one in models()["added"]] == [True, True]
    monkeypatch.setenv("LEDGERFED_MODEL", "shops.csv")
    assert "BROKEN: LEDGERFED_MODEL=shops.csv is no Python file" in called("models").out


@pytest.mark.slow
@pytest.mark.usefixtures("plugins")
def test_a_table_shows_the_family_of_all_members_and_those_of_single_ones():
    given = "--family", "mine", "--family", f"{NAMES[0]}=theta", "--family", f"{NAMES[1]}=auto"
    found = {one["series"]: one for one in models("shops.csv", "--horizon", "2", *given)["series"]}
    assert [found[name]["family"] for name in NAMES[:4]] == ["theta", "auto", "mine", "mine"]
    chosen = {name: [row["model"] for row in one["models"] if row["chosen"]] for name, one in found.items()}
    assert (chosen[NAMES[0]], chosen[NAMES[2]], len(chosen[NAMES[1]])) == (["theta"], ["mine"], 1)


@pytest.mark.slow
def test_the_family_changes_the_forecasts_of_simulate():
    def forecasts(name):
        ended = called("simulate", "shops.csv", "--horizon", "2", "--rounds", "1", "--family", name, "--json")
        return ended.document["forecasts"]["ledgerfed"], [row["alone"] for row in ended.document["errors"]]

    (first, first_errors), (second, second_errors) = forecasts("ar"), forecasts("theta")
    assert first != second
    assert first_errors != second_errors


@pytest.mark.parametrize(
    ("arguments", "code", "said"),
    [
        ("simulate shops.csv --family prophet", 4, "no model family 'prophet'; there are auto, ar,"),
        ("simulate shops.csv --family a=b=ar", 4, "no member 'a=b' to give a family to"),
        pytest.param("compare shops.csv --family nobody=ar", 4, "no member 'nobody'", marks=pytest.mark.slow),
        ("simulate shops.csv --family ar --family ma", 2, "both ar and ma for all members"),
        ("simulate shops.csv --family west=", 2, "wants NAME or MEMBER=NAME"),
        ("simulate shops.csv --task risk --family ar", 2, "--family belongs to --task forecast"),
        ("models shops.csv --dir node", 2, "tables or --dir, not both"),
        ("models --family ar", 2, "--family is for tables"),
        ("models --dir nowhere", 4, "there is no directory nowhere"),
        ("init shops.csv --family prophet", 4, "no model family 'prophet'"),
        ("up --family prophet", 4, "no model family 'prophet'"),
        ("up --family ma", 2, 'set family = "ma" under [own] in federation.toml'),
    ],
)
def test_a_mistake_gets_one_line(arguments, code, said):
    ended = called(*arguments.split())
    assert (ended.code, len(ended.err.splitlines())) == (code, 1), ended.err
    assert said in ended.err


def test_a_node_that_has_no_model_yet_does_not_hide_the_registry(tmp_path):
    (tmp_path / "member.json").write_text(json.dumps({"source": {"place": "shops.csv"}}))
    found = models()
    assert found["families"]
    assert "no round has been certified yet" in found["notes"][0]


def test_a_few_series_are_shown_one_by_one_and_many_as_a_summary():
    own = {"weight": 0.75, "weight_alone": 1.0, "validation_error": 12.345, "chosen": True}
    shared = {"weight": 0.25, "weight_alone": 0.0, "validation_error": None, "chosen": False}
    rows = [{"model": "ma", **own, "parameters": {"q": 2.0}}, {"model": "global", **shared, "parameters": {}}]
    one = [line.split() for line in chosen_lines({"a": rows}, {"a": "auto"})]
    assert ["*", "ma", "75%", "100%", "12.35", "q", "=", "2"] in one
    many = {f"s{number}": rows for number in range(MOST_SHOWN + 2)} | {"young": []}
    lines = [*chosen_lines(many, dict.fromkeys(many, "auto"))]
    assert [line.split() for line in lines[3:5]] == [
        ["ma", "12", "12", "75%", "100%"],
        ["global", "12", "0", "25%", "0%"],
    ]
    assert "--series NAME" in lines[1]
    assert lines[5:] == ["too few rows for a model of their own: young"]
