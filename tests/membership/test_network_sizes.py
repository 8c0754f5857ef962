"""A network's sizes are stated at the founding and agreed; a giant's, and any later one, needs a quorum."""

import json
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.histories.network_walk import genesis_of

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.ledger.keys import demo_key
from ledgerfed.membership.declared_sizes import FixedSize, as_filed, founding_roster, with_sizes
from ledgerfed.membership.epochs import with_new_key, with_newcomer, without_place
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.motions import Amendment, is_up_to_owner
from ledgerfed.membership.network_sizes import (
    giants_shown,
    named_sizes,
    own_size_in_words,
    require_sizes_as_shown,
    sizes_in_force,
    with_named_sizes,
)
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.node.runtime.storage.directory import JOINED, remember, remembered, startup_of
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.network.sizes import founding_sizes
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.tasks.network.defaults import network_config
from ledgerfed.tasks.network.settings import NetworkDecisions
from ledgerfed.transport import Links, Peer

BASIS = genesis_of()[0]
KEYS = [demo_key(3, index).address for index in range(8)]


def peer(index, size=None):
    return Peer(KEYS[index], name=f"site{index}", stake=size and DeclaredSize(size))


def founded(*stated, rules=7):
    peers = [peer(index, size) for index, size in enumerate(stated)]
    config = founding_roster(replace(network_config("labs", BASIS, len(peers), rules=rules), depth=3), peers)
    filed = tuple(as_filed(config, one) for one in peers)
    return FederationFile(Federation(31337, b"\x07" * 20), 3, b"\x01" * 32, config, filed)


@pytest.mark.parametrize(
    ("stated", "agreed"),
    [
        ((100, 100, 200, 100), (100, 100, 200, 100)),
        ((100, 100, 201, 100), (100, 100, 0, 100)),
        ((5_000_000, 4_000_000, 3_000_000), (5_000_000, 4_000_000, 3_000_000)),
        ((10**9, 10**9, 100, 100), (0, 0, 100, 100)),
        ((10**9, None, 100), (0, 0, 100)),
        ((10**9, None, None, None), ()),
        ((1000, 100), (0, 100)),
        ((None,) * 4, ()),
    ],
)
def test_the_founding_agrees_to_every_stated_size_but_a_giants(stated, agreed):
    file = founded(*stated)
    assert file.config.training.sizes == agreed
    assert ("sizes" in file.config.document()["training"]) == bool(agreed)
    assert FederationFile.from_document(file.document()) == file
    assert not any("backdoor" in line for line in sizes_in_force(file))


@settings(max_examples=60, derandomize=True)
@given(st.data())
def test_half_of_the_members_get_no_more_than_twice_the_largest_size_of_the_others(data):
    honest = data.draw(st.lists(st.integers(0, 1000), min_size=1, max_size=6))
    liars = data.draw(st.lists(st.integers(0, 10**9), max_size=len(honest)))
    assert max(founding_sizes(map(DeclaredSize, liars + honest)), default=0) <= 2 * max(honest)


def test_members_see_all_sizes_and_a_giant_is_told_the_vote():
    file = founded(100, 120, None, 5000)
    assert [*sizes_in_force(file)] == ["site0 100; site1 120; site2 none; site3 none (says 5,000)"]
    assert own_size_in_words(file, 3, None).endswith("`ledgerfed config propose --size site3=5000`")
    assert "has the agreed size 100; " in own_size_in_words(file, 0, 150)
    assert own_size_in_words(file, 0, 100) is own_size_in_words(file, 2, None) is None


def test_a_vote_says_the_share_of_the_weight_and_a_giants_risk():
    file = founded(100, 100, 100, 900)
    giant = Amendment(0, with_named_sizes(file, {"site3": 900})).words(file)
    assert (
        "site3 gets the size 900, which is about 75 % of the examples, and up to 40 % of the weight" in giant
    )
    assert "backdoor" in giant
    grown = Amendment(0, with_named_sizes(file, {"site0": 150, "site1": 0})).words(file)
    assert "site0 gets the size 150, which is about 27 % of the weight)" in grown
    assert "site1 loses its agreed size" in grown
    assert "backdoor" not in grown


def test_a_vote_names_who_becomes_a_giant_as_others_shrink_whatever_the_proposers_file_says():
    file = founded(100, 100, 100, 100)
    after = with_named_sizes(file, {"site1": 1, "site2": 1, "site3": 0})
    forged = replace(after, members=(*after.members[:3], replace(peer(3, 10**9), name="other")))
    assert "site0 keeps the size 100, which is about 96 % " in Amendment(0, forged).words(file)
    alone = founded(None, None, None, None)
    assert "perhaps nearly all" in Amendment(0, with_named_sizes(alone, {"site0": 5})).words(alone)


