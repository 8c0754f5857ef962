"""`federation.toml`: the founders' decisions as a person writes them, and what is the founder's own.

name = "riders"
step = "1 day"
…
[own]                  # stays on this machine
data = "north.csv"
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import ConfigurationError, InvalidValueError, shown_url
from ledgerfed.exchange.basis import PAST
from ledgerfed.exchange.observed import Observed
from ledgerfed.files import read_toml, write_whole
from ledgerfed.ledger.endpoint import is_endpoint
from ledgerfed.membership.modality_tables import (
    ModalitySettings,
    Places,
    file_text,
    modality_text,
    read_modalities,
    spelled,
)
from ledgerfed.membership.own_client import OwnClient
from ledgerfed.membership.secure_settings import AUTO, OF_RISK, SETTINGS, SecureSettings, mode_of
from ledgerfed.membership.table_options import OPTIONS, checked_source
from ledgerfed.membership.task import require_task
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.network import Links
from ledgerfed.network.links import contact
from ledgerfed.protocol.document import field_names
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.protocol.task import FORECAST, RISK
from ledgerfed.series.frequency import Frequency, Rule
from ledgerfed.tables.source import Source
from ledgerfed.tasks.forecast.settings import VARIATION_IS_TOLD, Decisions
from ledgerfed.tasks.network.lines import client_text, network_text, own_client
from ledgerfed.tasks.network.settings import NO_SECURE_SUMS, WINDOW_SECONDS, AnyDecisions, NetworkDecisions
from ledgerfed.tasks.risk.settings import RiskDecisions, RiskPlan

NO_TABLE: Final = Source("")
"""The source of a member that trains a client of its own."""
_AUTO: Final = "auto"
_PUBLIC: Final = ("public_rpc", "public_anchor_chain")
_OF_LINEAR: Final = ("min_series", "magnitude", "min_events", "min_units", "ridge", "site_intercepts")
_LATER: Final = "; correct the unknown keys, or upgrade ledgerfed if a later release wrote them"
_FORECAST: Final = """\
target = {target}  # the column that every member forecasts
unit = {unit}  # what it counts, such as "riders"; the same for everybody
{magnitude}logarithm = {logarithm}  # true: ups and downs grow with the level, as sales do; false: they do not
step = {step}  # from one row to the next
columns = {columns}  # further columns, known for the days to come; every member needs them
flags = {flags}  # the same, for columns of 0 and 1 such as holidays
{calendar}{observed}rows = {rows}  # how many rows an ordinary member has
horizon = {horizon}  # how many rows ahead members forecast after each round
every = {every}  # {of_every}
"""
_COUNTRY: Final = """\
country = {}  # its public holidays are a column; a member may name its own country, or a region as "DE-BY"
"""
_YEARLY: Final = f"""\
# With the next line, {VARIATION_IS_TOLD}.
yearly = true  # members share their yearly seasonality, so that one with a short history gets it too
"""
_OBSERVED: Final = """\
observed = [  # known up to the present, and used so many rows later; a member may lack them
{}]
"""
_MIN_SERIES: Final = """\
min_series = {min_series}  # who has fewer series sends nothing; 5 or more where each is a person
"""
_RISK: Final = """\
target = {target}  # the column of outcomes, 0 or 1
horizon = {horizon}  # such as "30 days": outcomes are a log of events, and the risk is that of one so soon
every = {every}  # with a horizon: the time between two cases of a patient or machine; "": it follows from it
"""
_LINEAR: Final = """\
ridge = {ridge}  # the penalty on the coefficients; "auto": the federation chooses; "0": none
site_intercepts = {site_intercepts}  # true: each member has its own base rate, as unlike sites need
nonlinear = {nonlinear}  # true: the size of a deviation is a feature too, where held-out units support it
"""
_UNITS: Final = """\
# Members share units: the centre and scale of each feature in YOUR files. They become public with the rules;
# `ledgerfed config show` lists them. Allow that here, or give each modality units = {{"age" = [60, 15]}}.
publish_units = {publish_units}
"""
_RANGES: Final = """\
# Members share units. false: only coarse ranges of the features in YOUR files become public, as listed by
# `ledgerfed config show`. true: their centres and scales do.
publish_units = {publish_units}
"""
_MIN_EVENTS: Final = """\
min_events = {min_events}  # so many events, and non-events, stand behind an update and any change of it
min_units = {min_units}  # from so many patients or machines; who has fewer gets the model, but sends nothing
"""
_PRIVACY: Final = """\
privacy = {privacy}  # "open": members read each other's updates; "secure-sum": only sums. It never changes
"""
_SECURE: Final = """\
holders = {holders}  # 4 to 13 hold shares, and more than a third can read updates; "auto": 7, or all
min_members = {min_members}  # no sum of fewer members is opened; "auto": 5 with 7 holders, 3 with fewer
"""
_MIN_CASES: Final = """\
min_cases = {min_cases}  # a member with fewer rows, or patients or machines, in a batch sits it out
"""
_BATCHES: Final = """\
batches = {batches}  # each patient or machine enters one of so many sums, and each sum is a Newton step
cases = {cases}  # about how many a member has, for the bounds of an update; "auto": yours, to a power of two
patients = {patients}  # the same, of patients or machines; both numbers become public
"""
_NOISE: Final = """\
epsilon = {epsilon}  # differential privacy for each patient or machine; a smaller number adds more noise
delta = {delta}  # the chance that epsilon does not hold; "auto": one in a million
"""
_TEXT: Final = """\
# What the founders of this federation decide. Everything else follows: `ledgerfed config show`.
name = {name}
{of_task}members = {members}  # the federation is founded with so many; others can join later
most = {most}  # how many members it can ever have, 1024 at most; nobody can change that later
{least}\
{of_privacy}\
topology = {topology}  # who links to whom: full, ring, random or dynamic; messages reach everybody
degree = {degree}  # with random and dynamic, how many members each one dials
anchor_every = {anchor_every}  # after so many rounds one payment on another chain makes them final; 0: none
anchor_chain = {anchor_chain}  # that chain, such as "https://rpc.example"
fork_depth = {fork_depth}  # how many of its newest blocks the chain may replace; 3 will do if it never does
leaves_on_chain = {leaves_on_chain}  # true: all fingerprints of a round go on chain, not only their root
closed = {closed}  # true: nobody joins or leaves after the founding, and no rule ever changes

