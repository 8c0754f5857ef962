"""`ledgerfed site check` and a node's mail, against real servers on loopback."""

import json
import socket
import sqlite3
import ssl
from contextlib import ExitStack, closing
from email import message_from_bytes

import pytest
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from support.harness.identity_provider import identity_provider
from support.harness.installed_programs import program
from support.harness.node_processes import called
from support.harness.ports import reserved_port
from support.harness.processes import finished
from support.harness.waiting import PATIENCE
from support.transport.authorities import Authority

from ledgerfed.errors import StoreError
from ledgerfed.node.runtime.studies import mail, smtp
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.toml_text import toml_text
from ledgerfed.store.mail_state import read_state
from ledgerfed.store.site_setup import read_setup
from ledgerfed.transport.certificate import Certificate

pytestmark = pytest.mark.filterwarnings("ignore:Session.login_data")
HOST, PASSWORD = "127.0.0.1", "Grüße-€"
A, B = "a@site.example", "b@site.example"
LOGIN = {"user": "node", "password_env": "MAIL_PASSWORD"}
FINISHED = "The study aspirin has finished"


def write(home, **setup):
    (home / "site.toml").write_text(toml_text({"url": f"http://{HOST}:8080"} | setup))
    return home


def check(home, part, *options, password=PASSWORD):
    """Return the findings of a part, a line each."""
    ended = called("site", "check", "--json", "--dir", str(home), *options, MAIL_PASSWORD=password)
    answer = json.loads(ended.out)
    assert ended.code == (0 if answer["ok"] else 2)
    assert answer["ok"] == all(row["status"] != "failed" for row in answer["checks"])
    assert all(row["remedy"] for row in answer["checks"] if row["status"] in ("failed", "warning"))
    assert password not in str(answer)
    rows = [row for row in answer["checks"] if row["part"] == part]
    return "\n".join("{status} {detail} -> {remedy}".format(**row) for row in rows)


class Relay:
    """An SMTP server with a self-signed certificate."""

    def __init__(self, home, stack):
        self.home, self.stack, self.mails, self.unknown, self.verdict = home, stack, [], set(), "250 OK"
        self.certificate, key = home / "relay.pem", home / "relay.key"
        request = f"req -x509 -newkey ed25519 -nodes -subj /CN=relay -addext subjectAltName=IP:{HOST}"
        finished([program("openssl"), *request.split(), "-out", self.certificate, "-keyout", key])
        self.context = Certificate(str(self.certificate), str(key)).context()

    def start(self, tls="none", **options):
        self.port = reserved_port()
        if tls != "none":
            options["ssl_context" if tls == "implicit" else "tls_context"] = self.context
        server = Controller(
            self, HOST, self.port, authenticator=self.admit, auth_require_tls=False, **options
        )
        server.ready_timeout = PATIENCE
        server.start()
        self.stack.callback(server.stop)

    def declare(self, **settings):
        usual = {"server": f"{HOST}:{self.port}", "sender": "Büro <node@site.example>", "to": f"{A}; {B}"}
        return write(self.home, mail=usual | settings)

    def admit(self, *request):
        return AuthResult(success=request[-1].password == PASSWORD.encode(), handled=False)

    async def handle_RCPT(self, _server, _session, envelope, address, _options):  # noqa: N802
        if address in self.unknown:
            return "550 5.1.1 No such user; sorry"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server, _session, envelope):  # noqa: N802
        self.mails.append((message_from_bytes(envelope.content)["Subject"], envelope.rcpt_tos))
        return self.verdict


@pytest.fixture
def relay(tmp_path):
    with ExitStack() as stack:
        yield Relay(tmp_path, stack)


@pytest.mark.integration
@pytest.mark.parametrize(("tls", "lacking"), [("implicit", "LOGIN"), ("starttls", "PLAIN")])
def test_mail_passes_a_self_signed_relay_with_an_umlaut_in_the_password(relay, tls, lacking):
    relay.start(tls, auth_exclude_mechanism=[lacking])
    assert "as certificate under [mail]" in check(relay.declare(tls=tls, **LOGIN), "mail")
    home = relay.declare(tls=tls, certificate="relay.pem", **LOGIN)
    for wrong in ("wröng", "mistyped"):
        assert "refuses the login (535" in check(home, "mail", password=wrong)
    assert (check(home, "mail")[:2], relay.mails) == ("ok", [])
    check(home, "mail", "--send-mail")
    assert relay.mails == [("A test from ledgerfed", [A, B])]


