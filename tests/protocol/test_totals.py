"""The documents of the scheme `sum`: configurations with a roster, fixed plans, and models of totals."""

import json
from contextlib import suppress
from dataclasses import replace

import pytest
from support.histories.audited_federation import make_config
from support.histories.plan_walk import PLAN, STAKES, plan_config

from ledgerfed.consensus.secagg import Terms
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol import totals
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.entry import MAX_HEADER_BYTES, Block, is_within, open_values, read_open_values
from ledgerfed.protocol.model import decode_model, encode_model
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.privacy import MOST_HOLDERS, SecureSum
from ledgerfed.protocol.task import TaskId
from ledgerfed.protocol.totals import Answered, Ask, DeclaredSize, FixedPlan, Progress, Quantity

OPEN = plan_config(hidden=False)


@pytest.mark.parametrize("hidden", [False, True])
def test_a_configuration_with_a_roster_is_read_back(hidden):
    config = plan_config(hidden=hidden, stakes=(*STAKES, DeclaredSize(0)))
    assert FederationConfig.from_bytes(config.to_bytes()) == config
    assert config.document()["roster"][3] == {"size": 64, "allows_restart": True}
    assert (config.summands, config.has_sums, config.plan) == ((0, 1, 2, 3, 4), True, PLAN)
    assert [config.size_of(index) for index in (1, 5, 6)] == [4, 0, 0]


def test_other_configurations_have_no_roster_and_one_spelling():
    config = make_config()
    assert "roster" not in config.document()
    assert (config.has_sums, config.plan, config.summands) == (False, None, ())
    with pytest.raises(InvalidValueError, match="leave out roster"):
        FederationConfig.from_document(config.document() | {"roster": []})
    with pytest.raises(InvalidValueError, match="only the scheme sum has a roster"):
        replace(config, roster=STAKES)
    with pytest.raises(InvalidValueError, match=r"the scheme sum names rules 7$"):
        FederationConfig.from_document(OPEN.document() | {"rules": 6})


@pytest.mark.parametrize(
    ("changes", "why"),
    [
        ({"min_updates": 4}, "whole roster of 5 members"),
        ({"roster": ()}, "the length of the roster"),
        ({"roster": STAKES * 2, "min_updates": 8}, "the length of the roster"),
        ({"task": None}, "names its task"),
        ({"task": TaskId("statistics", "1")}, "an analysis plan as basis"),
        ({"committee": (0,)}, "a committee of 2 to 13"),
        ({"width": 3}, "the width of the scheme sum"),
        ({"basis": canonical_json({"plan": "another"})}, "analysis plan"),
        ({"privacy": SecureSum(noise=Noise("1", "0.00001", 1 << 20))}, "leave out epsilon"),
        ({"basis": FixedPlan(((Quantity("count", 1, 1 << 23),),)).to_bytes()}, "reaches 2.31 in 256 rows"),
    ],
)
def test_a_configuration_that_could_not_be_summed_is_refused(changes, why):
    with pytest.raises(InvalidValueError, match=why):
        replace(OPEN, **changes)


def test_a_hidden_roster_has_more_than_twice_the_faulty_holders():
    stakes = (DeclaredSize(4), DeclaredSize(4), DeclaredSize(0), DeclaredSize(0))
    assert plan_config(hidden=False, stakes=stakes).min_updates == 2
    with pytest.raises(InvalidValueError, match="needs 3 updates"):
        plan_config(hidden=True, stakes=stakes)


def test_an_epoch_may_set_a_size_to_zero_and_append_zeros():
    later = replace(
        OPEN, roster=(DeclaredSize(0), *STAKES[1:], DeclaredSize(0, allows_restart=True)), min_updates=4
    )
    OPEN.require_successor(later)
    with pytest.raises(InvalidValueError, match="cannot shorten the roster"):
        later.require_successor(OPEN)
    with pytest.raises(InvalidValueError, match="size of member 0 from 0 to 64"):
        later.require_successor(replace(OPEN, roster=(*STAKES, later.roster[-1])))


