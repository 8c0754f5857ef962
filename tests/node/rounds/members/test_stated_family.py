"""A node's update names its model family, unless its site declines; no verdict depends on that."""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import pytest
from support.histories.second_verifier import verify_bundle

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.membership.studies.policy import states_family
from ledgerfed.node.runtime.storage.audit_export import read_history
from ledgerfed.report.page import report_page
from ledgerfed.tasks.forecast import local_data
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.learner import forecast_task
from ledgerfed.tasks.forecast.model.training.local import Reading, fit_local
from ledgerfed.tasks.forecast.model.training.update import honest_update


@pytest.mark.ci
def test_an_audit_shows_stated_declined_mixed_and_false_families(new_world, series, tmp_path, monkeypatch):
    world = new_world()
    world.tasks[1] = forecast_task(
        world.rows(1), family=load_family("arx"), news_rows=0, states_family=partial(states_family, tmp_path)
    )
    world.tables[2] = lambda: Reading((series[2], series[5]))
    fits = local_data.OwnRows.fits

    def with_arx_for_the_sixth(rows):
        arx = load_family("arx")
        return [(own, fit_local(own, arx) if own is series[5] else local) for own, local in fits(rows)]

    monkeypatch.setattr(local_data.OwnRows, "fits", with_arx_for_the_sixth)
    world.updates[3] = lambda context: replace(honest_update(context), family=b"<b>\x1b")
    world.start()

    def audit():
        history = read_history(world.gateway(), world.deployed_in, world.store(0).blobs.get)
        write_bundle(history, tmp_path / "bundle.zip")
        return verify_bundle(tmp_path / "bundle.zip")

    world.run(1)
    assert [model.family for model in audit().models] == ["ar", "arx", "mixed", "other"]

    (tmp_path / "policy.toml").write_text("state_family = false")  # while the node runs
    world.run(2)
    report = audit()
    assert report.passed, report.verdict
    assert world.reasons(1) == world.reasons(2) == ["admitted"] * 4
    assert [model["family"] for model in report.document()["models"]] == ["ar", None, "mixed", "other"]
    assert "has the modalities load; model family, by its own statement: AR" in "\n".join(report.lines())
    page = report_page(report, ["North", "South", "East", "West"])
    assert "own statement, which nobody verifies" in page
    assert "<td>South</td><td>not stated</td><td>load</td>" in page
    assert "<td>West</td><td>another family</td><td>load</td>" in page
