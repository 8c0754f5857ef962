"""Plans of messages: their bytes, their limits, and the configurations that may have one."""

from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st

from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.sum_plan import sum_configuration
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.messages import MAX_PART_BYTES, MAX_REFUSAL_BYTES, Content, Message, MessagePlan
from ledgerfed.protocol.task import TaskId
from ledgerfed.protocol.totals import Answered, DeclaredSize
from ledgerfed.protocol.versions import RULES

PLAN = MessagePlan("greetings", ("hello", "goodbye"), epsilon="3", delta="1e-06")
SIZES = (DeclaredSize(4),) * 4


def configuration(stakes=SIZES, hidden=False):
    task = TaskId("greetings", "1")
    return sum_configuration(name="trial", basis=PLAN.to_bytes(), task=task, stakes=stakes, hidden=hidden)


def test_a_message_has_these_bytes():
    assert Content(b"body", (b"part",)).message().to_bytes() == b"\0\0\0\1" + keccak(b"part") + b"body"
    assert Message(refusal="no").to_bytes() == b"\0\2\0\0no"


@seed(1)
@settings(max_examples=100, deadline=None)
@given(st.binary(max_size=3), st.binary(max_size=80))
def test_any_bytes_are_refused_or_are_the_one_spelling_of_a_message(header, rest):
    data = b"\0" + header + rest
    with suppress(InvalidValueError):
        assert Message.from_bytes(data).to_bytes() == data


@pytest.mark.parametrize(
    "data", [b"", b"\0\0\0\1short", b"\0\2\0\0nobody", b"\0\2\0\0\x1b[", b"\0\1\0\0\xe9"]
)
def test_a_short_message_and_a_refusal_with_a_body_or_control_signs_are_refused(data):
    with pytest.raises(InvalidValueError):
        Message.from_bytes(data)


def test_any_reason_can_be_sent_as_a_refusal():
    refusal = Content.refusing("Zoë\n" + "x" * 1000).message().refusal
    assert (refusal[:5], len(refusal)) == ("Zo??x", MAX_REFUSAL_BYTES)


def test_a_part_that_no_node_would_fetch_is_not_sent():
    with pytest.raises(InvalidValueError, match="the length of a message's part"):
        Content(parts=(bytes(MAX_PART_BYTES + 1),)).message()


@pytest.mark.parametrize(
    "changes", [{"steps": ()}, {"delta": None}, {"epsilon": "0"}, {"epsilon": "many"}, {"steps": ("<b>",)}]
)
def test_a_plan_without_steps_or_with_half_a_budget_is_refused(changes):
    with pytest.raises(InvalidValueError):
        replace(PLAN, **changes)


def test_a_plan_of_messages_needs_rules_10_and_can_lose_all_but_its_proposer():
    config = FederationConfig.from_bytes(configuration().to_bytes())
    assert (config.message_plan, config.rules, config.dispensable) == (PLAN, RULES.version, (1, 2, 3))
    with pytest.raises(InvalidValueError, match="names rules 10"):
        replace(config, rules=9)


def test_a_plan_of_messages_is_neither_hidden_nor_started_again():
    with pytest.raises(InvalidValueError, match="secure aggregation cannot hide them"):
        configuration(hidden=True)
    with pytest.raises(InvalidValueError, match="leave out allow_restart"):
        configuration([DeclaredSize(4, allows_restart=True)] * 4)


def test_a_sum_keeps_the_bytes_that_it_had_before_there_were_messages():
    assert Answered((1, -2), ((),)).document() == {"total": [1, -2], "declared": [[]]}
