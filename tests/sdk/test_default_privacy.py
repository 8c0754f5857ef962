"""Updates are hidden unless the proposer says otherwise; where nothing can be hidden, it states the mode."""

import itertools
import re
from pathlib import Path

import pytest
from support.federations import consortium
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.membership.secure_settings import mode_of
from ledgerfed.membership.settings_file import read_founder
from ledgerfed.node.runtime.studies.review.disclosing import disclosure_of

FILE = Path("federation.toml")
PLAN = 'columns.age.range = [0, 99]\nanalysis = [{name = "ages", kind = "describe", columns = ["age"]}]\n'
CLIENT = """import numpy as np
class Client:
    def get_parameters(self, config): return [np.ones(8, np.float32)]
    def fit(self, parameters, config): return parameters, 1, {}
    def evaluate(self, parameters, config): return 1.0, 1, {}
"""
TASKS = {
    "forecast": ("days.csv", {}),
    "risk": ("patients.csv", {"task": "risk", "target": "died"}),
    "statistics": ("patients.csv", {"task": "statistics", "options": {"plan": "plan.toml"}}),
}
OF_TWO = "each can work out the other's update from their sum; to accept that"
UNCHECKED = "is bounded, but nobody is rejected or named for its values"


@pytest.fixture(autouse=True)
def _files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("days.csv").write_text("ds,y\n" + "".join(f"2024-03-{day:02},{day % 7}\n" for day in range(1, 32)))
    rows = "".join(f"{at},{30 + at % 41},{int(at % 3 == 0)}\n" for at in range(60))
    Path("patients.csv").write_text(f"patient,age,died\n{rows}")
    Path("plan.toml").write_text(PLAN)
    Path("client.py").write_text(CLIENT)


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    return consortium.on_paper(tmp_path_factory.mktemp("sites"))


@pytest.fixture
def sites(founded, tmp_path):
    return consortium.copied(founded, tmp_path / "sites")


def edit(file, pattern, line):
    text, count = re.subn(f"(?m)^{pattern}.*", line, file.read_text())
    assert count == 1
    file.write_text(text)


def mode_in(file):
    return mode_of(read_founder(file).decisions.privacy)


@pytest.mark.parametrize("task", TASKS)
def test_init_hides_updates_unless_told_and_two_members_must_say_which(task):
    table, keywords = TASKS[task]
    for members, privacy in itertools.product((2, 3), (None, "secure-sum", "open")):
        FILE.unlink(missing_ok=True)
        if (members, privacy) == (2, None):
            with pytest.raises(lf.ConfigurationError, match=f"{OF_TWO}, add --privacy secure-sum"):
                lf.init(table, members=members, **keywords)
            assert not FILE.exists()
        else:
            lf.init(table, members=members, privacy=privacy, **keywords)
            assert mode_in(FILE) == (privacy or "secure-sum")


def test_an_epsilon_states_the_mode_of_two_members():
    lf.init("patients.csv", task="risk", target="died", members=2, epsilon=4)
    assert read_founder(FILE).decisions.privacy.epsilon is not None


@pytest.mark.parametrize("task", TASKS)
def test_a_file_that_is_edited_down_to_two_members_must_accept_that(task):
    table, keywords = TASKS[task]
    lf.init(table, **keywords)
    edit(FILE, "members = ", "members = 2")
    ended = called("up")
    assert (ended.code, f'{OF_TWO}, set privacy = "secure-sum"' in ended.err) == (2, True)
    edit(FILE, "privacy = ", 'privacy = "secure-sum"')
    assert mode_in(FILE) == "secure-sum"


@pytest.mark.parametrize(
    ("task", "mode"), [("forecast", "open"), ("risk", "open"), ("statistics", "secure-sum")]
)
def test_a_stored_file_without_the_key_keeps_its_mode(task, mode):
    table, keywords = TASKS[task]
    lf.init(table, members=2, privacy=mode, **keywords)
    edit(FILE, "privacy = ", "")
    assert mode_in(FILE) == mode


@pytest.mark.parametrize("line", ["--client client.py:Client", "days.csv --client transformer"])
def test_a_network_is_refused_in_one_line_until_its_mode_is_stated(sites, line):
    study = "study", "propose", "net", "--purpose", "Try", "--dir", str(sites.home("north"))
    for command in (("init",), study):
        ended = called(*command, *line.split())
        (said,) = ended.err.splitlines()
        assert ended.code == 2
        assert re.search("every member reads each update.*; to accept that, add --privacy open$", said)


@pytest.mark.integration  # the client is tried in a process
def test_neither_a_successor_nor_a_file_opens_a_networks_updates_unasked(sites):
    north = lf.consortium(sites.home("north"))
    north.draft("net", client="client.py:Client", privacy="open", write="net.toml")
    north.propose("net", file="net.toml", purpose="Try")
    with pytest.raises(lf.ConfigurationError, match="add --privacy open"):
        north.draft("next", predecessor="net")
    edit(Path("net.toml"), "privacy = ", "")
    with pytest.raises(lf.ConfigurationError, match='set privacy = "open"'):
        north.draft("next", file="net.toml")


@pytest.mark.parametrize("pair", [{"least": 2}, {"invite": "south"}])
def test_a_study_that_two_members_can_start_must_state_its_mode(sites, pair):
    north, (table, keywords) = lf.consortium(sites.home("north")), TASKS["statistics"]
    with pytest.raises(lf.ConfigurationError, match=OF_TWO):
        north.propose("ages", table, purpose="Describe", **keywords, **pair)
    north.draft("ages", table, write="ages.toml", **keywords)
    with pytest.raises(lf.ConfigurationError, match=OF_TWO):
        north.propose("ages", file="ages.toml", purpose="Describe", **pair)
    edit(Path("ages.toml"), "privacy = ", "")
    with pytest.raises(lf.ConfigurationError, match=OF_TWO):
        north.propose("ages", file="ages.toml", purpose="Describe", **pair)
    north.propose("ages", table, purpose="Describe", privacy="secure-sum", **keywords, **pair)
    with pytest.raises(lf.ConfigurationError, match=OF_TWO):
        north.draft("again", predecessor="ages", **pair)


def test_the_successor_of_an_open_forecast_is_hidden_and_partners_read_its_price(sites):
    north = lf.consortium(sites.home("north"))
    north.propose("first", "days.csv", privacy="open", purpose="Plan")
    north.propose("second", predecessor="first", purpose="Plan")
    sites.share()
    for study, is_hidden in (("first", False), ("second", True)):
        answers = disclosure_of(sites.record("south", study)).brief()
        assert (UNCHECKED in answers["What is at risk"]) == is_hidden
        assert (UNCHECKED in " ".join(sites.done("south", "study", "show", study).split())) == is_hidden
