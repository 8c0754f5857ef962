"""Whatever is founded or proposed names the newest rules, and a stored proposal keeps its own."""

from __future__ import annotations

import json
from dataclasses import dataclass, replace
from typing import ClassVar

import pytest
from support.federations.founding_settings import DECISIONS as FORECAST
from support.histories.chartered import PROPOSAL
from support.histories.network_walk import genesis_of
from support.histories.risk_walk import risk_basis

from ledgerfed.errors import NewerVersionError
from ledgerfed.membership.secure_settings import SecureSettings
from ledgerfed.membership.studies import genesis
from ledgerfed.membership.studies.genesis import configuration_for, settings_text
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.task import BUILT_IN
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.consortium.task import ConsortiumSettings
from ledgerfed.tasks.interface import FixedPlan, Quantity, SumSettings, VectorSettings
from ledgerfed.tasks.linked.settings import LinkedSettings
from ledgerfed.tasks.risk.settings import RiskDecisions
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.settings import StatisticsSettings


@dataclass(frozen=True, kw_only=True)
class SummingPlugIn(SumSettings):
    CONSTANTS: ClassVar = {"task": "counts"}

    def basis(self):
        return FixedPlan(sums=((Quantity("count", 1, 1),),)).to_bytes()


@dataclass(frozen=True, kw_only=True)
class VectorPlugIn(VectorSettings):
    CONSTANTS: ClassVar = {"task": "means"}


NAMED = {"name": PROPOSAL.name, "members": 4}
SECURE = SecureSettings()
RISK = RiskDecisions(**NAMED, target="died", basis=risk_basis())
TABLE_1 = make_plan([{"kind": "describe", "columns": ["age"]}], {"age": {"range": [0, 120]}})
VALIDATION = make_plan(
    [{"kind": "validate", "outcome": "y", "risk": "risk"}],
    {"y": {"range": [0, 1]}, "risk": {"range": [0, 1]}},
)
SETTINGS = {
    "consortium": ConsortiumSettings(**NAMED),
    "forecast": replace(FORECAST, **NAMED).settled(None),
    "forecast, secure": replace(FORECAST, **NAMED, privacy=SECURE).settled(None),
    "risk": RISK.settled(None),
    "risk, by descent": replace(RISK, privacy=SECURE).settled(None),
    "risk, in one pass": replace(RISK, privacy=SecureSettings(batches=2)).settled(None),
    "risk, with noise": replace(RISK, privacy=SecureSettings(epsilon="8")).settled(None),
    "statistics": StatisticsSettings(**NAMED, plan=TABLE_1),
    "statistics, secure": StatisticsSettings(**NAMED, plan=TABLE_1, privacy=SECURE),
    "validation": StatisticsSettings(**NAMED, plan=VALIDATION, privacy=SECURE),
    "network": VectorSettings(**NAMED).to_found(genesis_of()[0]),
    "transformer": VectorSettings(**NAMED).to_found(genesis_of(builtin="{}")[0]),
    "linked": LinkedSettings(**NAMED),
    "summing plug-in": SummingPlugIn(**NAMED),
    "summing plug-in, secure": SummingPlugIn(**NAMED, privacy=SECURE),
    "vector plug-in": VectorPlugIn(**NAMED).to_found(genesis_of()[0]),
}


@pytest.fixture
def proposed(monkeypatch):
    """Returns the configuration that members derive from a proposal; no plug-in needs to be installed."""

    def derive(settings, text):
        monkeypatch.setattr(genesis, "settings_class", lambda _: type(settings))
        return configuration_for(replace(PROPOSAL, task=settings.task_name(), settings=text), 4)

    return derive


def test_every_built_in_task_is_among_the_cases():
    assert {settings.task_name() for settings in SETTINGS.values()} >= {*BUILT_IN}


@pytest.mark.parametrize("case", SETTINGS)
def test_a_new_federation_or_study_names_the_newest_rules(case, proposed):
    settings = SETTINGS[case]
    assert settings.configuration(4, 1.0).rules == RULES.version
    assert proposed(settings, settings_text(settings)).rules == RULES.version


def test_a_new_plan_names_the_newest_rules():
    assert TABLE_1.rules == VALIDATION.rules == RULES.version


@pytest.mark.parametrize(
    ("case", "rules"),
    [("forecast", None), ("risk", 7), ("network", 7), ("linked", 10), ("summing plug-in", 7)],
)
def test_a_stored_proposal_that_names_no_rules_keeps_those_of_its_hash(case, rules, proposed):
    document = json.loads(settings_text(SETTINGS[case]))
    del document["rules"]
    assert proposed(SETTINGS[case], canonical_json(document).decode()).rules == rules


def test_a_proposal_of_later_rules_asks_for_an_upgrade(proposed):
    later = SETTINGS["linked"].document() | {"rules": RULES.version + 1}
    with pytest.raises(NewerVersionError, match="upgrade ledgerfed"):
        proposed(SETTINGS["linked"], canonical_json(later).decode())