[own]  # what concerns this member alone
member = {member}  # its name among the members
{data}\
address = {address}  # where partners reach this machine; the next two ports are used too
peers = {peers}  # addresses of other members that this node dials besides, such as "south.example:9100"
"""
_FAMILY: Final = """\
family = {}  # your local model: "auto" selects one for each series; `ledgerfed models` lists the names
"""
_SIZE: Final = (
    "magnitude = {}  # tells partners that your values are around 10^{}, and warns who counts otherwise\n"
)


@dataclass(frozen=True, slots=True)
class Founder:
    """The founder's `federation.toml`: the decisions, the founder's member name, its data source, its
    address, the addresses of further nodes to connect to (`peers`), and the model family of its node.

    `public_rpc` and `public_anchor_chain` are what partners are told (`ledger.endpoint.for_partners`).
    `modalities` are the `[modalities.NAME]` tables; only a risk federation has a `plan`. `private` is None
    where the file leaves it to the directory (`runtime.storage.closing`). The founder of a network has a
    `client`; if that is the built-in Transformer, `inputs` are the decisions of the task whose files it
    reads.
    """

    decisions: AnyDecisions
    member: str
    source: Source
    host: str
    port: int
    peers: tuple[str, ...] = ()
    family: str = _AUTO
    public_rpc: str | None = None
    public_anchor_chain: str | None = None
    modalities: Mapping[str, ModalitySettings] = field(default_factory=dict)
    plan: RiskPlan | None = None
    private: bool | None = None
    client: OwnClient | None = None
    inputs: Decisions | RiskDecisions | None = None

    @property
    def task(self) -> str:
        """The setting `task`."""
        return self.decisions.CONSTANTS.get("task", FORECAST)

    @property
    def product(self) -> str:
        """What members get: the task whose files the Transformer reads, or else `task`."""
        return (self.inputs or self.decisions).CONSTANTS.get("task", FORECAST)

    @property
    def places(self) -> Places:
        """The founder's own file of each modality that has one."""
        return {name: one.data for name, one in self.modalities.items() if one.data}

    @property
    def links(self) -> Links:
        """Which nodes the founder's node connects to."""
        return Links(self.decisions.topology, self.decisions.degree, self.peers)

    @property
    def url(self) -> str:
        """The URL where partners ask to join, unless the directory is private."""
        return f"http://{self.at(0)}"

    def at(self, further: int) -> str:
        """Return this machine's address as HOST:PORT, with the port number raised by `further`."""
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port + further}"


