"""A restored node takes part again where no round is certified without it."""

import pytest
from node.rounds.members.test_terms import next_certified
from support.federations.secure_world import opened_sums, secure

pytestmark = [pytest.mark.integration, pytest.mark.slow]


@pytest.mark.parametrize(("with_chain", "first_round"), [(False, 2), (True, 3)])
def test_three_open_the_first_sum_after_a_restore(new_world, with_chain, first_round):
    world, members = secure(new_world, nodes=3, holders=3, config={"rules": 7})
    world.store(1).journal.mark_restored(with_chain=with_chain)
    restored, later = members[1], members[1].everything()
    restored.everything = tuple  # all of its values come after the restore
    restored._free = lambda start: [span for span in later if not start.spent.touches(span)]
    world.start()

    assert next_certified(world) == first_round
    assert (opened_sums(world)[0].roster, world.view().given_up) == ((0, 1, 2), ())
