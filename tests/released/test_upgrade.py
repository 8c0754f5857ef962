"""`ledgerfed upgrade` moves a federation that four node processes of 80fc69b ran to today's contract."""

import json
import shutil
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest
from released.archives import history_file, unpacked
from released.clinics import TODAY
from support.harness.node_processes import Running, called
from support.harness.ports import reserved_port

from chain_devnet import DevnetServer
from ledgerfed.audit.bundle import open_archive
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.errors import ChainAwayError, ConfigurationError
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.membership.federation_file import read_federation_file
from ledgerfed.node.runtime.storage import moving
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.reputation import NEWCOMER
from ledgerfed.protocol.versions import NEWEST_CONTRACT

pytestmark = pytest.mark.integration
FILE = Path("federation.json")


def key(index):
    return {"LEDGERFED_PRIVATE_KEY": f"{index + 1:064x}"}


@pytest.fixture
def url(tmp_path, monkeypatch):
    """The stored federation's chain; the working directory is its folder, and its nodes get free ports."""
    monkeypatch.chdir(unpacked("80fc69b", "plants", tmp_path))
    document = json.loads(FILE.read_text())
    for member in document["members"]:
        member["url"] = f"http://127.0.0.1:{reserved_port()}"
    FILE.write_text(json.dumps(document))
    with DevnetServer(Path("chain"), block_time=0.2) as chain:
        yield chain.url


def upgraded(url, index=0):
    return called("upgrade", "--rpc", url, "--dir", f"node-{index}", "--json", **key(index))


def contents(*names):
    return [Path(name).read_bytes() for name in names]


@pytest.mark.ci
def test_one_command_moves_members_model_reputations_and_owner(url):
    before, original, stored = (
        read_federation_file(FILE),
        FILE.read_bytes(),
        verify_bundle(Path("bundle.zip")),
    )
    ended = upgraded(url)
    assert ended.code == 0, ended.err
    after = read_federation_file(FILE)
    old, new = (LedgerGateway.connect(url, file.federation.contract) for file in (before, after))
    link = after.config.predecessor
    assert (new.contract, new.members(), new.owner()) == (NEWEST_CONTRACT, old.members(), old.owner())
    assert (link.federation, link.transcript, after.members) == (
        old.federation,
        old.transcript(),
        before.members,
    )
    assert after.config.genesis_model().hash() == stored.rounds[-1].model_hash
    assert [row.trainer.value for row in link.reputations] == [member.reputation for member in stored.members]
    assert contents(f"federation-{old.federation.contract.hex()[:8]}.json") == [original]

    assert called("audit", "export", "--dir", "node-0", "--rpc", url, "-o", "new.zip").code == 0
    checked = called("audit", "verify", "new.zip", "--predecessor", ended.document["bundle"])
    assert (checked.code, "with its members, model and reputations" in checked.out) == (0, True)
    assert "export it again" in called("audit", "verify", "new.zip", "--predecessor", "bundle.zip").out
    assert "--predecessor" in called("audit", "verify", "new.zip").out

    assert upgraded(url).document == {"moved": False, "contract": ended.document["contract"]}
    shutil.rmtree("node-1/blobs")  # it missed documents; the bundle beside the file has them
    Path("node-1/blobs").mkdir()
    shutil.copytree("node-0/blobs", "node-1/blobs", dirs_exist_ok=True, ignore=all_but(before.config.hash()))
    assert upgraded(url, 1).document["contract"] == ended.document["contract"]
    assert read_federation_file(Path("node-1/founded.json")) == after


def all_but(digest):
    return lambda folder, names: [
        name for name in names if Path(folder, name).is_file() and not digest.hex().endswith(name)
    ]


@pytest.mark.ci
@pytest.mark.threat("U1")
def test_a_member_refuses_a_successor_with_other_reputations(url, monkeypatch):
    honest, check = moving.succession, moving.require_link

    def forged(*given):
        due = honest(*given)
        link = due.config.predecessor
        link = replace(link, reputations=(link.reputations[0], NEWCOMER, *link.reputations[2:]))
        return replace(due, config=replace(due.config, predecessor=link))

    monkeypatch.setattr(moving, "succession", forged)
    monkeypatch.setattr(moving, "require_link", lambda *_: None)
    assert upgraded(url).code == 0
    monkeypatch.setattr(moving, "require_link", check)
    node = ("node", "--rpc", url, "--dir", "node-1", "--panel", "plant-1.csv", "--rows", "40,80,1")
    for ended in (upgraded(url, 1), called(*node, **key(1))):
        assert (ended.code, "did not take over the reputations" in ended.err) == (3, True)
    assert read_federation_file(Path("node-1/founded.json")).config.predecessor is None


@pytest.mark.ci
def test_a_move_that_fails_leaves_everything_as_it_was(url, monkeypatch):
    def away(*_, **__):
        raise ChainAwayError("the chain is away")

    before = contents(FILE, "node-0/federation.json")
    monkeypatch.setattr(moving, "deploy", away)
    assert upgraded(url).code == ChainAwayError.exit_code
    assert contents(FILE, "node-0/federation.json") == before
    assert called("audit", "export", "--dir", "node-0", "--rpc", url, "--json").document["rounds"] == 2


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("moves", [True, False])
def test_its_nodes_go_on_with_the_command_that_they_had(url, moves):
    bundle = upgraded(url).document["bundle"] if moves else None
    last, nodes = 1 if moves else 3, []
    try:
        for index in range(4):
            own = ("--dir", f"node-{index}", "--panel", f"plant-{index}.csv", "--rows", "40,80,1")
            command = TODAY.command("node", "--rpc", url, *own, "--rounds", last, "--poll", "0.1")
            nodes.append(Running(*command, **TODAY.environment, **key(index)))
        assert [node.process.wait(600) for node in nodes] == [0] * 4, nodes[0].errors
    finally:
        for node in nodes:
            node.end()
    assert any("ledgerfed upgrade" in str(line) for line in nodes[3].said) is not moves
    assert called("audit", "export", "--dir", "node-3", "--rpc", url, "-o", "after.zip").code == 0
    checked = called("audit", "verify", "after.zip", "--json", *(("--predecessor", bundle) if moves else ()))
    assert checked.code == 0, checked.out
    assert [entry["admitted"] for entry in checked.document["rounds"]] == [[0, 1, 2, 3]] * last


def test_a_federation_that_exchanges_predictions_is_not_moved(tmp_path):
    history = open_archive(history_file("80fc69b", "predictions", tmp_path)).history()
    file = SimpleNamespace(config=FederationConfig.from_bytes(history.config))
    with pytest.raises(ConfigurationError, match="exchanges predictions, which today's nodes do not send"):
        moving.move(None, SimpleNamespace(endpoint=""), [file], None, print)
