"""Two or three holders are all needed to open anything."""

from dataclasses import replace
from itertools import combinations

import pytest
from support.consensus.dealings import TERMS, honest, moved, parts_of, publics_of, values_of

from ledgerfed.consensus.secagg import choose_roster, is_sum, open_sum, valid_parts, valid_proofs
from ledgerfed.consensus.secagg.scalars import decode, signed
from ledgerfed.errors import InvalidValueError


@pytest.mark.parametrize("holders", [2, 3])
def test_all_holders_open_the_exact_sum_and_a_false_part_is_told(holders):
    terms, members = replace(TERMS, holders=holders), range(holders)
    publics, parts = publics_of(members, terms), parts_of(members, terms)
    assert valid_proofs(terms, publics) == {*members}
    assert valid_parts(terms, publics, parts | {0: moved(parts[0], 1)}) == {*members} - {0}
    total, blinding = open_sum(terms, parts)
    assert total == tuple(map(sum, zip(*map(values_of, members), strict=True)))
    assert is_sum(terms, publics, total, blinding)
    del parts[0]
    with pytest.raises(InvalidValueError, match=f"from {holders} holders' parts, got {holders - 1}"):
        open_sum(terms, parts)


@pytest.mark.threat("H1")
def test_the_shares_of_all_but_one_holder_show_nothing_of_an_update():
    pair, three = replace(TERMS, holders=2), replace(TERMS, holders=3)
    seen = [map(signed, decode(share, pair.size + 1)) for share in honest(1, pair).shares]
    shares = dict(enumerate(honest(1, three).shares))
    seen += [open_sum(TERMS, {seat: shares[seat] for seat in two})[0] for two in combinations(shares, 2)]
    assert all(abs(value) > 1 << 128 for values in seen for value in values)


def test_a_roster_has_only_members_whose_shares_every_holder_has():
    everybody = frozenset({0, 1, 2})
    assert choose_roster(3, {0: everybody, 1: everybody, 2: frozenset({0, 2})}) == (0, 2)
    assert choose_roster(3, {0: everybody, 1: everybody}) == ()
