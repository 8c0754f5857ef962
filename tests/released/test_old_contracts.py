"""A federation on contract 1 or 2 is shown and exported, but no node runs it and nobody signs for it."""

import pytest
from released.agreement import require_same, require_same_forecast, run
from released.archives import unpacked
from released.clinics import FOUNDER
from released.stored_clinics import answers, signed, unpack
from support.harness.node_processes import called

from chain_devnet import DevnetServer
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.errors import ConfigurationError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.store.study_folders import study_folders
from ledgerfed.store.workspace import open_store

pytestmark = pytest.mark.integration
SAID = answers()
WAY_ON = "move it with `ledgerfed upgrade` of ledgerfed 0.5.0 first, or found a new federation"


def require_refused(version, *arguments):
    ended = called(*map(str, arguments))
    (line,) = ended.err.splitlines()
    assert ended.code == ConfigurationError.exit_code
    assert line.endswith(f"has contract version {version}, which this release only reads; {WAY_ON}")


@pytest.mark.parametrize("name", [FOUNDER, "west"], ids=["host", "partner without its host"])
def test_a_node_refuses_contract_2_and_its_directory_still_shows_and_exports(tmp_path, name):
    unpack(tmp_path)
    home, bundle = tmp_path / name, tmp_path / "bundle.zip"
    require_refused(2, "up", "--dir", home, "--file", tmp_path / "federation.toml")

    open_store(home).close()  # west was killed: its rows are in the write-ahead log
    assert signed(home) == SAID[name]["signed"]
    assert WAY_ON.capitalize() in called("status", "--dir", str(home)).out
    require_same_forecast(run("forecast", "--horizon", "3", "--dir", home), SAID[name]["forecast"])
    run("audit", "export", "--dir", home, "-o", bundle)
    report = run("audit", "verify", bundle)
    assert report["passed"]
    require_same(report["rounds"], SAID["verify"]["rounds"])
    assert "key.json" in run("backup", tmp_path / "again.backup", "--no-passphrase", "--dir", home)["files"]


def test_no_command_signs_for_contract_2(tmp_path):
    """An open proposal would even keep 0.5.0 from moving the federation."""
    unpack(tmp_path)
    home = tmp_path / FOUNDER
    require_refused(2, "remove", "west", "--dir", home)
    require_refused(2, "chain", "move", "east", "--dir", home)
    study = (
        "more",
        tmp_path / "north.csv",
        "--task",
        "forecast",
        "--target",
        "visits",
        "--purpose",
        "Plan",
    )
    require_refused(2, "study", "propose", *study, "--dir", home)
    assert not study_folders(home)


def test_a_node_refuses_contract_1_and_its_directory_still_exports(tmp_path):
    plants = unpacked("80fc69b", "plants", tmp_path)
    home, bundle = plants / "node-0", tmp_path / "again.zip"
    require_refused(1, "up", "--dir", home)
    with DevnetServer(plants / "chain") as chain, open_store(home) as store:
        assert run("audit", "export", "--dir", home, "--rpc", chain.url, "-o", bundle)["rounds"] == 2
        with pytest.raises(ConfigurationError, match="has contract version 1, which this release only reads"):
            LedgerGateway.connect(chain.url, require_founded(home).federation.contract, store.outbox)
    assert verify_bundle(bundle).passed
    require_refused(1, "up", "--dir", home)  # now it has a federation file
