"""What a site's people may do over REST, in a consortium whose nodes do not run."""

import re
import shutil
import time

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app, rate_limit, readers
from ledgerfed_api.readers import Role
from ledgerfed_api.site import sign_ins
from support.federations.served_studies import HERE, MARKUP, PLAN, on_paper, propose_table_one
from support.harness.node_processes import called

import ledgerfed as lf
from ledgerfed.errors import ConfigurationError
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.studies import mail
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.store.site_record import entries, note
from ledgerfed.store.site_setup import read_setup

ORIGIN = "https://node.example"
SETUP = f"""url = "{ORIGIN}/research"
mail = {{server = "127.0.0.1:25", sender = "node@node.example", to = "office@node.example"}}
[data.trial]
path = "../trial.csv"
[data.coded]
path = "../coded.csv"
"""
MAPPING = [
    {"table": "statistics", "name": "age", "column": "MONTHS", "factor": 1 / 12, "missing": [-9]},
    {"table": "statistics", "name": "arm", "column": "GROUP", "codes": {"1": "control", "2": "treated"}},
]
DRAFT = {"name": "again", "purpose": MARKUP, "data": "trial", "task": "statistics", "plan": PLAN}


@pytest.fixture(scope="module")
def founded(tmp_path_factory):
    sites = on_paper(tmp_path_factory.mktemp("sites"))
    propose_table_one(sites)
    rows = ["MONTHS,GROUP", *(f"{480 + k},{1 + k % 2}" for k in range(40)), "-9,1", ",2"]
    (sites.root / "coded.csv").write_text("\n".join(rows))
    return sites


@pytest.fixture
def home(founded, tmp_path):
    for name in ("trial.csv", "coded.csv"):
        shutil.copy(founded.root / name, tmp_path)
    copied = shutil.copytree(founded.home(HERE), tmp_path / "node")
    (copied / "site.toml").write_text(SETUP)
    return copied


@pytest.fixture
def app(home):
    made = create_app(Settings(workspace=home))
    made.state.answer = lambda *_: ["signed"]  # as the page of a running node has
    with TestClient(made):
        yield made


def person(app, role, name=None):
    """Return the browser of somebody who has signed in with a key of this role."""
    client = TestClient(app, f"{ORIGIN}/research", headers={"Origin": ORIGIN}, follow_redirects=False)
    if role is not None:
        scope = readers.KeyHolder.of_site("", role, "").scope
        key = readers.admit(app.state.desk.settings.workspace, name or role, scope, role)
        assert client.post("/sign-in", json={"secret": key}).is_success
    return client


def approval(founded, **more):
    return {"proposal": to_hex(founded.record(HERE, "table1").proposal.hash()), "data": "trial", **more}


def signed(home):
    return len([*(home / "studies").rglob("answer*.json")])


def test_a_custodian_maps_a_data_set_sees_its_counts_and_signs_once(app, home, founded):
    custodian, before = person(app, Role.CUSTODIAN), signed(home)
    wrong = [{**MAPPING[0], "factor": 1}, {**MAPPING[1], "codes": {"1": "control"}}]
    checked = custodian.post("/v1/studies/table1/check", json={"data": "coded", "mapping": wrong}).json()
    assert not checked["fits"]
    assert [(one["rows"], one["missing"], one["outside"]) for one in checked["columns"]] == [
        (42, 2, 40),
        (42, 0, 21),
    ]
    body = approval(founded, data="coded", mapping=MAPPING, ethics="EC 7")
    first, second = (custodian.post("/v1/studies/table1/approval", json=body).json() for _ in range(2))
    assert (first["repeated"], second["repeated"], signed(home)) == (False, True, before + 1)
    (entry,) = custodian.get("/v1/record").json()["items"]
    assert [entry[key] for key in ("person", "action", "data", "ethics")] == [
        "custodian",
        "approve",
        "coded",
        "EC 7",
    ]
    assert "MONTHS" in entry["mapping"]
    assert custodian.post("/v1/studies/table1/check", json={"data": "coded"}).json()[
        "fits"
    ]  # it is remembered


