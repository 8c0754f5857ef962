"""What a study reads at a site, what leaves the site and who can read it, for a data-protection officer.

Rules:
- it follows from the configuration that this node derives from the settings, never from the purpose;
- no data are read, and nothing is said of another study;
- in a plan of messages it is that of this site's role, and the other role follows;
- a plug-in is loaded only if the member names it, or has named it when it approved.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any, Final

from ledgerfed.display.wording import Wording, abridged, change_both, compose, error_wording, join, shortened
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.data_use import DataUse, Read, Role, Roles
from ledgerfed.membership.disclosure import disclosure_for
from ledgerfed.membership.naming_consent import WHAT_NAMING_OPENS, can_name_sites
from ledgerfed.membership.secure_settings import promises
from ledgerfed.membership.studies.genesis import (
    configuration_for,
    configuration_of,
    planned_configuration,
    settings_of,
)
from ledgerfed.membership.studies.outline import Outline
from ledgerfed.membership.studies.record import StudyRecord
from ledgerfed.node.runtime.storage.directory import JOINED, founded
from ledgerfed.node.runtime.studies.proposals.roles import has_proposed
from ledgerfed.node.runtime.task import task_for, task_named
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.noise_budget import LIMITS
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.small_federation import caveats, planned_caveats
from ledgerfed.protocol.task import BUILT_IN, STATISTICS

_NO_BOUND: Final = (
    "there is no differential privacy: whoever has the record of a {one} may tell that the {one} took part. "
    "Treat {{}}, results and audit bundles as personal data"
)
_UNREVIEWED: Final = "the composition of secure aggregation has no proof, and has had no outside review"
_STEERING: Final = (
    "a member that sends false sums can steer a fit and read single {many} of other sites. Tolerating a "
    "faulty member protects the record, not privacy: approve only with members that you have a data-sharing "
    "agreement with"
)
_PLUG_IN: Final = (
    "a plug-in's code runs with the node's rights; ledgerfed cannot check what it reads or sends"
)
_GOES_ON: Final = "the study goes on without a member that is voted out, unless that is its proposer"
_LEAVING: Final = abridged(
    "this site can leave at any time, but what it has sent stays", "leaving takes nothing back"
)
_FOR_GOOD: Final = "what has been sent stays with its readers, also if this site leaves or a {one} withdraws"


@dataclass(frozen=True, slots=True)
class Section:
    """Some `lines` under a `title`; programs know it by its `key`."""

    key: str
    title: str
    lines: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Reader:
    """What a party can read of this site's part in a study; programs know the party by its `key`."""

    key: str
    who: str
    what: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Size:
    """What holds with so many `members`, and `when` the study has them.

    Any `colluders` of the others can together read this site's update, and a sum has `summands` members or
    more. Both, and the number of `holders`, are None for open updates and where they are not known.
    """

    when: str
    members: int
    holders: int | None = None
    colluders: int | None = None
    summands: int | None = None
    notes: tuple[str, ...] = ()

    @property
    def colluding(self) -> str:
        """Who can read this site's hidden update."""
        return _colluders(self.colluders or 0, self.members)