@pytest.mark.integration
def test_implicit_tls_is_known_by_its_port_or_recommended(relay, monkeypatch):
    relay.start("implicit")
    home = relay.declare(certificate="relay.pem")
    with monkeypatch.context() as patch:
        patch.setattr(smtp, "SMTP_SECONDS", 0.2)
        assert 'add tls = "implicit"' in check(home, "mail")
    monkeypatch.setattr(smtp, "IMPLICIT_TLS_PORT", relay.port)
    assert check(home, "mail").startswith("ok")


@pytest.mark.integration
def test_each_mistake_in_mail_has_its_remedy(relay):
    relay.start()
    for settings, words in (
        (LOGIN, "offers no STARTTLS"),
        ({"tls": "starttls"}, "offers no STARTTLS"),
        ({"tls": "implicit"}, 'try tls = "starttls"'),
        ({"to": f"{A} {B}"}, "with commas"),
        ({"to": " ; "}, "names nobody"),
        ({"certificate": "absent.pem"}, "give a PEM file"),
    ):
        assert words in check(relay.declare(**settings), "mail", "--send-mail")
    assert not relay.mails
    relay.verdict = "554 Spam"
    assert "554 Spam" in check(relay.declare(to=f'"Doe, J." <{A}>;\nJö <{B}>,'), "mail", "--send-mail")
    assert relay.mails[0][1] == [A, B]
    relay.stack.close()
    assert "firewall" in check(relay.home, "mail")


@pytest.fixture
def look(relay, monkeypatch):
    """Let the node look for news once; return its failure."""

    def run(news=((FINISHED, "/"),)):
        monkeypatch.setattr(mail, "_news", lambda *_: news)
        mail.send_news(relay.home, read_setup(relay.home), {}, 0)
        return read_state(relay.home).get("failure")

    relay.start()
    relay.declare()
    run([])
    return run


@pytest.mark.integration
def test_a_refused_recipient_gets_the_mail_later_and_nobody_twice(relay, look):
    relay.unknown = {B}
    for _ in range(2):
        assert f"{B} (550" in look()
    relay.unknown = set()
    assert (look(), look()) == (None, None)
    assert relay.mails == [(FINISHED, [A]), (FINISHED, [B])]


@pytest.mark.integration
def test_a_refusal_outlasts_its_event(relay, look):
    relay.unknown = {B}
    assert look() == look([]) is not None
    relay.unknown = set()
    assert look([]) is None


@pytest.mark.integration
@pytest.mark.parametrize("damage", ["{", "[]", '{"sent": 3}', '{"reached": {"a": [1]}}'])
def test_a_damaged_state_is_told_and_loses_no_mail(relay, look, damage):
    (relay.home / "mail.json").write_text(damage)
    assert "mail.json cannot be read" in check(relay.home, "mail")
    assert (look(), look()) == (None, None)
    assert [subject for subject, _ in relay.mails] == [mail._STATE_LOST, FINISHED]


@pytest.mark.integration
def test_unreadable_studies_are_a_failure(look):
    def unreadable():
        raise StoreError("torn")

    assert look(iter(unreadable, None)) == "the studies cannot be read: torn"


@pytest.mark.parametrize(
    ("host", "days", "start"),
    [
        (HOST, 30, "ok valid"),
        (HOST, 3, "warning valid"),
        (HOST, -1, "failed browsers refuse it: certificate has expired"),
        ("other.example", 30, "failed browsers refuse it: IP address mismatch"),
    ],
)
def test_a_certificate_is_judged_by_name_dates_and_authority(tmp_path, monkeypatch, host, days, start):
    authority = Authority(tmp_path, "hospital")
    certificate, key = map(str, authority.issue(host, days))
    write(tmp_path, url=f"https://{HOST}", certificate=certificate, certificate_key=key)
    said = check(tmp_path, "certificate")
    assert said.startswith(start)
    assert ("does not trust" in said) != start.startswith("failed")
    monkeypatch.setenv(ssl.get_default_verify_paths().openssl_cafile_env, str(authority.file))
    assert "does not trust" not in check(tmp_path, "certificate")


@pytest.mark.integration
def test_behind_a_proxy_its_certificate_is_tested(relay):
    relay.start("implicit")
    home = write(relay.home, url=f"https://{HOST}:{relay.port}/research")
    assert check(home, "certificate").startswith("ok valid")
    relay.stack.close()
    assert "start the proxy" in check(home, "certificate")