@pytest.mark.parametrize("data", ["../trial.csv", "/etc/passwd", "sqlite:///registry.db", ""])
def test_a_request_names_no_path(app, home, founded, data):
    custodian, before = person(app, Role.CUSTODIAN), signed(home)
    for route, body in {"studies/table1/approval": approval(founded), "drafts": DRAFT}.items():
        answer = custodian.post(f"/v1/{route}", json=body | {"data": data})
        assert (answer.status_code, answer.json()["errors"][0]["pointer"]) == (422, "body/data")
    assert signed(home) == before


def test_another_proposal_another_sites_page_and_a_server_without_a_node_sign_nothing(app, home, founded):
    custodian, before, route = person(app, Role.CUSTODIAN), signed(home), "/v1/studies/table1/approval"
    assert custodian.post(route, json=approval(founded, proposal="0x00")).status_code == 409
    assert custodian.post(route, json=approval(founded), headers={"Origin": "https://other.example"}).is_error
    app.state.answer = None
    assert custodian.post(route, json=approval(founded)).status_code == 409
    assert signed(home) == before


def test_a_draft_is_signed_as_it_was_read(app, home):
    researcher, custodian = person(app, Role.RESEARCHER), person(app, Role.CUSTODIAN)
    read = researcher.post("/v1/drafts", json=DRAFT).json()
    assert read["page"] == "/research/drafts/again"
    assert "<script>" not in custodian.get("/drafts/again").text
    changed = researcher.post("/v1/drafts", json=DRAFT | {"least": 3}).json()
    assert custodian.post("/v1/studies", json={"draft": "again", "digest": read["digest"]}).status_code == 409
    other = person(app, Role.RESEARCHER, "other")
    assert (
        other.delete("/v1/drafts/again").status_code,
        other.post("/v1/drafts", json=DRAFT).status_code,
    ) == (403, 422)
    consent = {"draft": "again", "digest": changed["digest"]}
    assert [custodian.post("/v1/studies", json=consent).json()["repeated"] for _ in range(2)] == [False, True]
    assert lf.consortium(home).studies["again"].status.least == 3
    assert researcher.get("/v1/drafts").json()["items"] == []


@pytest.mark.parametrize(
    ("changes", "field"),
    [
        ({"name": "../x"}, "name"),
        ({"name": "table1"}, "name"),
        ({"plan": "[columns"}, "plan"),
        ({"invite": ["nobody"]}, "invite"),
        ({"settings": {"min_cell": "few"}}, "settings/min_cell"),
        ({"settings": {"client": "os:system"}}, "settings/client"),
        ({"task": "network"}, "task"),
        ({"task": "risk"}, "plan"),
        ({"predecessor": "none"}, "predecessor"),
    ],
)
def test_a_refused_draft_names_its_field(app, changes, field):
    answer = person(app, Role.RESEARCHER).post("/v1/drafts", json=DRAFT | changes)
    assert (answer.status_code, answer.json()["errors"][0]["pointer"]) == (422, f"body/{field}")


def test_the_record_comes_a_page_at_a_time_with_the_newest_first(app, home):
    for number in range(3):
        note(home, "decline", f"study-{number}")
    custodian = person(app, Role.CUSTODIAN)
    first = custodian.get("/v1/record?limit=2").json()
    note(home, "decline", "later")
    second = custodian.get("/v1/record", params={"limit": 2, "cursor": first["next_cursor"]}).json()
    assert [one["study"] for one in first["items"] + second["items"]] == ["study-2", "study-1", "study-0"]
    assert second["next"] is None
    earlier = re.search(r'href="(\?cursor=[^"]+)"', custodian.get("/record?limit=3").text)[1]
    assert re.findall(r"study-\d", custodian.get(f"/record{earlier}").text) == ["study-0"]


def test_a_researcher_gets_columns_and_no_value(app, home):
    coded = SiteData.all(home)["coded"]
    coded.confirm(coded.suggest_codebook().entries)
    answer = person(app, Role.RESEARCHER).get("/v1/datasets/coded").json()
    assert answer["tables"] == {"outcomes": {"MONTHS": "number", "GROUP": "text"}}


def test_requests_have_a_size_and_a_rate(app, monkeypatch):
    researcher = person(app, Role.RESEARCHER)
    assert (
        researcher.post("/v1/drafts", json=DRAFT | {"plan": "#" * rate_limit.MOST_BYTES}).status_code == 413
    )
    monkeypatch.setattr(rate_limit, "MOST_REQUESTS", 2)
    assert [researcher.post("/v1/drafts", json={}).status_code for _ in range(2)] == [422, 429]


