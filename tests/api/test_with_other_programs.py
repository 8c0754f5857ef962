"""Programs that others have written use the API by its description alone. `make test-all` installs them."""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.forecast.forecasting_member import write_federation
from support.harness.api_server import online

pytestmark = pytest.mark.slow
INSTALLED = Path(sys.prefix) / "api-clients" / "bin"
ASKS_WHO_WAS_REFUSED = """
import sys
from generated import Client
from generated.api.federations import list_federations
from generated.api.nodes import get_node
from generated.api.rounds import get_round_model, list_updates
from generated.models import ListUpdatesVerdictType1Item as Verdict

client = Client(base_url=sys.argv[1])
federation = list_federations.sync(client=client).items[0].id
for update in list_updates.sync(federation, "latest", client=client, verdict="rejected").items:
    print(get_node.sync(federation, str(update.node), client=client).node.name, update.reason)
both = [Verdict.REJECTED, Verdict.MISSING]
print(len(list_updates.sync(federation, "latest", client=client, verdict=both).items))
model = get_round_model.sync(federation, "latest", client=client).model
print([known.column for known in model.coefficients])
"""


@pytest.fixture
def url(serve) -> Iterator[str]:
    served = serve()
    workspace = served.workspace
    write_federation(workspace, served.chain, ["North", "West", "East", "South"])
    with online(workspace) as found:
        yield found


def _said(directory: Path, *command: str) -> str:
    ended = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout[-5000:] + ended.stderr[-2000:]
    return ended.stdout


def test_a_fuzzer_finds_no_answer_that_differs_from_the_description(url: str, tmp_path: Path) -> None:
    options = ["--checks", "all", "--max-examples", "20", "--seed", "1", "--exclude-path-regex", "/events$"]
    # No JSON schema has the grammar of pandas' periods, so the fuzzer cannot know which totals are valid.
    (tmp_path / "schemathesis.toml").write_text('[parameters]\n"query.total" = "W"\n')
    said = _said(tmp_path, str(INSTALLED / "st"), "run", f"{url}/openapi.json", *options)
    selected, described = map(int, re.search(r"Selected: (\d+)/(\d+)", said).groups())
    assert selected == described - 1 > 50  # all but the stream of events


def test_a_generated_client_learns_who_was_refused_and_the_newest_model(url: str, tmp_path: Path) -> None:
    make = ["generate", "--url", f"{url}/openapi.json", "--meta", "none", "--output-path", "generated"]
    _said(tmp_path, str(INSTALLED / "openapi-python-client"), *make)
    (tmp_path / "ask.py").write_text(ASKS_WHO_WAS_REFUSED)
    assert _said(tmp_path, str(INSTALLED / "python"), "ask.py", url).splitlines() == [
        "West V8:low-score",
        "2",
        "['visits@1', 'visits@7']",
    ]
