"""The configuration that follows from a study's charter; every member derives it for itself."""

from __future__ import annotations

import json
from collections.abc import Sequence
from dataclasses import astuple, replace
from typing import Final

from ledgerfed.errors import ConfigurationError, InvalidValueError, NewerVersionError, VerificationError
from ledgerfed.membership.declared_sizes import founding_roster
from ledgerfed.membership.objections import with_time_to_object
from ledgerfed.membership.settings import Settings
from ledgerfed.membership.task import settings_class
from ledgerfed.protocol.basis_shape import rules_for
from ledgerfed.protocol.canonical import canonical_json, parse_canonical
from ledgerfed.protocol.charter import Charter, StudyProposal
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.replay.events import Genesis, LedgerEvent, OwnershipTransferred
from ledgerfed.protocol.reputation import reputation_tree
from ledgerfed.protocol.risk.rule import Rule
from ledgerfed.protocol.task import task_in_settings
from ledgerfed.protocol.transcript import genesis, registry_hash
from ledgerfed.protocol.versions import RULES, RULES_7
from ledgerfed.transport import Peer

_RULES: Final = "rules"
"""The key by which a proposal's settings name the study's rules, also where their class has no such field."""


def settings_text(settings: Settings) -> str:
    """Return the settings as a new proposal has them, with the newest rules."""
    return canonical_json(settings.document() | {_RULES: RULES.version}).decode()


def named_rules(settings: str) -> int | None:
    """Return the rules that a proposal's settings name, without loading their task; None if they name none.

    Settings that cannot be read name none either; `settings_of` reports those.
    """
    try:
        rules = json.loads(settings).get(_RULES)
    except ValueError, AttributeError, RecursionError:
        return None
    return rules if isinstance(rules, int) else None


def settings_of(proposal: StudyProposal) -> Settings:
    """Return a proposal's settings. That loads its task, so a plug-in must have been named by the member.

    Raises:
        InvalidValueError: they are malformed, not those of the proposal's task, or of one that is not here.
        NewerVersionError: a later release wrote them.
    """
    document = parse_canonical(proposal.settings.encode("utf-8", "replace"))
    if task_in_settings(document) != proposal.task:
        raise InvalidValueError(f"the settings of {proposal.name!r} are not those of {proposal.task!r}")
    kind = settings_class(document)
    if (rules := named_rules(proposal.settings)) is not None:
        RULES.require(rules, f"the proposal {proposal.name!r}")

    # A missing key stands for the rules of the proposal's own release, not for the field's default.
    if _RULES in field_names(kind):
        document.setdefault(_RULES, None)
    else:
        document.pop(_RULES, None)
    if unknown := kind.unknown_keys(document):
        raise NewerVersionError(
            f"the settings of {proposal.name!r} have {', '.join(unknown)!r:.200}; upgrade ledgerfed"
        )
    settings = kind.from_document(document)
    require_fit_for_study(settings, proposal.name)
    return settings


def require_fit_for_study(settings: Settings, name: str) -> None:
    """Raise InvalidValueError unless a study of this name can have these settings."""
    if settings.name != name:
        raise InvalidValueError(f"the settings of the study {name!r} are named {settings.name!r}")
    if settings.anchor_every:
        raise InvalidValueError("a study has no anchors of its own; set anchor_every = 0")
    if settings.closed:
        raise InvalidValueError("a site must be able to leave a study; set closed = false")


def configuration_for(
    proposal: StudyProposal, members: int, rules: Sequence[Sequence[Rule]] = ()
) -> FederationConfig:
    """Return the configuration of a study of so many members, without their declared sizes and the charter.

    `rules` are those of their approvals.
    Raises:
        InvalidValueError: as `settings_of`, or the settings do not allow so many members.
    """
    seconds = proposal.block_millis / 1000
    settings = replace(settings_of(proposal), members=members)
    config = (settings.with_rules(rules) if any(rules) else settings).configuration(members, seconds)
    if _RULES not in field_names(type(settings)):
        config = replace(config, rules=named_rules(proposal.settings) or _implied_rules(config))
    if proposal.is_embedded:
        return replace(config, windows=with_time_to_object(config.windows, seconds))
    return config


def _implied_rules(config: FederationConfig) -> int:
    """Return the rules of a stored proposal that names none; its signed hash was made with these."""
    return RULES_7.version if config.plan is None else rules_for(config.basis)


def planned_configuration(proposal: StudyProposal) -> FederationConfig:
    """Return the configuration if all who are invited approve; ConfigurationError: the proposer's differs."""
    config = configuration_for(proposal, len(proposal.invited))
    if config.hash() != proposal.planned:
        raise ConfigurationError(
            f"this node derives other rules from the settings of {proposal.name!r} than its proposer did; "
            "both must run the same release of ledgerfed, and of a plug-in"
        )
    return config


def configuration_of(charter: Charter) -> FederationConfig:
    """Return the first configuration of the study with this charter; raises as `configuration_for`."""
    answers = [one.answer for one in charter.approvals]
    members = [Peer(one.author, name=to_hex(one.author), stake=one.stake) for one in answers]
    config = founding_roster(configuration_for(charter.proposal, len(members), charter.rules), members)
    return replace(config, charter=charter.hash())


def first_reputations(config: FederationConfig, members: int) -> bytes:
    """Return the root of the reputations with which so many members begin."""
    return reputation_tree(config.genesis_reputations(members), config.depth).root


def require_as_chartered(
    events: tuple[LedgerEvent, ...], study: Federation, config: FederationConfig, members: tuple[bytes, ...]
) -> bytes:
    """Return a study's first transcript, given the events of its deployment.

    Raises:
        VerificationError: the contract has other members or rules, or an owner other than itself.
    """
    model, reputations = config.genesis_model().hash(), first_reputations(config, len(members))
    transcript = genesis(study, config.hash(), registry_hash(members), model, reputations)
    rules = config.committee, config.depth, astuple(config.windows), config.min_updates
    found = [
        (one.transcript, (one.committee, one.depth, one.windows, one.min_updates), one.leaves_on_chain)
        for one in events
        if isinstance(one, Genesis)
    ]
    owners = [one.owner for one in events if isinstance(one, OwnershipTransferred)]
    if found != [(transcript, rules, config.leaves_on_chain)]:
        fault = "has other members or rules than were approved"
    elif owners != [study.contract]:
        fault = "has an owner that could change it alone"
    else:
        return transcript
    raise VerificationError(
        f"the contract {to_hex(study.contract)} of {config.name!r} {fault}; nothing runs on your data. Leave "
        "the study, and ask for a successor"
    )
