"""Members' versions are told apart, and those that are too old for a study are named."""

import json
import os

import pytest

from ledgerfed.node.runtime.studies import member_versions
from ledgerfed.node.runtime.studies.member_versions import upgrades_in_words, versions_in_words
from ledgerfed.protocol.versions import RULES
from ledgerfed.transport.crowd import new_session, version_of
from ledgerfed.version import VERSION

VERSIONS = {"north": "0.10.0", "south": "0.1.0", "east": "0.2.0", "west": None}
BOTH_MUST_UPGRADE = "south, east must upgrade to ledgerfed 0.5.0 to take part"


def test_a_session_tells_the_version_that_made_it():
    assert (version_of(new_session()), len(new_session())) == (VERSION, 32)
    assert version_of(os.urandom(32)) == "0.1.0"


def test_members_are_listed_by_version():
    assert versions_in_words({"north": "0.2.0", "south": "0.2.0"}) == "Every member runs ledgerfed 0.2.0."
    assert versions_in_words(VERSIONS) == (
        "Versions of ledgerfed: 0.10.0 at north; 0.2.0 at east; 0.1.0 at south; not known yet at west."
    )


@pytest.mark.parametrize(
    ("settings", "asked", "said"),
    [
        ('{"rules": 13}', ["north", "east"], "east must upgrade to ledgerfed 0.6.0 to take part"),
        ('{"rules": 12}', [*VERSIONS], BOTH_MUST_UPGRADE),
        ('{"rules": 12}', ["north", "east"], "east must upgrade to ledgerfed 0.5.0 to take part"),
        ('{"rules": 12}', ["north", "west"], ""),
        ('{"rules": 8}', [*VERSIONS], BOTH_MUST_UPGRADE),
        ("{}", [*VERSIONS], BOTH_MUST_UPGRADE),
        ('{"rules": []}', [*VERSIONS], BOTH_MUST_UPGRADE),
        ("[", ["north", "west"], ""),
    ],
)
def test_only_members_that_are_too_old_for_a_study_are_named(settings, asked, said):
    assert upgrades_in_words(settings, asked, VERSIONS) == said


def test_the_newest_rules_name_their_version_and_later_ones_ask_this_site():
    assert RULES.version in member_versions._FIRST_WITH_RULES
    later = json.dumps({"rules": RULES.version + 1})
    assert upgrades_in_words(later, ["south"], VERSIONS).startswith("this site must upgrade")