@dataclass(frozen=True, slots=True, kw_only=True)
class StudyDisclosure:
    """The fields up to `delta` are those of an `Outline`.

    Unless it `is_complete`, the configuration could not be derived, and the first of the `limits` says why.
    `at_worst` is the most that others can learn of a patient. `weakened` are the controls on what is released
    that are weaker than the defaults. Only a plan of messages has `roles`: this site's, and then the other.
    """

    task: str
    privacy: str | None
    epsilon: str | None
    delta: str | None
    is_complete: bool
    reads: tuple[Read, ...]
    results: tuple[str, ...] = ()
    leaves: tuple[str, ...]
    how_often: tuple[str, ...] = ()
    traffic: tuple[str, ...] = ()
    readers: tuple[Reader, ...]
    sizes: tuple[Size, ...]
    limits: tuple[str, ...]
    at_worst: str = "not known; assume that all that the study's code reads is disclosed"
    weakened: tuple[str, ...] = ()
    roles: tuple[Role, ...] = ()

    def sections(self) -> tuple[Section, ...]:
        """Return it all in words; a later size has only what differs from the first."""
        first, *others = self.sizes
        differing = [tuple(note for note in size.notes if note not in first.notes) for size in others]
        notes = first.notes, *(lines or ("the same",) for lines in differing)
        own, other = self.roles[:1], self.roles[1:]
        found = (
            *(Section("role", f"This site is {role.name}", _own_role_lines(role)) for role in own),
            Section("reads", "What is read at this site", tuple(read.in_words() for read in self.reads)),
            Section("results", "What is computed", self.results),
            Section("leaves", "What leaves this site", self.leaves),
            Section("how_often", "How often", self.how_often),
            Section("traffic", "Bandwidth and disk", self.traffic),
            Section(
                "readers",
                "Who can read it",
                tuple(compose("{}: {}", reader.who, reader.what) for reader in self.readers),
            ),
            *(Section("other_role", "The other role", (*role.in_words(), *role.details)) for role in other),
            *(
                Section(f"size_{size.members}", f"With {size.members} members ({size.when})", lines)
                for size, lines in zip(self.sizes, notes, strict=True)
            ),
            Section("limits", "What is not promised", self.limits),
        )
        return tuple(section for section in found if section.lines)

    def brief(self, exposed: Sequence[str] = ()) -> dict[str, str]:
        """Return the five answers on which a site can decide, by question; the `sections` have all.

        Each states the worst case. `exposed` are sentences on what the differences from earlier studies show.
        Weakened redaction is said first. In a plan of messages, the two roles stand before and after them.
        The answers are `abridged` for a page, but for `exposed`, of which nothing may be out of sight.
        """
        if self.roles:
            return self._brief_of_roles()
        sizes = " to ".join(str(count) for count in sorted({size.members for size in self.sizes}))
        if not self.is_complete:
            leaves = sees = "not known; assume that the study's members read all that its code sends"
        elif self.privacy == OPEN:
            leaves = "updates that are computed from its rows"
            sees = f"each of the study's {sizes} members, and whoever gets an audit bundle or a key from one"
        else:
            leaves = Wording(
                f"secret shares of its figures; the study's {sizes} members learn sums over all sites",
                f"its figures, in scrambled pieces; the {sizes} members learn sums over all sites",
            )
            colluding = min(self.sizes, key=lambda size: size.colluders or 0).colluding
            if self.epsilon is None:
                some = abridged("some of this site's figures", "some")
                sees = compose("any member can work out {}, and {} can read them all", some, colluding)
            else:
                sees = compose("{}, who can take away all noise but this site's own", colluding)
        answers = {
            "What is read": _listed([read.in_words() for read in self.reads]),
            "What is computed": _listed(self.results) or f"a model of the task {self.task}",
            "What leaves this site": _sentences(leaves, *self.traffic),
            "Who can see this site's own figures": _sentences(*exposed, sees),
        }
        risk = _sentences(self.at_worst, _LEAVING)
        if not self.weakened:
            return answers | {"What is at risk": risk}
        warning = compose(
            "redaction is weakened, so released results can show single patients: {}",
            _listed(self.weakened),
        )
        return {"What is at risk": _sentences(warning, risk)} | answers

    def _brief_of_roles(self) -> dict[str, str]:
        own, other = self.roles
        return {
            "This site's role": own.name,
            "What is read": _listed([read.in_words() for read in self.reads]),
            "What is computed": _sentences(*self.results, compose("this site gets {}", own.learns)),
            "What leaves this site": _sentences(own.gives, *self.traffic),
            "Who can see this site's own figures": own.shows,
            "What is at risk": _sentences(self.at_worst, _LEAVING),
            "The other role": abridged(_sentences(*other.in_words()), ""),
        }

    def lines(self) -> list[str]:
        """Return the `sections` for a terminal."""
        return [line for one in self.sections() for line in (f"{one.title}:", *map("  {}".format, one.lines))]

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        return asdict(self)


def _own_role_lines(role: Role) -> tuple[str, ...]:
    return compose("it gets {}", role.learns), role.at_worst, *role.details


