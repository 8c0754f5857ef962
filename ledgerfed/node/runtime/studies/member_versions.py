"""Which version of ledgerfed each member runs, and who must upgrade to take part in a study.

Members state their versions themselves. No round depends on them, so one that lies only misleads this advice.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.studies.genesis import named_rules
from ledgerfed.node.runtime.health.standing import NodeSight
from ledgerfed.protocol.versions import RULES
from ledgerfed.version import EARLIER, OLDEST_PEER, VERSION, numbers_of

_FIRST_WITH_RULES: Final = {12: "0.5.0", 13: "0.6.0"}
"""The first release that knows each version of the rules; a study under older ones needs OLDEST_PEER."""


def member_versions(file: FederationFile, node: NodeSight | None) -> dict[str, str | None]:
    """Return the version of each member's node by name; None if this site's node has not heard it."""
    note = {} if node is None else node.note
    noted = {peer["index"]: peer.get("version") for peer in note.get("peers", ())}
    noted[note.get("index")] = note.get("version", EARLIER)
    return {name: noted.get(index) for name, index in file.places.items()}


def versions_in_words(versions: Mapping[str, str | None]) -> str:
    """Return the members by version, newest first, as a sentence."""
    known = sorted({one for one in versions.values() if one}, key=numbers_of, reverse=True)
    if len(known) == 1 and all(versions.values()):
        return f"Every member runs ledgerfed {known[0]}."
    groups = {one: [name for name, has in versions.items() if has == one] for one in (*known, None)}
    said = (f"{one or 'not known yet'} at {', '.join(names)}" for one, names in groups.items() if names)
    return f"Versions of ledgerfed: {'; '.join(said)}."


def upgrades_in_words(settings: str, asked: Sequence[str], versions: Mapping[str, str | None]) -> str:
    """Return who of the `asked` members must upgrade for a proposal's `settings`; "" if nobody is known."""
    rules = named_rules(settings) or 0
    if rules > RULES.version:
        return f"this site must upgrade, since the study needs a ledgerfed newer than {VERSION}"
    needed = _FIRST_WITH_RULES.get(rules, OLDEST_PEER)
    behind = [name for name in asked if numbers_of(versions.get(name) or needed) < numbers_of(needed)]
    return f"{', '.join(behind)} must upgrade to ledgerfed {needed} to take part" if behind else ""
