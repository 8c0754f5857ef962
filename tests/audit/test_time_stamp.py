"""An authority that has no part in the federation says when an archive existed: openssl is one here."""

from __future__ import annotations

import shutil
import subprocess
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread

import pytest
from support.harness.installed_programs import program
from support.harness.node_processes import called

from ledgerfed.audit.time_stamp import check_stamp, obtain_stamp, stamp_of
from ledgerfed.errors import ConfigurationError, NotFoundError, VerificationError

pytestmark = pytest.mark.integration
RULES = """
[stamping]
serial = serial
signer_digest = sha256
default_policy = 1.2.3.4
digests = sha256
[certificate]
basicConstraints = critical,CA:FALSE
extendedKeyUsage = critical,timeStamping
[root]
basicConstraints = critical,CA:TRUE
[req]
distinguished_name = name
[name]
"""


class Authority:
    """A time-stamping authority in a directory: a root, an intermediate certificate, and its own.

    With its own, it `sends` the certificates of these names, in this order.
    """

    def __init__(self, home: Path) -> None:
        self.home, self.root, self.sends = home, home / "root.pem", ("middle", "root")
        home.mkdir()
        (home / "rules.cnf").write_text(RULES)
        (home / "serial").write_text("01")
        new = "req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -config rules.cnf"
        self.openssl(
            *f"{new} -x509 -extensions root -subj /CN={home.name} -keyout root.key -out root.pem".split()
        )
        for name, issuer, kind in (("middle", "root", "root"), ("own", "middle", "certificate")):
            long = f"/CN={name}" + "/O=a longer name, which DER sorts last" * (name == "own")
            self.openssl(*f"{new} -keyout {name}.key -out {name}.csr -subj".split(), long)
            issued = f"-CA {issuer}.pem -CAkey {issuer}.key -extfile rules.cnf -extensions {kind}"
            self.openssl(*f"x509 -req -in {name}.csr {issued} -out {name}.pem".split())

    def joined(self, *names: str) -> bytes:
        return b"".join((self.home / f"{name}.pem").read_bytes() for name in names)

    def openssl(self, *arguments: str) -> None:
        subprocess.run([program("openssl"), *arguments], cwd=self.home, check=True, capture_output=True)

    def stamp(self, request: bytes) -> bytes:
        (self.home / "request.tsq").write_bytes(request)
        signs = ("-config", "rules.cnf", "-section", "stamping", "-signer", "own.pem", "-inkey", "own.key")
        (self.home / "chain.pem").write_bytes(self.joined(*self.sends))
        chain = ("-chain", "chain.pem") if self.sends else ()
        self.openssl("ts", "-reply", "-queryfile", "request.tsq", *signs, *chain, "-out", "answer.tsr")
        return (self.home / "answer.tsr").read_bytes()


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("authorities") / "Observatory")


@pytest.fixture
def url(authority: Authority) -> Iterator[str]:
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            asked = self.rfile.read(int(self.headers["Content-Length"]))
            answer = authority.stamp(asked) if self.path == "/stamp" else b"no stamp"
            if self.path == "/earlier":
                answer = (authority.home / "answer.tsr").read_bytes()
            self.send_response(503 if self.path.startswith("/down") else 200)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        def log_message(self, *arguments: object) -> None:
            """Say nothing."""

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_address[1]}"
        server.shutdown()


@pytest.mark.ci
def test_an_archive_comes_with_a_time_stamp_that_is_verified_offline(
    demonstration: tuple[Path, dict], authority: Authority, url: str, tmp_path: Path
) -> None:
    bundle, page = tmp_path / "bundle.zip", tmp_path / "report.html"
    export = ("audit", "export", "--dir", str(demonstration[0]), "-o", str(bundle))
    refused = called(*export, "--time-stamp", url)
    assert (refused.code, stamp_of(bundle).exists()) == (3, False)
    assert "answers no time stamp" in refused.err
    made = called(*export, "--time-stamp", f"{url}/stamp", "--json")
    assert (made.code, made.document["time_stamp"]) == (0, f"{bundle}.tsr"), made.err

    check = ("audit", "verify", str(bundle), "--authority", str(authority.root))
    checked = called(*check, "--report", str(page), "--json")
    assert checked.code == 0, checked.err
    assert checked.document["time_stamp"].endswith("UTC, as CN=Observatory vouches")
    assert checked.document["time_stamp"] in page.read_text("utf-8")
    authority.openssl("ts", "-verify", "-in", f"{bundle}.tsr", "-data", str(bundle), "-CAfile", "root.pem")