def test_a_session_ends_with_its_key_and_with_time(app, home, monkeypatch):
    first, second = (person(app, Role.READER, name) for name in ("first", "second"))
    readers.dismiss(home, "first")
    assert [one.get("/v1/studies").status_code for one in (first, second)] == [401, 200]
    later = time.time() + sign_ins.SESSION_SECONDS
    monkeypatch.setattr(time, "time", lambda: later)
    assert second.get("/v1/studies").status_code == 401


def test_a_strangers_browser_is_sent_to_sign_in_and_never_to_another_site(app):
    stranger = person(app, None)
    sent = stranger.get("/record", headers={"Accept": "text/html"}).headers["location"]
    assert sent == "/research/sign-in?next=%2Fresearch%2Frecord"
    assert 'data-next="/research/"' in stranger.get("/sign-in?next=//other.example").text
    at_home = TestClient(app, "http://localhost", client=("127.0.0.1", 1))
    assert at_home.get("/v1/studies").status_code == 401


def test_without_a_setup_there_is_no_such_route_and_no_record(home):
    (home / "site.toml").unlink()
    key = readers.admit(home, "office", readers.EVERYTHING, Role.CUSTODIAN)
    with TestClient(
        create_app(Settings(workspace=home)), headers={"Authorization": f"Bearer {key}"}
    ) as client:
        assert client.get("/v1/datasets").status_code == 404
    lf.consortium(home).studies["table1"].decline()
    assert entries(home) == []


def test_commands_take_the_names_and_are_in_the_record(home):
    done = called("study", "approve", "table1", "trial", "--ethics", "EC 8", "--yes", "--dir", str(home))
    assert done.code == 0, done.err
    (entry,) = entries(home)
    assert (entry["data"], entry["ethics"], entry["person"][:11]) == ("trial", "EC 8", "the account")


def test_mail_goes_out_once_and_what_fails_is_a_concern_until_it_is_sent(home, monkeypatch):
    sent, setup, now = [], read_setup(home), time.time()

    def refused(*_):
        raise ConfigurationError("gone")

    monkeypatch.setattr(mail, "send_mail", refused)
    assert not mail.send_news(home, setup, {}, now)
    assert "mail-fails" in [one.kind for one in concerns_in(home)]
    monkeypatch.setattr(mail, "send_mail", lambda _, subject, path, __: sent.append((subject, path)))
    for later in (0, 0, 13 * 86_400):
        assert mail.send_news(home, setup, {}, now + later)
    assert [subject[17:] for subject, _ in sent] == ["waits for your answer", "needs your answer soon"]
    assert "mail-fails" not in [one.kind for one in concerns_in(home)]


@pytest.mark.parametrize(("gap", "mails"), [(30, 1), (mail.HELD_SECONDS, 2)])
def test_an_event_that_returns_at_once_is_not_mailed_again(home, monkeypatch, gap, mails):
    sent, waiting, held = [], {}, [("The study table1 is held up", "/studies/table1")]
    monkeypatch.setattr(mail, "send_mail", lambda _, subject, *__: sent.append(subject))
    for now, news in ((0, held), (5, []), (5 + gap, []), (10 + gap, held)):
        monkeypatch.setattr(mail, "_news", lambda *_, news=news: news)
        mail.send_news(home, read_setup(home), waiting, now)
    assert len(sent) == mails


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ('url = "http://node.example"', "begins with https://"),
        ('url = "https://a.example"\nlisten = "0.0.0.0:8443"', "give a certificate"),
        ('url = "https://a.example"\nlisten = 8443', "a text in quotes"),
        ('url = "https://a.example"\n[data.a]\npath = "a"\nfolder = "b"', "one of path, folder"),
        ('url = "https://a.example"\n[oidc]\nissuer = "https://b.example"', "lacks client_id"),
        ('url = "https://a.example"\nport = "1"', "got 'port'"),
    ],
)
def test_a_malformed_setup_says_what_to_write(tmp_path, text, words):
    (tmp_path / "site.toml").write_text(text)
    with pytest.raises(ConfigurationError, match=words):
        read_setup(tmp_path)