@pytest.mark.parametrize(
    ("sums", "why"),
    [
        ((), "the number of sums"),
        (((),), "integers in a sum"),
        (((Quantity("real", 8193),),), "integers in a sum"),
        (((Quantity("pull", 1025),),), "blocks in a sum"),
        (((Quantity("pull", 1),) * 17,), "pulls in a sum"),
        (((Quantity("count", 1 << 14),),) * 9, "in all sums"),
    ],
)
def test_a_fixed_plan_keeps_the_limits(sums, why):
    with pytest.raises(InvalidValueError, match=why):
        FixedPlan(sums)


@pytest.mark.parametrize("told", [("mean", 1, 1), ("count", 0, 1), ("real", 1, 0), ("flag", 1, 1025)])
def test_a_quantity_has_a_known_kind_a_size_and_a_bound(told):
    with pytest.raises(InvalidValueError):
        Quantity(*told)


def test_the_largest_entry_fits_its_limit():
    blocks = (Block(totals.MAX_NUMBERS // totals.MAX_BLOCKS, 1),) * totals.MAX_BLOCKS
    assert Terms(b"", blocks, MOST_HOLDERS).public_bytes + MAX_HEADER_BYTES <= totals.MAX_ENTRY_BYTES


def test_a_model_holds_its_progress_in_these_bytes():
    ask = Ask(0, "fixed", (Quantity("count", 1),), ("1",))
    progress = Progress((4, 0, 8), (Answered((3, -1), ((2,), (), (1,))),), (ask,), ({"name": "größe"},))
    model = totals.totals_model(b"s" * 32, 2, progress)
    document = (
        '{"asks":[{"analysis":0,"numbers":["1"],"quantities":[{"bound":1,"kind":"count","size":1}],'
        '"step":"fixed"}],"sizes":[4,0,8],"sums":[{"declared":[[2],[],[1]],"total":[3,-1]}],'
        '"tables":[{"name":"größe"}]}'
    )
    assert encode_model(model) == b"LFT1" + b"s" * 32 + b"\2\0\0\0" + document.encode()
    assert totals.progress_of(decode_model(encode_model(model))) == progress
    assert totals.progress_of(OPEN.genesis_model()) == Progress()


@pytest.mark.parametrize(
    "document", [b"", b"{ }", b"[]", b"{}", b'{"asks":[],"sizes":[],"sums":[],"tables":[1]}']
)
def test_a_malformed_model_of_totals_is_refused(document):
    with pytest.raises(InvalidValueError):
        totals.progress_of(decode_model(b"LFT1" + bytes(36) + document))


def variants_of(value):
    """Yield the value with one part of it, at any depth, replaced by something of another type."""
    yield from (None, True, -1, "", [], [[]], {})
    if isinstance(value, dict):
        yield from (value | {key: other} for key in value for other in variants_of(value[key]))
    if isinstance(value, list):
        yield from ([other, *value[1:]] for item in value[:1] for other in variants_of(item))


def test_no_value_of_another_type_gets_past_the_readers_as_another_error():
    ask = Ask(0, "fixed", PLAN.sums[0], ("1",))
    progress = Progress((4,), (Answered((3,), ((2,),)),), (ask,), ({},))
    for record in (progress, OPEN):
        for document in variants_of(json.loads(record.to_bytes())):
            with suppress(InvalidValueError):
                assert type(record).from_document(document).to_bytes() == canonical_json(document)


def test_only_a_model_of_totals_has_a_document():
    other = make_config().genesis_model()
    with pytest.raises(InvalidValueError, match="holds no totals"):
        totals.progress_of(other)
    with pytest.raises(InvalidValueError, match="no other has one"):
        replace(other, document=b"{}")


def test_open_values_are_int32():
    assert open_values([1, -2]) == b"\1\0\0\0\xfe\xff\xff\xff"
    assert read_open_values(open_values([1, -(1 << 31)])) == (1, -(1 << 31))
    with pytest.raises(InvalidValueError, match="int32"):
        open_values([1 << 31])
    with pytest.raises(InvalidValueError, match="got 5 bytes"):
        read_open_values(bytes(5))


def test_each_block_has_its_own_radius():
    blocks = (Block(2, 5), Block(1, 1))
    told = [(3, -4, 1), (3, 5, 0), (0, 0, 2), (0, 0)]
    assert [is_within(blocks, values) for values in told] == [True, False, False, False]
