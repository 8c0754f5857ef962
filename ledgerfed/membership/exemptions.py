"""The members of a network that are exempt by name from rejection for harm, and the loss that measures harm.

Rules:
- nobody is exempt at the founding, and only a quorum grants or ends an exemption (`membership.owner_limits`);
- only a quorum changes the scoring loss, or passes an exemption on to a member's new key;
- a member that leaves loses its exemption. Among two or three, so does one with a new key: they have no
  quorum without the lost key, so the owner must be able to replace it alone.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.membership.federation_file import FederationFile
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.network.basis import PLAIN, REFITTED
from ledgerfed.protocol.rule import Rule

_EFFECTS: Final = {
    REFITTED: "its harm is measured but never rejects its updates",
    PLAIN: "its updates keep their weight although they disagree with the others'",
}
_RISK: Final = "so wrong labels at that site can ruin the model"
_LOSSES: Final = {
    REFITTED: "which every member's client must return from `lf.scoring_metrics`",
    PLAIN: "which can take another event rate for wrong labels",
}


def exempt_in(config: FederationConfig) -> tuple[int, ...]:
    """Return the registry indices of the exempt members; none if the federation trains no network."""
    return () if config.training is None else config.training.exempt


def with_exempt(config: FederationConfig, indices: Iterable[int]) -> FederationConfig:
    """Return a network's configuration with these exempt members."""
    assert config.training is not None
    return replace(config, training=replace(config.training, exempt=tuple(sorted(indices))))


def with_named_exemptions(
    file: FederationFile, granted: Collection[str], ended: Collection[str] = ()
) -> FederationFile:
    """Return the file in which the exemptions of these members are `granted` or `ended`.

    Raises:
        InvalidValueError: the federation trains no network, its rules are before 10, or a name is in both.
        NotFoundError: no member has one of the names.
    """
    if file.config.training is None:
        raise InvalidValueError(f"{file.config.name!r} trains no network; leave out --exempt and --no-exempt")
    places = file.places
    for name in (*granted, *ended):
        if name not in places:
            raise NotFoundError(f"no member is called {name!r:.80}; there are {', '.join(places)}")
        if name in granted and name in ended:
            raise InvalidValueError(f"both --exempt and --no-exempt name {name!r}; leave one out")
    exempt = {*exempt_in(file.config), *(places[name] for name in granted)} - {places[name] for name in ended}
    return replace(file, configuration=with_exempt(file.config, exempt))


def changed_exemptions(before: FederationFile, after: FederationFile) -> list[int]:
    """Return the registry indices whose exemption begins or ends, other than by a key's leaving.

    It begins for a new key in an exempt place. An empty place counts too: whoever takes it would be exempt.
    """
    old, new = {*exempt_in(before.config)}, {*exempt_in(after.config)}
    present = {*after.places.values()}
    kept = {
        index
        for index in present & {*before.places.values()}
        if before.addresses[index] == after.addresses[index]
    }
    newcomers = present - kept
    granted = (new - old) | (new & newcomers)
    ended = (old - new) & kept
    return sorted(granted | ended)


def changes_scoring_loss(before: FederationFile, after: FederationFile) -> bool:
    """Return whether a network's validators would score by another loss."""
    old, new = before.config.training, after.config.training
    return old is not None and new is not None and old.scoring_loss != new.scoring_loss


def new_keys_exemption_in_words(config: FederationConfig) -> str:
    """Return what becomes of an exemption when its member gets a new key."""
    if config.is_unanimous:
        return "its exemption ends, until the members vote for it again"
    return f"the new key is exempt too: {_consequence(config)}"


def exemptions_in_words(config: FederationConfig, names: Sequence[str] = ()) -> Iterator[str]:
    """Yield a sentence on each exempt member; `names` are by registry index, and an invitee knows none."""
    for index in exempt_in(config):
        yield f"{_name_at(index, names)} is exempt: {_consequence(config)}"


def scoring_changes_in_words(before: FederationFile, after: FederationFile) -> Iterator[str]:
    """Yield how a change alters the scoring loss and the exemptions, each with the flag that votes for it.

    Names are those of the reader's file `before`, since the proposer writes the other.
    """
    old, new = before.config.training, after.config.training
    if old is None or new is None:
        return
    if (loss := new.scoring_loss) != old.scoring_loss:
        yield f"--scoring-loss {loss}: the committee scores by the {loss} loss, {_LOSSES[loss]}"
        if loss == PLAIN and after.config.aggregation.rule == Rule.MEAN:
            yield f"the rule is {Rule.MEAN}; with a plain loss the default is --rule {Rule.CENTERED_CLIPPING}"
    for index in changed_exemptions(before, after):
        name = shell_words(_name_at(index, before.names))
        if index in new.exempt:
            yield f"--exempt {name}: {_consequence(after.config)}"
        else:
            yield f"--no-exempt {name}: it is checked like any other member again"


def require_exemptions_as_shown(file: FederationFile, shown: FederationConfig) -> None:
    """Raise ConfigurationError if a newcomer finds an exemption that it was not `shown`."""
    if {*exempt_in(file.config)} - {*exempt_in(shown)}:
        exemptions = "; ".join(exemptions_in_words(file.config, file.names))
        raise ConfigurationError(
            f"{file.config.name!r} has an exemption that was not shown to you. {exemptions}. Nothing was "
            "sent; repeat the command if you agree"
        )


def _consequence(config: FederationConfig) -> str:
    assert config.training is not None
    return f"{_EFFECTS[config.training.scoring_loss]}, {_RISK}"


def _name_at(index: int, names: Sequence[str]) -> str:
    return names[index] if index < len(names) else f"member {index}"
