"""A study that was signed without a record of its categories' values reads no new one, and nobody acts."""

from __future__ import annotations

import json
from dataclasses import replace
from types import SimpleNamespace

import pandas as pd
import pytest
from released.clinics import TODAY, running
from released.plans import NAMES
from released.stored_clinics import WITH_COPIES, unpack
from released.stored_consortium import WAITING, hear
from released.stored_site import SITE

from ledgerfed.data.modalities.reading.source import open_source
from ledgerfed.errors import StoreError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.storage.directory import JOINED
from ledgerfed.sdk.datasets import SiteData
from ledgerfed.sdk.earlier_signatures import record_known_values
from ledgerfed.sdk.own_files import own_files
from ledgerfed.tasks.risk.cohort_files import risk_data

pytestmark = pytest.mark.integration

TYPED = "Doe, Jane"
MARKS_OF_0_4_0 = "[outcomes]\n" + "".join(
    f"{column} = {{listed = true}}\n" for column in ("patient_id", "age", "arm", "days", "dead")
)
"""As in the stored `mappings/coded-a66af5288ea9.toml`. Releases before 0.4.0 marked nothing."""


def signed_study(folder, marks):
    """Return the stored risk study of a site with a codebook, in whose table a name has been typed since."""
    unpack(folder, WITH_COPIES)
    home = folder / SITE
    data = SiteData.all(home)["trial"]
    data.confirm(replace(entry, is_listed=True) for entry in data.suggest_codebook().entries)
    record = StudyBook(home).named(WAITING)
    if marks:
        (mapping := home / "mappings" / "trial-0123456789ab.toml").write_text(marks)
        joined = json.loads((record.folder / JOINED).read_text())
        joined["source"]["mapping"] = str(mapping)
        (record.folder / JOINED).write_text(json.dumps(joined))
    rows = pd.read_csv(table := folder / f"patients-{SITE}.csv")
    rows.assign(arm=rows["arm"].mask(rows.index < 6, TYPED)).to_csv(table, index=False)
    return record, data


def read(record):
    """Return the table as the study reads it."""
    outcomes = risk_data(own_files(record.folder).source, {}).outcomes
    return open_source("outcomes", outcomes, ["patient_id"], "ds").frame


@pytest.mark.parametrize("marks", [MARKS_OF_0_4_0, ""], ids=["0.4.0", "0.3.0"])
def test_the_study_loses_the_new_value_and_nothing_else(tmp_path, marks):
    record, data = signed_study(tmp_path, marks)
    before = read(record)
    assert TYPED in set(before["arm"])

    record_known_values(record)
    pd.testing.assert_frame_equal(read(record), before.assign(arm=before["arm"].mask(before["arm"] == TYPED)))

    # The record is made once: only a new approval lets the study read what is confirmed later.
    data.confirm(data.suggest_codebook().entries)
    record_known_values(record)
    assert TYPED not in set(read(record)["arm"])


def test_a_damaged_codebook_stops_such_a_study_and_none_of_a_later_release(tmp_path):
    earlier, _ = signed_study(tmp_path, MARKS_OF_0_4_0)
    settings = json.dumps(json.loads(earlier.proposal.settings) | {"rules": 12})
    later = SimpleNamespace(folder=earlier.folder, proposal=replace(earlier.proposal, settings=settings))
    (tmp_path / SITE / "codebooks" / "trial.json").write_text("{")
    with pytest.raises(StoreError, match="the codebook of 'trial' cannot be read"):
        record_known_values(earlier)
    files = own_files(later.folder)
    record_known_values(later)
    assert own_files(later.folder) == files


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_node_makes_the_record_before_it_trains(tmp_path):
    folder = tmp_path / "clinics"
    signed_study(folder, MARKS_OF_0_4_0)
    with running(folder) as clinics:
        for name in NAMES:
            clinics.start(name, TODAY)
        clinics.await_started()
        for name in ("east", "west"):
            table = folder / f"patients-{name}.csv"
            TODAY("study", "approve", WAITING, table, "--yes", "--dir", folder / name)
        hear(clinics, SITE, "certified", WAITING)
        said = json.dumps(clinics.nodes[SITE].said)
    assert "'arm': left out 6 values that the codebook lacked" in said
    assert TYPED not in said
