"""A new forecast federation names the newest rules, and one of an earlier release keeps its own."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ledgerfed.errors import NewerVersionError
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.forecast.settings import Decisions

DAY = 86_400
RELEASED = Decisions(
    name="shops",
    members=4,
    target="y",
    unit="",
    step=DAY,
    columns=(),
    flags=(),
    rows=400,
    horizon=7,
    every=DAY,
    rules=None,
)


def test_partners_of_a_new_federation_derive_the_newest_rules():
    received = Decisions.from_document(RELEASED.settled(None).document())
    config = received.configuration(4, 1.0)
    assert config.rules == RELEASED.in_force(config, 4).rules == RULES.version


@pytest.mark.parametrize(("members", "rules"), [(4, None), (3, 7)])
def test_an_earlier_federation_keeps_its_rules(members, rules):
    config = RELEASED.configuration(members, 1.0)
    assert config.rules == rules
    assert RELEASED.settled(None).in_force(config, members).rules is None


def test_later_rules_ask_for_an_upgrade():
    with pytest.raises(NewerVersionError, match="upgrade ledgerfed"):
        replace(RELEASED, rules=RULES.version + 1)
