"""The names of web3.py that `ledger.middleware` and `ledger.providers` rely on, and that are no public API.

Before the bound on web3 is raised, these must hold for the new release.
"""

import inspect
import tomllib
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from web3 import IPCProvider, WebSocketProvider
from web3._utils.threads import Timeout
from web3.providers import ipc


@pytest.mark.parametrize(
    ("owner", "name", "parameters", "is_async"),
    [
        (IPCProvider, "_make_request", ["self", "request"], False),
        (ipc.PersistentSocket, "_open", ["self"], False),
        (WebSocketProvider, "_provider_specific_connect", ["self"], True),
    ],
)
def test_the_private_methods_are_there(owner, name, parameters, is_async):
    method = getattr(owner, name)
    assert [*inspect.signature(method).parameters] == parameters
    assert inspect.iscoroutinefunction(method) == is_async


def test_the_private_attributes_are_there(tmp_path):
    assert isinstance(IPCProvider(tmp_path / "chain.ipc")._socket, ipc.PersistentSocket)
    assert WebSocketProvider("ws://127.0.0.1:1")._ws is None
    assert ipc.Timeout is Timeout


def test_no_release_is_admitted_that_may_lack_them():
    project = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())["project"]
    listed = [
        *project["dependencies"],
        *(x for extra in project["optional-dependencies"].values() for x in extra),
    ]
    admitted = [one.specifier for one in map(Requirement, listed) if one.name == "web3"]
    assert admitted
    assert all("8.0.0" in versions and "8.1.0" not in versions for versions in admitted)