def require_new(path: Path) -> None:
    """Raise ConfigurationError if a founder's file exists."""
    if path.exists():
        raise ConfigurationError(f"{path} exists; edit it, or move it away to begin anew")


def write_founder(
    path: Path, founder: Founder, size: int | None = None, encodings: Sequence[Encoding] = ()
) -> None:
    """Write a new `federation.toml`, with a comment on each decision.

    `size` is the power of ten of the founder's values; it is written as a comment, which partners do not see.
    `encodings` are those of the founder's modalities.
    """
    require_new(path)
    source, own = founder.source, {"member": founder.member, "address": founder.at(0), "peers": founder.peers}
    decisions = founder.inputs or founder.decisions
    values = decisions.document() | own
    values = {name: spelled(value) for name, value in values.items() if name != "privacy"}
    of_task, least = _of_task(founder, values, size)
    data = f"data = {spelled(source.place)}\n" if source.place else ""
    text = _TEXT.format(
        **values, data=data, of_task=of_task, least=least, of_privacy=_of_privacy(founder.decisions)
    )
    if isinstance(decisions, Decisions):
        text += _FAMILY.format(spelled(founder.family))
    text += "" if founder.client is None else client_text(founder.client)
    optional = {name: getattr(source, name) for name in OPTIONS}
    optional |= {name: getattr(founder, name) for name in (*_PUBLIC, "private")}
    text += "".join(f"{name} = {spelled(value)}\n" for name, value in optional.items() if value is not None)
    text += "".join(modality_text(one, founder.modalities[one.name].data) for one in encodings)
    known = {encoding.name for encoding in encodings}
    text += "".join(file_text(name, place) for name, place in founder.places.items() if name not in known)
    has_url = any("://" in place for place in (source.place, *founder.places.values()))
    try:
        write_whole(path, text.encode(), private=has_url)  # a URL may hold a password
    except OSError as error:
        raise ConfigurationError(f"cannot write {path}: {error.strerror}") from error


def _of_task(founder: Founder, values: Mapping[str, str], size: int | None) -> tuple[str, str]:
    """Return the lines on the model, and those on the least data behind an update."""
    decisions = founder.decisions
    if isinstance(decisions, NetworkDecisions):
        return _of_network(founder, decisions, values), ""
    if isinstance(decisions, RiskDecisions):
        plan = {name: spelled(value) for name, value in asdict(founder.plan or RiskPlan()).items()}
        head = f'task = "{RISK}"\n{_RISK}{_LINEAR}'
        if decisions.privacy is not None:  # `min_cases` takes the place of `min_events`
            return (head + _RANGES).format(**values, **plan), ""
        return (head + _UNITS).format(**values, **plan), _MIN_EVENTS.format(**plan)
    told = decisions.magnitude
    magnitude = _SIZE.format(told, told) if told is not None else ""
    if told is None and size is not None:
        magnitude = f"# {_SIZE.format(size, size)}"
    spans = {name: spelled(_in_words(getattr(decisions, name), decisions.rule)) for name in ("step", "every")}
    country = _COUNTRY.format(spelled(decisions.country)) if decisions.country else ""
    optional = {"magnitude": magnitude, "observed": _observed_text(decisions.observed)}
    optional["of_every"] = (
        "there is a round when so much is new"
        if decisions.privacy is None
        else "no effect on secure sums: there is a round when enough members have a whole batch"
    )
    if founder.client is not None:
        optional["of_every"] = "no effect on a network: its rounds follow one another"
    optional["calendar"] = country + _YEARLY * decisions.yearly
    return _FORECAST.format_map({**values, **spans, **optional}), _MIN_SERIES.format(**values)