def _sentences(first: str, *others: str) -> str:
    full = [first, *(change_both(_capitalize, other) for other in others)]
    short = [shortened(first), *(change_both(_capitalize, shortened(other)) for other in others)]
    return abridged(join(". ", full), join(". ", short))


def _listed(texts: Sequence[str]) -> str:
    return abridged(join("; ", texts), join("; ", map(shortened, texts)))


def _capitalize(text: str) -> str:
    return text[:1].upper() + text[1:]


def disclosure_of(record: StudyRecord, named: str | None = None, least: int | None = None) -> StudyDisclosure:
    """Return the disclosure of a study; `named` is the task that the member has named, if any.

    `least` is the fewest members of the site's approval; by default the proposal's.
    """
    task, counts = record.proposal.task, _counts(record, least or record.proposal.least)
    if not may_load(record, named):
        return _unknown(
            record,
            counts,
            Wording(
                f"{task!r} is no task of this release, and no plug-in is loaded unless you name it; if you "
                f"trust its code, install it and add --task {task}",
                f"{task!r} is a plug-in; only your IT can read its code, install it and approve the study",
            ),
        )
    try:
        sizes = _sizes(record, counts)
        use = task_for(sizes[0][2]).data_use(sizes[0][2])
        use = task_named(task).describe_use(use, settings_of(record.proposal))
    except LedgerFedError as error:
        why = error_wording(error, "your IT can see why")
        return _unknown(
            record, counts, compose("its settings cannot be used here, so it cannot be approved: {}", why)
        )
    if sizes[0][2].message_plan is not None:
        return _of_messages(use, sizes, is_proposer=has_proposed(record.folder, record.proposal))
    return _known(use, sizes)


def privacy_in_words(config: FederationConfig, *, is_proposer: bool) -> tuple[str, ...]:
    """Return what completes "privacy is": the `promises`, but in a plan of messages what each role does.

    For such a plan it loads the task, and raises what `task_for` raises.
    """
    if config.message_plan is None:
        return tuple(promises(config))
    use = task_for(config).data_use(config)
    roles = use.roles or _unstated_roles(use, config)
    own, other = roles.own_first(is_proposer=is_proposer)
    return f"by role, and this site is {own.name}", *own.in_words(), *other.in_words(), *use.warnings


def privacy_lines(config: FederationConfig, *, is_proposer: bool) -> tuple[str, ...]:
    """Return `privacy_in_words` as one line, or for a plan of messages as a line for each clause."""
    first, *others = privacy_in_words(config, is_proposer=is_proposer)
    if config.message_plan is None:
        return (f"privacy is {'; '.join([first, *others])}",)
    return f"privacy is {first}:", *(f"  {clause}" for clause in others)


def naming_offer(record: StudyRecord | None) -> str:
    """Return what a consent to be named would open; empty if the study names no site."""
    if record is None or record.proposal.task != STATISTICS or not disclosure_of(record).is_complete:
        return ""
    return WHAT_NAMING_OPENS if can_name_sites(planned_configuration(record.proposal).plan) else ""


def may_load(record: StudyRecord, named: str | None) -> bool:
    """Return whether a study's task is built in, is `named`, or was named when the member approved."""
    return record.proposal.task in (*BUILT_IN, named) or (record.folder / JOINED).exists()


def _counts(record: StudyRecord, least: int) -> list[tuple[str, int]]:
    most = len(record.invited if record.start is None else record.founders)
    fewest = "the fewest that can start it" if record.start is None else "the fewest that this site accepts"
    whole = "all who are invited" if record.start is None else "as it started"
    counts = [(whole, most)]
    if least < most:
        counts.append((fewest, least))
    return counts


def _sizes(record: StudyRecord, counts: Sequence[tuple[str, int]]) -> list[tuple[str, int, FederationConfig]]:
    """Return the configurations that the study has, or may begin with."""
    if record.charter is None:
        planned_configuration(record.proposal)
    sizes = [(when, members, configuration_for(record.proposal, members)) for when, members in counts]
    if (file := founded(record.folder)) is not None:
        fewer = (size for size in sizes[1:] if size[1] < len(file.places))
        return [("the rules in force", len(file.places), file.config), *fewer]
    return sizes if record.charter is None else [(*counts[0], configuration_of(record.charter)), *sizes[1:]]


