"""A configuration of any task can name rules 7, and one that does not keeps its bytes."""

import json
from dataclasses import fields, replace
from pathlib import Path

import pytest
from support.histories.risk_walk import risk_basis

from ledgerfed.errors import InvalidValueError, NewerVersionError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.versions import NEWEST_RULES, RULES, RULES_7, CohortRules, Rules, plan_rules, rules_of
from ledgerfed.tasks.risk.defaults import risk_configuration

VECTORS = Path(__file__).parents[1] / "vectors"


def pinned():
    for name in ("risk_round", "network_round"):
        yield json.loads((VECTORS / f"{name}.json").read_text())["configuration"]
    sums = json.loads((VECTORS / "secure_steps.json").read_text())
    yield from (case["configuration"] for case in sums.values())


@pytest.fixture(params=[*pinned()], ids=lambda _: "")
def text(request):
    return request.param.encode()


def test_an_earlier_configuration_keeps_its_bytes_and_its_rules(text):
    config = FederationConfig.from_bytes(text)
    assert (config.rules, config.to_bytes()) == (None, text)
    assert rules_of(config).version == json.loads(text)["rules"] < 7


def test_any_task_can_name_rules_7(text):
    earlier = FederationConfig.from_bytes(text)
    configs = [earlier]
    if earlier.exchange == "information":
        configs.append(replace(earlier, privacy=None))
    for config in (replace(one, rules=7) for one in configs):
        assert (config.document()["rules"], rules_of(config)) == (7, RULES_7)
        assert FederationConfig.from_bytes(config.to_bytes()) == config


def test_an_epoch_cannot_change_the_rules():
    new = risk_configuration("clinics", risk_basis(), 4)
    assert rules_of(new) == NEWEST_RULES
    for before, after in ((new, replace(new, rules=None)), (replace(new, rules=None), new)):
        with pytest.raises(InvalidValueError, match="an epoch cannot change rules"):
            before.require_successor(after)


@pytest.mark.parametrize("rules", [None, 3, 5, 6, "7", True])
def test_a_risk_federation_names_no_other_rules(rules):
    document = risk_configuration("clinics", risk_basis(), 4).document()
    with pytest.raises(InvalidValueError, match="names rules 4 or 7"):
        FederationConfig.from_document(document | {"rules": rules})


def test_later_rules_ask_for_an_upgrade():
    document = risk_configuration("clinics", risk_basis(), 4).document()
    with pytest.raises(NewerVersionError, match="upgrade ledgerfed"):
        FederationConfig.from_document(document | {"rules": RULES.version + 1})


@pytest.mark.parametrize(
    ("named", "has_flags", "version"), [(None, True, 7), (None, False, 8), (9, False, 9), (10, False, 10)]
)
def test_a_plan_has_the_rules_that_it_names_or_else_those_that_its_flags_imply(named, has_flags, version):
    rules = plan_rules(named, has_flags=has_flags)
    assert (rules.version, rules.opens_all_cells) == (version, not has_flags)


def test_each_field_of_the_rules_is_described():
    described = Rules.__doc__ + CohortRules.__doc__
    assert [field.name for field in fields(Rules) if f" {field.name}: " not in described] == []