def _of_network(founder: Founder, decisions: NetworkDecisions, values: Mapping[str, str]) -> str:
    """Return the lines on a network's rounds, and on the inputs of the built-in Transformer."""
    inputs = founder.inputs
    if inputs is None:
        return network_text(decisions, None)
    if isinstance(inputs, Decisions):
        of_forecasts, _ = _of_task(replace(founder, decisions=inputs), values, None)
        return network_text(decisions, FORECAST) + of_forecasts
    plan = {name: spelled(value) for name, value in asdict(founder.plan or RiskPlan()).items()}
    return network_text(decisions, RISK) + (_RISK + _UNITS).format(**values, **plan)


def _of_privacy(decisions: AnyDecisions) -> str:
    """Return the line with the mode, and the settings of secure sums."""
    if isinstance(decisions, NetworkDecisions):
        return ""
    text = _PRIVACY.format(privacy=spelled(mode_of(decisions.privacy)))
    if decisions.privacy is None:
        return text
    wanted = decisions.privacy
    values = {name: spelled(value or AUTO) for name, value in asdict(wanted).items()}
    if wanted.epsilon is not None:
        numbers = {"epsilon": wanted.epsilon, "delta": wanted.delta or values["delta"]}
        return text + (_SECURE + _NOISE).format_map(values | numbers)
    return text + (_SECURE + _MIN_CASES + _BATCHES * isinstance(decisions, RiskDecisions)).format(**values)


def _in_words(seconds: int, rule: Rule) -> str:
    """Return a span in the units of the `rule`, if it is a whole number of them."""
    return str(Frequency(seconds) if seconds % Frequency(1, rule).period else Frequency.of(seconds, rule))


def _observed_text(observed: Sequence[Observed]) -> str:
    """Return the setting `observed` with a line for each covariate; nothing if there is none."""
    documents = [covariate.document() for covariate in observed]
    for document in documents:
        if document["modality"] == PAST:
            del document["modality"]
    return _OBSERVED.format("".join(f"    {spelled(one)},\n" for one in documents)) if observed else ""