@pytest.mark.parametrize("stated", [(100, 100, 100, 100), (None,) * 4, (100, 100)])
@pytest.mark.parametrize("sizes", [{"site0": 101}, {"site1": 1}])
def test_the_owner_alone_changes_no_size(stated, sizes):
    file = founded(*stated)
    assert not is_up_to_owner(Amendment(0, with_named_sizes(file, sizes)), file, KEYS[0])
    other_bits = replace(file.config, training=replace(file.config.training, bits=16))
    assert is_up_to_owner(Amendment(0, replace(file, configuration=other_bits)), file, KEYS[0])


def test_a_later_member_has_no_size_a_new_key_keeps_one_and_who_leaves_loses_it():
    file = with_newcomer(founded(100, 110, 120, 130), peer(4, 100))
    assert (file.config.training.sizes, file.members[4].stake) == ((100, 110, 120, 130), None)
    file = with_new_key(with_named_sizes(file, {"site4": 90}), 1, peer(5, 10**9))
    assert (file.config.training.size_of(1), file.members[1].stake) == (110, DeclaredSize(110))
    assert without_place(file, 2).config.training.sizes == (100, 110, 0, 130, 90)
    with pytest.raises(NotFoundError, match="no member is called 'site2'"):
        with_named_sizes(without_place(file, 2), {"site2": 5})


@pytest.mark.parametrize("forged", [(10**6, 100, 100, 100), (100, 1, 100, 100), (100, 0, 0, 0)])
def test_a_partner_refuses_a_founding_with_other_sizes_until_it_was_shown_them(forged):
    true = founded(forged[0], 100, 100, 100)
    require_sizes_as_shown(true, KEYS[1], stated=DeclaredSize(100), shown=None)
    file = replace(true, configuration=with_sizes(true.config, forged))
    with pytest.raises(ConfigurationError, match=r"other sizes than were stated.*Nothing was sent"):
        require_sizes_as_shown(file, KEYS[1], stated=DeclaredSize(100), shown=None)
    shown = FixedSize.of(file, "site1").configuration
    require_sizes_as_shown(file, KEYS[1], stated=None, shown=shown)
    assert len([*giants_shown(shown)]) == (forged != (100, 1, 100, 100))


def test_a_partner_refuses_a_founder_that_misquotes_it():
    with pytest.raises(ConfigurationError, match="site1 1,000,000"):
        require_sizes_as_shown(founded(10**6, 10**6, 10**6), KEYS[1], stated=DeclaredSize(100), shown=None)


def test_rules_before_7_take_no_size():
    file = founded(None, None, None, None)
    old = replace(file.config, rules=None, gates=replace(file.config.gates, step_memory=0))
    assert FixedSize.of(replace(file, configuration=old), "site1") is None
    with pytest.raises(InvalidValueError, match="sizes needs rules 7"):
        with_named_sizes(replace(file, configuration=old), {"site0": 5})


@pytest.mark.parametrize(
    "texts",
    [["5"], ["=5"], ["a="], ["a=-1"], ["a=1.5"], ["a=1,000"], ["a=²"], ["a=" + "9" * 5000], ["a=1", "a=2"]],
)
def test_a_malformed_size_gets_one_short_line(texts):
    with pytest.raises(InvalidValueError, match=r"^(--size|the size of 'a')[^\n]{,200}$"):
        named_sizes(texts)


def test_a_name_may_hold_an_equals_sign():
    assert named_sizes(["a=b=7", "c=0"]) == {"a=b": 7, "c": 0}


@pytest.mark.parametrize("size", [None, 300])
def test_a_directory_remembers_the_size_or_that_there_is_none(tmp_path, size):
    startup = startup_of(NetworkDecisions(name="labs", members=4), "", None, Source(""), Links())
    remember(tmp_path, replace(startup, client=OwnClient("c.py:make", size=size)))
    assert json.loads((tmp_path / JOINED).read_text())["client"]["size"] == size
    assert remembered(tmp_path).client.size == size


@pytest.mark.parametrize("size", [0, -1, 1.5, True, "5", 1 << 40])
def test_a_members_own_size_is_a_positive_whole_number(size):
    with pytest.raises(InvalidValueError, match="size is a number of training examples"):
        OwnClient(size=size)
