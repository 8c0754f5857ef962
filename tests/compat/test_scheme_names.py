"""The released calls of `consensus.task`, and of the modules that are now a scheme's."""

from importlib import import_module

import pytest
from support.histories.network_walk import NetworkWalk
from support.histories.risk_walk import RiskWalk
from support.histories.sum_walk import of_forecasts, of_risks

pytestmark = pytest.mark.filterwarnings("ignore:.*is deprecated:FutureWarning")


def released(name):
    return import_module(f"ledgerfed.consensus.{name}")


def test_task_of_returns_the_released_rules():
    task = released("task")
    found = [task.task_of(config) for config in (of_forecasts(), RiskWalk().config, NetworkWalk().config)]
    assert found == [task.FORECAST, task.RISK, task.NETWORK]
    assert [(rules.private_scores, rules.leeway) for rules in found] == [
        (True, 0),
        (False, 0),
        (False, 1 << 15),
    ]
    assert task.TaskRules(task.RISK.check_values, task.RISK.copies, task.RISK.decision, False) == task.RISK


def test_the_rules_of_a_sum_are_chosen_as_released():
    for config, rules in (
        (of_forecasts(), released("sum_forecast").FORECAST),
        (of_risks(), released("sum_totals").TOTALS),
    ):
        before = released("sum_rules").Before.of(config, config.genesis_model(), None)
        assert released("sum_tasks").sum_rules(before) is rules


def test_a_federation_without_shards_has_a_shard_limit_of_zero():
    assert released("network_gates").shard_limit(of_forecasts()) == 0
