"""Only a key that somebody has called a service's gets single patients; `status` names older keys that do."""

import hashlib
import json
import re
import shlex
from itertools import product

import pytest
from fastapi.testclient import TestClient
from ledgerfed_api import Settings, create_app
from ledgerfed_api.readers import FILE, holder_of
from support.federations.served_studies import HERE, on_paper
from support.harness.node_processes import called
from support.histories import risk_walk

from ledgerfed.store.privacy import keep_private
from ledgerfed.store.workspace import open_store

PATIENT = "007"


@pytest.mark.parametrize("has_people", [False, True])
def test_only_a_services_or_custodians_key_gets_risks_whichever_account_sends_it(tmp_path, has_people):
    with open_store(tmp_path) as store:
        risk_walk.index(risk_walk.converged_walk(), store)
    keep_private(tmp_path)
    if has_people:
        (tmp_path / "site.toml").write_text('url = "http://localhost"\n')
    app = create_app(Settings(workspace=tmp_path))
    options = ("", "--role reader", "--exact", "--role researcher", "--service", "--role custodian")
    with TestClient(app):
        for number, (words, host) in enumerate(product(options, ("127.0.0.1", "192.0.2.7"))):
            issued = called("key", "reader", f"n{number}", *words.split(), "--json", "--dir", str(tmp_path))
            headers = {"Authorization": f"Bearer {issued.document['key']}"}
            answer = TestClient(app, "http://localhost", client=(host, 1)).get("/v1/risks", headers=headers)
            if words in ("--service", "--role custodian"):
                assert PATIENT in answer.text, words
            else:
                assert (answer.status_code, "key reader NAME --service" in answer.text) == (403, True), words


def test_status_names_older_keys_that_get_patients_until_they_are_revoked(tmp_path):
    home = on_paper(tmp_path).home(HERE)
    prefixes = {"ward app": "", "journal": "released:", "guest": "reader:", "office": "custodian:"}
    stored = {name: f"{kind}{hashlib.sha256(name.encode()).hexdigest()} *" for name, kind in prefixes.items()}
    (home / FILE).write_text(json.dumps(stored))
    assert called("key", "reader", "new", "--service", "--all-studies", "--dir", str(home)).code == 0

    def commands():
        points = called("status", "--json", "--dir", str(home)).document["single_points_of_failure"]
        remedies = [point["remedy"] for point in points if point["kind"] == "earlier-key"]
        return [shlex.split(re.search("`ledgerfed (.*?)`", remedy)[1]) for remedy in remedies]

    revocations = commands()
    assert [words[2] for words in revocations] == ["ward app", "journal"]
    assert "The key of ward app gets your risks" in called("status", "--dir", str(home)).out
    assert holder_of(home, "ward app").scope.is_service
    assert [called(*words).code for words in revocations] == [0, 0]
    assert (commands(), holder_of(home, "ward app")) == ([], None)
    (home / FILE).write_text("[]")
    assert "not known which keys" in called("status", "--dir", str(home)).out
