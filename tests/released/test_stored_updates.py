"""For each scheme and privacy mode, a node's server and an auditor write the same table of updates."""

import httpx
import pytest
from released.agreement import run
from released.clinics import TODAY
from released.plans import FOUNDER, NAMES
from released.stored_clinics import LATER_TASKS, TASKS, unpack
from support.harness.waiting import PATIENCE, until

from ledgerfed.membership.federation_file import FOUNDED, read_federation_file


@pytest.mark.slow
@pytest.mark.parametrize(
    "task", ["forecast", "risk", "network", "statistics", "statistics-sums", "risk-descent"]
)
def test_the_index_and_the_bundle_give_the_same_file(tmp_path, task):
    unpack(tmp_path, (TASKS | LATER_TASKS)[task])
    founded, file = read_federation_file(tmp_path / FOUNDER / FOUNDED), tmp_path / "updates.csv"
    run(
        "audit",
        "verify",
        tmp_path / "bundle.zip",
        "--updates",
        "--report",
        file,
        "--names",
        ",".join(founded.names),
    )
    assert file.read_text("utf-8").count(",admitted,") > len(NAMES)
    server = TODAY.start("serve", "--dir", tmp_path / FOUNDER, "--port", "0", "--finality", "0")
    try:
        url = server.expect(lambda line: "url" in line)["url"]
        with httpx.Client(base_url=url, timeout=PATIENCE, trust_env=False) as client:
            until(lambda: client.get("/readyz").is_success)
            served = client.get(f"/v1/federations/{founded.config.name}/audit/updates.csv")
    finally:
        server.end()
    assert served.content == file.read_bytes()
