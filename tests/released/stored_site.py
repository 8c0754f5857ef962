"""A site with people, as d8bc4538 set it up: `site.toml`, a coded export, its mapping, keys and a draft."""

from __future__ import annotations

import httpx
import pandas as pd
from released.clinics import ROUND_SECONDS
from released.plans import ANALYSES, CODEBOOK

SITE = "south"
"""The member of the stored consortium that has people."""
SETUP = """\
url = "http://127.0.0.1"

[data.trial]
path = "../patients-{member}.csv"

[data.coded]
path = "../coded-{member}.csv"
description = "The same patients, with the site's own columns"
"""
MAPPING = [
    {"table": "statistics", "name": "age", "column": "HALF_YEARS", "factor": 0.5, "missing": [-9]},
    {"table": "statistics", "name": "arm", "column": "GROUP", "codes": {"1": "control", "2": "treated"}},
]
CODEBOOK_PATH = "/v1/datasets/coded/codebook"
CODEBOOK_ENTRIES = [
    {"column": "patient_id", "name": "patient_id", "kind": "id"},
    {"column": "days", "name": "days", "kind": "number", "unit": "days", "listed": True},
    {
        "column": "dead",
        "name": "dead",
        "kind": "category",
        "codes": {"no": "no", "yes": "yes"},
        "listed": True,
    },
    {"column": "HALF_YEARS", "name": "half_years", "kind": "number", "missing": ["-9"]},
    {
        "column": "GROUP",
        "name": "arm",
        "kind": "category",
        "label": "Trial arm",
        "codes": {"1": "control", "2": "treated"},
        "listed": True,
    },
]
"""From 177d5a9e on, the custodian has confirmed these for the coded export."""
DRAFT = {
    "name": "odds",
    "purpose": "To store a draft.",
    "data": "coded",
    "task": "statistics",
    "plan": f'{CODEBOOK}\n[[analysis]]\nname = "odds"\n{ANALYSES["odds"]}\n',
    "settings": {"min_cell": 6},
    "least": 3,
}
KEY_OPTIONS = {
    "service": ("--all-studies",),
    "reader": ("--role", "reader", "--all-studies"),
    "researcher": ("--role", "researcher"),
    "custodian": ("--role", "custodian"),
}
"""The options of `key reader`, by the name of the key's holder."""
RESOURCES = ("/v1/datasets", "/v1/datasets/coded", "/v1/drafts", "/v1/record")


def write_site(folder, member):
    """Write a member's `site.toml`, and its patients once more in the columns of MAPPING."""
    patients = pd.read_csv(folder / f"patients-{member}.csv")
    patients["HALF_YEARS"] = 2 * patients.pop("age")
    patients["GROUP"] = patients.pop("arm").map({"control": 1, "treated": 2})
    patients.to_csv(folder / f"coded-{member}.csv", index=False)
    (folder / member / "site.toml").write_text(SETUP.format(member=member))


def bearer(key):
    return {"Authorization": f"Bearer {key}"}


def page_client(port, key=None):
    """Return a client of the page that a node on this machine serves; without a key, a stranger's."""
    headers = bearer(key) if key else {}
    return httpx.Client(
        base_url=f"http://127.0.0.1:{port}", headers=headers, timeout=ROUND_SECONDS, trust_env=False
    )


def proposal_hash(client, study):
    return client.get(f"/v1/studies/{study}").raise_for_status().json()["events"][0]["document"]
