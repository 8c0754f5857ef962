"""The second verifier reads a network's scoring loss, exempt members and classes only under rules 10."""

import pytest
from support.histories.second_verifier import second_verifier

second = second_verifier()
NETWORK = {"rules": 10, "depth": 2, "training": {}, "basis": {}}
REFITTED = {"training": {"scoring_loss": "refitted"}}


@pytest.mark.parametrize("keys", [REFITTED, {"training": {"exempt": [0, 3]}}, {"basis": {"classes": ["a"]}}])
def test_earlier_rules_refuse_what_came_with_rules_10(keys):
    second.check_scoring(NETWORK | keys)
    with pytest.raises(second.BROKEN, match="needs rules 10"):
        second.check_scoring(NETWORK | keys | {"rules": 9})


@pytest.mark.parametrize("exempt", [[], [1, 1], [2, 1], [-1], [4]])
def test_exempt_members_are_ascending_registry_indices(exempt):
    with pytest.raises(second.BROKEN, match="no ascending registry indices"):
        second.check_scoring(NETWORK | {"training": {"exempt": exempt}})