@pytest.mark.integration
def test_the_provider_is_tested(tmp_path):
    with identity_provider() as provider:
        client = {"client_id": "ledgerfed", "client_secret_env": "MAIL_PASSWORD", "readers": "staff"}
        write(tmp_path, oidc={"issuer": provider.issuer, **client})
        assert check(tmp_path, "oidc", password="generated").startswith("ok")
        assert check(tmp_path, "oidc", password="mistyped").startswith("failed")


def test_every_data_set_is_tested_whatever_fails(tmp_path):
    assert "--dir" in check(tmp_path, "site.toml")
    assert "got 'mial'" in check(write(tmp_path, mial="a"), "site.toml")
    (tmp_path / "a.csv").write_text("age,sex\n50,f\n60,m\n70,f\n")
    write(tmp_path, data={"gone": {"path": "b.csv"}, "icu": {"folder": "."}, "good": {"path": "a.csv"}})
    assert check(tmp_path, "data.gone").startswith("failed")
    assert "has no outcomes.csv" in check(tmp_path, "data.icu")
    assert check(tmp_path, "data.good").startswith("ok rows: 3, columns: 2")
    (tmp_path / "a.columns.toml").write_text("[statistics")
    assert check(tmp_path, "data.good").startswith("failed")


@pytest.mark.parametrize(
    ("folders", "read", "status"),
    [(["node"], "node", "ok"), (["work"], "work", "warning"), (["node", "work"], "work", "failed")],
)
def test_sqlite_is_found_at_the_node_and_where_it_was_before(tmp_path, monkeypatch, folders, read, status):
    for folder in ("node", "work"):
        (tmp_path / folder).mkdir()
    for folder in folders:
        with closing(sqlite3.connect(tmp_path / folder / "r.db")) as database:
            database.execute(f"CREATE TABLE outcomes AS SELECT 1 AS {folder}")
    monkeypatch.chdir(tmp_path / "work")
    home = write(tmp_path / "node", data={"r": {"url": "sqlite:///r.db"}})
    assert [*SiteData.all(home)["r"].table().columns] == [read]
    assert check(home, "data.r").splitlines()[-1].startswith(status)


def test_a_first_line_of_values_and_a_damaged_codebook_are_found(tmp_path):
    (tmp_path / "a.csv").write_text("61,positive\n62,negative\n63,positive\n")
    write(tmp_path, data={"a": {"path": "a.csv"}})
    assert "add a line of column names" in check(tmp_path, "data.a")
    (tmp_path / "codebooks").mkdir()
    (tmp_path / "codebooks" / "a.json").write_text("{")
    assert check(tmp_path, "data.a").startswith("failed the codebook of 'a' cannot be read")


def test_a_semicolon_in_a_query_begins_no_remedy(tmp_path):
    (tmp_path / "r.db").touch()
    write(tmp_path, data={"r": {"url": "sqlite:///r.db", "query": "SELECT * FROM absent; "}})
    assert "no such table: absent -> correct [data.r]" in check(tmp_path, "data.r")


@pytest.mark.parametrize("url", ["host=127.0.0.1 password=Secret99", "Server=127.0.0.1;Uid=u;Pwd=Secret99"])
def test_a_connection_string_is_not_printed(tmp_path, url):
    write(tmp_path, data={"a": {"url": url, "query": "select 1"}})
    assert "no URL of a database" in check(tmp_path, "data.a", password="Secret99")


@pytest.mark.integration
def test_a_secret_in_place_of_its_variable_is_not_printed(tmp_path):
    with socket.create_server((HOST, 0)) as own:
        issuer = f"http://{HOST}:{own.getsockname()[1]}"
        write(
            tmp_path,
            oidc={
                "issuer": issuer,
                "client_id": "node",
                "client_secret_env": "Ab8Q~Secret99",
                "readers": "staff",
            },
        )
        assert "looks like the secret itself" in check(tmp_path, "oidc", password="Secret99")


@pytest.mark.parametrize(
    ("section", "column", "warnings"),
    [("statistics", "age", 0), ("statistic", "age", 1), ("statistics", "agee", 1)],
)
def test_mistyped_column_settings_are_warned_of(tmp_path, section, column, warnings):
    (tmp_path / "m.csv").write_text("age,dead\n50,0\n60,1\n")
    (tmp_path / "m.columns.toml").write_text(f"[{section}]\n{column} = {{factor = 2}}\n")
    write(tmp_path, data={"a": {"path": "m.csv"}})
    assert check(tmp_path, "data.a").count("warning") == warnings
