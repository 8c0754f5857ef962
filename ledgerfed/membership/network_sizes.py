"""The agreed sizes of a network or a risk model: how a member checks them, and how a vote changes them.

`membership.declared_sizes` has the rules from joining to leaving.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.membership.declared_sizes import agreed_sizes, agrees_on_sizes, size_at, with_sizes
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.size_notes import (
    NO_SIZE,
    MemberSize,
    approved_sizes_in_words,
    giants_in_words,
    is_giant,
    share_in_words,
    sizes_listed,
    vote_for,
)
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.sizes import founding_sizes, require_size
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.protocol.versions import rules_of


def approves_sizes(config: FederationConfig) -> bool:
    """Return whether every size that a member of this federation states is agreed."""
    return agrees_on_sizes(config) and rules_of(config).approves_sizes


def member_sizes(file: FederationFile) -> dict[int, MemberSize]:
    """Return the present members' sizes by registry index; none unless the federation `agrees_on_sizes`."""
    config = file.config
    if not agrees_on_sizes(config):
        return {}
    stated = [0 if peer.stake is None else peer.stake.size for peer in file.members]
    return {
        i: member_size(config, name, size_at(config, i).size, stated[i]) for name, i in file.places.items()
    }


def member_size(config: FederationConfig, name: str, agreed: int, stated: int = 0) -> MemberSize:
    """Return a member's size with what it means under a configuration."""
    if config.bounds_cases:
        return MemberSize(name, agreed)
    rules = rules_of(config)
    return MemberSize(name, agreed, stated, claims_count=rules.needs_harm, is_approved=rules.approves_sizes)


def sizes_in_force(file: FederationFile) -> Iterator[str]:
    """Yield the list of the sizes and a sentence on each giant; before rules 10, only if any is known."""
    return describe_sizes(file.config, [*member_sizes(file).values()])


def describe_sizes(config: FederationConfig, members: Sequence[MemberSize]) -> Iterator[str]:
    """Yield the sentences of `sizes_in_force` for these members."""
    if config.bounds_cases:  # no member counts for more than two usual ones, so a size is no share
        yield sizes_listed(members)
    elif approves_sizes(config):
        yield from approved_sizes_in_words(members)
    elif any(one.known for one in members):
        yield sizes_listed(members)
        yield from giants_in_words(members)


def giants_shown(config: FederationConfig) -> Iterator[str]:
    """Yield a sentence on each giant for an invitee, which knows no names yet."""
    sizes = enumerate(() if config.training is None else config.training.sizes)
    return giants_in_words([member_size(config, f"member {index}", size) for index, size in sizes if size])


def stated_size_in_words(config: FederationConfig, stake: DeclaredSize | None) -> str:
    """Return what a member is told of the size that it states to a federation that `approves_sizes`."""
    if stake is None:
        return (
            "you state no size, and your client has no `num_examples`: the number of examples that it first "
            "claims will stand for your size. To state one, add --size N"
        )
    if config.bounds_cases:
        return (
            f"you state the size {stake.size:,}, which all members and auditors see: your number of cases "
            "with room to grow, as a power of two. Your cases count for at most so many; a larger size needs "
            "a vote"
        )
    return (
        f"you state the size {stake.size:,}, which all members and auditors see: up to so many of your "
        "examples count. If your data will grow, state more with --size N; later, that needs a vote"
    )


def newcomers_size_in_words(file: FederationFile, name: str, stake: DeclaredSize | None) -> str:
    """Return the size that an admission gives an invitee of a federation that `approves_sizes`."""
    if file.config.bounds_cases:
        return f"{name} gets the size {stake.size:,}" if stake else f"{name} states no size"
    if stake is None or not stake.size:
        return f"{name} states no size with --size, so its first claim will stand for it"
    newcomer = member_size(file.config, name, stake.size)
    share = share_in_words(newcomer, [*member_sizes(file).values(), newcomer])
    return f"{name} gets the size {stake.size:,}, which is {share}"


def with_newcomers_size(config: FederationConfig, index: int, stake: DeclaredSize | None) -> FederationConfig:
    """Return the configuration with the size that the member at the last registry index states."""
    others = [size_at(config, place).size for place in range(index)]
    return with_sizes(config, [*others, stake.size if stake else 0])


def own_size_in_words(file: FederationFile, index: int, stated: int | None) -> str | None:
    """Return how the size that a member states now differs from its agreed one; None if it does not."""
    own = member_sizes(file).get(index)
    if own is None or not (size := stated or own.known) or size == own.agreed:
        return None
    if own.claims_count and not own.agreed:
        return None
    found = f"the agreed size {own.agreed:,}" if own.agreed else f"no agreed size, so {NO_SIZE}"
    return f"{own.name} states {size:,} examples, and has {found}; {vote_for(own.name, size)}"


