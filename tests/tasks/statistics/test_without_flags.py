"""A plan without flags: no key changes a result, and no site's own number is public."""

from dataclasses import replace

import numpy as np
import pytest
from support.statistics.shown_studies import ANALYSES, COLUMNS, trial

from benchmarks.statistics.statistics_runs import configuration_of
from ledgerfed.errors import InvalidValueError, NewerVersionError
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol import configuration
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.totals import progress_of
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.settings import StatisticsSettings
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

PLAN = make_plan(ANALYSES, COLUMNS)
CONFIG = configuration_of(PLAN, [256] * 5)


class Steering(SiteAnswers):
    """Adds a false gradient to each step of a fit."""

    def answer(self, ask, progress=None, /):
        sums = super().answer(ask, progress)
        return [np.add(sums[0], 9), *sums[1:]] if ask.step in ("gradient", "matrix") else sums


def models_of(key, last=SiteAnswers):
    sites = [rows_of(own, PLAN, place="rows") for _, own in trial().groupby("site")]
    kinds = [SiteAnswers] * 4 + [last]
    run = SumRun(
        CONFIG, [AnsweringTask(kind(PLAN, own, key)) for kind, own in zip(kinds, sites, strict=True)]
    )
    run.play()
    while progress_of(run.models[-1]).asks:
        run.play()
    return run.models[1:]


@pytest.mark.threat("T6")
def test_other_keys_give_the_same_tables_and_another_hash_so_that_nobody_can_try_counts_against_it():
    ours, theirs = models_of(b"a" * 32), models_of(b"b" * 32)
    assert progress_of(ours[-1]).tables == progress_of(theirs[-1]).tables
    assert not {one.hash() for one in ours} & {one.hash() for one in theirs}


@pytest.mark.threat("T6")
def test_no_member_declares_a_number_of_its_own_however_a_fit_is_steered():
    progress = progress_of(models_of(b"a" * 32, Steering)[-1])
    assert {votes for answered in progress.sums for votes in answered.declared} == {()}
    fits = [table for table in progress.tables if "params" in table]
    assert len(fits) == 3
    assert not any("pulls" in table for table in fits)


def test_an_earlier_release_is_told_to_upgrade_and_rules_7_have_no_such_plan(monkeypatch):
    with pytest.raises(InvalidValueError, match=r"a plan with round_to, .* names rules 8"):
        replace(CONFIG, rules=7, basis=make_plan(ANALYSES, COLUMNS, rules=None).to_bytes())
    with pytest.raises(InvalidValueError, match=f"a plan of rules {RULES.version} names them too"):
        replace(CONFIG, rules=8)
    settings = StatisticsSettings(name="study", members=4, plan=PLAN)
    assert (settings.document()["rules"], StatisticsSettings.unknown_keys(settings.document())) == (
        RULES.version,
        [],
    )
    assert StatisticsSettings.from_document(settings.document()) == settings
    assert StatisticsSettings.unknown_keys(settings.document() | {"rules": RULES.version + 1}) == ["rules"]
    monkeypatch.setattr(configuration, "RULES", replace(RULES, version=8))
    with pytest.raises(NewerVersionError, match="upgrade ledgerfed"):
        FederationConfig.from_bytes(CONFIG.to_bytes())
