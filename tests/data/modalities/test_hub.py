"""Networks are downloaded by name from a hub on this machine, checked, and kept by their revision."""

import hashlib
import os
import sys
from pathlib import Path

import huggingface_hub
import numpy as np
import pytest
from PIL import Image
from support.harness.processes import finished
from support.risk.image_networks import generated_weights, write_network
from support.risk.media_tables import cases, encoded, listed
from support.risk.model_hub import BLOCK_PAGE, kept, model_hub

from ledgerfed.data.modalities.encode import settle
from ledgerfed.data.modalities.hub import download
from ledgerfed.data.modalities.imaging import image_network
from ledgerfed.data.modalities.imaging.network_folders import DEFAULT_NETWORK
from ledgerfed.data.modalities.imaging.network_folders import VARIABLE as NETWORKS_VARIABLE
from ledgerfed.errors import ConfigurationError, InvalidValueError

pytestmark = pytest.mark.integration

NAME = "maker/net"
WEIGHTS = "model.safetensors"
KNOWN_TO_55F9E6C = {"column", "network", "width", "seed", "architecture", "size", "mean", "std"}


@pytest.fixture(scope="module")
def versions(tmp_path_factory) -> list[dict[str, bytes]]:
    """The files of two generated networks."""
    folders = [
        write_network(tmp_path_factory.mktemp("net"), "resnet18", generated_weights("resnet18", seed))
        for seed in (0, 1)
    ]
    return [{file.name: file.read_bytes() for file in folder.iterdir()} for folder in folders]


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Changes to the machine of a member, and returns its folder of networks."""

    def change(member: str) -> Path:
        monkeypatch.setenv(NETWORKS_VARIABLE, str(tmp_path / member))
        return tmp_path / member

    return change


@pytest.fixture
def hub(tmp_path, monkeypatch, versions, machine):
    machine("founder")
    with model_hub(monkeypatch, tmp_path / "hf") as hub:
        hub.publish(NAME, versions[0])
        yield hub


@pytest.fixture
def table(tmp_path):
    Image.fromarray(np.arange(1024).reshape(32, 32).astype(np.uint8)).save(tmp_path / "a.png")
    return listed(tmp_path, ("a", "a.png"))


def found(table, network: str = NAME, **chosen):
    return settle("media", table, {"network": network, **chosen})


def features(table, by) -> list[float]:
    return encoded(table, cases("a"), by).values.ravel().tolist()


def hash_of(files: dict[str, bytes]) -> str:
    return hashlib.sha256(files[WEIGHTS]).hexdigest()


def put(folder: Path, files: dict[str, bytes]) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    for name, data in files.items():
        (folder / name).write_bytes(data)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("is_plain", [False, True])
@pytest.mark.parametrize("network", [NAME, DEFAULT_NETWORK])
def test_a_network_is_downloaded_once_by_its_name(hub, table, versions, machine, network, is_plain) -> None:
    """This mirror has the default network under another commit than the Hub."""
    hub.publish(network, versions[0])
    hub.is_plain = is_plain
    by = found(table, network)
    assert by.weights == hash_of(versions[0])
    hub.asked.clear()
    assert found(table, network) == by
    first = features(table, by)
    assert not hub.asked
    machine("member")
    assert features(table, by) == first


@pytest.mark.parametrize("has_newer", [False, True])
def test_a_later_member_gets_the_founders_weights_after_main_has_moved(
    hub, table, versions, machine, has_newer
) -> None:
    by = found(table)
    assert by.settings["revision"] == hub.refs[NAME, "main"]
    first = features(table, by)
    hub.publish(NAME, versions[1])
    put(machine("member") / NAME, versions[1] if has_newer else {})
    assert features(table, by) == first


def test_the_default_network_has_a_fixed_revision_that_its_settings_leave_out(
    hub, table, versions, machine
) -> None:
    hub.publish(DEFAULT_NETWORK, versions[0], "491b427b45c94c7fb0e78b5474cc919aff584bbf")
    hub.publish(DEFAULT_NETWORK, versions[1])
    by = settle("media", table)
    assert (by.weights, set(by.settings)) == (hash_of(versions[0]), KNOWN_TO_55F9E6C)
    first = features(table, by)
    machine("member")
    assert features(table, by) == first


def test_a_named_revision_is_recorded_as_its_commit(hub, table, versions, machine) -> None:
    commit = hub.publish(NAME, versions[1], branch="refs/pr/1")
    put(machine("founder") / NAME, versions[0])
    by = found(table, revision="refs/pr/1")
    assert (by.settings["revision"], by.weights) == (commit, hash_of(versions[1]))
    assert settle("media", table, by.settings) == by


def test_a_mirror_without_the_founders_commit_may_have_its_weights(hub, table, versions, machine) -> None:
    by = found(table)
    first = features(table, by)
    hub.files.clear()
    hub.publish(NAME, versions[1])
    folder = machine("member")
    with pytest.raises(ConfigurationError, match=f"the federation pinned {by.weights}.*the founder's file"):
        features(table, by)
    assert not kept(folder)
    hub.publish(NAME, versions[0], "1" * 40)
    assert features(table, by) == first


@pytest.mark.parametrize(
    ("chosen", "error", "said"),
    [
        ({"network": "maker/none"}, ConfigurationError, r"config\.json of maker/none.*404.*Check the name"),
        ({"network": "maker/a--b"}, ConfigurationError, "maker/a--b.*Check the name"),
        ({"revision": "v9"}, ConfigurationError, "revision v9.*404"),
        ({"revision": "../other"}, InvalidValueError, "revision '../other' is malformed"),
    ],
)
def test_what_the_hub_lacks_gets_one_line(hub, table, chosen, error, said) -> None:
    with pytest.raises(error, match=rf"^[^\n]*{said}[^\n]*$"):
        found(table, **chosen)


def test_a_folder_has_no_revision(hub, table, versions, tmp_path) -> None:
    put(tmp_path / "own", versions[0])
    with pytest.raises(InvalidValueError, match="is a folder here, which has no revision"):
        found(table, str(tmp_path / "own"), revision="v1")


@pytest.mark.parametrize("is_plain", [False, True])
def test_a_gated_network_needs_the_token(hub, table, versions, monkeypatch, is_plain) -> None:
    hub.token, hub.is_plain = "hf_generated", is_plain
    with pytest.raises(ConfigurationError, match=r"401.*set HF_TOKEN"):
        found(table)
    monkeypatch.setenv("HF_TOKEN", hub.token)
    assert found(table).weights == hash_of(versions[0])


def test_offline_nothing_is_asked_and_the_cache_of_huggingface_hub_is_used(
    hub, table, versions, machine, tmp_path, monkeypatch
) -> None:
    monkeypatch.setenv("HF_HUB_OFFLINE", "1")
    with pytest.raises(ConfigurationError, match="HF_HUB_OFFLINE forbids"):
        found(table)
    commit, cache = hub.refs[NAME, "main"], tmp_path / "hf/hub/models--maker--net"
    put(cache / "snapshots" / commit, versions[0])
    put(cache / "refs", {"main": commit.encode()})
    by = found(table)
    assert (by.settings["revision"], by.weights) == (commit, hash_of(versions[0]))
    assert not hub.asked
    monkeypatch.delenv("HF_HUB_OFFLINE")
    (cache / "snapshots" / commit / "config.json").write_bytes(b"{}")
    machine("member")
    assert found(table) == by
    assert [request.path[-11:] for request in hub.asked if request.command == "GET"] == ["config.json"]


@pytest.mark.parametrize(
    ("is_plain", "instead", "said"),
    [
        (False, BLOCK_PAGE, "the host states"),
        (False, b"{}", "the host states"),
        (True, BLOCK_PAGE, "page of a proxy"),
        (True, b"Blocked", "no JSON"),
        (True, b"{}", "no whole safetensors file"),
    ],
)
def test_what_a_proxy_sends_instead_is_not_kept(hub, table, versions, is_plain, instead, said) -> None:
    hub.is_plain, hub.instead = is_plain, instead
    with pytest.raises(ConfigurationError, match=said):
        found(table)
    hub.is_plain, hub.instead = False, None
    by = found(table)
    assert (by.settings["revision"], by.weights) == (hub.refs[NAME, "main"], hash_of(versions[0]))


def test_what_55f9e6c_downloaded_is_used_without_a_request(hub, table, versions, machine) -> None:
    put(machine("founder") / NAME, versions[1])
    by = found(table)
    assert (by.weights, set(by.settings)) == (hash_of(versions[1]), KNOWN_TO_55F9E6C)
    assert len(features(table, by)) == 128
    assert image_network.weights_hash(NAME) == by.weights
    assert image_network.description(NAME)["architecture"] == "resnet18"
    assert not hub.asked


@pytest.mark.parametrize("name", ["config.json", WEIGHTS])
def test_a_block_page_that_55f9e6c_kept_is_healed(hub, table, versions, machine, name, caplog) -> None:
    put(machine("founder") / NAME, versions[0] | {name: BLOCK_PAGE})
    assert found(table).weights == hash_of(versions[0])
    assert f"{name} was damaged" in caplog.text


@pytest.mark.slow
def test_a_mirror_on_loopback_takes_no_proxy_and_the_programs_client_stays(hub, table, monkeypatch) -> None:
    before = type(huggingface_hub.get_session()._transport)
    with monkeypatch.context() as proxied:
        for variable in ("all_proxy", "http_proxy"):
            proxied.setenv(variable, os.environ["HF_ENDPOINT"].replace("http", "socks5"))
        proxied.setenv("no_proxy", "other.example")
        found(table)
    assert type(huggingface_hub.get_session()._transport) is before


def test_a_download_leaves_the_file_at_its_path(hub, versions, tmp_path) -> None:
    download(NAME, "main", WEIGHTS, tmp_path / "new/file.part", lambda _: None, "Try again")
    assert (tmp_path / "new/file.part").read_bytes() == versions[0][WEIGHTS]


@pytest.mark.slow
def test_huggingface_hub_is_imported_only_for_a_download() -> None:
    program = (
        "import sys, ledgerfed.data.modalities.imaging.images; sys.exit('huggingface_hub' in sys.modules)"
    )
    assert finished([sys.executable, "-c", program]).returncode == 0