def read_founder(path: Path) -> Founder:
    """Read `federation.toml`; NotFoundError: there is none."""
    document = read_toml(path, "`ledgerfed init TABLE --target COLUMN` writes it", _without_replaced_family)
    own, tables, task = (
        document.pop("own", {}),
        document.pop("modalities", {}),
        document.pop("task", FORECAST),
    )
    written = {*document}
    try:
        if "private" in document:
            raise InvalidValueError("private concerns your own node; move it below [own]")
        if misplaced := sorted(own.keys() & {*SETTINGS}):  # ignored there, it would leave updates open
            raise InvalidValueError(f"{misplaced[0]} concerns all members; move it above [own]")
        modalities, plan, privacy = read_modalities(tables, path), None, SecureSettings.taken_from(document)
        of_network = None
        if require_task(task) == NETWORK:
            of_network, task = _taken_of_network(document, privacy), _transformers_task(document)
        client = own_client(own, written, path, None if of_network is None else task)
        inputs: Decisions | RiskDecisions | None = None
        if task == FORECAST and (of_risk := sorted(written & {*OF_RISK})):
            raise InvalidValueError(f'{of_risk[0]} needs task = "{RISK}"; remove it')
        if task == RISK:
            plan, inputs = RiskPlan.taken_from(document), _risk_decisions(document, modalities)
        elif task == FORECAST:
            inputs = _forecast_decisions(document, modalities)
        decisions: AnyDecisions
        if inputs is not None and of_network is None:
            decisions, inputs = replace(inputs, privacy=privacy), None
        else:
            decisions = replace(_network_decisions(document, own, modalities, inputs), **of_network or {})
        host, port = _address(own)
        member = str(own.get("member") or "founder")
        options = {name: own.get(name) for name in OPTIONS}
        source = NO_TABLE if task == NETWORK else Source(_data(own, path), decisions.target, **options)
        checked_source(source, of_risk=task == RISK)
        family = str(own.get("family", _AUTO))
        rpc, anchors = (public_url(name, own.get(name)) for name in _PUBLIC)
        place = host, port, _peers(own)
        founder = Founder(decisions, member, source, *place, family, rpc, anchors, modalities, plan)
        return replace(founder, private=_private(own), client=client, inputs=inputs)
    except InvalidValueError as error:
        known = (
            (*field_names(RiskDecisions), *field_names(RiskPlan)) if task == RISK else field_names(Decisions)
        )
        known = (
            *known,
            "private",
            "transformer",
            *WINDOW_SECONDS,
            *field_names(NetworkPlan),
            *field_names(OwnClient),
        )
        raise ConfigurationError(f"{path}: {error}{_LATER if document.keys() - {*known} else ''}") from error


def _without_replaced_family(text: str) -> str:
    """Return the text with `init`'s default family commented out, if a line with another has been added.

    Earlier releases wrote no family, so programs add that line, and TOML allows a key once.
    """
    default = _FAMILY.format(spelled(_AUTO)).rstrip()
    several = len(re.findall(r"^\s*family\s*=", text, re.MULTILINE)) > 1
    return text.replace(default, f"# {default}", 1) if several else text


def _forecast_decisions(document: dict[str, Any], modalities: Mapping[str, ModalitySettings]) -> Decisions:
    for name, origin in (("encodings", "the modalities"), ("rule", "step")):
        if name in document:
            raise InvalidValueError(f"{name} is no setting: it follows from {origin}; remove it")
    for name in document.keys() & {*OPTIONS} - {"country"}:
        raise InvalidValueError(f"{name} concerns your own table; move it below [own]")
    if not isinstance(observed := document.get("observed", []), list):
        raise InvalidValueError(
            f'observed is a list such as ["sensor", {{column = "rain", lags = [1, 2]}}], got {observed!r}'
        )
    for name, one in modalities.items():
        if not one.data:
            raise InvalidValueError(f'data in [modalities.{name}] names your file, such as "{name}.csv"')
        if one.units:
            raise InvalidValueError(f'units in [modalities.{name}] needs task = "{RISK}"; remove it')
    decisions = Decisions.from_document(document | _spans(document))
    for name in decisions.modalities:
        if name not in modalities:
            raise InvalidValueError(
                f"observed names the modality {name!r}, and there is no [modalities.{name}]; add it with "
                f'data = "{name}.csv", or remove its features'
            )
    return decisions


def _risk_decisions(document: dict[str, Any], modalities: Mapping[str, ModalitySettings]) -> RiskDecisions:
    if not modalities:
        raise InvalidValueError('a risk model needs a modality, such as [modalities.labs] data = "labs.csv"')
    if "basis" in document:
        raise InvalidValueError("basis is no setting: it follows from the modalities; remove it")
    return RiskDecisions.from_document({"task": RISK, "target": "y"} | document)


def _taken_of_network(document: dict[str, Any], privacy: SecureSettings | None) -> dict[str, Any]:
    """Return the plan and the windows of a network as fields of its decisions, and remove their keys."""
    if privacy is not None:
        raise InvalidValueError(NO_SECURE_SUMS)
    windows: dict[str, Any] = {name: document.pop(name) for name in WINDOW_SECONDS if name in document}
    return {"plan": NetworkPlan.taken_from(document), **windows}