@pytest.mark.threat("P3")
def test_a_time_stamp_holds_for_one_archive_and_one_authority(
    bundle: Path, eventful_bundle: Path, authority: Authority, url: str, tmp_path: Path
) -> None:
    first, second = (Path(shutil.copy(source, tmp_path)) for source in (bundle, eventful_bundle))
    with pytest.raises(NotFoundError, match=r"there is no .*\.tsr"):
        check_stamp(first, authority.root)
    obtain_stamp(first, f"{url}/stamp")
    said = check_stamp(first, authority.root)
    time = datetime.fromisoformat(said.removeprefix("this archive existed at ")[:19] + "+00:00")
    assert abs(time - datetime.now(UTC)) < timedelta(hours=1)
    shutil.copy(stamp_of(first), stamp_of(second))
    with pytest.raises(VerificationError, match="does not hold for"):
        check_stamp(second, authority.root)
    with pytest.raises(VerificationError, match="does not hold for"):
        check_stamp(first, Authority(tmp_path / "Pretender").root)
    with pytest.raises(VerificationError, match="has stamped something else"):
        obtain_stamp(first, f"{url}/earlier")


@pytest.mark.parametrize(
    ("sends", "trusted", "holds"),
    [
        (("middle",), ("root",), True),
        (("middle", "root"), ("root",), True),
        (("middle",), ("../Stranger/root", "root", "root"), True),
        ((), ("middle", "root"), True),
        ((), ("own", "middle", "root"), True),
        ((), ("root",), False),
        (("middle",), ("middle",), False),
        (("middle", "root"), ("middle", "../Stranger/root"), False),
    ],
)
def test_a_chain_of_certificates_holds_exactly_where_it_does_for_openssl(
    authority: Authority, url: str, tmp_path: Path, monkeypatch, sends, trusted, holds
) -> None:
    archive, known = tmp_path / "bundle.zip", tmp_path / "known.pem"
    if not (stranger := authority.home.with_name("Stranger")).exists():
        Authority(stranger)
    monkeypatch.setattr(authority, "sends", sends)
    archive.write_bytes(b"an archive")
    known.write_bytes(authority.joined(*trusted))
    stamp = obtain_stamp(archive, f"{url}/stamp")
    assert stamp.read_bytes() == (authority.home / "answer.tsr").read_bytes()
    by_openssl = ("ts", "-verify", "-in", str(stamp), "-data", str(archive), "-CAfile", str(known))
    if holds:
        authority.openssl(*by_openssl)
        assert check_stamp(archive, known).endswith("as CN=Observatory vouches")
    else:
        with pytest.raises(subprocess.CalledProcessError):
            authority.openssl(*by_openssl)
        with pytest.raises(VerificationError, match="does not hold for"):
            check_stamp(archive, known)


def test_broken_stamps_and_certificates_get_one_line(authority: Authority, url: str, tmp_path: Path) -> None:
    (archive := tmp_path / "bundle.zip").write_bytes(b"an archive")
    whole = obtain_stamp(archive, f"{url}/stamp").read_bytes()
    with pytest.raises(VerificationError, match="holds no certificates in PEM"):
        check_stamp(archive, archive)
    for broken in (b"", whole[:300], b"\x30\xff" + whole):
        stamp_of(archive).write_bytes(broken)
        with pytest.raises(VerificationError, match="does not hold for"):
            check_stamp(archive, authority.root)
    with pytest.raises(ConfigurationError, match="503") as refused:
        obtain_stamp(archive, f"{url}/down?key=MADEUP456".replace("//", "//name:MADEUP123@"))
    assert "MADEUP" not in str(refused.value)
    assert "\n" not in str(refused.value)
