"""Writes a founder's `federation.toml` from its table."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

from ledgerfed.commands.init_options import Wanted
from ledgerfed.errors import ConfigurationError
from ledgerfed.forecasting.named_fit import require_family
from ledgerfed.forecasting.selection import AUTO
from ledgerfed.forecasting.training.batches import rows_before
from ledgerfed.forecasting.training.reading import survey_with
from ledgerfed.membership.first_names import name_after, own_name
from ledgerfed.membership.modality_tables import ModalitySettings, Places, resolved_places
from ledgerfed.membership.secure_defaults import HOLDERS
from ledgerfed.membership.secure_settings import PRICE, SecureSettings, promises, require_mode
from ledgerfed.membership.settings_file import Founder, write_founder
from ledgerfed.membership.table_options import checked_source
from ledgerfed.membership.task import require_task
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.network_basis import NETWORK
from ledgerfed.protocol.privacy import OPEN, SECURE_SUM
from ledgerfed.protocol.task import RISK
from ledgerfed.runtime.init_options import Written, about_units, known_as, require_writable
from ledgerfed.runtime.progress import Reporter
from ledgerfed.runtime.storage.directory import BLOCK_SECONDS, FOUNDER_PORTS, free_ports
from ledgerfed.runtime.storage.encoding_work import work_in
from ledgerfed.tables.profile import Survey
from ledgerfed.tables.source import Source
from ledgerfed.tasks.forecast.first_settings import FEWEST_PEOPLE, are_people, decide
from ledgerfed.tasks.forecast.log_transform import in_logarithms
from ledgerfed.tasks.forecast.settings import VARIATION_IS_TOLD, Decisions
from ledgerfed.tasks.risk.settings import RiskDecisions, RiskPlan


def write_task_settings(
    file: Path, source: Source, name: str | None, members: int, wanted: Wanted, tell: Reporter | None = None
) -> Written:
    """Write the settings for the task that is `wanted`; it raises what `write_settings` raises."""
    require_task(wanted.task)
    of_linear_risk = wanted.predictors or wanted.ignore or wanted.categories or wanted.min_events is not None
    if of_linear_risk and (wanted.task != RISK or wanted.client.client is not None):
        raise ConfigurationError(
            "--predictors, --ignore, --categories and --min-events belong to --task risk without a --client; "
            "leave them out"
        )
    if wanted.client.client is not None:
        from ledgerfed.tasks.network.init import write_network_settings

        return write_network_settings(file, source, name, members, wanted, tell)
    if wanted.task == NETWORK or not wanted.client.is_empty or wanted.plan != NetworkPlan():
        raise ConfigurationError(
            "a network and its options need a client; add --client FILE.py:NAME, or --client transformer"
        )
    if not source.place:
        raise ConfigurationError("name your table, or a client of your own with --client FILE.py:NAME")
    privacy = _secure_settings(wanted)
    if wanted.task == RISK:
        if wanted.family is not None:
            raise ConfigurationError("--family belongs to --task forecast; remove one of the two")
        return _write_risk(file, source, name, members, wanted, tell, privacy)
    if wanted.epsilon is not None:
        raise ConfigurationError("--epsilon belongs to --task risk; add it, or leave --epsilon out")
    if wanted.horizon is not None or wanted.publish_units:
        raise ConfigurationError("--horizon and --publish-units belong to --task risk; add it")
    return write_settings(
        file, source, name, members, wanted.modalities, tell, wanted.family or AUTO, privacy
    )


def _secure_settings(wanted: Wanted) -> SecureSettings | None:
    """Return the settings of secure sums, None for open updates; an epsilon alone asks for them too."""
    usual = OPEN if wanted.epsilon is None else SECURE_SUM
    if require_mode(usual if wanted.privacy is None else wanted.privacy) == SECURE_SUM:
        return SecureSettings(epsilon=None if wanted.epsilon is None else str(wanted.epsilon))
    if wanted.epsilon is not None:
        raise ConfigurationError(f"--epsilon needs --privacy {SECURE_SUM}, got {OPEN}; remove one of the two")
    return None


def write_settings(
    file: Path,
    source: Source,
    name: str | None,
    members: int,
    modalities: Places | None = None,
    tell: Reporter | None = None,
    family: str = AUTO,
    privacy: SecureSettings | None = None,
) -> Written:
    """Profile a table, and write the settings that it suggests for a federation of so many `members`.

    The table's other columns and the features of `modalities` become observed covariates if they help.
    Raises:
        ConfigurationError: the file exists, or cannot be written.
        InvalidValueError: the table holds no series that can be forecast.
    """
    places = modalities or {}
    require_family(family)
    require_writable(file, source, places)
    found, encodings = survey_with(checked_source(source), places, work=work_in(None, tell))
    country, source = source.country, replace(source, country=None)  # it is the federation's
    decisions = replace(decide(found, name, members, country, encodings), privacy=privacy)
    own = own_name(source, found.target)
    if file.resolve().parent != Path.cwd():  # a relative path in the file starts at its folder
        source, places = source.resolved(), resolved_places(places)
    founder = Founder(
        *(decisions, own, source, "127.0.0.1", free_ports(FOUNDER_PORTS, file)),
        family=family,
        modalities={one.name: ModalitySettings(places[one.name]) for one in encodings},
    )
    planned = replace(decisions, encodings=tuple(encodings))
    about_privacy = tuple(_about_privacy(planned, file, of_people=are_people(found)))  # it may refuse
    write_founder(file, founder, found.magnitude, encodings)
    choices = (
        *([in_logarithms(found.target)] if decisions.logarithm else []),
        *_about_calendar(decisions, country, file),
        *_about_observed(decisions, file),
        *_about_people(found, decisions.min_series, file),
        *about_privacy,
        known_as(own, file),
    )
    return Written(founder, tuple(found.notes), choices)


def _write_risk(
    file: Path,
    source: Source,
    name: str | None,
    members: int,
    wanted: Wanted,
    tell: Reporter | None,
    privacy: SecureSettings | None,
) -> Written:
    from ledgerfed.risk.one_table import own_columns
    from ledgerfed.tasks.risk.cohort_files import cohort_in_words, own_cohort
    from ledgerfed.tasks.risk.founding import proposed, ranges_in_words

    places, target = wanted.modalities, checked_source(source, of_risk=True).target or "y"
    columns = own_columns(places, wanted.predictors, wanted.ignore, wanted.categories)
    plan = RiskPlan(horizon=wanted.horizon or "", publish_units=wanted.publish_units)
    if wanted.min_events is not None:
        if privacy is not None:
            raise ConfigurationError("--min-events concerns open updates; with secure sums, leave it out")
        plan = replace(plan, min_events=wanted.min_events)
    require_writable(file, source, places)
    own = own_name(source, f"{target} outcomes events")
    if file.resolve().parent != Path.cwd():  # a relative path in the file starts at its folder
        source, places = source.resolved(), resolved_places(places)
    name = name or ("risk" if target == "y" else name_after(target))
    decisions = RiskDecisions(name, target, members, privacy=privacy)
    founder = Founder(
        decisions,
        *(own, source, "127.0.0.1", free_ports(FOUNDER_PORTS, file)),
        modalities={modality: ModalitySettings("", chosen) for modality, chosen in columns.items()}
        | {modality: ModalitySettings(place) for modality, place in places.items()},
        plan=plan,
    )
    with TemporaryDirectory() as scratch:  # there is no node's directory yet
        work = work_in(Path(scratch), tell)
        basis, notes = proposed(founder, work)
        cohort = own_cohort(source, places, basis, work)
    held = cohort_in_words(cohort, places, basis, hidden=privacy is not None)
    planned = replace(decisions, basis=basis).sized(len(cohort), cohort.units, cohort.events)
    about_privacy = tuple(_about_privacy(planned, file, of_people=True))  # it refuses settings that conflict
    write_founder(file, founder, encodings=basis.encodings)
    terms = planned.configuration(members, BLOCK_SECONDS).privacy
    summed = terms.min_cases if terms is not None and terms.shared_units else 0
    counts = Counter(column.modality for column in basis.columns)
    choices = (
        *(
            f"{one.name}: {counts[one.name]} features by the encoder {one.encoder!r}"
            for one in basis.encodings
        ),
        *(
            ranges_in_words(basis, summed=summed)
            if basis.has_ranges
            else [about_units(file, published=wanted.publish_units)]
        ),
        *about_privacy,
        known_as(own, file),
    )
    return Written(founder, tuple(dict.fromkeys((*held, *notes))), choices)


def _about_calendar(decisions: Decisions, country: str | None, file: Path) -> Iterator[str]:
    if decisions.country:
        yield f"the public holidays of {country} are a column; a partner names others with `join --country`"
    elif country:
        yield f"not used: the public holidays of {country}, which need dated rows at most a week apart"
    if decisions.yearly:
        yield f"members share their yearly seasonality (`yearly` in {file}); {VARIATION_IS_TOLD}"


def _about_observed(decisions: Decisions, file: Path) -> Iterator[str]:
    if decisions.observed:
        yield f"partners learn the names of the observed covariates, and may lack them (`observed` in {file})"
    for name in decisions.modalities:
        yield f"a partner that has {name!r} joins with --modality {name}=FILE"


def _about_privacy(decisions: Decisions | RiskDecisions, file: Path, *, of_people: bool) -> Iterator[str]:
    """Yield what secure sums promise and cost; recommend them for data about people."""
    if decisions.privacy is not None:
        config = decisions.configuration(decisions.members, BLOCK_SECONDS)
        yield from promises(config)
        yield f"the price: {PRICE}"
        if config.min_updates < (half := decisions.members // 2):
            yield f"larger sums hide more: of {decisions.members} members, set `min_members` to about {half}"
        if isinstance(decisions, Decisions) and config.privacy is not None:
            rows = config.privacy.rows + rows_before(decisions.basis())
            yield (
                f"a member needs {rows} rows for its first update, and as many new ones for each next one; "
                "the shared model changes only that often"
            )
    elif of_people:
        yield (
            f"the other members can read your updates. For data about people we recommend --privacy "
            f"{SECURE_SUM} (`privacy` in {file}), with {HOLDERS} members or more: only sums are opened. The "
            f"price: {PRICE}"
        )


def _about_people(found: Survey, least: int, file: Path) -> list[str]:
    """Return what a founder with several series should know about people among them."""
    if are_people(found):
        return [
            f"each {found.named_in!r} is taken for a person: a member with fewer than {least} sends nothing "
            f"(`min_series` in {file})"
        ]
    if len(found.series) == 1:
        return []
    return [f"if each series is a person, set `min_series` in {file} to {FEWEST_PEOPLE}"]
