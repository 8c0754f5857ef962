"""Writes the `federation.toml` of a network's founder, once its client has been tried."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from math import ceil
from pathlib import Path
from typing import Final

from ledgerfed.commands.init_options import Wanted
from ledgerfed.errors import ConfigurationError
from ledgerfed.forecasting.named_fit import require_family
from ledgerfed.forecasting.selection import AUTO
from ledgerfed.forecasting.training.reading import survey_with
from ledgerfed.membership.first_names import name_after, own_name
from ledgerfed.membership.modality_tables import ModalitySettings, resolved_places
from ledgerfed.membership.secure_settings import promises, require_mode
from ledgerfed.membership.settings_file import NO_TABLE, Founder, write_founder
from ledgerfed.membership.table_options import checked_source
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.network_basis import NetworkBasis
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.task import RISK
from ledgerfed.runtime.init_options import Written, about_units, known_as, require_writable
from ledgerfed.runtime.progress import CallbackReporter, NodeEvent, Reporter
from ledgerfed.runtime.storage.directory import BLOCK_SECONDS, FOUNDER_PORTS, free_ports
from ledgerfed.runtime.storage.encoding_work import work_in
from ledgerfed.tables.source import Source
from ledgerfed.tasks.forecast.first_settings import decide
from ledgerfed.tasks.network.founding import tried
from ledgerfed.tasks.network.own_learners import require_torch
from ledgerfed.tasks.network.settings import MOST_SECONDS, NO_SECURE_SUMS, NetworkDecisions, model_in_words
from ledgerfed.tasks.risk.settings import RiskDecisions, RiskPlan

SLOWER: Final = 4
"""The window for scores suits a validator that takes so many times as long as the founder."""
_NO_ENCODINGS: Final[tuple[Encoding, ...]] = ()


def write_network_settings(
    file: Path, source: Source, name: str | None, members: int, wanted: Wanted, tell: Reporter | None
) -> Written:
    """Write the settings for the founder's own client, or for the Transformer on the table `source`.

    Raises:
        ConfigurationError: the options contradict each other, the client fails, or the file exists.
    """
    own, notes = wanted.client, list[str]()
    if require_mode(wanted.privacy or OPEN) != OPEN or wanted.epsilon is not None:
        raise ConfigurationError(NO_SECURE_SUMS)
    require_writable(file, source, wanted.modalities)
    place = "127.0.0.1", free_ports(FOUNDER_PORTS, file)
    if own.spec is None:
        founder, encodings = _of_transformer(source, name, members, wanted, place, tell)
    else:
        founder, encodings = _of_client(source, name, members, wanted, place), _NO_ENCODINGS

    def heard(event: NodeEvent) -> None:
        if event.name == "table":
            notes.append(event.detail)
        elif tell is not None:
            tell(event.name, event.detail, **event.fields)

    absolute = replace(founder, client=own.resolved(Path.cwd()))
    genesis = tried(absolute, CallbackReporter(heard), timed=True)
    assert isinstance(founder.decisions, NetworkDecisions)
    decisions = replace(founder.decisions, basis=genesis.basis)
    config = decisions.configuration(members, BLOCK_SECONDS)
    needed = min(ceil(SLOWER * (members + 1) * genesis.seconds), MOST_SECONDS)
    decisions = replace(decisions, plan=NetworkPlan.of(config), basis=None)
    decisions = replace(decisions, score_seconds=max(decisions.score_seconds, needed))
    if file.resolve().parent != Path.cwd():  # a relative path in the file starts at its folder
        places = resolved_places(founder.places)
        modalities = {key: replace(one, data=places[key]) for key, one in founder.modalities.items()}
        founder = replace(absolute, source=founder.source.resolved(), modalities=modalities)
    founder = replace(founder, decisions=decisions)
    write_founder(file, founder, encodings=encodings)
    choices = (
        *_about_model(genesis.basis),
        *([about_units(file, published=wanted.publish_units)] if founder.plan is not None else []),
        f"privacy is {'; '.join(promises(config))}",
        known_as(founder.member, file),
    )
    return Written(founder, tuple(dict.fromkeys(notes)), choices)


def _of_client(
    source: Source, name: str | None, members: int, wanted: Wanted, place: tuple[str, int]
) -> Founder:
    of_tables = wanted.modalities or wanted.horizon or wanted.publish_units or wanted.family
    if source != NO_TABLE or of_tables or wanted.task == RISK:
        raise ConfigurationError(
            "a client of your own reads its own data, which --option KEY=VALUE can name; leave out the table "
            "and its options, or use --client transformer"
        )
    decisions = NetworkDecisions(name or "network", members, wanted.plan)
    own = own_name(Source("data"), "")
    return Founder(decisions, "founder" if own == "data" else own, NO_TABLE, *place, client=wanted.client)


def _of_transformer(
    source: Source,
    name: str | None,
    members: int,
    wanted: Wanted,
    place: tuple[str, int],
    tell: Reporter | None,
) -> tuple[Founder, tuple[Encoding, ...]]:
    """Return the settings that a linear task would have for these files, and its modalities' encodings."""
    places, own = wanted.modalities, wanted.client
    if not source.place or own.public is not None:
        raise ConfigurationError("--client transformer trains on your table; name one, and no --public")
    require_torch(own)
    if wanted.task == RISK:
        target = checked_source(source, of_risk=True).target or "y"
        if not places or wanted.family is not None:
            raise ConfigurationError(
                "a risk model needs a modality, such as --modality ecg=ecg.csv, and no --family"
            )
        of_risk = RiskDecisions(name or ("risk" if target == "y" else name_after(target)), target, members)
        founder = Founder(
            NetworkDecisions.beside(of_risk, wanted.plan),
            own_name(source, f"{target} outcomes events"),
            *(source, *place),
            modalities={key: ModalitySettings(data) for key, data in places.items()},
            plan=RiskPlan(horizon=wanted.horizon or "", publish_units=wanted.publish_units),
            client=own,
            inputs=of_risk,
        )
        return founder, _NO_ENCODINGS
    if wanted.horizon is not None or wanted.publish_units:
        raise ConfigurationError("--horizon and --publish-units belong to --task risk; add it")
    require_family(wanted.family or AUTO)
    found, encodings = survey_with(checked_source(source), places, work=work_in(None, tell))
    inputs = decide(found, name, members, source.country, encodings)
    founder = Founder(
        NetworkDecisions.beside(inputs, wanted.plan),
        own_name(source, found.target),
        *(replace(source, country=None), *place),  # the country is the federation's
        family=wanted.family or AUTO,
        modalities={one.name: ModalitySettings(places[one.name]) for one in encodings},
        client=own,
        inputs=inputs,
    )
    return founder, tuple(encodings)


def _about_model(basis: NetworkBasis) -> Iterator[str]:
    yield model_in_words(basis)
    if basis.public is not None:
        yield "each partner needs a copy of the public data set, and joins with --client and --public"
    elif basis.builtin is None:
        yield "each partner joins with a --client of its own that has these shapes; no code is sent"