def _known(use: DataUse, sizes: Sequence[tuple[str, int, FederationConfig]]) -> StudyDisclosure:
    configs = [config for _, _, config in sizes]
    outline = Outline.of(configs[0])
    held = (line for config in configs for line in disclosure_for(config).holds(config))
    return StudyDisclosure(
        task=outline.task,
        privacy=outline.privacy,
        epsilon=outline.epsilon,
        delta=outline.delta,
        is_complete=True,
        reads=use.reads,
        results=use.results,
        leaves=tuple(dict.fromkeys(held)),
        how_often=use.how_often,
        traffic=task_for(configs[0]).traffic_notes(configs[0], members=sizes[0][1]),
        readers=(
            *_insiders(configs, [members for _, members, _ in sizes]),
            *_outsiders(has_sizes=bool(configs[0].roster), bounds_cases=configs[0].bounds_cases),
        ),
        sizes=tuple(_size(*size) for size in sizes),
        limits=(*use.warnings, *_limits(outline), outline.in_its_words(_FOR_GOOD)),
        at_worst=_sentences(*use.warnings, *_at_worst(outline, configs[-1])),
        weakened=_weakened(configs[0]),
    )


def _of_messages(
    use: DataUse, sizes: Sequence[tuple[str, int, FederationConfig]], *, is_proposer: bool
) -> StudyDisclosure:
    _, most, config = sizes[0]
    outline, roles = Outline.of(config, is_proposer=is_proposer), use.roles or _unstated_roles(use, config)
    own, other = roles.own_first(is_proposer=is_proposer)
    warnings = use.warnings if outline.task in BUILT_IN else (*use.warnings, _PLUG_IN)
    return StudyDisclosure(
        task=outline.task,
        privacy=outline.privacy,
        epsilon=outline.epsilon,
        delta=outline.delta,
        is_complete=True,
        reads=own.reads,
        results=use.results,
        leaves=(own.gives,),
        how_often=use.how_often,
        traffic=task_for(config).traffic_notes(config, members=most),
        readers=(
            Reader("members", "the study's members", own.shows),
            Reader("auditors", "whoever gets an audit bundle from a member", roles.public),
            *_outsiders(has_sizes=False, of_messages=True),
        ),
        sizes=tuple(
            Size(when=when, members=members, notes=(_GOES_ON, *caveats(of_size)))
            for when, members, of_size in sizes
        ),
        limits=(*warnings, *roles.limits, outline.in_its_words(_FOR_GOOD)),
        at_worst=_sentences(*warnings, own.at_worst),
        roles=(own, other),
    )


def _unstated_roles(use: DataUse, config: FederationConfig) -> Roles:
    """Return the worst case, for a task on a plan of messages that does not describe its roles."""
    disclosure = disclosure_for(config)
    invited = Role(
        name="an invited member",
        reads=use.reads,
        gives="; ".join(disclosure.holds(config)),
        learns="every member's messages",
        shows="every member gets its messages",
        at_worst=disclosure.at_worst(config),
    )
    proposer = replace(invited, name="the proposer")
    return Roles(proposer=proposer, invited=invited, public="the messages", limits=(*promises(config),)[1:])


def _weakened(config: FederationConfig) -> tuple[str, ...]:
    return tuple(disclosure_for(config).weakened(config))


def _at_worst(outline: Outline, config: FederationConfig) -> Iterator[str]:
    if outline.task not in BUILT_IN:
        yield _PLUG_IN
    if outline.epsilon is None:
        yield disclosure_for(config).at_worst(config)
        yield compose(
            outline.in_its_words("{{}}results may show that a {one} took part"),
            abridged("there is no differential privacy, so ", ""),
        )
    else:
        yield (
            f"results have differential privacy with epsilon {outline.epsilon} only if enough members add "
            "their noise, which nobody can check"
        )
        yield "that bound holds neither against members who work together, nor for a patient at two sites"
    if config.privacy is not None:
        yield from disclosure_for(config).when_hidden


