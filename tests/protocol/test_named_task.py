"""A configuration names a plug-in task under rules 7; one that names none keeps its bytes."""

from dataclasses import replace

import pytest
from support.histories.audited_federation import make_config
from support.histories.network_walk import NetworkWalk
from support.histories.plug_in_walks import TOY
from support.histories.risk_walk import RiskWalk
from support.histories.second_verifier import second_verifier

from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.task import TaskId

UNNAMED = replace(make_config(), rules=7)
NAMED = replace(UNNAMED, task=TOY)


@pytest.mark.parametrize(
    ("made", "implied"),
    [
        (make_config, "forecast"),
        (lambda: RiskWalk().config, "risk"),
        (lambda: NetworkWalk().config, "network"),
    ],
)
def test_the_key_is_written_only_when_it_is_set(made, implied):
    plain = replace(made(), rules=7)
    assert (plain.task_name, plain.plug_in, "task" in plain.document()) == (implied, None, False)
    named = replace(plain, task=TOY)
    assert (named.task_name, named.plug_in) == ("toy", TOY)
    assert named.document() == plain.document() | {"task": {"name": "toy", "version": "1"}}
    assert FederationConfig.from_bytes(named.to_bytes()) == named


def test_a_named_task_needs_rules_7():
    document = {key: value for key, value in NAMED.document().items() if key != "rules"}
    with pytest.raises(InvalidValueError, match="names its task names rules 7"):
        FederationConfig.from_document(document)
    with pytest.raises(ValueError, match="needs rules 7"):
        second_verifier().plug_in_of(document)


@pytest.mark.parametrize(
    "task",
    [
        None,
        "toy",
        {"name": "toy"},
        {"name": "toy", "version": "1", "url": ""},
        {"name": "toy", "version": 1},
        *({"name": name, "version": "1"} for name in ("", "Toy", "<b>", "toy\n", "t" * 41, "risk")),
        *({"name": "toy", "version": version} for version in ("", "v1", "1 0", "1" * 21)),
    ],
)
def test_both_verifiers_refuse_a_malformed_task(task):
    document, second = NAMED.document() | {"task": task}, second_verifier()
    with pytest.raises(InvalidValueError, match=r"task|version"):
        FederationConfig.from_document(document)
    with pytest.raises(second.BROKEN):
        second.plug_in_of(document)


@pytest.mark.parametrize(
    ("before", "after"),
    [(NAMED, UNNAMED), (UNNAMED, NAMED), (NAMED, replace(NAMED, task=TaskId("toy", "2")))],
)
def test_no_epoch_changes_the_task(before, after):
    with pytest.raises(InvalidValueError, match="an epoch cannot change task"):
        before.require_successor(after)