def require_sizes_as_shown(
    file: FederationFile, address: bytes, *, stated: DeclaredSize | None, shown: FederationConfig | None
) -> None:
    """Raise ConfigurationError unless a newcomer finds the sizes that it has reason to expect.

    These are the ones in the configuration that it was `shown`. If it asked before the founding, they follow
    from the declared sizes in the file, where its own must be the one that it has `stated`. From rules 10 its
    own is always the one stated, and members that it was not shown may have any.
    """
    sizes, name = agreed_sizes(file.config), file.config.name
    if approves_sizes(file.config):
        known = () if shown is None else agreed_sizes(shown)
        own_index = file.addresses.index(address) if address in file.addresses else None
        is_own_true = stated is None or stated.size == size_at(file.config, own_index).size
        expected = (*known, *sizes[len(known) :])
    elif not sizes:
        return
    elif shown is None:
        listed = next((peer.stake for peer in file.members if peer.address == address), None)
        is_own_true = listed in (None, stated)
        expected = founding_sizes(peer.stake for peer in file.members[: len(sizes)])
    else:
        is_own_true, expected = True, agreed_sizes(shown)
    is_expected = all(size_at(file.config, i).size == (*expected[i:], 0)[0] for i in file.places.values())
    if not (is_own_true and is_expected):
        raise ConfigurationError(
            f"{name!r} has other sizes than were stated or shown to you: {'. '.join(sizes_in_force(file))}. "
            "Nothing was sent; repeat the command if you agree"
        )


def named_sizes(texts: Iterable[str]) -> dict[str, int]:
    """Return what `--size NAME=N` says; InvalidValueError: one is malformed, or a name comes twice."""
    sizes: dict[str, int] = {}
    for text in texts:
        name, _, number = text.rpartition("=")
        if not name:
            raise InvalidValueError(f"--size wants NAME=N, such as north=5000; got {text!r:.80}")
        if name in sizes:
            raise InvalidValueError(f"--size names {name!r:.80} twice; give it one size")
        is_number = number.isascii() and number.isdigit() and len(number) < 20
        sizes[name] = require_size(f"the size of {name!r:.80}", int(number) if is_number else number, least=0)
    return sizes


def with_named_sizes(file: FederationFile, sizes: Mapping[str, int]) -> FederationFile:
    """Return the file with these members' agreed sizes; 0 takes one back.

    Raises:
        InvalidValueError: the federation's task or its rules know no agreed sizes.
        NotFoundError: no member has one of the names.
    """
    places = file.places
    if not agrees_on_sizes(file.config):
        raise InvalidValueError(f"{file.config.name!r} trains no network, so no vote sets a size there")
    agreed = [size_at(file.config, index).size for index in range(len(file.members))]
    for name, size in sizes.items():
        if name not in places:
            raise NotFoundError(f"no member is called {name!r:.80}; there are {', '.join(places)}")
        agreed[places[name]] = size
    return replace(file, configuration=with_sizes(file.config, agreed))


def changed_sizes(before: FederationFile, after: FederationFile) -> list[int]:
    """Return the registry indices of the members that have another agreed size afterwards."""
    old = member_sizes(before)
    return [i for i, new in member_sizes(after).items() if new.agreed != (old[i].agreed if i in old else 0)]


def sizes_need_quorum(before: FederationFile, after: FederationFile) -> bool:
    """Return whether a change sets a size that the owner may not set alone.

    From rules 10, whoever admits a network's member accepts its size: else its first claim would count.
    """
    changed = changed_sizes(before, after)
    if before.config.training is not None and approves_sizes(before.config):
        return any(index < len(before.members) for index in changed)
    return bool(changed)


def change_in_words(before: FederationFile, after: FederationFile) -> Iterator[str]:
    """Yield each size that a change sets, with its share of the weight, and each giant that it leaves.

    Names and stated sizes are those of the reader's file `before`, since the proposer writes the other.
    """
    old, changed = member_sizes(before), changed_sizes(before, after)
    new = {i: replace(old.get(i, member), agreed=member.agreed) for i, member in member_sizes(after).items()}
    members = [*new.values()]
    for index, member in new.items():
        if index in changed and not member.agreed:
            instead = ", and its first claim counts" if member.claims_count else ""
            yield f"{member.name} loses its agreed size{instead}"
        elif before.config.bounds_cases:
            if index in changed:
                yield f"{member.name} gets the size {member.agreed:,}"
        elif index in changed or (changed and is_giant(member, members)):
            verb = "gets" if index in changed else "keeps"
            share = share_in_words(member, members)
            yield f"{member.name} {verb} the size {member.agreed:,}, which is {share}"