def _unknown(record: StudyRecord, counts: Sequence[tuple[str, int]], why: str) -> StudyDisclosure:
    outline = Outline.proposed(record.proposal, is_proposer=has_proposed(record.folder, record.proposal))
    stated = f"its settings state {outline.mode}" + (
        f", epsilon {outline.epsilon}" if outline.epsilon else ""
    )
    return StudyDisclosure(
        task=outline.task,
        privacy=outline.privacy,
        epsilon=outline.epsilon,
        delta=outline.delta,
        is_complete=False,
        reads=(Read("not known: the task's code decides"),),
        leaves=(f"not known; {stated}, which only the task's code could confirm",),
        readers=(
            Reader("members", "the study's members", "count on their reading all that this site sends"),
            *_outsiders(has_sizes=True),
        ),
        sizes=tuple(Size(when=when, members=n, notes=planned_caveats(n)) for when, n in counts),
        limits=(why, outline.in_its_words(_FOR_GOOD)),
    )


def _size(when: str, members: int, config: FederationConfig) -> Size:
    if config.privacy is None:
        return Size(when=when, members=members, notes=(*promises(config), *caveats(config)))
    return Size(
        when=when,
        members=members,
        holders=len(config.committee),
        colluders=config.readers,
        summands=config.min_updates,
        notes=(*promises(config), *caveats(config)),
    )


def _insiders(configs: Sequence[FederationConfig], members: Sequence[int]) -> Iterator[Reader]:
    """Yield who reads the study's messages and documents; the last configuration has the fewest members."""
    if configs[0].privacy is None:
        yield Reader("members", "the study's members", "every update of this site, and the results")
        what = "every update that a round recorded, and the results"
    else:
        yield Reader("members", "the study's members", "every sum, who took part in it, and the results")
        most, fewest = configs[0].readers, configs[-1].readers
        if_small = ""
        if fewest < most:
            if_small = f"; {_colluders(fewest, members[-1])}, if the study has its fewest members"
        yield Reader("colluders", _colluders(most, members[0]), f"this site's own updates{if_small}")
        what = "every sum, who took part in it, and the results; no share"
    if configs[0].task_name != STATISTICS:
        yield Reader("auditors", "whoever gets an audit bundle or a reader key from a member", what)
        return
    yield Reader(
        "auditors", "whoever gets an audit bundle, or a reader key for exact totals, from a member", what
    )
    released = "redacted and rounded results"
    if weakened := _weakened(configs[0]):
        released = compose("results with weakened redaction: {}", join("; ", weakened))
    yield Reader("public", "readers of a released table, and of any other key", released)


def _colluders(count: int, members: int) -> str:
    if count == members - 1:
        return "the one other member" if count == 1 else f"all {count} other members together"
    which = abridged(" (of those that add up the sums)", "")
    return Wording(
        f"{count} committee members who collude", compose("{} members working together{}", count, which)
    )


def _outsiders(*, has_sizes: bool, bounds_cases: bool = False, of_messages: bool = False) -> Iterator[Reader]:
    size = ""
    if of_messages:
        size = "; also each site's size, by default its rows rounded up to a power of two"
    elif has_sizes:
        size = "; for a plan of sums also each site's size, by default its rows rounded up to a power of two"
    elif bounds_cases:
        size = "; also each site's size, which tells its number of cases to a factor of two"
    yield Reader(
        "consortium",
        "the consortium's other members, also those who decline",
        "the proposal with its settings, each site's answer with its reason, and the sender, size and time "
        f"of the study's messages, which are encrypted for its members{size}",
    )
    yield Reader("relays", "relays", "no more than those other members")
    yield Reader(
        "chain",
        "whoever reads the chain",
        "the members' addresses and sizes, the times of rounds, signatures and hashes; no message"
        if of_messages
        else "the members' addresses, the times of rounds, signatures and hashes; no update and no result",
    )


def _limits(outline: Outline) -> Iterator[str]:
    if outline.task not in BUILT_IN:
        yield _PLUG_IN
    if outline.epsilon is None:
        yield outline.in_its_words(_NO_BOUND).format("updates" if outline.privacy == OPEN else "sums")
        yield outline.in_its_words(_STEERING)
    else:
        yield from (limit[0].lower() + limit[1:].removesuffix(".") for limit in LIMITS)
    if outline.privacy != OPEN:
        yield _UNREVIEWED
