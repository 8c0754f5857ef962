"""The members' declared sizes on the schemes `sum` and `vector`, which are public, from joining to leaving.

Rules:
- a founding member states its declared size when it asks to join, and the founder copies it into the roster;
  In a network it may state none; `protocol.network.sizes` says which sizes are agreed, and the file keeps
  the stated;
- a later member has size 0, since a sum with one more member would show that member by difference. In a
  network a quorum can then vote for any size, and the owner alone for none (`membership.network_sizes`);
- from rules 10, a network's later member has the size that it states, which is part of its admission;
- from rules 10, a risk model that is fitted by descent has agreed sizes as a network has;
- a member that leaves gets size 0, and keeps what it has said on a restart;
- a member with a new key keeps its declared size.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.exemptions import exempt_in
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.naming_consent import WHAT_NAMING_OPENS
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Record
from ledgerfed.protocol.network.sizes import founding_sizes, listed
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.protocol.versions import rules_of
from ledgerfed.transport import Peer

IN_NO_SUM: Final = DeclaredSize(0)


@dataclass(frozen=True, slots=True)
class FixedSize(Record):
    """What an invitee hears once sizes are fixed: the `configuration` in force, and its `stake` there."""

    configuration: FederationConfig
    stake: DeclaredSize

    @classmethod
    def of(cls, file: FederationFile | None, name: str) -> FixedSize | None:
        """Return it for the invitee of a name; None before the founding, or without sizes and exemptions."""
        if file is None or not (file.config.roster or agreed_sizes(file.config) or exempt_in(file.config)):
            return None
        return cls(file.config, size_at(file.config, file.places.get(name)))


def size_at(config: FederationConfig, index: int | None) -> DeclaredSize:
    """Return the declared size at a registry index; who has no place in the roster is in no sum."""
    stakes = config.roster or (*map(DeclaredSize, agreed_sizes(config)),)
    return IN_NO_SUM if index is None or index >= len(stakes) else stakes[index]


def agrees_on_sizes(config: FederationConfig) -> bool:
    """Return whether a federation can have agreed sizes: it trains a network, or it `bounds_cases`."""
    return config.training is not None or config.bounds_cases


def agreed_sizes(config: FederationConfig) -> tuple[int, ...]:
    """Return the agreed sizes by registry index; none unless the federation `agrees_on_sizes`."""
    return config.sizes if config.training is None else config.training.sizes


def with_roster(
    config: FederationConfig, stakes: Iterable[DeclaredSize], committee: tuple[int, ...]
) -> FederationConfig:
    """Return the configuration with these sizes and this committee; a sum waits for all who have a size."""
    roster = tuple(stakes)
    summands = sum(stake.size > 0 for stake in roster)
    return replace(config, roster=roster, min_updates=summands, committee=committee)


def with_sizes(config: FederationConfig, sizes: Sequence[int]) -> FederationConfig:
    """Return the configuration with these agreed sizes, by registry index."""
    if config.training is None:
        return replace(config, sizes=listed(sizes))
    return replace(config, training=replace(config.training, sizes=listed(sizes)))


def founding_roster(config: FederationConfig, members: Sequence[Peer]) -> FederationConfig:
    """Return a planned configuration with the sizes that the founding members have declared, if it has any.

    Raises:
        ConfigurationError: a member of a sum has stated none.
    """
    if agrees_on_sizes(config):
        return with_sizes(config, founding_sizes((peer.stake for peer in members), rules_of(config)))
    if not config.roster:
        return config
    for peer in members:
        if peer.stake is None or not peer.stake.size:
            raise ConfigurationError(
                f"{peer.name} has asked to join without a size, perhaps for another task; it must run "
                "`ledgerfed join` again, or found in a new --dir"
            )
    return with_roster(config, filter(None, (peer.stake for peer in members)), config.committee)


def as_filed(config: FederationConfig, peer: Peer) -> Peer:
    """Return a founding member's row of the federation file; only a network's keeps the declared size."""
    return replace(peer, stake=None) if config.training is None else peer


def sizes_among(config: FederationConfig, members: Sequence[bytes]) -> tuple[DeclaredSize, ...]:
    """Return the declared sizes of an epoch with these addresses by registry index."""
    stakes = (size_at(config, index) for index in range(len(members)))
    pairs = zip(stakes, members, strict=True)
    return tuple(replace(stake, size=0) if address == VACANT else stake for stake, address in pairs)


def size_in_words(stake: DeclaredSize) -> str:
    """Return a declared size as those read it who admit its member."""
    restart = ", and allows a restart without it" if stake.allows_restart else ""
    named = ", and consents to be named" if stake.is_named else ""
    return f"the size {stake.size}{restart}{named}"


def sizes_in_words(config: FederationConfig, names: Sequence[str]) -> str:
    """Return each member's size, given the members' names by registry index."""
    return ", ".join(
        f"{name} {stake.size}{' (allows a restart)' if stake.allows_restart else ''}"
        for name, stake in zip(names, config.roster, strict=False)
    )


def own_size_in_words(stake: DeclaredSize, *, of_network: bool = False, of_messages: bool = False) -> str:
    """Return what a member is told of its own declared size."""
    if of_network:
        return (
            f"you state the size {stake.size:,}, which all members and auditors see: up to so many of your "
            "examples count. Above twice the members' median, your first claim counts in its place; "
            "a federation of an earlier release needs a vote for that"
        )
    if not stake.size:
        return (
            "your size is 0, because the roster was fixed at the founding: your node checks the sums and "
            "gets the results, and none of your rows enters a sum"
        )
    if of_messages:
        return f"your size is {stake.size}: members and auditors see that you have at most so many rows"
    leaving = (
        "if you leave, the others may start again without you, and the two totals then show your figures"
        if stake.allows_restart
        else "if you leave before the last sum, the study stops: a sum without you would show your figures"
    )
    consent = f". You consent to be named: {WHAT_NAMING_OPENS}" if stake.is_named else ""
    return (
        f"your size is {stake.size}: members and auditors see that you have at most so many rows; {leaving}"
        f"{consent}"
    )


def require_as_stated(stated: DeclaredSize, found: DeclaredSize, federation: str) -> None:
    """Raise ConfigurationError if a roster has a member with another declared size than it has stated."""
    if found.size and found != stated:
        raise ConfigurationError(
            f"the roster of {federation!r} has you with {size_in_words(found)}, and you stated "
            f"{size_in_words(stated)}. Nothing was sent; repeat the command if you agree"
        )
