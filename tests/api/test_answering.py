"""Who may answer a proposal through the page, and how much of a request is read."""

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app

from ledgerfed.errors import NotFoundError

OWN = {"Origin": "http://localhost"}


def _answer(name, does, table, reason):
    if table == "none.csv":
        raise NotFoundError("/data/none.csv does not exist; name your table")
    return [f"{does} {name}"]


@pytest.fixture
def app(served):
    made = create_app(Settings(workspace=served.workspace))
    made.state.answer = _answer
    return made


def test_the_member_is_told_what_was_done_or_why_nothing_was(app):
    with TestClient(app, "http://localhost", headers=OWN, client=("127.0.0.1", 50_000)) as home:
        assert home.post("/studies/one", json={"does": "decline"}).json() == {"lines": ["decline one"]}
        missing = home.post("/studies/one", json={"does": "approve", "table": "none.csv"})
        assert missing.status_code == 422
        assert (
            missing.json()["detail"] == "Nothing was signed: /data/none.csv does not exist; name your table"
        )
        assert home.post("/studies/one", content=iter([b" " * (1 << 16), b"{}"])).status_code == 413


def test_nothing_of_a_strangers_request_is_read(app):
    read = []

    def body():
        read.append(True)
        yield b"{}"

    with TestClient(app, "http://localhost", headers=OWN) as stranger:
        assert stranger.post("/studies/one", content=body()).status_code == 404
    assert not read


@pytest.mark.parametrize(("path", "allowed"), [("/studies/one", "GET, POST"), ("/v1/studies/one", "GET")])
def test_another_method_is_told_the_allowed_ones(served, path, allowed):
    assert served.client.put(path).headers["Allow"] == allowed