def _transformers_task(document: dict[str, Any]) -> str:
    """Return the task whose files the built-in Transformer reads, NETWORK without it; remove the key."""
    if "transformer" not in document:
        return NETWORK
    if (task := document.pop("transformer")) not in (FORECAST, RISK):
        raise InvalidValueError(f'transformer is "{FORECAST}" or "{RISK}", got {task!r}')
    for name in sorted(document.keys() & {*_OF_LINEAR}):  # ignored, a limit would seem to protect people
        raise InvalidValueError(f"{name} has no effect on the Transformer; remove it, or use a linear task")
    return str(task)


def _network_decisions(
    document: dict[str, Any],
    own: Mapping[str, Any],
    modalities: Mapping[str, object],
    inputs: Decisions | RiskDecisions | None,
) -> NetworkDecisions:
    if inputs is not None:
        return NetworkDecisions.beside(inputs, NetworkPlan())
    of_files = document.keys() & {"target", "horizon", "country"} | own.keys() & {"data", "family", *OPTIONS}
    for name in (*sorted(of_files), *(f"[modalities.{name}]" for name in modalities)):
        raise InvalidValueError(
            f"{name} has no effect, as your client reads its own data; remove it, or give it to the client "
            "in `options`"
        )
    for name in document.keys() & {"basis", "plan"}:
        raise InvalidValueError(f"{name} is no setting: it follows from the client and the others; remove it")
    return NetworkDecisions.from_document({"task": NETWORK} | document)


def public_url(name: str, url: object) -> str | None:
    """Return what a setting or flag of this name tells partners; InvalidValueError: it is no URL."""
    if url is None or (isinstance(url, str) and (not url or is_endpoint(url))):
        return url
    raise InvalidValueError(
        f'{name} is a URL such as "https://rpc.example", or "" for none; got {shown_url(str(url))!r}'
    )


def _spans(document: Mapping[str, Any]) -> dict[str, object]:
    """Return `step` and `every` in mean seconds, and the `rule` of the step."""
    given = {name: _frequency(name, document[name]) for name in ("step", "every") if name in document}
    if len({span.rule is Rule.STEPS for span in given.values()}) > 1:
        raise InvalidValueError(
            f"step is {given['step']}, and every is {given['every']}; give both in steps, or both as times"
        )
    rule = {"rule": given["step"].rule.value} if "step" in given else {}
    return {**{name: span.period for name, span in given.items()}, **rule}


def _frequency(name: str, text: object) -> Frequency:
    found = Frequency.from_words(text) if isinstance(text, str) else None
    if found is None:
        raise InvalidValueError(
            f'{name} is a time such as "1 day", "15 minutes", "1 business day", "1 month", "1 quarter" or '
            f'"1 year", or "1 step" for counted rows; got {text!r}'
        )
    return found


def _address(own: Mapping[str, Any]) -> tuple[str, int]:
    text = own.get("address")
    host, _, port = text.rpartition(":") if isinstance(text, str) else ("", "", "")
    if not host or not port.isdecimal() or not 0 < int(port) < 65_534:
        raise InvalidValueError(f'address is a host and a port such as "north.example:9100", got {text!r}')
    return host.strip("[]"), int(port)


def _private(own: Mapping[str, Any]) -> bool | None:
    private = own.get("private")
    if not isinstance(private, bool | None):
        raise InvalidValueError(f"private is true or false, got {private!r}")
    return private


def _peers(own: Mapping[str, Any]) -> tuple[str, ...]:
    named = own.get("peers", [])
    if not isinstance(named, list) or not all(isinstance(address, str) for address in named):
        raise InvalidValueError(f'peers is a list of addresses such as "south.example:9100", got {named!r}')
    return tuple(contact(address) for address in named)


def _data(own: Mapping[str, Any], path: Path) -> str:
    """Return the location of the founder's table; a relative path starts at the file's directory."""
    place = own.get("data")
    if not isinstance(place, str) or not place:
        raise InvalidValueError(f"data in [own] names your table, got {place!r}")
    return place if "://" in place else str(path.parent / place)
