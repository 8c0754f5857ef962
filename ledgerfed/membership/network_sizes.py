"""The agreed sizes in a network's federation file: how a member checks them, and how a vote changes them.

`membership.declared_sizes` has the rules from joining to leaving.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.membership.declared_sizes import agreed_sizes, with_sizes
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.membership.size_notes import (
    NO_SIZE,
    MemberSize,
    giants_in_words,
    is_giant,
    share_in_words,
    sizes_listed,
    vote_for,
)
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.sizes import founding_sizes, require_size
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.protocol.versions import rules_of


def member_sizes(file: FederationFile) -> dict[int, MemberSize]:
    """Return the present members' sizes by registry index; none if the federation trains no network."""
    training = file.config.training
    if training is None:
        return {}
    stated = [0 if peer.stake is None else peer.stake.size for peer in file.members]
    by_claims = rules_of(file.config).needs_harm
    return {i: MemberSize(name, training.size_of(i), stated[i], by_claims) for name, i in file.places.items()}


def sizes_in_force(file: FederationFile) -> Iterator[str]:
    """Yield the list of the sizes and a sentence on each giant; nothing if no size is agreed or stated."""
    members = [*member_sizes(file).values()]
    if any(one.known for one in members):
        yield sizes_listed(members)
        yield from giants_in_words(members)


def giants_shown(config: FederationConfig) -> Iterator[str]:
    """Yield a sentence on each giant for an invitee, which knows no names yet."""
    sizes, by_claims = enumerate(agreed_sizes(config)), rules_of(config).needs_harm
    return giants_in_words(
        [MemberSize(f"member {index}", size, 0, by_claims) for index, size in sizes if size]
    )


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
    from the declared sizes in the file, where its own must be the one that it has `stated`.
    """
    training, name = file.config.training, file.config.name
    if training is None or not training.sizes:
        return
    if shown is None:
        listed = next((peer.stake for peer in file.members if peer.address == address), None)
        is_own_true = listed in (None, stated)
        expected = founding_sizes(peer.stake for peer in file.members[: len(training.sizes)])
    else:
        is_own_true, expected = True, agreed_sizes(shown)
    is_expected = all(training.size_of(i) == (*expected[i:], 0)[0] for i in file.places.values())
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
        InvalidValueError: the federation trains no network, or its rules know no sizes.
        NotFoundError: no member has one of the names.
    """
    training, places = file.config.training, file.places
    if training is None:
        raise InvalidValueError(f"{file.config.name!r} trains no network, so no vote sets a size there")
    agreed = [*map(training.size_of, range(len(file.members)))]
    for name, size in sizes.items():
        if name not in places:
            raise NotFoundError(f"no member is called {name!r:.80}; there are {', '.join(places)}")
        agreed[places[name]] = size
    return replace(file, configuration=with_sizes(file.config, agreed))


def changed_sizes(before: FederationFile, after: FederationFile) -> list[int]:
    """Return the registry indices of the members that have another agreed size afterwards."""
    old = member_sizes(before)
    return [i for i, new in member_sizes(after).items() if new.agreed != (old[i].agreed if i in old else 0)]


def change_in_words(before: FederationFile, after: FederationFile) -> Iterator[str]:
    """Yield each size that a change sets, with its share of the weight, and each giant that it leaves.

    Names and stated sizes are those of the reader's file `before`, since the proposer writes the other.
    """
    old, changed = member_sizes(before), changed_sizes(before, after)
    new = {i: replace(old.get(i, one), agreed=one.agreed) for i, one in member_sizes(after).items()}
    members = [*new.values()]
    for index, one in new.items():
        if index in changed and not one.agreed:
            yield f"{one.name} loses its agreed size{', and its first claim counts' * one.claims_count}"
        elif index in changed or (changed and is_giant(one, members)):
            verb = "gets" if index in changed else "keeps"
            yield f"{one.name} {verb} the size {one.agreed:,}, which is {share_in_words(one, members)}"
